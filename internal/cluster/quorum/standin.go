package quorum

import (
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/internal/protocol/kafka"
)

// A loop that has not moved for standInAfter waits for its disk. After standInMax that disk is no help to a leader.
const (
	standInAfter = 3 * tickInterval
	standInMax   = 10 * time.Second
)

// standIn answers a leader's heartbeats for a follower whose loop waits for its disk. An entry is three requests in a row:
// with 500 ms for each, a leader that needs this vote would step down before every commit.
//
// The answer only says that the follower is there. It acknowledges no entry and no Confirm, and its term is durable.
type standIn struct{ follows atomic.Pointer[following] }

// following is what the loop last knew.
type following struct {
	self, leader, term uint64
	node               kafka.BrokerID // of the leader
	at                 time.Time
}

// brief is called by the loop for each Ready, when its term is stored. A leader's heartbeat makes one every tick.
func (s *standIn) brief(c *core) {
	node := c.store.membership.node(c.leader)
	if c.leading || c.leader == raft.None || node == kafka.NoBroker || c.stalled != nil {
		s.dismiss()
		return
	}
	s.follows.Store(&following{self: c.id, leader: c.leader, term: c.store.hard.term, node: node, at: c.o.Env.Clock.Now()})
}

func (s *standIn) dismiss() { s.follows.Store(nil) }

// answer is called beside the loop, which gets the message as well.
func (s *standIn) answer(m *pb.Message, o *Options) {
	f := s.follows.Load()
	if f == nil || m.GetType() != pb.MsgHeartbeat || m.GetTo() != f.self || m.GetFrom() != f.leader || m.GetTerm() != f.term {
		return
	}
	if waited := o.Env.Clock.Since(f.at); waited < standInAfter || waited > standInMax {
		return
	}
	if b, err := proto.Marshal(&pb.Message{Type: pb.MsgHeartbeatResp.Enum(), From: &f.self, To: &f.leader, Term: &f.term}); err == nil {
		o.Transport.Send([]Message{{To: f.node, Bytes: b, raftID: f.leader}})
	}
}
