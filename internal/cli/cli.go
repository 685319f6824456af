package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/archives"
	"holdfast/internal/cli/bench"
	"holdfast/internal/cli/cluster"
	"holdfast/internal/cli/command"
	"holdfast/internal/cli/compat"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/diagnose"
	"holdfast/internal/cli/groups"
	"holdfast/internal/cli/lab"
	"holdfast/internal/cli/logs"
	"holdfast/internal/cli/mirrors"
	"holdfast/internal/cli/producers"
	"holdfast/internal/cli/profiles"
	"holdfast/internal/cli/provision"
	"holdfast/internal/cli/records"
	"holdfast/internal/cli/schemacmd"
	"holdfast/internal/cli/security"
	"holdfast/internal/cli/serve"
	"holdfast/internal/cli/settings"
	"holdfast/internal/cli/topics"
	"holdfast/internal/cli/transactions"
	"holdfast/internal/cli/verify"
	"holdfast/internal/ops/failure"
)

// Program is what the command line is made of.
type Program = command.Program

// app runs the commands that belong to no family.
type app struct{ *command.App }

// Main runs the process's own command line, its name first, and returns its exit
// status.
func Main(line []string) int {
	return Run(context.Background(), Program{Streams: command.SystemStreams(), StartBroker: serve.StartNode, Name: line[0]}, line[1:])
}

// Run runs one command line (without the program's name) and returns its exit
// status.
func Run(ctx context.Context, p Program, args []string) int {
	p.Version = cmp.Or(p.Version, Version)
	if code, done := forwarded(p, args); done {
		return code
	}
	a := &app{&command.App{Program: p}}
	a.Streams.Out, a.Streams.Err = command.Visibly{To: p.Streams.Out}, command.Visibly{To: p.Streams.Err}
	a.IsCompleting = slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd)
	client := connect.For(a.App)
	a.Streams.Out, a.Streams.Err = client.NamingResults(a.Streams.Out), client.NamingMessages(a.Streams.Err)
	root := a.root(client)
	root.AddCommand(compat.Command(a.App)) // not among Commands: it has no manual page
	root.SetArgs(args)
	root.SetIn(p.Streams.In)
	root.SetOut(p.Streams.Out)
	root.SetErr(p.Streams.Err)
	strict(root)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return command.ExitOK
	}
	if ran, ok := err.(*command.RunError); ok {
		err = ran.Err
	} else {
		// Everything that fails before a command runs is a wrong command line.
		err = failure.Usagef("%w", command.InWords(err))
	}
	var f *failure.Failure
	if errors.As(err, &f) && f.Code == command.ExitUsage && f.Fix == "" {
		err = &failure.Failure{Code: command.ExitUsage, Err: err, Fix: command.UsageFix(cmd, err)}
	}
	p.Streams.Err = client.NamingMessages(p.Streams.Err)
	return command.Report(p.Streams, err)
}

// Commands are all commands, for what is generated from them: manual pages and completions.
func Commands(p Program) *cobra.Command {
	a := &app{&command.App{Program: p}}
	root := a.root(connect.For(a.App))
	root.SetOut(p.Streams.Out)
	strict(root)
	return root
}

// forwarded answers the spellings that cobra does not know.
func forwarded(p Program, args []string) (int, bool) {
	if len(args) == 1 && args[0] == "--version" {
		fmt.Fprintln(p.Streams.Out, "holdfast "+p.Version)
		return command.ExitOK, true
	}
	return 0, false
}

const rootLong = `Holdfast is a durable log broker that speaks Kafka's protocol: a write that was
acknowledged is never lost.

Results go to stdout, messages to stderr. Exit status: 0 success, 1 failure, 2 wrong
usage, 10 the check found a problem, 11 the result is unknown.`

const rootExample = `  holdfast dev                                  three durable brokers on this machine
  holdfast topic create orders -p 6
  echo hello | holdfast produce orders          exits 0 only if every line is acknowledged
  holdfast consume orders -o start -n 1`

