package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/cleaner"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// compacting is the kind of "fault" that makes the topic a compacted one: records have keys, some
// delete them, and every replica cleans without pause.
const compacting = "compaction"

// notCompacted are the faults that are left out there: the world does not repair whole segments.
var notCompacted = []string{"bit rot", "unreadable sector"}

const (
	cleanEvery  = 100 * time.Millisecond
	replicaWait = 500 * time.Millisecond
	keysInUse   = 40
)

var compactedTopic = []controller.Setting{{Key: "cleanup.policy", Value: new("compact")}, {Key: "delete.retention.ms", Value: new("100")},
	{Key: "max.compaction.lag.ms", Value: new("400")}, {Key: "min.cleanable.dirty.ratio", Value: new("0.2")}}

// keyed gives a record a key, and makes some a tombstone. The keys in use move on with time, so that
// old ones stay as they are.
func (w *World) keyed(value []byte) (key, kept []byte) {
	if w.plan.isOperated() { // a topic that is set to compact wants one; no cleaner runs there
		return []byte("k"), value
	}
	if !w.plan.compacted {
		return nil, value
	}
	if key = fmt.Append(nil, int(w.now/(100*time.Millisecond))+w.r.IntN(keysInUse)); w.chance(3) {
		return key, nil
	}
	return key, value
}

// clean takes the next step of each replica's round, or begins one. Anything may happen between two steps.
func (n *node) clean() {
	for _, r := range n.order {
		var err error
		if r.round == nil {
			r.round, err = cleaner.Begin(r.p, n.job())
		} else if done, failure := r.round.Step(); done || failure != nil {
			if err = failure; done {
				n.w.note("%s is compacted: %+v", r, r.round.Summary)
				n.w.count("log compacted")
				n.w.result.Faults["tombstone removed"] += int(r.round.Summary.Reaped)
			}
			r.round = nil
		}
		if n.disk.Crashed() || r.l.Err() != nil {
			return
		}
		switch _, mismatch := errors.AsType[*compaction.MismatchError](err); {
		case mismatch && n.w.plant.cleaner == cleaner.Faults{}:
			n.w.find("%s: %v", r, err)
		case err == nil, mismatch, errors.Is(err, log.ErrChanged), errors.Is(err, partition.ErrNoRole):
		case !n.w.mayFail(n, err) && !errors.Is(err, cleaner.ErrNoRoom):
			n.w.find("%s is not compacted: %v", r, err)
		}
		n.w.check.keys(r)
	}
}

func (n *node) job() cleaner.Job {
	return cleaner.Job{Settings: config.Cleaner{KeyMemory: compaction.KeyBytes * 60, ReadBytes: 16 << 10, ReplicaWait: replicaWait},
		Rand: n.rand, Now: func() kafka.Timestamp { return kafka.Timestamp(n.clock.Now().UnixMilli()) },
		Spare: n.dir.Spare, Pace: func(int) error { return nil }, Faults: n.w.plant.cleaner,
		// The settings of compaction never change in this world.
		Confirm: func(at kafka.Timestamp) (permit.Confirmed, error) { return permit.Confirm(at, 0, 0) }}
}

// Renew implements partition.Storage.
func (g *gate) Renew(l *log.Log, epoch kafka.LeaderEpoch, inSync int) (cut func() error, err error) {
	g.letGo()
	empty, err := g.Dir.Renew(l, epoch, inSync)
	return func() error {
		at := place{g.n.id, kafka.TopicIDPartition{TopicID: l.Key().TopicID, Partition: l.Key().Partition}}
		g.n.w.count("replica begun anew")
		g.n.w.check.cutting(at, 0)
		g.n.w.check.shadows[at].high = 0
		return errors.Join(empty(), g.Dir.Err())
	}, errors.Join(err, g.Dir.Err())
}

// eachSent calls fn with the records of a committed batch, as its producer sent them.
func (c *checker) eachSent(x span, fn func(record.Record)) {
	b, ok := c.written[x]
	if ok {
		x.base = 0 // it has its offsets
	} else {
		b = c.producers[x.producer].sent[x.sequence].bytes
	}
	_ = record.Iterate(b, 0, func(r record.Record) error {
		r.Offset += x.base
		fn(r)
		return nil
	})
}

