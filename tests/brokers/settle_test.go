package brokers_test

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	harness "holdfast/tests/harness/flock"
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

// seeds are the options with which a client reaches brokers at these addresses, whichever of them are down.
func (f *flock) seeds(addresses []string) []kgo.Opt {
	return harness.Seeds(f.world.Network.Host("client"), addresses)
}
