package security

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

func (a *App) userCommand() *cobra.Command {
	c := command.Parent("user", "Manage users who log in with a password, and show what all users use", []string{"users"},
		a.userCreateCommand(), a.userListCommand(), a.userAlterCommand(), a.userDeleteCommand(), a.userApplyCommand(),
		a.userExportCommand(), a.userUsageCommand())
	c.Long = c.Short + ".\n\n" +
		"On a broker's machine, anyone who can read the broker's secret needs no login for this. That\n" +
		"is how to create the first user, and how to get back in if nobody can log in."
	return c
}

// userResult is the result of a user command for one user.
type userResult struct {
	User       string   `json:"user"`
	Result     string   `json:"result"` // Result is "created", "altered", "deleted", "would-delete" or "failed".
	Mechanisms []string `json:"mechanisms,omitempty"`
	// Password is set only if the command generated it. It cannot be shown again.
	Password string `json:"password,omitempty"`
	Error    string `json:"error,omitempty"`
	Cluster  string `json:"cluster,omitempty"`
	// Logins is set only in the plan of a deletion, and only if a broker has reported.
	Logins *userLogins `json:"logins,omitempty"`
}

// userPassword holds the flags that give a user's password source, SCRAM mechanisms and iterations.
type userPassword struct {
	source     PasswordSource
	mechanisms []string
	iterations int32
}

func (o *userPassword) flags(a *App, cmd *cobra.Command, mechanisms string) {
	o.source.Flags(cmd)
	cmd.Flags().StringSliceVar(&o.mechanisms, "mechanism", nil, "SCRAM-SHA-256 or SCRAM-SHA-512; may be repeated (default "+mechanisms+")")
	cmd.Flags().Int32Var(&o.iterations, "iterations", accessadmin.DefaultIterations,
		"rounds of hashing, 4096 to 16384; more make the password harder to guess")
	names := []string{kadm.ScramSha256.String(), kadm.ScramSha512.String()}
	a.CompleteFlag(cmd, "mechanism", cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp))
}

// parsed validates the flags and returns the SCRAM mechanisms named by --mechanism, sorted.
func (o *userPassword) parsed() (list []kadm.ScramMechanism, err error) {
	if o.iterations < 4096 || o.iterations > 16384 {
		return nil, failure.Usagef("--iterations %d: expected 4096 to 16384", o.iterations)
	}
	for _, name := range o.mechanisms {
		switch strings.ToUpper(name) {
		case kafka.ScramSHA256, "SHA-256":
			list = append(list, kadm.ScramSha256)
		case kafka.ScramSHA512, "SHA-512":
			list = append(list, kadm.ScramSha512)
		default:
			return nil, failure.Usagef("--mechanism %s: expected SCRAM-SHA-256 or SCRAM-SHA-512", name)
		}
	}
	slices.Sort(list)
	return slices.Compact(list), nil
}

func (a *App) userCreateCommand() *cobra.Command {
	var o userPassword
	cmd := &cobra.Command{Use: "create NAME", Short: "Create a user with a password", Args: command.ArgRange(1, 1),
		ValidArgsFunction: cobra.NoFileCompletions,
		Long: "The user logs in with SASL and SCRAM-SHA-512, or with SCRAM-SHA-256 if a listener offers only that.\n\n" +
			"By default, the password is long and random. It is shown only once.",
		Example: "  holdfast user create alice\n  holdfast user create alice --ask-password\n" +
			"  holdfast user create ci --password-file /run/secrets/ci\n  holdfast user create ci -O json | jq -r .password",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			want, err := o.parsed()
			if err != nil {
				return err
			}
			a.warnIfPadded(args[0])
			password, drawn, err := a.Password(o.source)
			if err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error {
				has, err := accessadmin.MechanismsOf(ctx, adm, args[0])
				if err != nil {
					return err
				}
				if len(has) > 0 {
					return failure.WithFix(fmt.Errorf("user %s exists", display.Clean(args[0])),
						"`%s` changes the password.", shell.Holdfast("user alter", args[0]))
				}
				if len(want) == 0 {
					want = append(want, accessadmin.DefaultMechanism(ctx, a.Conn))
				}
				change := accessadmin.NewPassword{User: args[0], Password: password, Iterations: o.iterations, Want: want}
				if err := change.Set(ctx, adm); err != nil {
					return err
				}
				return a.userDone(userResult{User: args[0], Result: "created", Mechanisms: accessadmin.MechanismNames(want),
					Password: drawn})
			})
		})}
	o.flags(a, cmd, "one, as above")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// userDone prints the result for one user, including the password if the command generated it.
