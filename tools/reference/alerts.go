package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

const alertRules = "deploy/prometheus/alerts.yml"

var (
	// alertGroup matches the comment above a group of rules, the group's severity, and its rules.
	alertGroup = regexp.MustCompile(`(?m)^  # (.*)\n  - name: holdfast-(\w+)\n((?:    .*\n|\n)*)`)
	// alertRule matches the two comments above a rule, the rule's name, and its fields.
	alertRule  = regexp.MustCompile(`# Fires when: (.*)\n +# What to do: (.*)\n +- alert: (\w+)\n((?: {8}.*\n)*)`)
	alertDelay = regexp.MustCompile(`(?m)^ +for: (\w+)`)
)

// writeAlerts lists the alert rules of the repository in the working directory.
func writeAlerts(p *page) error {
	rules, err := os.ReadFile(alertRules)
	if err != nil {
		return err
	}
	return listAlerts(p, string(rules))
}

// listAlerts writes a table for each group of rules. It fails if a rule lacks its comments.
func listAlerts(p *page, rules string) error {
	p.add("# Alerts")
	p.add("These are the rules of [alerts.yml](../../%s), which [the guide](../guide/alerts.md) loads into Prometheus. "+
		"An alert that stands for a [finding](findings.md) fires on the decision of a broker or of the active controller, "+
		"so it agrees with `cluster health`. The column *for* says how long the condition must last.", alertRules)
	// The links in the comments are relative to the root of the repository.
	rules = strings.NewReplacer("](docs/reference/", "](", "](docs/", "](../").Replace(rules)
	listed := 0
	for _, group := range alertGroup.FindAllStringSubmatch(rules, -1) {
		var rows [][]string
		for _, rule := range alertRule.FindAllStringSubmatch(group[3], -1) {
			delay := ""
			if m := alertDelay.FindStringSubmatch(rule[4]); m != nil {
				delay = m[1]
			}
			rows = append(rows, []string{code(rule[3]), rule[1], delay, rule[2]})
		}
		if len(rows) == 0 { // The group has only recording rules.
			continue
		}
		p.add("## Severity `%s`", group[2])
		p.add("%s", group[1])
		p.table([]string{"alert", "fires when", "for", "what to do"}, rows)
		listed += len(rows)
	}
	if all := strings.Count(rules, "- alert: "); listed != all {
		return fmt.Errorf(`only %d of the %d rules in %s are described: put a comment above each group, `+
			`and the lines "# Fires when: ..." and "# What to do: ..." above each rule`, listed, all, alertRules)
	}
	return nil
}
