package cluster_test

import (
	"errors"
	"path"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// At startup the brokers skip a corrupt commit marker of a transaction that the coordinator has forgotten, and no
// consumer or scrub reads the marker. A manual abort of that transaction must be refused.
func TestHiddenMarker_IsRecoveredAndNotResolved(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t, "log.cleaner.enable", "false", "scrub.bytes.per.second", "0")
		if _, err := kadm.NewClient(k.Admin).CreateTopic(t.Context(), 1, 3, nil, "other"); err != nil {
			t.Fatal(err)
		}
		r := &kgo.Record{Topic: "kv", Key: []byte("a"), Value: []byte("payment")}
		c := k.Client(kgo.TransactionalID("payer"))
		defer c.Close()
		for _, next := range []*kgo.Record{r, {Topic: "other"}, {Topic: "other"}, {Topic: "other"}} {
			err := errors.Join(c.BeginTransaction(), c.ProduceSync(t.Context(), next).FirstErr(), c.EndTransaction(t.Context(), true))
			if err != nil {
				t.Fatal(err)
			}
		}
		putBatches(k, []string{"b=behind"}, []string{"c=behind"})
		<-time.After(brokertest.Checkpointed)
		for _, b := range k.Brokers {
			b.Kill(1)
			wipeBatches(b, 1)
			for _, name := range b.Files("kv-0", logfile.SuffixWindow) {
				if err := b.Env.Disk.Remove(path.Join(brokertest.DataDir, name)); err != nil {
					t.Fatal(err)
				}
			}
		}
		k.StartAll()
		<-time.After(10 * time.Second)
		leader := int32(k.Leader(k.Admin, "kv", 0).ID)

		abort := kmsg.NewPtrWriteTxnMarkersRequest()
		abort.Markers = []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: r.ProducerID, ProducerEpoch: r.ProducerEpoch, CoordinatorEpoch: -1,
			Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "kv", Partitions: []int32{0}}}}}
		answer, err := abort.RequestWith(t.Context(), k.Admin)
		if err != nil || kafka.ErrorCode(answer.Markers[0].Topics[0].Partitions[0].ErrorCode) != kafka.ErrInvalidTxnState {
			t.Errorf("the answer to an abort is %+v, %v", answer, err)
		}
		if text := brokertest.RecoverTopic(t, k.Admin, "kv", leader, "three disks"); text != "0 offset 1" {
			t.Fatalf("the answer is %s", text)
		}
		if got := committedKeys(k); got != "abc" {
			t.Errorf("a reader of committed records gets %s", got)
		}
	})
}