func (a *App) userDone(r userResult) error {
	r.Cluster = a.Target
	err := a.Print(command.Listing{Value: r, Text: func(bool) error {
		text := fmt.Sprintf("%s: %s (%s) on %s\n", display.Clean(r.User), r.Result, strings.Join(r.Mechanisms, ", "), r.Cluster)
		if r.Password != "" {
			text += "password: " + r.Password + "\n"
		}
		_, err := a.Streams.Out.Write([]byte(text))
		return err
	}})
	if err == nil && r.Password != "" {
		a.Talk("Keep this password: it cannot be shown again.")
	}
	return err
}

func (a *App) userAlterCommand() *cobra.Command {
	var o userPassword
	var draw bool
	cmd := &cobra.Command{Use: "alter NAME", Aliases: []string{"passwd"}, Short: "Change the password of a user",
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.completeUsers,
		Long: "The old password is refused from then on, for every mechanism. Connections that are open stay open\n" +
			"until the broker asks their clients to log in again.",
		Example: "  holdfast user alter alice --ask-password\n  holdfast user alter alice --new-password          a random one\n" +
			"  holdfast user alter ci --password-file /run/secrets/ci --mechanism SCRAM-SHA-512",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			want, err := o.parsed()
			if err != nil {
				return err
			}
			if draw == o.source.isGiven() {
				return failure.Usagef("where is the password from? Use one of --ask-password, --password-file, --password-stdin and --new-password")
			}
			password, drawn, err := a.Password(o.source)
			if err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error {
				has, err := accessadmin.MechanismsOf(ctx, adm, args[0])
				if err != nil {
					return err
				}
				if len(has) == 0 {
					return failure.WithFix(fmt.Errorf("there is no user %s", display.Clean(args[0])), "`holdfast user list` shows what exists.")
				}
				if len(want) == 0 {
					want = has
				}
				change := accessadmin.NewPassword{User: args[0], Password: password, Iterations: o.iterations, Want: want, Has: has}
				if err := change.Set(ctx, adm); err != nil {
					return err
				}
				return a.userDone(userResult{User: args[0], Result: "altered", Mechanisms: accessadmin.MechanismNames(want),
					Password: drawn})
			})
		})}
	o.flags(a, cmd, "those that the user has")
	cmd.Flags().BoolVar(&draw, "new-password", false, "generate a random password, and show it")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) userDeleteCommand() *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{Use: "delete NAME...", Aliases: []string{"rm"}, Short: "Delete users",
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: a.completeUsers,
		Example: "  holdfast user delete alice --dry-run\n  holdfast user delete alice --yes",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.deleteUsers(ctx, adm, args, yes, dryRun) })
		})}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show who would be deleted, with connections and last login, but delete nobody")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) deleteUsers(ctx context.Context, adm *kadm.Client, names []string, yes, dryRun bool) error {
	slices.Sort(names)
	names = slices.Compact(names)
	var list []userResult
	var del []kadm.DeleteSCRAM
	for _, name := range names {
		has, err := accessadmin.MechanismsOf(ctx, adm, name)
		if err != nil {
			return err
		}
		if len(has) == 0 && command.IsPattern(name) {
			return command.RefusePatterns(name)
		}
		if len(has) == 0 {
			return failure.WithFix(fmt.Errorf("there is no user %s", display.Clean(name)), "`holdfast user list` shows what exists. Nobody was deleted.")
		}
		for _, m := range has {
			del = append(del, kadm.DeleteSCRAM{User: name, Mechanism: m})
		}
		list = append(list, userResult{User: name, Result: "would-delete", Mechanisms: accessadmin.MechanismNames(has)})
	}
	if dryRun || !yes { // With --yes nobody reads the plan, and a frozen broker must not delay the deletion.
		known := a.readLogins(ctx, adm)
		for i := range list {
			list[i].Logins = known.of(list[i].User)
		}
		fmt.Fprint(a.Streams.Err, deletionPlan(known, list))
	}
	if dryRun {
		return a.userResults(list)
	}
	who := display.Clean(strings.Join(names, ", "))
	question := fmt.Sprintf("Deleting %s on %s will end the connections of this user, and refuse its logins.", who, a.Target)
	if err := a.Confirm(yes, question); err != nil {
		return err
	}
	answers, err := accessadmin.AlterCredentials(ctx, adm, del, nil)
	if err != nil {
		return err
	}
	for i := range list {
		r := &list[i]
		r.Result, r.Cluster, r.Logins = "deleted", a.Target, nil
		if got := answers[r.User]; got.Err != nil {
			r.Result, r.Cluster, r.Error = "failed", "", display.Detailed(got.Err, got.ErrMessage)
		}
	}
	a.warnOfRules(ctx, names)
	return a.userResults(list)
}

