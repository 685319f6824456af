package datadir

import (
	"testing"
	"testing/synctest"
)

// stepped returns a data directory that flushes only on request, so that each flush round holds everything appended
// since the last one.
func stepped(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	f.must(f.d.Close())
	f.o.Stepped = true
	f.open()
	return f
}

func TestSubmit_SmallBatchesStayInTheJournal(t *testing.T) {
	cases := []struct {
		name          string
		batches, size int
		synced        bool
	}{
		{"what Java's producer has under way", 5, 16_000, false},
		{"as many bytes in larger batches", 2, 40_000, true},
		{"more than a log may take of a round", 17, 16_000, true},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := stepped(t)
				for n := range c.batches {
					f.append(0, n, c.size)
				}
				f.barrier()
				if syncs := f.d.stats.BulkSyncs.Load(); (syncs > 0) != c.synced {
					t.Errorf("%d syncs of segments", syncs)
				}
				f.verify(0)
				f.must(f.d.Close())
			})
		})
	}
}

// A journal that keeps up with the load must grow slowly, because zero-filling it competes with a new broker's
// first writes.
func TestUpkeep_ARingThatKeepsUpGrowsSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := stepped(t)
		first := f.d.Usage().Size
		for n := 0; f.d.Usage().Written < 2*first; n++ {
			f.append(0, n, 60_000)
			f.barrier()
			f.d.Upkeep(false)
		}
		u := f.d.Usage()
		if grown := u.Size - first; grown == 0 || grown > u.Written/3 {
			t.Errorf("the ring has grown by %d bytes for rounds of %d", grown, u.Written)
		}
		if waits := f.d.stats.JournalFull.Load(); waits > 0 {
			t.Errorf("%d rounds have waited for space", waits)
		}
		f.verify(0)
		f.must(f.d.Close())
	})
}
