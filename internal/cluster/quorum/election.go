package quorum

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"holdfast/internal/protocol/kafka"
)

// How long elections wait, in ticks. The library's own timeout is one to two times
// electionTicks; a member that can win campaigns earlier, one after the other by
// rank, so that votes are not split. Nobody campaigns against a leader that a
// majority hears: pre-votes are not answered for electionTicks after its last word.
//
// A silent leader is replaced after 1.6 to 2 s. That is long on purpose: a broker
// that gets a tenth of a core sends a heartbeat a few hundred milliseconds late and
// must not lose an election over it. What makes the common case fast is a proof of
// death (see leaderDead), which needs no timeout at all.
const (
	electionTicks = 15
	silenceTicks  = electionTicks + 1
	rankTicks     = 2  // between a member and the next one in rank
	retryTicks    = 2  // after a pre-vote that nobody answered, doubled each time
	voteTicks     = 5  // after a vote: who got it has to write it down first
	deadTicks     = 15 // how long the word of a leader that is proven dead is not heard
	// voteTicks doubles with each vote that elects nobody, up to 8 s: a voter with a slow disk would always be writing down
	// its vote for an election that has been given up. Where a broker is demoted, that is expected from the first vote on.
	doublingsMax     = 4
	doublingsDemoted = 2
	// unheardTicks is after what time a member to whom nobody sends entries asks for
	// them: it may be none any more and not know it.
	unheardTicks = 3 * electionTicks
)

// pace drives the elections of a member with a vote.
type pace struct {
	unheard    uint64 // ticks since anybody led this member
	quiet      uint64 // ticks since the leader was heard, as far as one is known
	leaderless uint64 // ticks since none is known
	campaignAt uint64 // leaderless ticks at which to campaign
	retry      uint64
	voted      uint64 // leaderless ticks before which whoever got this member's vote is not disturbed
	votes      uint64 // that this member has cast since it knew a leader
	last       uint64 // raft id of the last leader

	dead      uint64 // raft id of a leader that is proven dead
	deadTerm  uint64
	deadUntil uint64 // tick
}

// votes reports whether this member may campaign.
func (c *core) votes() bool {
	x, ok := c.store.membership.find(c.id)
	return ok && x.roles&(roleVoter|roleOutgoing) != 0
}

// rank counts the voters that campaign before this one: those with smaller ids, a
// leader that is gone left out. A demoted one comes behind all.
func (c *core) rank() uint64 {
	if c.image.IsDemoted(c.o.Self) {
		return uint64(len(c.store.membership.members))
	}
	return c.store.membership.votersBefore(c.id, c.pace.last)
}

// votersBefore counts the voters with a smaller raft id, except one.
func (m membership) votersBefore(id, except uint64) (n uint64) {
	for _, x := range m.members {
		if x.raftID >= id {
			break
		}
		if x.roles&(roleVoter|roleOutgoing) != 0 && x.raftID != except {
			n++
		}
	}
	return n
}

// elect campaigns when it is time to. It is called once a tick.
func (c *core) elect() {
	p := &c.pace
	p.unheard++
	if c.leading || !c.votes() || !c.memory.proven {
		return
	}
	if c.leader != raft.None {
		if p.quiet++; p.quiet >= silenceTicks+rankTicks*c.rank() {
			p.quiet = 0
			c.askForVotes()
		}
		return
	}
	if p.leaderless++; p.leaderless >= p.campaignAt {
		c.try()
	}
}

// try campaigns without waiting. When nothing comes of it, it is tried again, and
// every time later.
func (c *core) try() {
	p := &c.pace
	p.retry = min(max(2*p.retry, retryTicks), electionTicks)
	p.campaignAt = p.leaderless + p.retry + rankTicks*c.rank()
	c.askForVotes()
}

// begin campaigns at once where this member is the first in rank, and soon where it
// is not.
func (c *core) begin() {
	if !c.votes() || !c.memory.proven || c.leading || c.leader != raft.None {
		return
	}
	if c.rank() == 0 {
		c.try()
		return
	}
	c.pace.campaignAt = c.pace.leaderless + rankTicks*c.rank()
}

// noteElection follows the library's role: another leader, or none.
func (c *core) noteElection(leader uint64) {
	p := &c.pace
	p.quiet, p.votes = 0, 0
	if leader != raft.None {
		p.last, p.retry, p.dead = leader, 0, raft.None
		return
	}
	if p.leaderless, p.voted, p.campaignAt = 0, 0, 1+rankTicks*c.rank(); p.retry > 0 {
		p.campaignAt += p.retry
	}
}