// original returns the committed batches from an offset on that a compacted one stands for: none
// where it has anything that they had not.
func (c *checker) original(id kafka.TopicIDPartition, from kafka.Offset, h record.Header, b []byte) (list []span) {
	for at := max(from, h.BaseOffset); at < h.End(); {
		x, ok := c.historyOf(id).at(at)
		if !ok || x.epoch != h.LeaderEpoch || x.end > h.End() ||
			!h.IsFiller() && (x.base != h.BaseOffset || x.end != h.End() || x.producer != h.ProducerID || x.sequence != h.BaseSequence) {
			return nil
		}
		list, at = append(list, x), x.end
	}
	sent := map[kafka.Offset]string{}
	text := func(r record.Record) string {
		return fmt.Sprint(r.Timestamp, string(r.Key), r.Value == nil, string(r.Value))
	}
	if !h.IsEmpty() {
		c.eachSent(list[0], func(r record.Record) { sent[r.Offset] = text(r) })
	}
	if err := record.Iterate(b, 0, func(r record.Record) error {
		if sent[r.Offset] != text(r) {
			return record.ErrRecords
		}
		return nil
	}); err != nil {
		return nil
	}
	return list
}

// keys: who reads what a replica has of the committed records ends with the newest value of each key,
// and with no key that was deleted; and the replica knows which tombstones it lacks. One that is still
// copying what its leader has compacted is not in sync, and not asked.
func (c *checker) keys(r *replica) {
	s := c.shadowOf(r)
	end := s.verifiedEnd()
	if end < r.l.Told().Used || s.checked == [2]int64{int64(end), r.l.Size()} {
		return
	}
	end = c.ledger.decidedBelow(r.id, end)
	got, want := map[string]newest{}, map[string]newest{}
	into := func(table map[string]newest, x record.Record) {
		table[string(x.Key)] = newest{x.Offset, x.Value == nil}
	}
	err := eachBatch(r.l, 0, end, func(h record.Header, b []byte) error {
		if !c.ledger.counts(r.id, spanOf(h, b)) {
			return nil
		}
		return record.Iterate(b, 0, func(x record.Record) error {
			into(got, x)
			return nil
		})
	})
	if err != nil && (r.n.disk.Crashed() || c.w.mayFail(r.n, err)) {
		return
	}
	for _, x := range s.spans[:s.verified] {
		if x.end <= end && c.ledger.counts(r.id, x) {
			c.eachSent(x, func(x record.Record) { into(want, x) })
		}
	}
	s.checked = [2]int64{int64(end), r.l.Size()}
	reaped := r.l.Told().Reaped
	for _, key := range slices.Sorted(maps.Keys(want)) {
		switch has, ok := got[key]; {
		case ok && has == want[key]:
		case ok || !want[key].Deleted:
			c.w.find("KEYS: up to %d, %s has key %s as %+v (%t), where %+v was written (%v)", end, r, key, has, ok, want[key], err)
		case want[key].At >= reaped:
			c.w.find("%s lacks the tombstone at %d, and tells others that it has all from %d on", r, want[key].At, reaped)
		}
	}
}

// newest is the last record of a key.
type newest struct {
	At      kafka.Offset
	Deleted bool
}

// repeatable: when everything is at rest, a log has the headers of the last batches of each producer.
func (c *checker) repeatable(r *replica) {
	held, left := map[kafka.Offset]bool{}, map[kafka.ProducerID]int{}
	_ = eachBatch(r.l, 0, r.l.End(), func(h record.Header, _ []byte) error { // rest has read it before
		held[h.BaseOffset] = h.HasProducer()
		return nil
	})
	for _, x := range slices.Backward(c.historyOf(r.id).spans) {
		if r.isInternal() || x.transactional {
			continue // nothing of a transaction that has ended is taken again
		}
		if left[x.producer]++; left[x.producer] <= windowMax && !held[x.base] {
			c.w.find("%s has nothing left of %s, which its producer may send again", r, x)
		}
	}
}
