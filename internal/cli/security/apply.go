package security

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/platform/units"
	"holdfast/internal/security/access"
)

const userApplyLong = `The file looks like this:

  users:
    - name: billing
      password_file: billing.password     # or password_env: VARIABLE
      acls:
        - {role: consumer, topic: "orders-*", group: billing}
        - {deny: read, topic: orders-raw}
      quotas:
        consumer_byte_rate: 50MiB
  quotas:
    - {default_user: true, request_percentage: 50}

The fields are named after the flags of "acl grant", "acl create" and "quota set". KafkaUser
resources of Strimzi work, too; their passwords come from Secret resources or from --secrets.

The whole file is checked first; if it has a fault or an unknown field, nothing is changed. Nothing
is removed without --prune. Whoever is not in the file stays, and is listed with the command that
deletes them. A user who has a password keeps it without --set-passwords. Passwords are never shown.

Exit status with --check: 0 the declared users and quotas match the files, 10 one differs, or has an
ACL, quota or mechanism that the files lack. Passwords are neither read nor compared.`

// applyOptions holds the flags of `user apply`.
type applyOptions struct {
	files        []string
	secrets      string
	prune        bool
	setPasswords bool
	dryRun, yes  bool
	check        bool
}

func (a *App) userApplyCommand() *cobra.Command {
	var o applyOptions
	cmd := &cobra.Command{Use: "apply -f FILE", Short: "Create and change users, ACLs and quotas to match a file",
		Long: userApplyLong, Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast user apply -f users.yaml --dry-run\n  holdfast user apply -f users.yaml --prune\n" +
			"  holdfast user apply -f users.yaml --check\n  holdfast user apply -f kafkausers.yaml -f secrets.yaml",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			var documents []*command.Node
			for _, file := range o.files {
				more, err := a.Streams.ReadDocuments(file)
				if err != nil {
					return err
				}
				documents = append(documents, more...)
			}
			w, err := readDesired(documents)
			if err != nil {
				return err
			}
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.apply(ctx, applier{a.Client, adm}, w, o) })
		})}
	f := cmd.Flags()
	f.StringArrayVarP(&o.files, "file", "f", nil, "YAML or JSON file; - is stdin; may be repeated")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the changes, but make none")
	f.BoolVar(&o.check, "check", false, "only compare the cluster with the files; exit with 10 if something declared differs")
	f.BoolVar(&o.prune, "prune", false, "remove ACLs, quotas and SCRAM mechanisms that are not in the file, but only of users and "+
		"clients that are in it")
	f.BoolVar(&o.setPasswords, "set-passwords", false, "also set the passwords of users who have one")
	f.StringVar(&o.secrets, "secrets", "", "directory with a file SECRET/KEY for each KafkaUser's password; random ones are written there")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation before --prune removes something")
	_ = cmd.MarkFlagRequired("file")
	_ = cmd.MarkFlagDirname("secrets")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// apply plans and validates all changes first, and only then makes them.
func (a *App) apply(ctx context.Context, cluster applier, w *desiredState, o applyOptions) error {
	has, err := cluster.read(ctx)
	p := planner{has: has, o: o, passwords: passwordStore{a, w.secrets, o.secrets},
		defaultMechanism: sync.OnceValue(func() kadm.ScramMechanism { return accessadmin.DefaultMechanism(ctx, a.Conn) })}
	if err == nil {
		err = p.plan(w.subjects)
	}
	if err == nil && o.check {
		return a.printDrift(w, &p)
	}
	if err == nil {
		err = cluster.check(ctx, p.changes)
	}
	if err != nil {
		a.Talk("nothing was changed")
		return err
	}
	a.warnOfGroups(ctx, p.changes)
	notes := slices.Concat(w.notes, p.notes())
	if w.rules > 0 {
		if mode := accessadmin.LaxMode(ctx, cluster.adm); mode != "" {
			notes = append(notes, "warning: ACLs keep no client from its topics until security.mode is enforce; it is "+mode)
		}
	}
	if !o.dryRun {
		if err := a.confirmRemovals(p.changes, o.yes); err != nil {
			return err
		}
		err = cluster.run(ctx, p.changes)
	}
	printErr := a.printApplied(appliedRows(w.subjects, slices.Concat(p.changes, p.unsettable), has, o.resultOf))
	if err != nil {
		a.Talk("%s", stopText(err, p.changes))
		return err
	}
	a.noteUnlisted(w, &p)
	for _, note := range notes {
		a.Talk("%s", note)
	}
	return printErr
}

// warnOfGroups warns of the DENY ACLs and the quotas that the changes set for groups of users.
func (a *App) warnOfGroups(ctx context.Context, changes []*change) {
	var added []access.Rule
	warned := map[*subject]bool{}
	for _, c := range changes {
		switch {
		case c.stage == addDeny || c.stage == addAllow:
			added = append(added, c.rule)
		case c.stage == setQuota && !warned[c.of]:
			warned[c.of] = true
			a.warnOfQuotaName(entityOf(c.of.entity))
		}
	}
	a.warnOfGroupDeny(ctx, added)
}