// noteVote gives whoever has the vote time to win. No voter is left out of the rank here: two that differ about the
// last leader could have the same, and would split the vote again and again.
func (c *core) noteVote(h *pb.HardState) {
	if h.GetVote() != raft.None && c.leader == raft.None {
		if c.image.Demoted() != nil {
			c.pace.votes = max(c.pace.votes, doublingsDemoted)
		}
		wait := uint64(voteTicks) << min(c.pace.votes, doublingsMax)
		c.pace.votes++
		c.pace.campaignAt = c.pace.leaderless + wait + rankTicks*c.store.membership.votersBefore(c.id, raft.None)
		c.pace.voted = c.pace.campaignAt
	}
}

// awaitsSlowVotes reports whether the library's own timeout would end that time early.
func (p *pace) awaitsSlowVotes() bool { return p.votes > 1 && p.leaderless < p.voted }

// heard notes a message of the leader. It reports false for one that is not to be
// believed: of a leader that is proven dead, on its way when it died.
func (c *core) heard(m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
	case pb.MsgTimeoutNow: // The leader hands over.
		return c.mayLead()
	case pb.MsgPreVote, pb.MsgVote:
		// Whoever asks for votes behind its own term leads no more. Its followers have
		// heard it of late, and would refuse for as long as that counts.
		if m.GetFrom() == c.leader && !c.leading && m.GetTerm() > c.node.BasicStatus().GetTerm() {
			_ = c.node.ForgetLeader()
		}
		return true
	default:
		return true
	}
	p := &c.pace
	if p.dead != raft.None && m.GetFrom() == p.dead && m.GetTerm() <= p.deadTerm && c.ticks < p.deadUntil {
		return false
	}
	p.unheard = 0
	if m.GetFrom() == c.leader {
		p.quiet = 0
	}
	return true
}

// leaderDead lets go of a leader that is proven dead, so that this member grants
// pre-votes at once, and campaigns. A wrong proof costs an election only where a
// majority believes it.
func (c *core) leaderDead(node kafka.BrokerID) {
	if c.leading || node == kafka.NoBroker || c.leaderNode() != node {
		return
	}
	if c.leader == raft.None { // known by hearsay
		c.hint = kafka.NoBroker
		return
	}
	dead := c.leader
	if c.node.ForgetLeader() != nil {
		return
	}
	c.noteRole(&raft.SoftState{RaftState: raft.StateFollower})
	c.pace.last = dead
	c.pace.dead, c.pace.deadTerm, c.pace.deadUntil = dead, c.node.BasicStatus().GetTerm(), c.ticks+deadTicks
	c.pace.retry = 0
	c.begin()
}

// leaderAlive believes a node again that was taken for dead: it has answered since.
func (c *core) leaderAlive(node kafka.BrokerID) {
	if p := &c.pace; p.dead != raft.None && c.store.membership.node(p.dead) == node {
		p.dead = raft.None
	}
}

// met tells that another node can be reached again. Who knows no leader has asked for
// votes in vain and pauses: the pause ends.
func (c *core) met() {
	p := &c.pace
	if c.leading || c.leader != raft.None {
		return
	}
	p.retry = 0
	p.campaignAt = max(p.voted, min(p.campaignAt, p.leaderless+1+rankTicks*c.rank()))
}

// resign hands the leadership to the voter that has most of the log, of these
// members, or of all where none are named. It reports whether there is one.
func (c *core) resign(among []member) bool {
	if !c.leading {
		return false
	}
	to := c.heir(among)
	if to == raft.None {
		return false
	}
	c.node.TransferLeader(to)
	return true
}

// on are the members on some nodes; nil only if no node is named.
func (m membership) on(nodes []kafka.BrokerID) []member {
	if len(nodes) == 0 {
		return nil
	}
	return slices.DeleteFunc(append([]member{}, m.members...), func(x member) bool { return !slices.Contains(nodes, x.node) })
}

// heir is the voter that was heard of late and has most of the log, see resign; raft.None:
// there is none. One that stops does not count, nor one that has just started again: it
// does not lead before the others have compared what they recall of it. A demoted one comes last.
func (c *core) heir(among []member) uint64 {
	var to, demoted, match uint64
	c.node.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		switch {
		case id == c.id, kind != raft.ProgressTypePeer, !p.RecentActive, among != nil && !has(among, id), c.isAway(id):
		case c.image.IsDemoted(c.store.membership.node(id)):
			demoted = id
		case to == raft.None || p.Match > match:
			to, match = id, p.Match
		}
	})
	return cmp.Or(to, demoted)
}

func (c *core) isAway(raftID uint64) bool {
	b := c.registered(raftID)
	return b != nil && !b.IsLive()
}
