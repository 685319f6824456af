package fetcher

import (
	"slices"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

// report notes that a follower has progress to report.
func (l *leader) report(n *follower) {
	l.mu.Lock()
	l.reportLocked(n)
	hushed := l.mu.hushed
	l.mu.Unlock()
	if !hushed {
		l.progress.wake()
	}
}

// hush lets progress wait for the next fetch of the session, which its goroutine composes
// in a moment.
func (l *leader) hush() {
	l.mu.Lock()
	l.mu.hushed = true
	l.mu.Unlock()
}

// carryLocked has the next fetch of the session take the progress of its partitions along.
func (l *leader) carryLocked(list []wanted) {
	if len(l.mu.dirty) == 0 {
		return
	}
	for i := range list {
		w := &list[i]
		if !w.n.dirty {
			continue
		}
		if p, ok := w.n.p.Progress(); ok && p.Epoch == w.pos.Epoch && w.n.isRipeKnown(p) {
			w.durable, w.n.dirty = p.Durable, false
		}
	}
	l.mu.dirty = slices.DeleteFunc(l.mu.dirty, func(n *follower) bool { return !n.dirty })
}

// isRipeKnown reports whether the leader has confirmed what is ripe. A fetch has no room for that:
// reports that travel by themselves come in order, and the last one counts.
func (n *follower) isRipeKnown(p partition.Progress) bool {
	return p.Ripe == kafka.NoOffset || n.confirmed == confirmed{p.Epoch, p.Ripe, true}
}

// confirmed is what a leader has heard of what is ripe.
type confirmed struct {
	epoch kafka.LeaderEpoch
	ripe  kafka.Offset
	known bool
}

// speakLocked ends what hush began: the rest is reported by itself.
func (l *leader) speakLocked() {
	if l.mu.hushed = false; len(l.mu.dirty) > 0 {
		l.progress.wake()
	}
}

func (l *leader) reportLocked(n *follower) {
	if !n.dirty && n.place != gone {
		n.dirty = true
		l.mu.dirty = append(l.mu.dirty, n)
	}
}

// reportAll has everything told again: the leader may have lost it with the
// connection.
func (l *leader) reportAll() {
	l.mu.Lock()
	for _, n := range l.mu.followers {
		l.reportLocked(n)
	}
	l.mu.Unlock()
	l.progress.wake()
}

// lost notes that the leader could not be asked.
func (l *leader) lost(err error) {
	l.f.stats.Lost.Add(1)
	l.mu.Lock()
	first := l.mu.err == nil
	l.mu.err = err
	l.mu.Unlock()
	l.reportAll()
	if first && l.f.mayWarnOf(l.id) {
		l.f.o.Log.Warn("cannot fetch from a leader; trying again", "leader", l.id, "error", err)
	}
}

// progress tells the leader what is durable here. Whoever drives its lane owns it.
type progress struct {
	l        *leader
	ask      Ask
	list     []reported
	request  wire.ReplicaProgressRequest
	response wire.ReplicaProgressResponse
	again    []*follower // refused for now
	failures int
}

// reported is one follower in a report.
type reported struct {
	n       *follower
	epoch   kafka.LeaderEpoch
	durable kafka.Offset
	ripe    kafka.Offset
}

// next implements steps.
func (s *progress) next(now time.Time) (*Ask, time.Duration) {
	if wait, ok := s.compose(now); !ok {
		return nil, wait
	}
	s.ask = Ask{Call: peer.Call{Key: wire.KeyReplicaProgress, Request: &s.request, Response: &s.response, Here: true}, Limit: callMax}
	return &s.ask, 0
}

// take implements steps.
func (s *progress) take(err error) (rest time.Duration) {
	if err == nil && s.response.ErrorCode != 0 {
		err = kafka.ErrorCode(s.response.ErrorCode)
	}
	if err != nil {
		s.failures++
		s.l.reportAll()
		return backoff(s.failures)
	}
	s.l.f.stats.Reports.Add(1)
	s.failures = 0
	s.settle()
	return 0
}

// compose makes a report of what has grown since the last one. It is false where there is
// nothing to report for as long as it says.
func (s *progress) compose(now time.Time) (wait time.Duration, ok bool) {
	l := s.l
	broker := l.f.o.Epoch()
	s.list = s.list[:0]
	l.mu.Lock()
	wait = l.reportAgainLocked(now)
	for _, n := range l.mu.dirty {
		n.dirty = false
		if n.place == gone {
			continue
		}
		if p, ok := n.p.Progress(); ok {
			s.list = append(s.list, reported{n, p.Epoch, p.Durable, p.Ripe})
			if !n.isRipeKnown(p) {
				n.confirmed = confirmed{} // until the answer, the leader may have either
			}
		}
	}
	clear(l.mu.dirty)
	l.mu.dirty = l.mu.dirty[:0]
	l.mu.Unlock()
	if len(s.list) == 0 {
		return wait, false
	}
	slices.SortFunc(s.list, func(a, b reported) int { return byID(wanted{n: a.n}, wanted{n: b.n}) })
	topics := s.request.Topics[:0]
	s.request.Default()
	s.request.BrokerID, s.request.BrokerEpoch = int32(l.f.o.Self), int64(broker)
	for i := range s.list {
		r := &s.list[i]
		if i == 0 || topics[len(topics)-1].TopicID != r.n.id.TopicID {
			if len(topics) < cap(topics) {
				topics = topics[:len(topics)+1]
			} else {
				topics = append(topics, wire.ReplicaProgressRequestTopic{})
			}
			t := &topics[len(topics)-1]
			t.TopicID, t.Partitions = r.n.id.TopicID, t.Partitions[:0]
		}
		t := &topics[len(topics)-1]
		t.Partitions = append(t.Partitions, wire.ReplicaProgressRequestTopicPartition{Partition: int32(r.n.id.Partition),
			LeaderEpoch: int32(r.epoch), DurableEnd: int64(r.durable), Ripe: int64(r.ripe)})
	}
	s.request.Topics = topics
	return 0, true
}

// isEarly reports whether an answer to progress means that the leader was not ready to hear
// it. What is of an old epoch is told by itself in the next one.
func isEarly(code kafka.ErrorCode) bool {
	return code != kafka.ErrNone && code != kafka.ErrFencedLeaderEpoch
}

// settle has told again what the leader was not ready to hear.
func (s *progress) settle() {
	l := s.l
	s.again = s.again[:0]
	l.mu.Lock()
	for _, r := range s.list {
		r.n.confirmed = confirmed{r.epoch, r.ripe, true}
	}
	for i := range s.response.Topics {
		t := &s.response.Topics[i]
		for k := range t.Partitions {
			p := &t.Partitions[k]
			if !isEarly(kafka.ErrorCode(p.ErrorCode)) {
				continue
			}
			if n := l.mu.followers[kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}]; n != nil {
				s.again, n.confirmed = append(s.again, n), confirmed{}
			}
		}
	}
	l.mu.Unlock()
	l.reportLater(s.again)
}

// againAfter is how soon a leader is told again what it was not ready to hear.
const againAfter = 20 * time.Millisecond

// reportLater has the progress of followers told again after a while.
func (l *leader) reportLater(again []*follower) {
	if len(again) == 0 {
		return
	}
	due := l.clock().Now().Add(againAfter)
	l.mu.Lock()
	for _, n := range again {
		if n.again.IsZero() {
			n.again = due
			l.mu.again = append(l.mu.again, n)
		}
	}
	l.mu.Unlock()
	l.progress.wake()
}

// reportAgainLocked has those reported whose time has come, and says how long until the next
// one's.
func (l *leader) reportAgainLocked(now time.Time) (wait time.Duration) {
	wait = noHurry
	l.mu.again = slices.DeleteFunc(l.mu.again, func(n *follower) bool {
		if d := n.again.Sub(now); d > 0 {
			wait = min(wait, d)
			return false
		}
		n.again = time.Time{}
		l.reportLocked(n)
		return true
	})
	return wait
}
