package security

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// These are the results of what the cluster has and the files lack.
const (
	resultExtra      = "extra"      // It belongs to a user, group or client that the files declare.
	resultUndeclared = "undeclared" // It belongs to another one.
)

// checkResults maps the verbs of changes to the results of --check.
var checkResults = map[string]string{"create": "missing", "alter": "differs", "delete": resultExtra}

// printDrift prints the result of --check, and returns its exit status.
func (a *App) printDrift(w *desiredState, p *planner) error {
	rows := appliedRows(w.subjects, slices.Concat(p.changes, p.unpruned), p.has, func(c *change) string { return checkResults[c.verb] })
	rows = append(rows, p.has.undeclared(w)...)
	err := a.printApplied(rows)
	for _, note := range w.notes {
		a.Talk("%s", note)
	}
	hasExtra := slices.ContainsFunc(rows, func(r appliedRow) bool { return r.Result == resultExtra })
	if err == nil && (hasExtra || len(p.changes) > 0) {
		return command.Exit(command.ExitBad)
	}
	return err
}

// noteUnlisted lists on stderr what the cluster has, the files lack, and the command does not remove.
func (a *App) noteUnlisted(w *desiredState, p *planner) {
	var grid [][]any
	for _, c := range p.unpruned {
		grid = append(grid, []any{c.of.String(), c.text})
	}
	for _, r := range p.has.undeclared(w) {
		grid = append(grid, []any{r.For, r.text()})
	}
	if len(grid) > 0 {
		fmt.Fprint(a.Streams.Err, command.GridText([]any{"FOR", "NOT IN THE FILES"}, grid))
	}
}

// undeclared returns a row for the password, the ACLs and the quotas of each user, group or client that the files lack.
func (c currentState) undeclared(w *desiredState) (rows []appliedRow) {
	declared := map[kafka.Principal]bool{}
	for _, s := range w.subjects {
		if s.isUser || s.group != "" {
			declared[s.principal()] = true
		}
	}
	add := func(who *subject, what string, deletion shell.Command) {
		rows = append(rows, appliedRow{For: who.String(), Result: resultUndeclared, Change: what, Command: deletion.String()})
	}
	for name, mechanisms := range c.mechanisms {
		if who := userSubject(name); !declared[who.principal()] {
			add(who, passwordText(mechanisms), shell.Holdfast("user delete", name))
		}
	}
	for principal, rules := range c.rules {
		who := userSubject(strings.TrimPrefix(string(principal), "User:"))
		if access.IsGroup(principal) {
			who = &subject{group: principal}
		}
		if !declared[principal] {
			add(who, units.Plural(len(rules), "ACL"), shell.Holdfast("acl delete", accessadmin.UserArgument(principal)))
		}
	}
	for _, e := range slices.SortedFunc(maps.Keys(c.quotas), quota.Entity.Compare) {
		if w.byEntity[e] != nil || !e.IsValid() {
			continue
		}
		who := &subject{entity: e}
		add(who, quotasText(c.quotas[e]), quotaDeletion(e))
		if e.User.Scope == quota.Named && declared[who.principal()] { // It limits a declared user together with a client id.
			rows[len(rows)-1].Result = resultExtra
		}
	}
	slices.SortStableFunc(rows, func(x, y appliedRow) int { return strings.Compare(x.For, y.For) })
	return rows
}

func userSubject(name string) *subject { return &subject{entity: quota.Entity{User: quota.Only(name)}} }

func quotasText(values quota.Values) string {
	var list []string
	for _, kind := range quota.Kinds() {
		if values[kind] != 0 {
			list = append(list, kind.String()+" "+accessadmin.AmountText(kind.String(), values[kind]))
		}
	}
	return strings.Join(list, ", ")
}

// quotaDeletion returns the command that deletes all quotas of an entity.
func quotaDeletion(e quota.Entity) shell.Command {
	line := shell.Holdfast("quota delete")
	for _, c := range entityOf(e) {
		if c.Name == nil {
			line = line.With("--default-" + c.Type)
		} else {
			line = line.With("--"+c.Type, *c.Name)
		}
	}
	return line
}