// everyday are the commands that the help lists first.
var everyday = []string{"dev", "topic", "produce", "consume", "group", "cluster", "console", "doctor"}

func (a *app) root(client *connect.App) *cobra.Command {
	root := &cobra.Command{Use: "holdfast", Short: "A durable log broker that speaks Kafka's protocol", Long: rootLong, Example: rootExample,
		SilenceUsage: true, SilenceErrors: true, Args: command.NoSuchCommand, RunE: command.ShowHelp}
	root.CompletionOptions.HiddenDefaultCmd = false
	root.SetHelpCommandGroupID("tools")
	root.SetCompletionCommandGroupID("tools")
	root.SetFlagErrorFunc(command.BlameCommandFirst)
	root.AddGroup(&cobra.Group{ID: "everyday", Title: "Everyday commands:"}, &cobra.Group{ID: "broker", Title: "Run a broker:"},
		&cobra.Group{ID: "client", Title: "Manage and test a cluster:"}, &cobra.Group{ID: "tools", Title: "Tools:"})
	for id, list := range map[string][]*cobra.Command{
		"broker": slices.Concat(serve.Commands(client), lab.Commands(a.App), provision.Commands(client)),
		"client": slices.Concat(topics.Commands(client), records.Commands(client), groups.Commands(client),
			transactions.Commands(client), security.Commands(client), cluster.Commands(client), verify.Commands(client),
			bench.Commands(client), mirrors.Commands(client), archives.Commands(client), producers.Commands(client),
			schemacmd.Commands(client)),
		"tools": slices.Concat(logs.Commands(a.App), settings.Commands(a.App),
			profiles.Commands(client), diagnose.Commands(client), []*cobra.Command{a.versionCommand()}),
	} {
		for _, c := range list {
			c.GroupID = id
			if slices.Contains(everyday, c.Name()) {
				c.GroupID = "everyday"
			}
			root.AddCommand(c)
		}
	}
	addRpkSpellings(root, records.Commands(client))
	checkTopicArguments(root)
	command.AddFlagAliases(root)
	command.AcceptUnits(root)
	command.PutExamplesFirst(root)
	return root
}

// addRpkSpellings adds a second instance of `produce` and `consume` below `topic`, where rpk has these commands. The
// instances are hidden, so that the help and the manual describe each command once.
func addRpkSpellings(root *cobra.Command, commands []*cobra.Command) {
	topic, _, _ := root.Find([]string{"topic"}) // The command exists.
	for _, c := range commands {
		c.Hidden = true
		topic.AddCommand(c)
	}
}

// checkTopicArguments adds command.CheckTopicArguments to `produce` and the commands below `topic`. It leaves out `consume`,
// whose arguments may be regular expressions.
func checkTopicArguments(root *cobra.Command) {
	topic, _, _ := root.Find([]string{"topic"}) // Both commands exist.
	produce, _, _ := root.Find([]string{"produce"})
	command.CheckTopicArguments(produce)
	for _, c := range topic.Commands() {
		if c.Name() != "consume" {
			command.CheckTopicArguments(c)
		}
	}
}

// strict makes cobra's own commands refuse what they do not know: shells, and
// commands that there is no help for. It binds the output, which must be set.
func strict(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpCmd()
	for _, c := range root.Commands() {
		switch c.Name() {
		case "completion":
			c.Args, c.RunE = command.NoSuchCommand, command.ShowHelp
		case "help":
			c.Run, c.RunE = nil, helpFor
		}
	}
}

func helpFor(cmd *cobra.Command, args []string) error {
	about, rest, err := cmd.Root().Find(args)
	if err != nil {
		return err
	}
	if about.HasSubCommands() {
		if err := command.NoSuchCommand(about, rest); err != nil {
			return err
		}
	}
	about.InitDefaultHelpFlag()
	return about.Help()
}
