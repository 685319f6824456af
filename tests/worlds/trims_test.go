package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/node"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// The report counts the trims that have put the leader's log start at these boundaries.
const (
	trimInsideBatch = "a trim into a batch"
	trimToEnd       = "a trim to a replica's end"
	trimToTail      = "a trim to the end of an uncommitted tail"
)

func beginTrims(w *world) func() {
	s := w.lasting("trimmed", 1, "segment.bytes", smallSegments)
	t := s.newTrims()
	s.mayLack = t.cover
	s.load()
	w.trimmed = append(w.trimmed, t)
	w.repeat("trims", 6*time.Second, func(dice *rand.Rand) {
		if dice.IntN(3) == 0 {
			t.trimIntoBatch(dice)
		} else {
			t.trim(s.acknowledgedBefore(time.Now()), dice)
		}
	})
	return func() {
		s.judgeRemovals("trims")()
		t.judge(w.main)
	}
}

// trims remembers the DeleteRecords requests for a topic with one partition.
type trims struct {
	s         *stream
	asked     []trim // guarded by s.mu
	confirmed atomic.Int64
}

type trim struct {
	below int64
	asked time.Time
}

func (s *stream) newTrims() *trims { return &trims{s: s} }

// cover reports whether a trim may have deleted record e by the given time. The caller must hold s.mu.
func (t *trims) cover(e *entry, at time.Time) bool {
	return slices.ContainsFunc(t.asked, func(x trim) bool { return e.offset < x.below && !x.asked.After(at) })
}

// trim deletes the records up to one of the candidates.
func (t *trims) trim(candidates []*entry, dice *rand.Rand) {
	if len(candidates) > 0 {
		t.trimBelow(oneOf(dice, candidates...).offset+1, dice)
	}
}

// trimBelow deletes the records below an offset. Several trims of a topic may run at once.
func (t *trims) trimBelow(below int64, dice *rand.Rand) {
	t.s.site.operate(fmt.Sprintf("trim %s below %d", t.s.topic, below), dice, func(ctx context.Context, c *ops.Conn) error {
		return t.tryTrim(ctx, c, below)
	})
}

// tryTrim sends one request to delete the records below an offset.
func (t *trims) tryTrim(ctx context.Context, c *ops.Conn, below int64) error {
	s := t.s
	s.mu.Lock()
	t.asked = append(t.asked, trim{below, time.Now()})
	s.mu.Unlock()
	answers, err := kadm.NewClient(c.Client).DeleteRecords(ctx, kadm.Offsets{s.topic: {0: {Topic: s.topic, At: below}}})
	if err := errors.Join(err, answers.Error()); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t.confirmed.Store(max(t.confirmed.Load(), below))
	return nil
}

// judge fails the world if the topic, or a copy from after the last trim, has trimmed records.
func (t *trims) judge(at *site) {
	if start, confirmed := at.read(t.s.topic, 0, 0).start, t.confirmed.Load(); start < confirmed {
		at.w.fail("%s starts at %d, after a trim below %d was confirmed", t.s.topic, start, confirmed)
	}
}

// trimIntoBatch moves the log start into one of the batches that have several records, if the log has one. It reads the
// batches with a fetch.
func (t *trims) trimIntoBatch(dice *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	start, batches, err := t.s.site.firstBatches(ctx, t.s.topic)
	batches = slices.DeleteFunc(batches, func(h record.Header) bool { return h.Count < 2 || int64(h.BaseOffset) < start })
	if err != nil || len(batches) == 0 {
		return
	}
	h := oneOf(dice, batches...)
	below := int64(h.BaseOffset) + 1 + dice.Int64N(int64(h.LastOffsetDelta))
	t.trimBelow(below, dice)
	if t.confirmed.Load() == below {
		t.s.w.tried(trimInsideBatch)
	}
}

// trimToLaggards trims each trimmed topic once, to the log end of a replica that the faults have left behind. `running`
// has the processes from before the faults. The returned function is to be called before the faults end.
func (w *world) trimToLaggards(running map[*broker]*node.Node) (end func()) {
	faulty, end := context.WithCancel(context.Background())
	for _, t := range w.trimmed {
		dice := w.dice(fmt.Sprint("laggards of ", t.s.topic, " at ", w.stamp(time.Now())))
		w.tasks.Go(func() {
			for faulty.Err() == nil && !t.trimToLaggard(faulty, running, dice) {
				<-time.After(250 * time.Millisecond)
			}
		})
	}
	return end
}

// trimToLaggard moves the log start to the log end of a replica that is down or stalled, and prefers one with an
// uncommitted tail. It returns false if no such replica ends between the leader's log start and its high watermark. The trim
// counts in the report only if the replica still ends there afterwards, and `faulty` has not ended.
func (t *trims) trimToLaggard(faulty context.Context, running map[*broker]*node.Node, dice *rand.Rand) bool {
	replicas := peekAll(running, t.s.at(0))
	leader, ok := newestLeader(replicas)
	if !ok {
		return false
	}
	var aim *replica
	var last record.Header // the leader's batch with the offset of the last record of `aim`
	for _, r := range replicas {
		end := r.Replica.LogEnd
		// Only a replica outside the ISR can end below the high watermark. One that has died there may end exactly at it.
		isBehind := end < leader.Replica.HighWatermark || end == leader.Replica.HighWatermark && r.LastEpoch < leader.LastEpoch
		if !isBehind || end <= leader.Replica.LogStart || r.Replica.Durable != end {
			continue
		}
		batches, err := leader.headers(end - 1)
		if err == nil && len(batches) > 0 && (aim == nil || batches[0].LeaderEpoch > r.LastEpoch) {
			aim, last = &r, batches[0]
		}
	}
	if aim == nil {
		return false
	}
	w, end := t.s.w, aim.Replica.LogEnd
	w.note("%s of %s ends at %d in epoch %d, and the leader has [%d, %d) of epoch %d there", t.s.topic, aim.broker.Host, end,
		aim.LastEpoch, last.BaseOffset, last.End(), last.LeaderEpoch)
	t.trimBelow(int64(end), dice)
	now, ok := running[aim.broker].Peek(t.s.topic)
	if faulty.Err() != nil || !ok || now.Replica.LogEnd != end || kafka.Offset(t.confirmed.Load()) != end {
		return true
	}
	w.tried(trimToEnd)
	if last.LeaderEpoch > aim.LastEpoch {
		w.tried(trimToTail)
	}
	if last.End() > end {
		w.tried(trimInsideBatch)
	}
	return true
}
