package connect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// Whatever a command shows or waits for, it may be a broker that is the trouble. What
// cluster health knows of the brokers is asked here, for all the other commands.

const (
	// troublesMax is how long a command looks for troubles.
	troublesMax = 6 * time.Second
	// troublesShown bounds the lines of another command that tell of them.
	troublesShown = 8
)

// Condition is what cluster health knows of the brokers; nothing where all is well, or nobody can be asked.
type Condition struct {
	Troubles []string
	Brokers  []healthcheck.Broker
}

// Troubles are those of the Condition.
func (a *App) Troubles(ctx context.Context) []string { return AskCondition(ctx, a).Troubles }

// AskCondition asks with a client of its own, which begins at the addresses that were
// given: that of the command may know only brokers that are gone.
func AskCondition(ctx context.Context, a *App) Condition {
	c, err := a.ClientConfig()
	if err != nil {
		return Condition{}
	}
	links := ops.NewLinks(a.Streams.Clock, c.Secured)
	cl, err := kgo.NewClient(append(c.Options(), kgo.RequestRetries(2), kgo.Dialer(links.Dial))...)
	if err != nil {
		return Condition{}
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, troublesMax)
	defer cancel()
	asks := &ops.Conn{Clock: a.Streams.Clock, Config: &c, Client: cl, Links: links}
	adm := kadm.NewClient(cl)
	silent := asks.SkipUnresponsive(ctx)
	m, err := ops.RetryMetadata(asks, func() (kadm.Metadata, error) { return adm.BrokerMetadata(ctx) })
	if err != nil {
		return Condition{Troubles: a.startingBrokers(ctx, c.Brokers)}
	}
	seen := asks.Members(ctx, adm, m, silent)
	h := seen.Health()
	list := h.Of(finding.Problem, finding.NotReady)
	if more := len(list) - troublesShown; more > 0 {
		list = append(list[:troublesShown], fmt.Sprintf("and %d more: `%s cluster health`", more, a.Called()))
	}
	return Condition{Troubles: list, Brokers: seen.Brokers}
}

// TellTroubles ends a listing with what is wrong with the brokers. Where a program reads
// the listing, people are told beside it.
func (a *App) TellTroubles(ctx context.Context) {
	if !a.problemsShown.Load() {
		AskCondition(ctx, a).Tell(a)
	}
}

// Tell is TellTroubles for a command that has asked already.
func (c Condition) Tell(a *App) {
	if a.problemsShown.Load() {
		return
	}
	if a.Format != command.FormatText && a.Format != command.FormatWide {
		for _, t := range c.Troubles {
			a.Talk("warning: %s", t)
		}
		return
	}
	for i, t := range c.Troubles {
		if i == 0 {
			fmt.Fprintln(a.Streams.Out)
		}
		fmt.Fprintf(a.Streams.Out, "  - %s\n", t)
	}
}

// ofBrokers are errors behind which there may be a broker that is not well.
var ofBrokers = []*kerr.Error{kerr.CoordinatorNotAvailable, kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.RequestTimedOut, kerr.NotEnoughReplicas,
	kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.BrokerNotAvailable, kerr.KafkaStorageError, kerr.NotController, kerr.InvalidReplicationFactor}

// brokersFault reports whether a command may have failed because of a broker, and people
// do not know yet which one.
func (a *App) brokersFault(ctx context.Context, err error) bool {
	var code *kerr.Error
	may := ops.IsUnavailable(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) ||
		errors.As(err, &code) && slices.Contains(ofBrokers, code)
	return may && !errors.Is(ctx.Err(), context.Canceled) && !a.problemsShown.Load()
}

// withTroubles puts what is wrong before what can be done.
func withTroubles(err error, list []string) error {
	if len(list) == 0 {
		return err
	}
	text := strings.Join(list, "\n")
	if f, ok := errors.AsType[*failure.Failure](err); ok {
		return &failure.Failure{Code: f.Code, Err: f.Err, Fix: strings.TrimSuffix(text+"\n"+f.Fix, "\n"), Silent: f.Silent}
	}
	return &failure.Failure{Code: command.ExitFailed, Err: err, Fix: text}
}

// startingBrokers says what brokers wait for that take no clients yet. Their admin listeners
// tell: those that are named, and those at the default place beside the given addresses.
func (a *App) startingBrokers(ctx context.Context, brokers []string) []string {
	_, p, _ := a.ChosenProfile() // none: others may be named
	var list []ops.Door
	add := func(address string) {
		if address != "" && !slices.ContainsFunc(list, func(d ops.Door) bool { return d.Address == address }) && ops.Listens(address) &&
			ops.Probe(address, ops.Secured{}) == ops.SpokenHTTP {
			list = append(list, ops.Door{Broker: ops.AnyBroker - int32(len(list)), Address: address})
		}
	}
	add(a.Streams.Getenv("HOLDFAST_ADMIN"))
	add(p.Admin)
	for _, b := range brokers {
		host, port, err := net.SplitHostPort(b)
		n, err2 := strconv.Atoi(port)
		if display.CmpOr(err, err2) != nil {
			continue
		}
		beside := defaultAdminPort
		if ops.IsLoopback(host) && n > defaultPort && n < defaultPort+DevBrokersMax {
			beside += n - defaultPort // the brokers of dev count on
		}
		add(net.JoinHostPort(host, strconv.Itoa(beside)))
	}
	var all []string
	statuses, _ := ops.BrokerStatuses(ctx, list)
	for _, i := range slices.Backward(slices.Sorted(maps.Keys(statuses))) {
		status := statuses[i]
		for _, c := range status.Findings() {
			if c.Severity == finding.NotReady {
				all = append(all, fmt.Sprintf("broker %d is not ready: %s", status.Broker, display.Clean(c.Text)))
			} else if c.Kind == finding.ConnectionLimit {
				all = append(all, fmt.Sprintf("broker %d, %s: %s", status.Broker, display.Clean(c.Kind.Check), display.Clean(c.Text)))
			}
		}
	}
	return all
}

// The ports of a broker that is not told others.
const (
	defaultPort      = 9092
	defaultAdminPort = 9644
)

const DevBrokersMax = 9
