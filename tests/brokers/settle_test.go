package brokers_test

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	harness "holdfast/tests/harness/flock"
)

// A synctest bubble makes time deterministic, but not the order of goroutines, nor which broker a client asks. The
// helpers in this file keep those from affecting a test's result.

// settle returns once the brokers have finished all work that takes no simulated time, because synctest's clock
// advances only when every goroutine is blocked. All brokers then have the same metadata, unless a network link is
// slow or cut.
func settle() { <-time.After(time.Microsecond) }

// settling is a client hook that delays the response to a metadata change until all brokers have the change.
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

// metadata fetches current metadata from a broker. It also requests the authorized operations, because the client
// would otherwise answer from its cache.
func metadata(c *kgo.Client, topics ...string) (kadm.Metadata, error) {
	settle()
	return kadm.NewClient(c).Metadata(kadm.WithAuthorizedOps(context.Background()), topics...)
}

// seeds returns client options for reaching the brokers at these addresses, even if some of them are down.
func (f *flock) seeds(addresses []string) []kgo.Opt {
	return harness.Seeds(f.world.Network.Host("client"), addresses)
}
