package scan

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/ops/leaders"
	"holdfast/internal/protocol/record"
)

// distantModel returns a topic that is 30 ms away. Each partition has one record, whose timestamp is its number.
func distantModel(t *testing.T, partitions int, key string) (*model, Query) {
	m := newModel(partitions)
	m.delay = 30 * time.Millisecond
	for p, l := range m.logs {
		l.add(t, record.Options{}, 0, int64(p), key)
	}
	q := query(t, m)
	q.Backward, q.Time = true, time.Second
	return m, q
}

func TestRun_FindsTheNewestRecordsInFewRoundTrips(t *testing.T) {
	for name, c := range map[string]struct{ keyBytes, inOnePartition, roundTrips int }{
		"evenly spread":                 {1, 0, 1},
		"one busy partition":            {1, 100, 5},
		"batches above the first fetch": {20 << 10, 0, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, q := distantModel(t, 500, strings.Repeat("k", c.keyBytes))
			for i := range c.inOnePartition {
				m.logs[7].add(t, record.Options{}, 0, int64(500+i), "k")
			}
			q.Cursor = query(t, m).Cursor
			page := run(t, m, q)
			for i, e := range page.Entries {
				if want := int64(499 + c.inOnePartition - i); e.Time != want {
					t.Fatalf("%s: entry %d has the timestamp %d, want %d", name, i, e.Time, want)
				}
			}
			if len(page.Entries) != q.Limit || len(page.Unmerged) > 0 || m.fetches > c.roundTrips || m.asked > roundBytes {
				t.Errorf("%s: %d entries after %d round trips for up to %d bytes; unmerged: %v",
					name, len(page.Entries), m.fetches, m.asked, page.Unmerged)
			}
		})
	}
}

func TestRun_ASlowStoreDelaysNoOtherPartitionBeyondTheTimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, q := distantModel(t, 3, "k")
		m.logs[1].isEvicted = true
		began := time.Now()
		page := run(t, m, q)
		if len(page.Entries) != 2 || !slices.Equal(page.Unmerged, []int32{1}) || page.Stuck || time.Since(began) > q.Time+m.delay {
			t.Errorf("after %s: %+v", time.Since(began), page)
		}
		q.Cursor = page.Left
		if page = run(t, m, q); !page.Stuck || !errors.Is(page.Errors[0].Err, leaders.ErrNotSent) {
			t.Errorf("the next round: %+v", page)
		}
	})
}

func TestRun_NamesEveryPartitionWhoseNewerRecordsItLeavesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leftOut := 0
		for seed := range uint64(200) {
			r := rand.New(rand.NewPCG(seed, 2))
			m := randomModel(t, r)
			q := query(t, m)
			m.delay, q.Backward, q.Time = time.Second, true, time.Duration(r.IntN(6))*time.Second
			page := run(t, m, q)
			for _, s := range page.Left {
				if len(page.Entries) > 0 && slices.ContainsFunc(m.logs[s.Partition].records, func(w *written) bool {
					return w.offset < s.To && w.time > page.Entries[len(page.Entries)-1].Time
				}) {
					if leftOut++; !slices.Contains(page.Unmerged, s.Partition) {
						t.Fatalf("seed %d: partition %d is not among %v", seed, s.Partition, page.Unmerged)
					}
				}
			}
		}
		if leftOut == 0 {
			t.Error("no round ran out of time")
		}
	})
}
