package brokers_test

import (
	"path"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/logcheck"
	"holdfast/tests/harness/brokertest"
)

// A data directory of feature level 8 must open with its records and its ledger, and compaction must continue. The
// make.sh in its testdata directory shows how it was created.
func TestCompacted_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "metadata.migrate", "true")
		brokertest.Unpack(t, r.Env.Disk, "testdata/compacted/compacted.tar.gz")
		if err := logcheck.Check(r.Env.Disk, path.Join(brokertest.DataDir, "prices-0"), func(f logcheck.Finding) {
			if f.Kind == logcheck.KindReceipt || f.Severity == logcheck.Fault {
				t.Error(f)
			}
		}); err != nil {
			t.Fatal(err)
		}
		r.MustStart()
		c := r.Client()
		r.WantPairs("prices", "3:salt=1 5:tea=2 6:rice= 7:oil=1 8:salt=2")
		if got, code := brokertest.AskCompaction(t, c, "prices", wire.OffsetCompact, 0); code != kafka.ErrNone || got.Cleaned != 8 ||
			got.Keys != 3 {
			t.Errorf("%+v, %v", got, code)
		}
		if _, code := brokertest.AskCompaction(t, c, "prices", wire.OffsetCompact, 1<<62); code != kafka.ErrNone {
			t.Fatal(code)
		}
		<-time.After(time.Second)
		r.PowerCut(5)
		r.MustStart()
		r.WantPairs("prices", "5:tea=2 6:rice= 7:oil=1 8:salt=2")
	})
}
