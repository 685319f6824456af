package brokers_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A bubble fixes the time, but not the order of goroutines, nor which broker a client asks. What is
// in this file keeps both from deciding a test.

// settle returns when the brokers have done everything that takes no time: the clock of a bubble moves
// only when every goroutine waits. Unless a link is slow or cut, all of them have the same metadata then.
func settle() { <-time.After(time.Microsecond) }

// settling holds the answer to a change of metadata back until the other brokers have the change, too.
type settling struct{}

var _ kgo.HookBrokerRead = settling{}

func (settling) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	switch kmsg.Key(key) {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials, kmsg.AlterClientQuotas,
		kmsg.AlterPartitionAssignments, kmsg.ElectLeaders, kmsg.UpdateFeatures, kmsg.UnregisterBroker:
		settle()
	}
}

// metadata is what a broker says now. The client would answer from its cache, unless it is asked for rights, too.
func metadata(c *kgo.Client, topics ...string) (kadm.Metadata, error) {
	settle()
	return kadm.NewClient(c).Metadata(kadm.WithAuthorizedOps(context.Background()), topics...)
}

// seedPrefix makes a seed of a broker's address. Like a load balancer, a seed leads to the next broker when that one is down.
const seedPrefix = "seed."

// seeds are the options with which a client reaches brokers at these addresses, whichever of them are down.
func (f *flock) seeds(addresses []string) []kgo.Opt {
	host := f.world.Network.Host("client")
	var seeds []string
	for _, a := range addresses {
		seeds = append(seeds, seedPrefix+a)
	}
	dial := func(_ context.Context, _, to string) (net.Conn, error) {
		to, isSeed := strings.CutPrefix(to, seedPrefix)
		conn, err := host.Dial(to, time.Second)
		for i := 0; isSeed && errors.Is(err, syscall.ECONNREFUSED) && i < len(addresses); i++ {
			conn, err = host.Dial(addresses[i], time.Second)
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			err = &net.OpError{Op: "dial", Net: "tcp", Err: refusedForNow(to)}
		}
		return conn, err
	}
	return []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(dial)}
}

// refusedForNow is a refusal after which the client tries again. After a plain one it gives some requests up.
type refusedForNow string

func (r refusedForNow) Error() string { return string(r) + ": connection refused" }
func (refusedForNow) Temporary() bool { return true }
