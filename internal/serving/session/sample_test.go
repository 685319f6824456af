package session

import (
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

// Sampling must reach every partition in turn, even without notifications. It takes a few at a time, and frequent
// fetches must not make it faster.
func TestSample_EveryPartitionHasItsTurn(t *testing.T) {
	for _, partitions := range []int{1, 10, 5000} {
		w := newDueWorld(1, partitions)
		w.begin()
		at := time.Unix(1000, 0)
		look := func() []*Partition {
			var seen []ReadResult
			for _, p := range w.s.BeginScan(w.mail.Drain(nil)) {
				seen = append(seen, ReadResult{Partition: p, Included: true})
			}
			list, _ := w.s.Sample(at)
			w.s.EndScan(seen, true)
			return list
		}
		if n := len(look()); n != 0 {
			t.Errorf("%d partitions are sampled that are due", n)
		}
		seen := map[kafka.PartitionIndex]int{}
		for range samplePass {
			at = at.Add(sampleEvery)
			list := look()
			for _, p := range list {
				seen[p.Want.Key.ID.Partition]++
			}
			if again := len(look()); again > 0 || len(list) > 1+partitions/samplePass {
				t.Fatalf("of %d partitions %d are sampled, and %d at once afterwards", partitions, len(list), again)
			}
		}
		if len(seen) != partitions {
			t.Errorf("of %d partitions %d had their turn", partitions, len(seen))
		}
	}
}

// A change that a sample finds while its notification is still in flight must not be reported as a missed
// notification.
func TestSample_Unheard(t *testing.T) {
	for _, told := range []bool{true, false} {
		w := newDueWorld(1, 3)
		w.begin()
		w.s.BeginScan(nil)
		w.s.EndScan(nil, true)
		at := time.Unix(1000, 0)
		list, _ := w.s.Sample(at)
		w.s.Suspect(list[0])
		if told {
			w.mail.Put(list[0], HighWatermarkMoved)
			w.s.BeginScan(w.mail.Drain(nil))
			w.s.EndScan(nil, true)
		}
		if _, unheard := w.s.Sample(at.Add(sampleEvery)); (unheard == list[0]) == told {
			t.Errorf("told %v: unheard is %v", told, unheard)
		}
		if _, again := w.s.Sample(at.Add(2 * sampleEvery)); again != nil {
			t.Error("it is complained about twice")
		}
	}
}
