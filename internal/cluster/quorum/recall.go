package quorum

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// A directory that was copied back from a backup, or cloned, has forgotten votes that
// it gave and entries that it said to have. So a member that starts asks the voters
// what they recall of it, and until all have answered, or a majority and five seconds
// have passed, it neither votes nor campaigns. If anybody recalls more than the
// directory has, the member stops.
//
//	+------+---------+------+-----+------+------+-------+------+------+--------+--------+
//	| 0xff | version | kind | to  | from | node | life  | term | last | starts | rounds |
//	| u8   | u8      | u8   | u64 | u64  | i32  | u64   | u64  | u64  | u64    | u64    |
//	+------+---------+------+-----+------+------+-------+------+------+--------+--------+
//
// No message of the library begins with this byte. A question holds what the member
// has, its answer what is recalled of it, and the life, a number drawn at the start, of
// the question: an answer to an earlier life says nothing. The member compares, when
// the answer comes: what others recall of it can only be less than what it has by then.
// What a witness recalls is the term and the committed entries of a member's messages
// (see memory.go), the start counter of the registration, which is in the metadata, and
// the last round of the directory's journal, which the member tells it (see tell): a
// copy that was taken in the same run, with the metadata as it is now, lacks rounds.
// If every witness is down, or died soon after what only it knew, a copy is not found
// out.
const (
	recallMark    = 0xff
	recallVersion = 2
	recallSize    = 3 + 8 + 8 + 4 + 5*8

	recallAsk    = 0
	recallAnswer = 1
	recallTell   = 2 // not an answer to anything
)

// recollection is what a member has, or what another one recalls of it.
type recollection struct {
	term   uint64
	last   uint64 // index of an entry
	starts uint64
	rounds uint64 // see Options.Rounds
}

func (c *core) has() recollection {
	r := recollection{term: c.store.hard.term, last: c.store.last(), starts: c.o.Starts}
	if c.o.Rounds != nil {
		r.rounds = c.o.Rounds()
	}
	return r
}

// isOlder reports whether somebody recalls more than is there. The start that others
// recall may be this one, once it has tried to register.
func (r recollection) isOlder(recalled recollection) bool {
	return r.term < recalled.term || r.last < recalled.last || r.starts != 0 && r.starts < recalled.starts || r.rounds < recalled.rounds
}

// recall is a question or an answer.
type recall struct {
	kind     byte
	to, from uint64 // raft ids
	node     kafka.BrokerID
	life     uint64
	has      recollection
}

