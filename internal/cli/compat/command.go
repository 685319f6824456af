package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/compat/options"
	"holdfast/internal/cli/compat/scripts"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

// kafkaVersion is the Apache Kafka release whose tools' output this package reproduces.
const kafkaVersion = "4.4.0"

// tool is one run of an emulated Kafka tool.
type tool struct {
	*command.App
	name string
}

var tools = map[string]func(t *tool, ctx context.Context, args []string) error{
	"cub":                       (*tool).cub,
	"dub":                       (*tool).dub,
	"kafka-broker-api-versions": (*tool).apiVersions,
	"kafka-cluster":             (*tool).cluster,
	"kafka-configs":             (*tool).configs,
	"kafka-console-consumer":    (*tool).consumer,
	"kafka-console-producer":    (*tool).producer,
	"kafka-consumer-groups":     (*tool).groups,
	"kafka-get-offsets":         (*tool).getOffsets,
	"kafka-storage":             (*tool).storage,
	"kafka-topics":              (*tool).topics,
}

// Command returns the hidden command `holdfast compat`.
func Command(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "compat TOOL [ARGUMENT...]", Short: "Stand in for one of Apache Kafka's tools",
		Hidden: true, DisableFlagParsing: true, Args: command.ArgRange(1, command.Unlimited),
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if args[0] == "--help" || args[0] == "-h" {
				return cmd.Help()
			}
			return (&tool{App: a, name: args[0]}).run(cmd.Context(), args[1:])
		}),
	}
}

func (t *tool) run(ctx context.Context, args []string) error {
	if run, ok := tools[t.name]; ok {
		err := run(t, ctx, args)
		// This broken pipe is on a broker connection. Drop the error's type, so that it is not mistaken for a
		// closed stdout and ignored.
		if command.IsBrokenPipe(err) {
			return errors.New(err.Error())
		}
		return err
	}
	instead, isAbsent := scripts.Instead(t.name)
	if !isAbsent {
		return failure.Usagef("%q is none of Kafka's tools", t.name)
	}
	return unsupportedError(t.name, instead...)
}

// unsupportedError returns the error for a Kafka tool or option that is not emulated. It suggests the holdfast
// commands in `instead`.
func unsupportedError(what string, instead ...string) error {
	err := fmt.Errorf("%s is not part of Holdfast's image", what)
	if len(instead) == 0 {
		return failure.WithFix(err, "Holdfast has no command for this job; `holdfast help` lists those that it has.")
	}
	var lines []string
	for _, words := range instead {
		lines = append(lines, "  "+shell.Holdfast(words).String())
	}
	return failure.WithFix(err, "Use one of these; --help explains each:\n%s", strings.Join(lines, "\n"))
}

// parse parses the command line of a tool that takes only options. For --help and --version it prints the text and
// returns an error that only sets the exit status.
func (t *tool) parse(own options.Spec, args []string) (options.Line, error) {
	spec := options.Spec{"help": options.Flag, "version": options.Flag}
	maps.Copy(spec, own)
	line, err := spec.Parse(args)
	if unknown, ok := errors.AsType[*options.UnknownError](err); ok && unknown.Name == "zookeeper" {
		return line, failure.WithFix(err, "Holdfast has no ZooKeeper. Name a broker: --bootstrap-server HOST:PORT.")
	}
	switch {
	case err != nil:
		return line, failure.WithFix(err, "%s --help lists the options.", t.name)
	case len(args) == 0 || line.Has("help"):
		t.Talk("Holdfast's %s has these options of Apache Kafka's:\n%s", t.name, spec.Usage())
		return line, command.Exit(command.ExitFailed)
	case line.Has("version"):
		return line, cmp.Or(t.print("%s (Holdfast %s)\n", kafkaVersion, t.Version), command.Exit(command.ExitOK))
	}
	for _, word := range line.Words {
		// Blank arguments are ignored silently. They come from a backslash in a folded YAML line.
		if strings.TrimSpace(word) != "" {
			name, _, _ := strings.Cut(word, "=") // Show only the part before "=", because the rest may be a password.
			t.Talk("warning: %q belongs to no option, and is ignored", name)
		}
	}
	return line, nil
}

// print writes text to standard output. It ignores a closed pipe, as with `grep -q`.
func (t *tool) print(format string, args ...any) error {
	if _, err := fmt.Fprintf(t.Streams.Out, format, args...); !command.IsBrokenPipe(err) {
		return err
	}
	return nil
}

// signalled is the cancellation cause of a context that was ended by a signal.
type signalled struct{ os.Signal }

func (s signalled) Error() string { return s.String() }

// interruptible returns a context that is cancelled by the first signal.
func (t *tool) interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	signals := t.Streams.Interrupts()
	go func() {
		select {
		case s := <-signals:
			cancel(signalled{s})
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// signalStatus returns the exit status that a Java program has when a signal ends it, or nil if no signal cancelled
// ctx.
func signalStatus(ctx context.Context) error {
	const base = 128
	s, ok := errors.AsType[signalled](context.Cause(ctx))
	switch {
	case !ok:
		return nil
	case s.Signal == syscall.SIGTERM:
		return command.Exit(base + int(syscall.SIGTERM))
	}
	return command.Exit(base + int(syscall.SIGINT))
}
