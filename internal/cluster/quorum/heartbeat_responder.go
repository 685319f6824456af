package quorum

import (
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/internal/protocol/kafka"
)

// A Raft loop that has made no progress for respondAfter is assumed to be blocked on its disk, and
// heartbeatResponder replies for it. After respondUntil the replies stop, because so slow a follower is of no use
// to the leader.
const (
	respondAfter = 3 * tickInterval
	respondUntil = 10 * time.Second
)

// heartbeatResponder replies to the leader's heartbeats while a follower's Raft loop is blocked on its disk.
// Storing an entry takes three sequential disk operations. At 500 ms each, a leader that needs this follower for
// its majority would otherwise step down before every commit.
//
// The reply only shows that the follower is alive. It acknowledges no entry and no Confirm, and its term is already
// on disk.
type heartbeatResponder struct{ follows atomic.Pointer[followerState] }

// followerState is the leader and term that the Raft loop last published, with the time of publication.
type followerState struct {
	self, leader, term uint64
	node               kafka.BrokerID // node is the leader's node id.
	at                 time.Time
}

// update publishes the current leader and term. The Raft loop calls it for each Ready, after the term is stored.
// The leader's heartbeats cause a Ready on every tick.
func (s *heartbeatResponder) update(c *core) {
	node := c.store.membership.node(c.leader)
	if c.leading || c.leader == raft.None || node == kafka.NoBroker || c.stalled != nil {
		s.disable()
		return
	}
	s.follows.Store(&followerState{self: c.id, leader: c.leader, term: c.store.hard.term, node: node, at: c.o.Env.Clock.Now()})
}

func (s *heartbeatResponder) disable() { s.follows.Store(nil) }

// respond replies to the heartbeat m if the Raft loop appears to be blocked. It runs outside the loop, which also
// receives the message.
func (s *heartbeatResponder) respond(m *pb.Message, o *Options) {
	f := s.follows.Load()
	if f == nil || m.GetType() != pb.MsgHeartbeat || m.GetTo() != f.self || m.GetFrom() != f.leader || m.GetTerm() != f.term {
		return
	}
	if waited := o.Env.Clock.Since(f.at); waited < respondAfter || waited > respondUntil {
		return
	}
	if b, err := proto.Marshal(&pb.Message{Type: pb.MsgHeartbeatResp.Enum(), From: &f.self, To: &f.leader, Term: &f.term}); err == nil {
		o.Transport.Send([]Message{{To: f.node, Bytes: b, raftID: f.leader}})
	}
}