func (r recall) encode() []byte {
	b := []byte{recallMark, recallVersion, r.kind}
	b = binary.BigEndian.AppendUint64(b, r.to)
	b = binary.BigEndian.AppendUint64(b, r.from)
	b = binary.BigEndian.AppendUint32(b, uint32(r.node))
	for _, n := range [...]uint64{r.life, r.has.term, r.has.last, r.has.starts, r.has.rounds} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func decodeRecall(b []byte) (*recall, error) {
	if len(b) != recallSize || b[1] != recallVersion || b[2] > recallTell {
		return nil, fmt.Errorf("a question of %d bytes about a directory's age: %w", len(b), errValue)
	}
	u := func(at int) uint64 { return binary.BigEndian.Uint64(b[at:]) }
	return &recall{kind: b[2], to: u(3), from: u(11), node: kafka.BrokerID(binary.BigEndian.Uint32(b[19:])),
		life: u(23), has: recollection{u(31), u(39), u(47), u(55)}}, nil
}

// mail is a message of another member: of the library, or about a directory's age.
type mail struct {
	raft   *pb.Message
	recall *recall
	piece  *piece
}

func decodeMail(b []byte) (mail, error) {
	if len(b) > 0 && b[0] == recallMark {
		r, err := decodeRecall(b)
		return mail{recall: r}, err
	}
	if len(b) > 0 && b[0] == pieceMark {
		p, err := decodePiece(b)
		return mail{piece: p}, err
	}
	m, err := decodeMessage(b)
	return mail{raft: m}, err
}

// take takes a message of another member.
func (c *core) take(m mail) {
	switch {
	case m.raft != nil:
		c.step(m.raft)
	case m.piece != nil:
		if whole := c.assembly.add(m.piece, c.ticks); whole != nil {
			c.step(whole)
		}
	case m.recall.to != c.id:
	case m.recall.kind == recallAsk:
		c.answerRecall(m.recall)
	case m.recall.kind == recallTell:
		c.noteTold(m.recall)
	default:
		c.noteRecall(m.recall)
	}
}

// ask asks the voters that have not compared yet.
func (c *core) ask() {
	if c.memory.proven {
		return
	}
	if list := c.questions(c.memory.vouched); len(list) > 0 {
		c.o.Transport.Send(list)
	}
	c.prove() // time has passed, or there is nobody else to ask any more
}

// questions are for the other voters that are not done.
func (c *core) questions(done map[uint64]bool) (list []Message) {
	for _, x := range c.store.membership.members {
		if x.raftID != c.id && x.roles&(roleVoter|roleOutgoing) != 0 && !done[x.raftID] {
			q := recall{kind: recallAsk, to: x.raftID, from: c.id, node: c.o.Self, life: c.memory.life, has: c.has()}
			list = append(list, Message{To: x.node, Bytes: q.encode(), raftID: x.raftID})
		}
	}
	return list
}

// tell has the voters recall how far this directory's journal is: at once when it has
// moved, and now and then for those who have not heard it.
func (c *core) tell() {
	if !c.memory.proven || c.o.Rounds == nil {
		return
	}
	rounds := c.o.Rounds()
	if rounds == c.memory.told && c.ticks%witnessTicks != 0 {
		return
	}
	c.memory.told = rounds
	var list []Message
	for _, x := range c.store.membership.members {
		if x.raftID != c.id && x.roles&(roleVoter|roleOutgoing) != 0 {
			t := recall{kind: recallTell, to: x.raftID, from: c.id, node: c.o.Self, life: c.memory.life, has: recollection{rounds: rounds}}
			list = append(list, Message{To: x.node, Bytes: t.encode(), raftID: x.raftID})
		}
	}
	if len(list) > 0 {
		c.o.Transport.Send(list)
	}
}

// registered is the broker with the directory that is called so here, nil when there
// is none.
func (c *core) registered(raftID uint64) *meta.Broker {
	for _, b := range c.image.Brokers() {
		if slices.ContainsFunc(b.Directories, func(id kafka.DirectoryID) bool { return RaftID(id) == raftID }) {
			return b
		}
	}
	return nil
}

// lastStart is the node whose directory is called so here, or was and may come back, and the last start that it has
// registered. NoBroker: there is none.
func (c *core) lastStart(raftID uint64) (node kafka.BrokerID, starts uint64) {
	if b := c.registered(raftID); b != nil {
		return b.ID, b.Starts
	}
	for _, b := range c.image.Brokers() {
		if at := slices.IndexFunc(b.Former, func(f meta.FormerDirectory) bool { return RaftID(f.ID) == raftID }); at >= 0 {
			return b.ID, b.Former[at].Starts
		}
	}
	return kafka.NoBroker, 0
}

// recalls is controller.Inputs.Recalls. This member's own directory was compared before it could lead.
func (c *core) recalls(directory kafka.DirectoryID) bool {
	return directory == c.o.DirectoryID || c.memory.of[RaftID(directory)].rounds > 0
}

func (c *core) answerRecall(q *recall) {
	c.o.Transport.Send([]Message{{To: q.node, Bytes: c.recallFor(q).encode(), raftID: q.from}})
}

// recallFor is the answer to a question.
func (c *core) recallFor(q *recall) recall {
	r := c.memory.of[q.from]
	if node, starts := c.lastStart(q.from); node == q.node {
		r.starts = starts
	}
	return recall{kind: recallAnswer, to: q.from, from: c.id, node: c.o.Self, life: q.life, has: r}
}

func (c *core) noteRecall(a *recall) {
	if !c.memory.proven && c.bearsOut(a) {
		c.memory.vouched[a.from] = true
		c.prove()
	}
}

// bearsOut reports whether an answer is a voter's, to this life, and recalls no more than is here. If it recalls more,
// the member fails.
func (c *core) bearsOut(a *recall) bool {
	x, member := c.store.membership.find(a.from)
	if a.life != c.memory.life || !member || x.roles&(roleVoter|roleOutgoing) == 0 {
		return false
	}
	has := c.has()
	taken := c.memory.comparing && a.has.starts == has.starts // by another copy: this one has not registered yet
	if taken || has.isOlder(a.has) {
		c.failed = c.rolledBack(fmt.Errorf("node %d recalls term %d, entry %d, start %d and journal round %d of it, "+
			"and it has term %d, entry %d, start %d and round %d",
			a.node, a.has.term, a.has.last, a.has.starts, a.has.rounds, has.term, has.last, has.starts, has.rounds))
		return false
	}
	return true
}

// recallTicks is how long a member waits, once a majority has compared, for those that
// have not answered. It is long because the one that recalls more may be starting as
// well, on a machine that is busy with that; who waits in vain is a member that starts
// while another one is down.
const recallTicks = 50

// prove looks whether enough have compared.
func (c *core) prove() {
	majority, all := c.majority(c.memory.vouched)
	if !majority {
		return
	}
	if c.memory.enough == 0 {
		c.memory.enough = max(c.ticks, 1)
	}
	if !all && c.ticks < c.memory.enough+recallTicks {
		return
	}
	c.memory.proven = true
	c.begin()
}

// majority reports whether these are a majority of the voters, the outgoing ones too, and whether they are all of them.
// This member counts where it votes.
func (c *core) majority(of map[uint64]bool) (majority, all bool) {
	all = true
	for _, role := range [...]roles{roleVoter, roleOutgoing} {
		voters, counted := 0, 0
		for _, x := range c.store.membership.members {
			if x.roles&role == 0 {
				continue
			}
			voters++
			if x.raftID == c.id || of[x.raftID] {
				counted++
			}
		}
		if voters == 0 && role == roleVoter || counted <= voters/2 && voters > 0 {
			return false, false
		}
		all = all && counted == voters
	}
	return true, all
}

// rolledBack is the error of a directory that is older than it was.
func (c *core) rolledBack(why error) error {
	return &CorruptionError{File: path.Join(c.o.Dir, LogDirectory), Cause: errors.Join(ErrOlderCopy, why)}
}

// believes reports whether this member can follow m. A leader that counts entries
// as stored here which are not here has seen this directory when it was younger.
func (c *core) believes(m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote, pb.MsgTimeoutNow:
		return c.memory.proven
	case pb.MsgHeartbeat:
		if m.GetCommit() > c.store.last() && c.stalled == nil && m.GetTerm() >= c.store.hard.term {
			c.failed = c.rolledBack(fmt.Errorf("the leader knows entry %d to be stored here, and entries end at %d", m.GetCommit(), c.store.last()+1))
			return false
		}
	}
	return true
}
