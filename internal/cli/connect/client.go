package connect

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vnet"
)

// ClientFlags gives a command the flags of a client.
func (a *App) ClientFlags(cmd *cobra.Command) {
	cmd.Flags().StringSliceVarP(&a.Brokers, "brokers", "b", nil,
		"HOST:PORT of one or more brokers (HOLDFAST_BROKERS; default "+ops.DefaultBroker+")")
	cmd.Flags().StringArrayVarP(&a.options, "client-option", "X", nil, "client property KEY=VALUE; -X list shows all of them")
	cmd.Flags().VarP(fileFlag{a}, "command-config", "F",
		"file with client properties, as for Kafka's own tools or kcat (HOLDFAST_COMMAND_CONFIG)")
	cmd.Flags().StringVar(&a.Profile, "profile", "", "profile to use for this command (HOLDFAST_PROFILE)")
	a.CompleteFlag(cmd, "profile", a.CompleteProfiles)
	a.CompleteFlag(cmd, "brokers", cobra.NoFileCompletions)
	a.CompleteFlag(cmd, "client-option", completeClientOptions)
	command.AddFlagAlias(cmd, "brokers", "bootstrap-server")
	runs := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, o := range a.options {
			if o == "list" || o == "help" {
				return a.listClientOptions()
			}
		}
		if err := a.checkClusterFlags(cmd); err != nil {
			return err
		}
		a.beginNaming(cmd)
		a.Needs = Needs{cmd: cmd, user: func() string { return a.AdminLogin().User }, suggestTopic: a.suggestTopic}
		return a.Needs.Explain(runs(cmd, args))
	}
	args := cmd.Args
	cmd.Args = func(cmd *cobra.Command, given []string) error {
		for _, o := range a.options {
			if o == "list" || o == "help" {
				return nil
			}
		}
		if args == nil {
			return nil
		}
		return args(cmd, given)
	}
}

// localBroker is who is asked when nobody says whom: the first broker of dev, and where
// that one is dead or frozen, the next that answers.
func localBroker(s ops.Secured) (brokers, silent []string) {
	for _, address := range []string{ops.DefaultBroker, "127.0.0.1:9093", "127.0.0.1:9094"} {
		if ops.Probe(address, s) == ops.SpokenKafka {
			return []string{address}, silent
		}
		if ops.Listens(address) {
			silent = append(silent, address)
		}
	}
	return append(silent, ops.DefaultBroker)[:1], nil
}

// Admin connects for commands that ask and answer. It fails at once where no
// broker listens.
func (a *App) Admin(ctx context.Context) (*kadm.Client, ops.ClientConfig, error) {
	c, err := a.ClientConfig()
	if err != nil {
		return nil, c, err
	}
	adm, err := a.connect(ctx, c, false)
	return adm, c, err
}

// connect makes a client, and explains a failure. orSecret: see SecretIfDeniedOrClosed.
func (a *App) connect(ctx context.Context, c ops.ClientConfig, orSecret bool) (*kadm.Client, error) {
	cl, links, err := c.NewClient(a.Streams.Clock)
	if err != nil {
		return nil, failure.Usagef("%v", err)
	}
	c.Secured.AwaitLookups(ctx, c.Brokers...)
	pingCtx, cancel := context.WithTimeout(ctx, c.ConnectTimeout()-time.Duration(1+len(c.Brokers))*ops.ProbeMax)
	defer cancel()
	err = cl.Ping(pingCtx)
	for isSilence(err) && pingCtx.Err() == nil {
		err = cl.Ping(pingCtx)
	}
	if err != nil {
		defer cl.Close()
		if why := explainHang(ctx, a, cl, err); why != nil {
			return nil, why
		}
		if why := ExplainSecured(ctx, c, err); why != nil {
			return nil, why
		}
		if orSecret {
			if adm := a.connectAtLimit(ctx, c, err); adm != nil {
				return adm, nil
			}
		}
		if !vnet.IsRefused(err) &&
			firstMatch(c.Brokers, func(b string) bool { return ops.Probe(b, ops.Secured{}) == ops.SpokenHTTP }) != "" {
			err = ErrHTTP
		}
		return nil, withTroubles(Explain(c.Brokers, err), a.startingBrokers(ctx, c.Brokers))
	}
	a.Client, a.Links, a.Target = cl, links, c.Target()
	return kadm.NewClient(cl), nil
}

// isSilence reports whether a broker took a question and said nothing.
func isSilence(err error) bool {
	_, isLookup := errors.AsType[*net.DNSError](err)
	return !isLookup && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded))
}

// Ask runs f with a connected admin client, a bound on time, and Ctrl-C.
func (a *App) Ask(cmd *cobra.Command, f func(ctx context.Context, adm *kadm.Client) error) error {
	return a.AskFor(cmd, 0, f)
}

