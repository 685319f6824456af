package quorum

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"holdfast/internal/protocol/kafka"
)

// pursuit is how the leader tells until when a member had everything (KIP-836). While a lot
// is written the leader is always a little ahead, so a member counts as caught up at the time
// whose end of the log it has reached.
type pursuit struct {
	term     kafka.LeaderEpoch
	mark     kafka.Offset // the end of the leader's log
	at       time.Time    // when it was there
	caughtUp time.Time    // zero: not known to have had everything
}

// heard is the pursuit after a message of the member, whose log ends at end.
func (p pursuit) heard(term kafka.LeaderEpoch, end, leaderEnd kafka.Offset, now time.Time) pursuit {
	switch {
	case end >= leaderEnd:
		p.caughtUp = now
	case p.term != term: // the mark was another leader's
	case end >= p.mark:
		p.caughtUp = p.at
	default:
		return p
	}
	p.term, p.mark, p.at = term, leaderEnd, now
	return p
}

// pursue notes how far a member is that was just heard.
func (q *Quorum) pursue(x member) {
	c := q.core
	basic := c.node.BasicStatus()
	if basic.RaftState != raft.StateLeader {
		return
	}
	end := kafka.NoOffset
	c.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id == x.raftID {
			end = kafka.Offset(p.Match) + 1
		}
	})
	var was pursuit
	if p, ok := q.pursuits.Load(x.node); ok {
		was = p.(pursuit)
	}
	q.pursuits.Store(x.node, was.heard(kafka.LeaderEpoch(basic.GetTerm()), end, c.store.durable, q.o.Env.Clock.Now()))
}

// CaughtUp is the last time at which that node's member is known to have had everything that
// this one had as the leader; the zero time when there is none since the start.
func (q *Quorum) CaughtUp(node kafka.BrokerID) time.Time {
	if p, ok := q.pursuits.Load(node); ok {
		return p.(pursuit).caughtUp
	}
	return time.Time{}
}
