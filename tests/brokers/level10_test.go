package brokers_test

import (
	"path"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logcheck"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// A data directory of feature level 10 must open with the outcome of each transaction and with its KIP-848 consumer
// group. The open transaction must be able to commit its record and its offset. testdata/level10/make.sh created
// the directory.
func TestLevel10_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 1, 1)
		disk := f.Brokers[0].Env.Disk
		f.Unpack("testdata/level10/level10.tar.gz")
		if err := logcheck.Check(disk, path.Join(brokertest.DataDir, "orders-0"), func(x logcheck.Finding) {
			if x.Kind == logcheck.KindTransactions || x.Kind == logcheck.KindProducers || x.Severity == logcheck.Fault {
				t.Error(x)
			}
		}); err != nil {
			t.Fatal(err)
		}
		f.Start()
		adm := kadm.NewClient(f.Admin)
		polling.Within(time.Minute).Until(f.T, "the open transaction holds readers back", func() bool {
			stable, high := f.Ends("orders")
			return stable == 8 && high == 9
		})
		if got := f.CommittedBelow("orders", 8); !slices.Equal(got, []string{"one", "two"}) {
			t.Errorf("committed: %q", got)
		}
		polling.Within(10*time.Second).Until(f.T, "the group is stable, and its member has its partition", func() bool {
			groups, err := adm.DescribeConsumerGroups(t.Context(), "readers")
			g := groups["readers"]
			return err == nil && g.State == "Stable" && len(g.Members) == 1 && g.Members[0].Assignment.Lookup("orders", 0)
		})
		if at := f.Committed("readers", "orders"); at != 1 {
			t.Errorf("the group is at %d while 5 is pending, want 1", at)
		}
		open := f.Describe("copier")
		if open.State != "Ongoing" || !open.Topics.Lookup(kafka.OffsetsTopic, 0) || f.Describe("billing").State != "Empty" {
			t.Fatalf("transactions: %+v and %+v", open, f.Describe("billing"))
		}
		c := f.Client(kgo.MaxVersions(kversion.V3_6_0()))
		defer c.Close()
		q := &kmsg.EndTxnRequest{TransactionalID: "copier", ProducerID: open.ProducerID, ProducerEpoch: open.ProducerEpoch, Commit: true}
		if p, err := q.RequestWith(t.Context(), c); err != nil || p.ErrorCode != 0 {
			t.Fatalf("commit: %+v, %v", p, err)
		}
		f.WantCommitted([]string{"one", "two", "open"}, "orders")
		polling.Within(time.Minute).Until(f.T, "the pending offset counts", func() bool { return f.Committed("readers", "orders") == 5 })
	})
}
