package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vnet"
)

const (
	defaultBroker = "127.0.0.1:9092"
	// answerMax is how long a command that asks once waits for its answer.
	answerMax = 30 * time.Second
	// patience is how long anything may be waited for before stderr says so.
	patience = 2 * time.Second
	dialMax  = 5 * time.Second
	// silenceMax is how long a broker may be silent, beyond what a request itself
	// waits for, before another one is asked. A paused one is silent for good.
	silenceMax = 3 * time.Second
)

// clientFlags gives a command the flags of a client.
func (a *app) clientFlags(cmd *cobra.Command) {
	cmd.Flags().StringSliceVarP(&a.brokers, "brokers", "b", nil, "HOST:PORT of one or more brokers (HOLDFAST_BROKERS; default "+defaultBroker+"); also --bootstrap-server")
	cmd.Flags().StringArrayVarP(&a.options, "client-option", "X", nil, "client property KEY=VALUE; -X list shows all of them")
	cmd.Flags().StringVarP(&a.file, "command-config", "F", "",
		"file with client properties, as for Kafka's own tools or kcat (HOLDFAST_COMMAND_CONFIG)")
	cmd.Flags().StringVar(&a.profile, "profile", "", "profile to use for this command (HOLDFAST_PROFILE)")
	_ = cmd.RegisterFlagCompletionFunc("profile", a.completeProfiles)
	_ = cmd.RegisterFlagCompletionFunc("brokers", cobra.NoFileCompletions)
	_ = cmd.RegisterFlagCompletionFunc("client-option", completeClientOptions)
	cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "bootstrap-server" {
			name = "brokers"
		}
		return pflag.NormalizedName(name)
	})
	runs := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, o := range a.options {
			if o == "list" || o == "help" {
				return a.listClientOptions()
			}
		}
		return runs(cmd, args)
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
func localBroker(s secured) (brokers, silent []string) {
	for _, address := range []string{defaultBroker, "127.0.0.1:9093", "127.0.0.1:9094"} {
		if probe(address, s) == spokenKafka {
			return []string{address}, silent
		}
		if listens(address) {
			silent = append(silent, address)
		}
	}
	return append(silent, defaultBroker)[:1], nil
}

// options are those of every client.
func (c clientConfig) options() []kgo.Opt {
	return append(c.secured.options(),
		kgo.SeedBrokers(c.brokers...), kgo.ClientID(c.clientID), kgo.DialTimeout(dialMax), kgo.DisableClientMetrics(),
		kgo.ProduceRequestTimeout(c.requestMax), kgo.MetadataMinAge(250*time.Millisecond), kgo.RequestTimeoutOverhead(silenceMax))
}

// connectMax is how long is waited for brokers that are silent, what is asked to explain it
// included.
func (c clientConfig) connectMax() time.Duration {
	return time.Duration(max(1, len(c.brokers)))*silenceMax + dialMax
}

// admin connects for commands that ask and answer. It fails at once where no
// broker listens.
func (a *app) admin(ctx context.Context) (*kadm.Client, clientConfig, error) {
	c, err := a.clientConfig()
	if err != nil {
		return nil, c, err
	}
	adm, err := a.connect(ctx, c)
	return adm, c, err
}

func (a *app) connect(ctx context.Context, c clientConfig) (*kadm.Client, error) {
	links := newLinks(a.Streams.Clock, c.secured)
	for _, b := range c.silent { // the client would ask them again, and wait
		links.cut(b, answerMax)
	}
	cl, err := kgo.NewClient(append(c.options(), kgo.RequestRetries(5), kgo.RetryTimeout(answerMax), kgo.Dialer(links.dial))...)
	if err != nil {
		return nil, usagef("%v", err)
	}
	pingCtx, cancel := context.WithTimeout(ctx, c.connectMax()-time.Duration(1+len(c.brokers))*probeMax)
	defer cancel()
	err = cl.Ping(pingCtx)
	for isSilence(err) && pingCtx.Err() == nil {
		err = cl.Ping(pingCtx)
	}
	if err != nil {
		cl.Close()
		if why := explainSecured(ctx, c, err); why != nil {
			return nil, why
		}
		if !vnet.IsRefused(err) && firstOf(c.brokers, func(b string) bool { return probe(b, secured{}) == spokenHTTP }) != "" {
			err = errHTTP
		}
		return nil, withTroubles(explain(c.brokers, err), a.startingBrokers(ctx, c.brokers))
	}
	a.client, a.links, a.target = cl, links, c.target()
	return kadm.NewClient(cl), nil
}

