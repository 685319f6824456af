package connect

import (
	"context"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/platform/clock"
)

// Dialer connects to the broker at an address.
type Dialer func(ctx context.Context, address string) (net.Conn, error)

// Through is an App without a terminal, whose connections dial makes: they need no TLS and no login. It reads no
// profile and no environment. The caller closes its Client.
func Through(dial Dialer, seed, clientID string, now clock.Clock) (*App, error) {
	a := New(command.Program{Streams: command.Streams{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard, Clock: now,
		Interrupts: func() <-chan os.Signal { return nil }}})
	c := DefaultClient()
	c.Brokers, c.Secured, c.clientID = []string{seed}, Secured{through: dial}, clientID
	// The page behind a change has to show it, so the client remembers metadata for as short as it can.
	cl, err := kgo.NewClient(append(c.Options(), kgo.RequestRetries(3), kgo.RetryTimeout(DialMax), kgo.MetadataMinAge(10*time.Millisecond))...)
	if err != nil {
		return nil, err
	}
	a.config, a.Client, a.Target = &c, cl, c.target()
	return a, nil
}

// doorThroughSeed is the way of such an App to a broker's reports: its own broker passes the questions on, which older
// brokers answer, too. It is nil for any other App, and where there is no answer.
func (a *App) doorThroughSeed(ctx context.Context, b kadm.BrokerDetail) *Door {
	if a.config == nil || a.config.Secured.through == nil {
		return nil
	}
	seed := a.Client.SeedBrokers()[0]
	body, why := askPort(ctx, seed, b.NodeID, statusRoute)
	if why == notAllowed {
		return &Door{Broker: b.NodeID, why: why}
	}
	status, wrong := statusOf(b.NodeID, body)
	if why != "" || wrong != "" {
		return nil
	}
	return &Door{Broker: b.NodeID, Via: seed, Cluster: status.ClusterID, members: status.Members}
}
