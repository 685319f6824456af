package quorum

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// memory is what this member recalls of others, and others of it.
type memory struct {
	of   map[uint64]recollection // by raft id
	life uint64
	// proven: a majority of the voters has compared, and none recalls more.
	proven  bool
	vouched map[uint64]bool
	// comparing: this start has not tried to register yet. answered are the voters that have answered Compare.
	comparing bool
	answered  map[uint64]bool
	// enough is the tick from which a majority had compared, 0 before.
	enough uint64
	// unsaved: of has changed since it was written down. behind is the tick since which
	// rounds are missing there, 0: none are.
	unsaved bool
	behind  uint64
	// saving hears how the writing ends that is under way; nil: none is.
	saving chan error
	told   uint64    // what tell said last
	heard  time.Time // when the last message of another member came, by the wall clock
}

func newMemory(o *Options) memory {
	return memory{life: o.Env.Rand.Uint64(), of: map[uint64]recollection{}, vouched: map[uint64]bool{}, answered: map[uint64]bool{},
		comparing: o.ComparesFirst && o.Starts > 1} // nobody recalls anything of a first start
}

// note remembers what a message says about its sender. Entries count that are
// committed: others may be cut in order.
func (y *memory) note(m *pb.Message, now raft.BasicStatus) {
	was := y.of[m.GetFrom()]
	r := was
	switch m.GetType() {
	case pb.MsgPreVote, pb.MsgPreVoteResp: // of a term that may never be
		return
	case pb.MsgAppResp:
		// In an earlier term it may have stored others than were committed later.
		if !m.GetReject() && now.RaftState == raft.StateLeader && m.GetTerm() == now.GetTerm() {
			r.last = max(r.last, min(m.GetIndex(), now.GetCommit()))
		}
	case pb.MsgApp: // a leader has what it knows to be committed
		r.last = max(r.last, m.GetCommit())
	}
	r.term = max(r.term, m.GetTerm())
	if r != was {
		y.of[m.GetFrom()], y.unsaved = r, true
	}
}

// noteTold remembers how far the journal of another broker's directory is.
func (c *core) noteTold(t *recall) {
	was, known := c.memory.of[t.from]
	if t.has.rounds <= was.rounds {
		return
	}
	if !known && (len(c.memory.of) >= membersMax || c.registered(t.from) == nil) {
		return
	}
	was.rounds = t.has.rounds
	c.memory.of[t.from] = was
	if c.memory.behind == 0 {
		c.memory.behind = c.ticks
	}
}

// The memory is written down about once a second while it changes, and at every stop
// in order, so that a witness that has started since still knows. Rounds alone, which
// change with every write of a client, wait longer: they cost a sync, and are missed
// only where the witness dies as well. The entry of this member itself has, for rounds, when
// it heard another one last, for whoever founds the cluster anew from here. What the others
// say stays true for ever: a term that was
// spoken of, entries that were committed and rounds that were synced are on the other's
// disk. It is replaced as a whole:
//
//	+-------+---------+---------+-------+-----------------------------+--------+
//	| magic | version | raft id | count | count times:                | crc32c |
//	| u32   | u32     | u64     | u32   | raft id, term, last, rounds | u32    |
//	+-------+---------+---------+-------+-----------------------------+--------+
const (
	memoryName    = "memory"
	memoryMagic   = 0x4846726d // "HFrm"
	memoryVersion = 2
	memoryHead    = 4 + 4 + 8 + 4
	memoryEntry   = 4 * 8
	memoryBytes   = memoryHead + membersMax*memoryEntry + 4

	// roundsTicks is how long the file may trail the rounds.
	roundsTicks = 100
)

func encodeMemory(self uint64, of map[uint64]recollection) []byte {
	dst := binary.BigEndian.AppendUint32(nil, memoryMagic)
	dst = binary.BigEndian.AppendUint32(dst, memoryVersion)
	dst = binary.BigEndian.AppendUint64(dst, self)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(of)))
	for _, id := range slices.Sorted(maps.Keys(of)) {
		for _, n := range [...]uint64{id, of[id].term, of[id].last, of[id].rounds} {
			dst = binary.BigEndian.AppendUint64(dst, n)
		}
	}
	return binary.BigEndian.AppendUint32(dst, bin.CRC32C(dst))
}

