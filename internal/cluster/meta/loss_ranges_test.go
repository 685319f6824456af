package meta_test

import (
	"math/rand/v2"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func cutoverSamples() map[string]meta.Record {
	return map[string]meta.Record{
		"loss-ranges": &meta.LossRanges{ID: kafka.TopicIDPartition{TopicID: kafka.TopicID{1}, Partition: 2}, SavingFrom: 500,
			Recreated: kafka.TopicID{3}, Rewinds: 2, UnverifiedBelow: 2001, Sentinel: meta.SentinelRecord{End: 2003, Sum: 1<<63 + 5},
			List: []meta.LossRange{{Cause: meta.RangeSkipped, From: 100, To: 1000, Offsets: 700, At: 1234567890123},
				{Cause: meta.RangeLate, State: meta.RangeSaved, From: 2000, To: 2003, Offsets: 3, At: 1234567899999}}},
		"mirror-returning": &meta.Mirror{ID: kafka.TopicID{1}, Link: "old", Phase: meta.Promoted, Ends: []kafka.Offset{100},
			Failback: &meta.Failback{Phase: meta.FailingBack, Attempt: 2, Producer: 4000, Ends: []meta.FailbackEnd{
				{There: 130, Here: 140, Last: 129, Sum: 1<<63 + 5, IsLost: true}, {Last: kafka.NoOffset}}},
			GroupMarks: []uint64{7, 1 << 63}},
		"omission": &meta.Omission{Link: "old", Subject: meta.Subject{Topic: "orders", Partition: -1}, Cause: "missing", Text: "why",
			Gone: true, Since: 1234567890123, Noted: 77},
		"mirror-2": &meta.Mirror{ID: kafka.TopicID{1}, Link: "old", SourceID: kafka.TopicID{2}, Phase: meta.Promoted,
			Ends: []kafka.Offset{100}, Since: 1234567890123},
	}
}

func TestLossRanges_Golden(t *testing.T) { golden(t, "cutover", cutoverSamples()) }

// However many loss ranges are added, every lost offset stays covered by a range, and the list stays bounded.
func TestLossRanges_AreJoinedAndNeverCut(t *testing.T) {
	for seed := range uint64(300) {
		random, l := rand.New(rand.NewPCG(seed, 0)), meta.LossRanges{}
		open, told := map[kafka.Offset]bool{}, map[kafka.Offset]bool{}
		for range 60 {
			from := kafka.Offset(random.IntN(1000))
			r := meta.LossRange{Cause: meta.RangeSkipped, From: from, To: from + 1 + kafka.Offset(random.IntN(12))}
			if random.IntN(4) == 0 {
				r.State, r.To = meta.RangeAccepted, r.To+50
				l = l.Settled(r)
				for at := r.From; at < r.To; at++ {
					delete(open, at)
				}
				continue
			}
			for at := r.From; at < r.To; at++ {
				open[at], told[at] = open[at] || !covers(l, at, meta.RangeAccepted), true
			}
			l = l.With(r)
		}
		for at := range told {
			if !covers(l, at, meta.RangeOpen) && (open[at] || !covers(l, at, meta.RangeAccepted)) {
				t.Fatalf("seed %d: offset %d is forgotten in %v", seed, at, l.List)
			}
		}
		if len(l.List) > 2*meta.RangesMax {
			t.Fatalf("seed %d: %d ranges", seed, len(l.List))
		}
	}
}

func covers(l meta.LossRanges, at kafka.Offset, state meta.RangeState) bool {
	for _, r := range l.List {
		if r.State == state && r.From <= at && at < r.To {
			return true
		}
	}
	return false
}

func TestLossRanges_CountOnlyWhatIsNew(t *testing.T) {
	l := meta.LossRanges{}.With(meta.LossRange{Cause: meta.RangeEarlier, State: meta.RangeAccepted, To: 100})
	for range 2 {
		l = l.With(meta.LossRange{Cause: meta.RangeSkipped, To: 130})
	}
	for i := range kafka.Offset(20) {
		l = l.With(meta.LossRange{Cause: meta.RangeSkipped, From: 200 + 100*i, To: 210 + 100*i})
	}
	sum := int64(0)
	for _, r := range l.List[1:] {
		sum += r.Offsets
	}
	if first, _ := l.FirstOpen(meta.RangeSkipped); first.From != 100 || sum != 230 || len(l.List) != 1+meta.RangesMax {
		t.Errorf("%d offsets in %v", sum, l.List)
	}
}
