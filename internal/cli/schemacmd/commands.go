package schemacmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/protocol/schema"
)

// app runs the commands of this package.
type app struct{ *connect.App }

const schemaLong = `Use the schema registry that is built into the brokers. These commands go through the brokers'
own port with your login, so they also work where schema.registry.listen is not set.

A subject holds the versions of one schema. Serializers use the subjects TOPIC-key and TOPIC-value,
which have the permissions of that topic. An id comes from the schema's content: ids do not count 1,
2, 3.`

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: with}
	c := command.Parent("schema", "Register, show and check the schemas of records", []string{"schemas"},
		a.listCommand(), a.describeCommand(), a.getCommand(), a.registerCommand(), a.compatibilityCommand(), a.modeCommand(),
		a.deleteCommand(), a.eraseCommand(), a.checkCommand(), a.importCommand(), a.exportCommand())
	c.Long = schemaLong
	return []*cobra.Command{c}
}

// withFlags makes `run` the handler of cmd, and adds the output and client flags and completion of subject names.
func (a *app) withFlags(cmd *cobra.Command, run func(args []string) error) *cobra.Command {
	cmd.RunE = command.Run(func(_ *cobra.Command, args []string) error { return run(args) })
	if cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = a.completeSubjects
	}
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) registry() schemainfo.Registry { return schemainfo.Registry{Registry: a.CallSchemas} }

// withCluster connects, runs f, and adds advice to registry errors. There is no overall timeout, because f may wait
// for the user; each registry call has its own.
func (a *app) withCluster(cmd *cobra.Command, f func(context.Context) error) error {
	return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.RetargetFix(a.explain(f(ctx))) })
}

func (a *app) explain(err error) error {
	if _, isExplained := errors.AsType[*failure.Failure](err); isExplained {
		return err
	}
	switch code := schema.CodeOf(err); {
	case errors.Is(err, ops.ErrNoSuchReport):
		return failure.WithFix(fmt.Errorf("%s has no schema registry built in", a.Target),
			"It is not Holdfast, or an older version. A separate registry has tools of its own.")
	case code == schema.NoSubject:
		return failure.WithFix(err, "`holdfast schema list --deleted` shows the subjects. That of a topic's values is called TOPIC-value.")
	case code == schema.NoVersion:
		return failure.WithFix(err, "`holdfast schema list SUBJECT --deleted` shows the versions.")
	case code == schema.OutcomeUnknown:
		return failure.WithFix(err, "The change may have been made. Look with `holdfast schema list` before you repeat it.")
	}
	return err
}

func (a *app) completeSubjects(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveDefault
	}
	return a.Complete(cmd, typed, func(ctx context.Context, _ *kadm.Client) ([]string, error) {
		return a.registry().Subjects(ctx, schemainfo.Live)
	})
}

// subjectOf returns the subject in the first argument, or schema.Global if there are no arguments. An empty
// argument is an error, so that an unset variable in a script never selects the whole registry.
func subjectOf(args []string) (string, error) {
	if len(args) == 0 {
		return schema.Global, nil
	}
	if err := schema.CheckSubject(args[0]); err != nil {
		return "", failure.Usagef("%v", err)
	}
	return args[0], nil
}

// checkPadding refuses a name with surrounding white space, unless that subject exists. A schema would otherwise start a
// new subject, and not be compared with the versions of the subject that was meant.
func (a *app) checkPadding(ctx context.Context, subject string) error {
	if !display.IsPadded(subject) {
		return nil
	}
	exists, err := a.registry().HasSubject(ctx, subject)
	switch {
	case err != nil:
		return fmt.Errorf("look for the subject %q, whose name begins or ends with white space: %w", subject, err)
	case !exists:
		return failure.Usagef("there is no subject %q, and its name begins or ends with white space; use %q",
			subject, strings.TrimSpace(subject))
	}
	return nil
}
