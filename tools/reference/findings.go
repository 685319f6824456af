package main

import (
	"slices"

	"holdfast/internal/cluster/finding"
)

const findingsIntro = "This page says what to do about each line of [`holdfast cluster health`](../guide/health.md) and each " +
	"[finding of the doctor](#findings-of-the-doctor). The codes are stable, and appear in " +
	"[JSON and metrics](health.md#codes-and-severities). In the lines, `...` stands for names and numbers. A warning " +
	"about an application's behaviour states the harm that a broker has seen. The doctor's own findings raise no " +
	"[alert](alerts.md)."

func writeFindings(p *page) error {
	p.add("# Findings\n\n%s", findingsIntro)
	for _, s := range finding.Sections() {
		p.add("## %s", s.Title)
		if s.Intro != "" {
			p.add("%s", s.Intro)
		}
		rows := [][]string{{"code", "severity", "line", "meaning", "what to do", "alert"}}
		for _, k := range s.Kinds {
			rows = append(rows, findingRow(k))
		}
		const lineColumn, alertColumn = 2, 5
		for _, column := range []int{alertColumn, lineColumn} {
			if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[column] != "" }) {
				for i, row := range rows {
					rows[i] = slices.Delete(row, column, column+1)
				}
			}
		}
		p.table(rows[0], rows[1:])
	}
	return nil
}

func findingRow(k *finding.Kind) []string {
	severities, lines := k.Severity.String(), k.Lines
	for _, s := range k.Others {
		severities += ", " + s.String()
	}
	if len(lines) == 0 && k.Check != "" {
		lines = []string{k.Check + ": ..."}
	}
	meaning := k.Meaning
	if k.Harm != "" {
		meaning += " Harm: " + string(k.Harm) + "."
	}
	return []string{code(k.Code), severities, code(lines...), meaning, k.Remedy, alertsOf(k)}
}

// alertsOf names the rules that cover the kind's severities, and says why it has none for some or all.
func alertsOf(k *finding.Kind) string {
	var rules []string
	for _, s := range append([]finding.Severity{k.Severity}, k.Others...) {
		if rule := k.New("").As(s).Alert(); rule != "" && !slices.Contains(rules, rule) {
			rules = append(rules, rule)
		}
	}
	switch {
	case k.NoAlert == "" || k.NoAlert == finding.OfDoctor:
		return code(rules...)
	case len(rules) > 0:
		return code(rules...) + "; none for a warning: " + string(k.NoAlert)
	}
	return "none: " + string(k.NoAlert)
}