// isSilence reports whether a broker took a question and said nothing.
func isSilence(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// errHTTP: an address is one of HTTP.
var errHTTP = errors.New("speaks HTTP, not Kafka's protocol")

// ask runs f with a connected admin client, a bound on time, and Ctrl-C.
func (a *app) ask(cmd *cobra.Command, f func(ctx context.Context, adm *kadm.Client) error) error {
	return a.askFor(cmd, 0, f)
}

// askFor is ask for a command that looks on for a while by itself.
func (a *app) askFor(cmd *cobra.Command, looks time.Duration, f func(ctx context.Context, adm *kadm.Client) error) error {
	ctx, cancel := a.interruptible(cmd.Context())
	defer cancel()
	return a.asked(ctx, cmd, func(ctx context.Context, adm *kadm.Client) error {
		ctx, stop := context.WithTimeout(ctx, looks+answerMax)
		defer stop()
		a.silence = a.Streams.Clock.AfterFunc(looks+patience, func() {
			a.explainSilence(ctx, cmd, fmt.Sprintf("no answer yet, waiting for up to %s", answerMax))
		})
		defer a.silence.Stop()
		return f(ctx, adm)
	})
}

// asked runs f with a connected admin client, and says what is wrong with the brokers
// where that may be why it failed.
func (a *app) asked(ctx context.Context, cmd *cobra.Command, f func(ctx context.Context, adm *kadm.Client) error) error {
	c, err := a.clientConfig()
	if err != nil {
		return err
	}
	silence := a.Streams.Clock.AfterFunc(patience, func() {
		asked := clean(strings.Join(c.brokers, ","))
		a.explainSilence(ctx, cmd, fmt.Sprintf("no answer from %s yet, waiting for up to %s", asked, c.connectMax()))
	})
	adm, err := a.connectFor(ctx, cmd, c)
	silence.Stop()
	if err != nil {
		return err
	}
	defer adm.Close()
	err = a.explainOperator(f(ctx, adm))
	a.learn(ctx, c.brokers)
	if cmd.Name() == "health" || !a.brokersFault(ctx, err) {
		return explain(c.brokers, err)
	}
	return withTroubles(explain(c.brokers, err), a.troubles(context.WithoutCancel(ctx)))
}

// explainSilence says that an answer is waited for, and who may be to blame.
func (a *app) explainSilence(ctx context.Context, cmd *cobra.Command, text string) {
	a.talk("%s", text)
	if cmd.Name() == "health" {
		return
	}
	for _, t := range a.troubles(ctx) {
		if ctx.Err() == nil {
			a.told.Store(true)
			a.talk("  - %s", t)
		}
	}
}

// interruptible is a context that ends at the first signal.
func (a *app) interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-a.Streams.Interrupts():
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// completeTopics offers topic names to the shell, quickly or not at all.
func (a *app) completeTopics(cmd *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	return a.complete(cmd, toComplete, func(ctx context.Context, adm *kadm.Client) ([]string, error) {
		topics, err := adm.ListTopics(ctx)
		return topics.Names(), err
	})
}

// completeGroups offers group names to the shell, quickly or not at all.
func (a *app) completeGroups(cmd *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	return a.complete(cmd, toComplete, func(ctx context.Context, adm *kadm.Client) ([]string, error) {
		groups, err := adm.ListGroups(ctx)
		return groups.Groups(), err
	})
}

// completionMax is how long a person who presses TAB waits for names.
const completionMax = 1500 * time.Millisecond

// complete asks for names and offers those that fit. It is silent in every case:
// what it prints would stand in the middle of a command line.
func (a *app) complete(cmd *cobra.Command, toComplete string, ask func(context.Context, *kadm.Client) ([]string, error)) ([]string, cobra.ShellCompDirective) {
	none := cobra.ShellCompDirectiveNoFileComp
	ctx, cancel := context.WithTimeout(cmd.Context(), completionMax)
	defer cancel()
	adm, _, err := a.admin(ctx)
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
		if strings.HasPrefix(name, toComplete) && clean(name) == name { // the shell reads a name a line, and shows it
			names = append(names, name)
		}
	}
	return names, none
}