func decodeMemory(self uint64, b []byte) (map[uint64]recollection, error) {
	if len(b) < memoryHead+4 || len(b) > memoryBytes {
		return nil, errSize
	}
	if binary.BigEndian.Uint32(b) != memoryMagic {
		return nil, errMagic
	}
	body := b[:len(b)-4]
	if bin.CRC32C(body) != binary.BigEndian.Uint32(b[len(body):]) {
		return nil, errChecksum
	}
	if v := binary.BigEndian.Uint32(b[4:]); v > memoryVersion {
		return nil, &VersionError{Version: int(v), Known: memoryVersion}
	}
	n := int(binary.BigEndian.Uint32(b[16:]))
	if binary.BigEndian.Uint32(b[4:]) < memoryVersion {
		return nil, errValue // of before the first release
	}
	if binary.BigEndian.Uint64(b[8:]) != self || len(body) != memoryHead+n*memoryEntry {
		return nil, errValue
	}
	of := make(map[uint64]recollection, n)
	for b := body[memoryHead:]; len(b) > 0; b = b[memoryEntry:] {
		of[binary.BigEndian.Uint64(b)] = recollection{term: binary.BigEndian.Uint64(b[8:]), last: binary.BigEndian.Uint64(b[16:]), rounds: binary.BigEndian.Uint64(b[24:])}
	}
	return of, nil
}

func (c *core) memoryFile() string { return path.Join(c.store.dir, memoryName) }

// loadMemory reads what was written down. A file that does not say it costs the
// memory, not the start: it is a witness's, and there are others.
func (c *core) loadMemory() error {
	b, err := vfs.ReadFile(c.o.Env.FS, c.memoryFile(), memoryBytes+1)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read what is recalled of other members: %w", err)
	}
	of, err := decodeMemory(c.id, b)
	var newer *VersionError
	switch {
	case errors.As(err, &newer):
		newer.File = c.memoryFile()
		return newer
	case err != nil:
		c.o.Log.Warn("the memory of other members' states is lost: older copies of their directories may not be detected", "file", c.memoryFile(), "error", err)
	default:
		c.memory.of = of
	}
	return nil
}

// saveMemory begins to write down what has changed. The loop does not wait for it: on
// a busy disk a sync can take longer than others wait for a leader's word.
func (c *core) saveMemory() error {
	m := &c.memory
	if err := c.endSaving(false); err != nil || m.saving != nil {
		return err
	}
	if late := m.behind != 0 && c.ticks >= m.behind+roundsTicks; !m.unsaved && !late || c.stalled != nil {
		return nil
	}
	for id := range m.of {
		_, member := c.store.membership.find(id)
		if node, _ := c.lastStart(id); !member && node == kafka.NoBroker {
			delete(m.of, id) // it left, and no partition counts on it
		}
	}
	if !m.heard.IsZero() && len(m.of) < membersMax {
		m.of[c.id] = recollection{rounds: uint64(m.heard.UnixMilli())}
	}
	b, saving := encodeMemory(c.id, m.of), make(chan error, 1)
	m.unsaved, m.behind, m.saving = false, 0, saving
	write := func() { saving <- vfs.WriteFile(c.o.Env.FS, c.memoryFile(), b) }
	if c.beside != nil {
		c.beside(write)
		return nil
	}
	write()
	return c.endSaving(true)
}

// endSaving hears how the last writing has ended, if it has or wait is set. For want of
// space, a descriptor or its directory it is tried again later.
func (c *core) endSaving(wait bool) error {
	m := &c.memory
	if m.saving == nil || !wait && len(m.saving) == 0 {
		return nil
	}
	err := <-m.saving
	m.saving = nil
	if errors.Is(err, vfs.ErrNoSpace) || vfs.NoDescriptor(err) || errors.Is(err, fs.ErrNotExist) {
		m.unsaved = true
		return nil
	}
	if err != nil {
		return fmt.Errorf("write what is recalled of other members: %w", err)
	}
	return nil
}

// closeMemory writes down all of it and waits for that. A failed core writes nothing
// more.
func (c *core) closeMemory(failed bool) error {
	if err := c.endSaving(true); failed || err != nil {
		return err
	}
	c.memory.unsaved = c.memory.unsaved || c.memory.behind != 0
	return errors.Join(c.saveMemory(), c.endSaving(true))
}