// warnOfRules warns if ACLs remain for the deleted users, because a future user with the same name would get the
// same permissions.
func (a *App) warnOfRules(ctx context.Context, names []string) {
	rules, err := accessadmin.ACLsOfUsers(ctx, a.Client, names...)
	if err != nil || len(rules) == 0 {
		return // Stay silent on an error, because the caller may not be allowed to list ACLs.
	}
	var users []string
	for _, r := range rules {
		users = append(users, accessadmin.UserArgument(r.Principal))
	}
	a.Talk("warning: %s for deleted users. ACLs apply to the next users with these names; `%s` "+
		"deletes them", units.PluralAs(len(rules), "ACL remains", "ACLs remain"), shell.Holdfast("acl delete", slices.Compact(users)...))
}

// userResults prints the results for several users, and returns a failure status if any of them failed.
func (a *App) userResults(list []userResult) error {
	refused, err := command.PrintOutcomes(a, list, func(r userResult) command.Outcome {
		return command.Outcome{Name: display.Clean(r.User), Result: r.Result, Cluster: r.Cluster, Failure: r.Error}
	})
	if err == nil && refused {
		err = command.Exit(command.ExitFailed)
	}
	return err
}

// listedUser is one entry of `user list`.
type listedUser struct {
	User       string            `json:"user"`
	Mechanisms []listedMechanism `json:"mechanisms"`
	Logins     *userLogins       `json:"logins,omitempty"` // Logins is absent if no broker has reported.
}

type listedMechanism struct {
	Name       string `json:"name"`
	Iterations int32  `json:"iterations"`
}

func (a *App) userListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list [NAME|PATTERN...]", Aliases: []string{"ls"}, Short: "List users who log in with a password",
		Long: "Each broker counts logins from its start. Notes below the table say since when, and name the users\n" +
			"whose logins keep failing. Neither failed logins nor a silent broker change the exit status.",
		ValidArgsFunction: a.completeUsers,
		Example:           "  holdfast user list\n  holdfast user list 'ci-*'\n  holdfast user ls -O json | jq -r '.[].user'",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.listUsers(ctx, adm, args) })
		})}
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) listUsers(ctx context.Context, adm *kadm.Client, names []string) error {
	all, err := adm.DescribeUserSCRAMs(ctx)
	if err != nil {
		return err
	}
	var existing []string
	for _, u := range all.Sorted() {
		existing = append(existing, u.User)
	}
	chosen := existing
	if len(names) > 0 {
		if chosen, err = command.Matching(names, existing, "user"); err != nil {
			return err
		}
	}
	known := a.readLogins(ctx, adm)
	list := []listedUser{}
	var rows []any
	for _, name := range chosen {
		u, ok := all[name]
		if !ok {
			return failure.WithFix(fmt.Errorf("there is no user %s", display.Clean(name)), "`holdfast user list` shows what exists.")
		}
		row := listedUser{User: name, Mechanisms: []listedMechanism{}, Logins: known.of(name)}
		slices.SortFunc(u.CredInfos, func(x, y kadm.CredInfo) int { return int(x.Mechanism) - int(y.Mechanism) })
		for _, c := range u.CredInfos {
			row.Mechanisms = append(row.Mechanisms, listedMechanism{Name: c.Mechanism.String(), Iterations: c.Iterations})
		}
		list, rows = append(list, row), append(rows, row)
	}
	err = a.Print(command.Listing{Value: list, Rows: rows, Text: func(wide bool) error {
		var grid [][]any
		for _, u := range list {
			var mechanisms []string
			for _, m := range u.Mechanisms {
				text := m.Name
				if wide {
					text += fmt.Sprintf(" (%d iterations)", m.Iterations)
				}
				mechanisms = append(mechanisms, text)
			}
			grid = append(grid, append([]any{display.Clean(u.User), strings.Join(mechanisms, ", ")}, u.Logins.cells()...))
		}
		return a.Grid(append([]any{"NAME", "MECHANISMS"}, loginColumns()...), grid)
	}})
	if len(names) == 0 {
		chosen = nil
	}
	a.noteLogins(known, chosen)
	return err
}

// completeUsers completes user names for the shell.
func (a *App) completeUsers(cmd *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	return a.Complete(cmd, toComplete, func(ctx context.Context, adm *kadm.Client) (names []string, err error) {
		all, err := adm.DescribeUserSCRAMs(ctx)
		for _, u := range all.Sorted() {
			names = append(names, u.User)
		}
		return names, err
	})
}
