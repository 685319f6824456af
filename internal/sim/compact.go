package sim

import (
	"errors"
	"fmt"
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

const (
	cleanEvery  = 100 * time.Millisecond
	replicaWait = 500 * time.Millisecond
	keysInUse   = 40
)

func compactedTopic(expires bool) []controller.Setting {
	cleanup := "compact"
	if expires {
		cleanup += ",delete"
	}
	return []controller.Setting{{Key: "cleanup.policy", Value: &cleanup}, {Key: "delete.retention.ms", Value: new("100")},
		{Key: "max.compaction.lag.ms", Value: new("400")}, {Key: "min.cleanable.dirty.ratio", Value: new("0.2")},
		{Key: "min.compaction.lag.ms", Value: new("0")}}
}

// keyed gives a record a key, and makes some a tombstone. The keys in use move on with time, so that
// old ones stay as they are.
func (w *World) keyed(value []byte) (key, kept []byte) {
	if w.plan.isOperated() && !w.plan.compacted { // a topic that is set to compact wants one; no cleaner runs there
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
		if r.id == n.w.check.unseen {
			continue
		}
		var err error
		n.w.check.unread.cleans(r)
		wasCleaning := r.round != nil
		if r.round == nil {
			r.round, err = cleaner.Begin(r.p, n.job())
		} else if done, failure := r.round.Step(); done || failure != nil && !errors.Is(failure, permit.ErrUnconfirmed) {
			if err = failure; done {
				n.w.note("%s is compacted: %+v", r, r.round.Summary)
				n.w.count("log compacted")
				n.w.check.retention.compacted(r)
				n.w.result.Faults["tombstone removed"] += int(r.round.Summary.Reaped)
			}
			if r.round.IsStale() {
				err = log.ErrChanged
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
		case errors.Is(err, cleaner.ErrNotCompacted), errors.Is(err, partition.ErrSurrendered), n.w.check.isRotten(n, r.id):
		case !n.w.mayFail(n, err) && !errors.Is(err, cleaner.ErrNoRoom):
			n.w.find("%s is not compacted: %v", r, err)
		}
		if wasCleaning || n.w.chance(10) {
			n.w.check.keys(r)
		}
	}
}

func (n *node) job() cleaner.Job {
	c := &confirmer{n: n}
	return cleaner.Job{Settings: config.Cleaner{KeyMemory: compaction.KeyBytes * 60, ReadBytes: 16 << 10, ReplicaWait: replicaWait},
		Rand: n.rand, Now: c.now, Stamp: func() kafka.Timestamp { return n.time.Stamp(n.clock.Now()) }, Confirm: c.confirm,
		Spare: n.dir.Spare, Pace: func(int) error { return nil }, Faults: n.w.plant.cleaner}
}

// confirmer has the time of one round, and the controller's word on its settings.
type confirmer struct {
	n      *node
	answer *controller.Confirmation
}

func (c *confirmer) now() kafka.Timestamp {
	now, err := c.n.time.Now()
	if !c.n.w.plan.isOperated() { // no median is taken there
		return stampOf(c.n.clock.Now())
	}
	if err != nil {
		return 0
	}
	return now
}

func (c *confirmer) confirm(at kafka.Timestamp) (permit.Confirmed, error) {
	switch w := c.n.w; {
	case !w.plan.isOperated() && w.undeleter == nil: // the settings never change
		return permit.Confirm(at, 0, 0)
	case c.answer != nil:
		return permit.Confirm(at, c.n.neededBy(*c.answer), c.n.applied)
	}
	c.n.submit(controller.Confirm(), func(reply controller.Reply, err error) {
		if err == nil {
			c.answer = new(reply.Confirmation())
		}
	})
	return permit.Confirmed{}, permit.ErrUnconfirmed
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
	if x, _ := c.historyOf(id).at(from); x == spanOf(h, b) {
		return []span{x}
	}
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
	if s.rotten || end < r.l.Told().Used || s.checked == [2]int64{int64(end), r.l.Size()} {
		return
	}
	end = c.ledger.decidedBelow(r.id, end)
	got, want := map[string]newest{}, s.newest.upTo(c, r.id, end)
	err := eachBatch(r.l, r.l.Start(), end, func(h record.Header, b []byte) error {
		if !c.ledger.counts(r.id, spanOf(h, b)) {
			return nil
		}
		return record.Iterate(b, 0, func(x record.Record) error {
			got[string(x.Key)] = newest{x.Offset, x.Value == nil}
			return nil
		})
	})
	if err != nil && (r.n.disk.Crashed() || c.w.mayFail(r.n, err)) {
		return
	}
	s.checked = [2]int64{int64(end), r.l.Size()}
	reaped, start := r.l.Told().Reaped, r.l.Start()
	for _, key := range s.newest.keys {
		switch has, ok := got[key]; {
		case ok && has == want[key], !ok && want[key].At < start:
		case ok || !want[key].Deleted:
			c.w.find("KEYS: up to %d, %s has key %s as %+v (%t), where %+v was written (%v)", end, r, key, has, ok, want[key], err)
		case want[key].At >= reaped:
			c.w.find("%s lacks the tombstone at %d, and tells others that it has all from %d on", r, want[key].At, reaped)
		default:
			c.unread.lacksTombstone(r, want[key].At)
		}
	}
}

// newest is the last record of a key.
type newest struct {
	At      kafka.Offset
	Deleted bool
}

// keyTable is what a reader of the committed records below end is left with.
type keyTable struct {
	end  kafka.Offset
	keys []string // in the order in which they came
	of   map[string]newest
}

// upTo moves the table to an offset below which all transactions have ended.
func (t *keyTable) upTo(c *checker, id kafka.TopicIDPartition, end kafka.Offset) map[string]newest {
	if t.of == nil || end < t.end {
		*t = keyTable{of: map[string]newest{}}
	}
	for _, x := range c.historyOf(id).before(t.end, end) {
		if t.end = x.end; !c.ledger.counts(id, x) {
			continue
		}
		c.eachSent(x, func(x record.Record) {
			key := string(x.Key)
			if _, known := t.of[key]; !known {
				t.keys = append(t.keys, key)
			}
			t.of[key] = newest{x.Offset, x.Value == nil}
		})
	}
	return t.of
}

// repeatable: when everything is at rest, a log has the headers of the last batches of each producer.
func (c *checker) repeatable(r *replica) {
	held, left := map[kafka.Offset]bool{}, map[kafka.ProducerID]int{}
	_ = eachBatch(r.l, r.l.Start(), r.l.End(), func(h record.Header, _ []byte) error { // rest has read it before
		held[h.BaseOffset] = h.HasProducer()
		return nil
	})
	for _, x := range slices.Backward(c.historyOf(r.id).spans) {
		if r.isInternal() || x.transactional || x.isCopy() {
			continue // nothing of a transaction that has ended is taken again
		}
		if left[x.producer]++; left[x.producer] <= windowMax && !held[x.base] && x.base >= r.l.Start() {
			c.w.find("%s has nothing left of %s, which its producer may send again", r, x)
		}
	}
}
