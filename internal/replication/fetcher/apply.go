package fetcher

import (
	"bytes"
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/fetchwire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// answer is what a leader has answered for one partition, and what became of it.
type answer struct {
	n     *follower
	part  *wire.FetchResponseTopicPartition
	asked partition.FetchPosition
	later *partition.Replicated // to be taken over beside the lane: it waits for the disk
	read  int                   // bytes of records
	err   error
}

// resolve finds the followers that an answer is about. asked are the positions of a
// request outside of the session; in it, each follower knows its own. What was not
// asked for is left out.
func (l *leader) resolve(dst []answer, r *wire.FetchResponse, asked map[*follower]partition.FetchPosition) []answer {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range r.Topics {
		t := &r.Topics[i]
		for k := range t.Partitions {
			p := &t.Partitions[k]
			n := l.mu.followers[kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}]
			switch {
			case n == nil:
			case asked == nil && n.place == inSession:
				dst = append(dst, answer{n: n, part: p, asked: n.sent})
			case asked != nil:
				if pos, ok := asked[n]; ok {
					dst = append(dst, answer{n: n, part: p, asked: pos})
				}
			}
		}
	}
	return dst
}

// apply hands an answer to its partition, with the records where they were read
// to. What would wait for the disk is left for later. flushes says that the caller has the
// flush round begun.
func (l *leader) apply(q *wire.FetchRequest, a *answer, flushes bool) {
	r := fetchwire.Decode(a.part, a.asked)
	r.Later, r.NoWait = flushes, true
	r.KeepReserve = r.KeepReserve || !q.DiskFull // the disk may have filled since the leader was asked
	a.read = len(r.Records)
	l.f.stats.Bytes.Add(int64(a.read))
	a.err = a.n.p.Replicate(r)
	if errors.Is(a.err, partition.ErrWouldWait) {
		r.Records, r.Later, r.NoWait = bytes.Clone(r.Records), false, false // The answer's bytes are used again.
		a.later, a.err = new(r), nil
	}
}

// noteSession says where the followers of an answer to the session go from here.
func (l *leader) noteSession(list []answer) {
	now := l.clock().Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.err, l.mu.touch.lastResponse = nil, now
	if l.mu.touch.silent {
		l.checkContactLocked(now)
	}
	for i := range list {
		a := &list[i]
		switch {
		case a.n.place != inSession: // renewed or gone meanwhile
		case a.err != nil:
			l.refusedLocked(a)
			l.punishLocked(a.n, now)
		case a.later != nil:
			l.cutLocked(a)
		case a.n.moved:
			// The old session's last answer may have overtaken this one, which was then dropped with its high watermark.
			// Joining the session again makes the leader repeat that.
			a.n.moved = false
			l.waitLocked(a.n, now, true)
		default:
			a.n.failures = 0
			l.mu.touch.gotResponse(a.n)
			a.n.busy = a.read > partitionBytesFirst/2
			l.mu.touched = append(l.mu.touched, a.n)
		}
	}
}

// noteAside says where the followers go that were fetched beside the session.
func (l *leader) noteAside(list []answer) {
	now := l.clock().Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range list {
		a := &list[i]
		switch {
		case a.n.place != beside:
		case a.err != nil:
			l.refusedLocked(a)
			l.punishLocked(a.n, now)
		case a.later != nil:
			l.cutLocked(a)
		default:
			a.n.failures = 0
			l.mu.touch.gotResponse(a.n)
			due := now
			if a.n.quick++; a.read == 0 || a.n.quick%asideQuick == 0 {
				a.n.quick, due = 0, now.Add(asideEvery)
			}
			if l.mu.hurries { // With a distant leader, the session would miss so short a pause again and again.
				due = now.Add(l.f.o.Wait)
			}
			l.waitLocked(a.n, due, true)
		}
	}
}

// refusalsCalm is how many refusals in a row explain themselves: about three seconds.
const refusalsCalm = 12

// refusedLocked says so when an answer was an error that does not explain itself.
// Right after a change of leaders most of them do: one side learns of it first.
func (l *leader) refusedLocked(a *answer) {
	l.f.stats.Refused.Add(1)
	var code kafka.ErrorCode
	if errors.As(a.err, &code) && a.n.failures < refusalsCalm {
		return
	}
	if a.n.failures > 0 && a.n.failures%64 != refusalsCalm {
		return
	}
	l.f.o.Log.Warn("a partition cannot follow its leader; trying again", "topic", a.n.p.Topic(), "partition", a.n.id.Partition,
		"leader", l.id, "error", a.err)
}

// cut is an answer that waits for the disk while it is taken over.
type cut struct {
	n *follower
	r partition.Replicated
}

// cuttersMax is how many logs of one leader's followers are cut side by side: they
// share the flush rounds that they wait for.
const cuttersMax = 8

// cutLocked hands an answer to a cutter. The caller holds mu.
func (l *leader) cutLocked(a *answer) {
	l.leaveLocked(a.n)
	a.n.place = cutting
	l.mu.cuts = append(l.mu.cuts, cut{a.n, *a.later})
	if l.mu.cutters < cuttersMax {
		l.mu.cutters++
		l.f.driver.Begin(l.runCuts)
	}
}

// runCuts takes such answers over until none is left.
func (l *leader) runCuts() {
	for {
		l.mu.Lock()
		if len(l.mu.cuts) == 0 || l.ctx.Err() != nil {
			l.mu.cutters--
			l.mu.Unlock()
			return
		}
		c := l.mu.cuts[0]
		l.mu.cuts[0] = cut{}
		l.mu.cuts = l.mu.cuts[1:]
		l.mu.Unlock()
		err := l.runCut(&c)
		now := l.clock().Now()
		l.mu.Lock()
		if c.n.place == cutting {
			if err != nil {
				l.refusedLocked(&answer{n: c.n, err: err})
				l.punishLocked(c.n, now)
			} else {
				c.n.failures = 0
				l.mu.touch.gotResponse(c.n)
				l.waitLocked(c.n, now, true)
			}
		}
		l.mu.Unlock()
		l.pokeLanes()
	}
}

// runCut takes one answer over.
func (l *leader) runCut(c *cut) error {
	// Replicate blocks this partition's role changes. If it waited for a long checkpoint itself, so would an election
	// of this replica.
	c.n.p.Log().AwaitDiskWork()
	before := c.n.p.Log().End()
	err := c.n.p.Replicate(c.r)
	if after := c.n.p.Log().End(); err == nil && after < before && c.r.Diverging != nil {
		l.f.o.Log.Warn("removed records that the leader does not have", "topic", c.n.p.Topic(), "partition", c.n.id.Partition, "leader", l.id,
			"leader_epoch", c.r.Epoch, "from", after, "to", before)
	}
	if err != nil && c.n.p.Err() != nil && !errors.Is(err, log.ErrNoSpace) {
		l.f.o.Log.Error("a replica is offline", "topic", c.n.p.Topic(), "partition", c.n.id.Partition, "leader", l.id, "error", err)
	}
	return err
}