// stopText tells the user how to continue after a change has failed.
func stopText(err error, changes []*change) string {
	revokedAccess := func(c *change) bool { return c.done && (c.stage == addDeny || c.stage == removeAllow) }
	if errors.Is(err, kerr.ClusterAuthorizationFailed) && slices.ContainsFunc(changes, revokedAccess) {
		return "stopped: the changes so far have removed this login's own permissions. Correct the file, and apply it as another " +
			"administrator, or without a login on a broker's machine"
	}
	return "stopped at a change that failed; applying the file again makes the rest"
}

func (p *planner) notes() (list []string) {
	if p.unchecked > 0 && p.o.setPasswords {
		list = append(list, fmt.Sprintf("%s password, because no Secret has one for them",
			units.PluralAs(p.unchecked, "user keeps their", "users keep their")))
	} else if p.unchecked > 0 {
		list = append(list, fmt.Sprintf("%s password unchecked; --set-passwords replaces it",
			units.PluralAs(p.unchecked, "user keeps their", "users keep their")))
	}
	if n := len(p.passwordless); n > 0 {
		list = append(list, fmt.Sprintf("neither the file nor the cluster has a SCRAM password for %s, such as %s; unless they log "+
			"in with mTLS or OIDC, add password_file or password_env", units.Plural(n, "user"), p.passwordless[0]))
	}
	if len(p.unpruned) > 0 {
		list = append(list, fmt.Sprintf("warning: users or clients in the file have %s that it does "+
			"not list; --prune removes them", units.PluralAs(len(p.unpruned), "ACL, quota or mechanism", "ACLs, quotas or mechanisms")))
	}
	return list
}

func (a *App) confirmRemovals(changes []*change, yes bool) error {
	var grid [][]any
	for _, c := range changes {
		if c.stage.removes() {
			grid = append(grid, []any{c.of.String(), c.text})
		}
	}
	if len(grid) == 0 || yes {
		return nil
	}
	fmt.Fprint(a.Streams.Err, command.GridText([]any{"FOR", "TO BE DELETED"}, grid))
	return a.Confirm(false, fmt.Sprintf("%s on %s will be deleted.",
		units.PluralAs(len(grid), "ACL, quota or mechanism", "ACLs, quotas or mechanisms"), a.Target))
}

// appliedRow is one output row of `user apply`: the result of a change, or a user or quota entity that needed none.
type appliedRow struct {
	For    string `json:"for"`
	Change string `json:"change,omitempty"`
	// Result is "created", "altered", "deleted", "would-...", "unchanged", "absent", "missing", "failed" or "skipped".
	// With --check, it may also be "differs", "extra" or "undeclared".
	Result string `json:"result"`
	Error  string `json:"error,omitempty"`
	// Command deletes something that the files lack, and that --prune does not remove.
	Command string `json:"command,omitempty"`
}

func (r appliedRow) text() string {
	if r.Command == "" {
		return r.Change
	}
	return r.Change + "; to delete: " + r.Command
}

var pastTense = map[string]string{"create": "created", "alter": "altered", "delete": "deleted"}

func (o applyOptions) resultOf(c *change) string {
	switch {
	case c.verb == "":
		return "missing"
	case o.dryRun:
		return "would-" + c.verb
	case c.done:
		return pastTense[c.verb]
	case c.refusal != nil:
		return "failed"
	}
	return "skipped"
}

func appliedRows(subjects []*subject, changes []*change, has currentState, resultOf func(*change) string) (rows []appliedRow) {
	bySubject := map[*subject][]appliedRow{}
	for _, c := range changes {
		row := appliedRow{For: c.of.String(), Change: c.text, Result: resultOf(c)}
		if c.refusal != nil {
			row.Error = c.refusal.Error()
		}
		bySubject[c.of] = append(bySubject[c.of], row)
	}
	for _, s := range subjects {
		switch {
		case len(bySubject[s]) > 0:
			rows = append(rows, bySubject[s]...)
		case s.isUser && !has.knowsUser(s):
			rows = append(rows, appliedRow{For: s.String(), Result: "absent"})
		default:
			rows = append(rows, appliedRow{For: s.String(), Result: "unchanged"})
		}
	}
	return rows
}

func (a *App) printApplied(list []appliedRow) error {
	rows, grid := make([]any, len(list)), make([][]any, len(list))
	for i, r := range list {
		rows[i], grid[i] = r, []any{r.For, r.Result, r.text()}
	}
	return a.Print(command.Listing{Value: list, Rows: rows, Text: func(bool) error {
		return a.Grid([]any{"FOR", "RESULT", "CHANGE"}, grid)
	}})
}
