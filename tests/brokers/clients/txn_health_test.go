package clients_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/sizetest"
)

// Each coordinator load restarts the transaction timeout. A transaction can therefore be older than its timeout and
// still commit, and must not be reported as stuck.
func TestTransactions_ARenewedTimeoutIsNotStuck(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		timeout := sizetest.Pick(100*time.Second, 8*time.Minute)
		f := fixture.NewTxnCluster(t, 2, 2, "transaction.max.timeout.ms", fmt.Sprint(timeout.Milliseconds()))
		f.AdminListeners = true
		f.Start()
		f.CreateOn(f.Admin, "a", 1, "1", 1)
		p := f.Producer("shop", kgo.TransactionTimeout(timeout))
		p.Open("1", "a")
		moveCoordinator(f, 1)
		<-time.After(timeout - 15*time.Second)
		moveCoordinator(f, 2)
		<-time.After(timeout - 15*time.Second)
		if trouble := f.FailedChecks(); len(trouble) > 0 {
			t.Errorf("health: %q", trouble)
		}
		p.MustEnd(kgo.TryCommit)
		f.WantCommitted([]string{"1"}, "a")
	})
}