// AskFor is ask for a command that looks on for a while by itself.
func (a *App) AskFor(cmd *cobra.Command, looks time.Duration, f func(ctx context.Context, adm *kadm.Client) error) error {
	ctx, cancel := a.Interruptible(cmd.Context())
	defer cancel()
	return a.asked(ctx, cmd, func(ctx context.Context, adm *kadm.Client) error {
		ctx, stop := context.WithTimeout(ctx, looks+ops.RequestTimeout)
		defer stop()
		a.NoAnswerTimer = a.Streams.Clock.AfterFunc(looks+ops.WaitNoticeDelay, func() {
			a.explainSilence(ctx, cmd, fmt.Sprintf("no answer yet, waiting for up to %s", ops.RequestTimeout))
		})
		defer a.NoAnswerTimer.Stop()
		return f(ctx, adm)
	})
}

// asked runs f with a connected admin client, and says what is wrong with the brokers
// where that may be why it failed.
func (a *App) asked(ctx context.Context, cmd *cobra.Command, f func(ctx context.Context, adm *kadm.Client) error) error {
	c, err := a.ClientConfig()
	if err != nil {
		return err
	}
	silence := a.Streams.Clock.AfterFunc(ops.WaitNoticeDelay, func() {
		asked := display.Clean(strings.Join(c.Brokers, ","))
		a.explainSilence(ctx, cmd, fmt.Sprintf("no answer from %s yet, waiting for up to %s", asked, c.ConnectTimeout()))
	})
	adm, err := a.connectFor(ctx, cmd, c)
	silence.Stop()
	if err != nil {
		return err
	}
	defer adm.Close()
	err = a.explainOperator(f(ctx, adm))
	a.learnBrokers(ctx, c.Brokers)
	if cmd.Name() == "health" || !a.brokersFault(ctx, err) {
		return explainConnected(c.Brokers, err)
	}
	return withTroubles(explainConnected(c.Brokers, err), a.Troubles(context.WithoutCancel(ctx)))
}

// explainSilence says that an answer is waited for, and who may be to blame.
func (a *App) explainSilence(ctx context.Context, cmd *cobra.Command, text string) {
	a.Talk("%s", text)
	if cmd.Name() == "health" {
		return
	}
	for _, t := range a.Troubles(ctx) {
		if ctx.Err() == nil {
			a.problemsShown.Store(true)
			a.Talk("  - %s", t)
		}
	}
}

// CompleteTopics offers topic names to the shell, quickly or not at all.
func (a *App) CompleteTopics(cmd *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	return a.Complete(cmd, toComplete, func(ctx context.Context, adm *kadm.Client) ([]string, error) {
		topics, err := adm.ListTopics(ctx)
		return topics.Names(), err
	})
}

// CompleteGroups offers group names to the shell, quickly or not at all.
func (a *App) CompleteGroups(cmd *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	return a.Complete(cmd, toComplete, func(ctx context.Context, adm *kadm.Client) ([]string, error) {
		groups, err := adm.ListGroups(ctx)
		return groups.Groups(), err
	})
}

// completionMax is how long a person who presses TAB waits for names.
const completionMax = 1500 * time.Millisecond

// Complete asks for names and offers those that fit. It is silent in every case:
// what it prints would stand in the middle of a command line.
func (a *App) Complete(cmd *cobra.Command, toComplete string, ask func(context.Context, *kadm.Client) ([]string, error)) ([]string, cobra.ShellCompDirective) {
	none := cobra.ShellCompDirectiveNoFileComp
	ctx, cancel := context.WithTimeout(cmd.Context(), completionMax)
	defer cancel()
	adm, _, err := a.Admin(ctx)
	if err != nil {
		return nil, none
	}
	defer adm.Close()
	all, err := ask(ctx, adm)
	if err != nil {
		return nil, none
	}
	var names []string
	for _, name := range all {
		if strings.HasPrefix(name, toComplete) && display.Clean(name) == name { // the shell reads a name a line, and shows it
			names = append(names, name)
		}
	}
	return names, none
}

// AskAfter is ask for a command that may wait for a person: nothing but Ctrl-C
// bounds it.
func (a *App) AskAfter(cmd *cobra.Command, f func(ctx context.Context, adm *kadm.Client) error) error {
	ctx, cancel := a.Interruptible(cmd.Context())
	defer cancel()
	return a.asked(ctx, cmd, func(ctx context.Context, adm *kadm.Client) error {
		a.NoAnswerTimer = a.Streams.Clock.AfterFunc(ops.WaitNoticeDelay, func() { a.explainSilence(ctx, cmd, "no answer yet") })
		defer a.NoAnswerTimer.Stop()
		return f(ctx, adm)
	})
}
