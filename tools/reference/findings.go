package main

import (
	"slices"

	"holdfast/internal/cluster/finding"
)

const findingsIntro = "This page says what to do about each line of [`holdfast cluster health`](../guide/health.md) and each " +
	"[finding of the doctor](#findings-of-the-doctor). The codes are stable, and appear in " +
	"[JSON and metrics](health.md#codes-and-severities). In the lines, `...` stands for names and numbers. A warning " +
	"about an application's behaviour states the harm that a broker has seen."

func writeFindings(p *page) error {
	p.add("# Findings\n\n%s", findingsIntro)
	for _, s := range finding.Sections() {
		p.add("## %s", s.Title)
		if s.Intro != "" {
			p.add("%s", s.Intro)
		}
		rows := [][]string{{"code", "severity", "line", "meaning", "what to do"}}
		for _, k := range s.Kinds {
			rows = append(rows, findingRow(k))
		}
		const lineColumn = 2
		if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[lineColumn] != "" }) {
			for i, row := range rows {
				rows[i] = slices.Delete(row, lineColumn, lineColumn+1)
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
	return []string{code(k.Code), severities, code(lines...), meaning, k.Remedy}
}
