package brokertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/invariant"
)

// Bubble runs a test in a synctest bubble, whose clock is simulated. It skips the test under -short.
func Bubble(t *testing.T, test func(*testing.T)) {
	if testing.Short() {
		t.Skip("-short is for the race detector, and runs only the tests with a busyBubble")
	}
	BusyBubble(t, test)
}

// BusyBubble is like Bubble, but also runs under -short. It is for highly concurrent tests, because the race detector
// makes a test ten times as slow and finds little in the others.
func BusyBubble(t *testing.T, test func(*testing.T)) { synctest.Test(t, test) }

// Settle returns once the brokers have finished all work that takes no simulated time, because synctest's clock
// advances only when every goroutine is blocked. All brokers then have the same metadata, unless a network link is
// slow or cut.
func Settle() { <-time.After(time.Microsecond) }

// SettleHook is a client hook that delays the response to a metadata change until all brokers have the change.
type SettleHook struct{}

var _ kgo.HookBrokerE2E = SettleHook{}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (SettleHook) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	switch kmsg.Key(key) {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials, kmsg.AlterClientQuotas,
		kmsg.AlterPartitionAssignments, kmsg.ElectLeaders, kmsg.UpdateFeatures, kmsg.UnregisterBroker:
		Settle()
	}
}

// SkipWithInvariants skips a test that changes large metadata often, if the build has the tag "invariants".
func SkipWithInvariants(t *testing.T) {
	if invariant.ExpensiveEnabled {
		t.Skip("this build checks all metadata at each change, which is not linear")
	}
}
