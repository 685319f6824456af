package clients_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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

// Flink keeps a transaction open between checkpoints. Health must warn only near its timeout, and count its age across
// changes of leader and coordinator.
func TestTransactions_AreLongOnlyNearTheirTimeout(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 2)
		f.AdminListeners = true
		f.Start()
		f.CreateOn(f.Admin, "a", 1, "1", 1)
		p := f.Producer("sink", kgo.TransactionTimeout(7*time.Minute))
		p.Open("1", "a")
		want := func(long int, says string) {
			t.Helper()
			said := f.Brokers[0].Check("transactions").Reason + f.Brokers[1].Check("transactions").Reason
			if !strings.Contains(said, says) || (said == "") != (says == "") || strings.Contains(said, "abort") {
				t.Errorf("health says %q, want %q", said, says)
			}
			f.WantPage(f.Brokers[1], "/metrics", http.StatusOK, fmt.Sprintf("\nholdfast_transactions_long %d\n", long))
		}
		moveCoordinator(f, 1)
		<-time.After(3 * time.Minute)
		moveCoordinator(f, 2)
		f.Reassign(kadm.NewClient(f.Admin), "a", 2)
		<-time.After(2 * time.Minute)
		want(0, "")
		<-time.After(time.Minute)
		want(1, "of its timeout of 7m. See `holdfast txn describe sink`")
		p.MustEnd(kgo.TryCommit)
		want(0, "")
	})
}

// A restarted Flink job commits its checkpoint's transaction on a new connection, with the old producer id and epoch.
func TestTransactions_ACommitAfterAnOperatorsAbortIsReported(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := fixture.NewTxnCluster(t, version, 2)
		f.Start()
		f.CreateOn(f.Admin, "a", 1, "1", 1)
		f.Producer("sink").Open("1", "a")
		f.Producer("slow", kgo.TransactionTimeout(5*time.Second)).Open("2", "a")
		sink, slow := f.Describe("sink"), f.Describe("slow")
		moveCoordinator(f, 1)
		wantRefusal(f, operatorEnds(f, f.Brokers[0], sink, "a", false), "")
		moveCoordinator(f, 2)
		restarted := f.Client(kgo.ClientID("job"))
		commit := func(d kadm.DescribedTransaction) {
			t.Helper()
			q := &kmsg.EndTxnRequest{TransactionalID: d.TxnID, ProducerID: d.ProducerID, ProducerEpoch: d.ProducerEpoch, Commit: true}
			if r, err := q.RequestWith(t.Context(), restarted); err != nil || r.ErrorCode == 0 {
				t.Fatalf("EndTxn of %s: %+v, %v", d.TxnID, r, err)
			}
		}
		<-time.After(20 * time.Second)
		commit(slow)
		wantDrops(t, f.Admin, 0, "")
		commit(sink)
		wantDrops(t, f.Admin, 5*time.Second, "/job: 1 refused")
		moveCoordinator(f, 1)
		f.Brokers[1].PowerCut(1)
		f.StartAll()
		wantDrops(t, f.Admin, 20*time.Second, "/job: 1 refused")
	})
}
