package brokertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/invariant"
	"holdfast/tests/harness/sizetest"
)

// Bubble runs a test in a synctest bubble, whose clock is simulated. It skips the test in `make race`, and under -short
// unless the test has called KeepInShort.
func Bubble(t *testing.T, test func(*testing.T)) {
	if sizetest.RaceSubset() {
		t.Skip("HOLDFAST_RACE_SUBSET runs only the tests with a BusyBubble")
	}
	BusyBubble(t, test)
}

// BusyBubble is like Bubble, but also runs in `make race`. It is for highly concurrent tests, because the race detector
// finds little in the others.
func BusyBubble(t *testing.T, test func(*testing.T)) {
	skipInShort(t)
	synctest.Test(t, test)
}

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

// SkipWithInvariants skips a test that changes large metadata often, if the expensive assertions are on.
func SkipWithInvariants(t *testing.T) {
	if invariant.ExpensiveEnabled {
		t.Skip("this build checks all metadata at each change, which is not linear")
	}
}
