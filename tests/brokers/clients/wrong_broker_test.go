package clients_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/tests/harness/brokertest"
)

// A wrong port mapping leads every address to one broker. That broker refuses an application that meant to reach another
// one. It answers the commands, which report the mapping.
func TestWrongBrokerAnswersOnlyCommands(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3})
		f.CreateTopic(f.Client(), "orders", 1, 3) // waits for all three brokers
		first := f.Brokers[0].Address()
		mapping := kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
			return f.World.Network.Host("client").Dial(first, time.Second)
		})
		command := ops.DefaultClient()
		command.Brokers, command.ClientID = []string{first}, "deploy"
		for _, x := range []struct {
			client  string
			options []kgo.Opt
			want    int
		}{
			{"an application", nil, 1},
			{"a command of an earlier release", []kgo.Opt{kgo.ClientID("holdfast")}, 3},
			{"a command with a client id of the user's", command.Options(), 3},
		} {
			answered := 0
			for _, b := range f.Brokers {
				c := f.Client(append(x.options, mapping)...)
				if _, err := c.Broker(int(b.ID)).Request(t.Context(), kmsg.NewPtrMetadataRequest()); err == nil {
					answered++
				}
			}
			if answered != x.want {
				t.Errorf("%s is answered at %d of 3 addresses, want %d", x.client, answered, x.want)
			}
		}
	})
}
