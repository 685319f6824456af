package brokers_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/sizetest"
)

// Each coordinator load restarts the transaction timeout. A transaction can therefore be older than its timeout and
// still commit, and must not be reported as stuck.
func TestTransactions_ARenewedTimeoutIsNotStuck(t *testing.T) {
	bubble(t, func(t *testing.T) {
		timeout := sizetest.Pick(100*time.Second, 8*time.Minute)
		f := newTxnFlock(t, 2, 2, "transaction.max.timeout.ms", fmt.Sprint(timeout.Milliseconds()))
		f.doors = true
		f.begin()
		f.createOn(f.admin, "a", 1, "1", 1)
		p := f.producer("shop", kgo.TransactionTimeout(timeout))
		p.open("1", "a")
		f.moveCoordinator(1)
		<-time.After(timeout - 15*time.Second)
		f.moveCoordinator(2)
		<-time.After(timeout - 15*time.Second)
		if trouble := f.trouble(); len(trouble) > 0 {
			t.Errorf("health: %q", trouble)
		}
		p.mustEnd(kgo.TryCommit)
		f.wantCommitted([]string{"1"}, "a")
	})
}
