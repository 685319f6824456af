package quorum

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// If two of three voters are restored from backups together, they pass each other's checks (recall.go) and write
// different entries at offsets that the third voter has committed. The Raft library assumes that equal terms mean
// equal logs, and would splice the two histories. A voter therefore compares the leader's messages with its own
// log. Each append also carries, in its context field, a checksum of the preceding entries:
//
//	+---------+--------+
//	| entries | crc32c |
//	| u8      | u32    |
//	+---------+--------+
const (
	summedEntries = 32
	// summedBytes is how many leading bytes of each entry are checksummed, enough to include the random number in a
	// broker registration.
	summedBytes = 128
)

// historyChecksum returns the encoded count and checksum of at most `most` entries that end at `index`. It returns
// nil if `entries` does not contain that index.
func historyChecksum(entries []*pb.Entry, index uint64, most int) []byte {
	if len(entries) == 0 || index < entries[0].GetIndex() || index > entries[len(entries)-1].GetIndex() {
		return nil
	}
	entries = entries[:index-entries[0].GetIndex()+1]
	entries = entries[max(0, len(entries)-most):]
	sum := uint32(0)
	for _, x := range entries {
		sum = bin.UpdateCRC32C(sum, x.GetData()[:min(len(x.GetData()), summedBytes)])
	}
	return binary.BigEndian.AppendUint32([]byte{byte(len(entries))}, sum)
}

// hasPreviousEntry reports whether the local log has the entry that precedes the append message m, with the same
// term.
func (c *core) hasPreviousEntry(m *pb.Message) bool {
	term, err := c.store.Term(m.GetIndex())
	return err == nil && term == m.GetLogTerm()
}

// addHistoryChecksum adds the checksum of the preceding entries to an outgoing append message.
func (c *core) addHistoryChecksum(m *pb.Message) {
	if m.GetType() == pb.MsgApp && c.hasPreviousEntry(m) {
		m.Context = historyChecksum(c.store.entries, m.GetIndex(), summedEntries)
	}
}

// admitsHistory reports whether a leader's message is consistent with this member's log. If the histories have
// forked, it records and logs the fork, and the member accepts no further metadata.
func (c *core) admitsHistory(m *pb.Message) bool {
	why := c.compareHistory(m)
	if !isFork(why) {
		return true
	}
	c.lineage.fork = twoHistoriesMessage(c.store.membership.node(m.GetFrom()), why)
	c.o.Log.Error(c.lineage.fork)
	return false
}

// compareHistory returns a forkError if the append or snapshot contradicts the local log. Messages from earlier
// terms are not checked, because a deposed leader may legitimately lack entries.
func (c *core) compareHistory(m *pb.Message) error {
	if kind := m.GetType(); kind != pb.MsgApp && kind != pb.MsgSnap || m.GetTerm() < c.store.hard.term {
		return nil
	}
	committed := uint64(c.image.Offset())
	term, err := c.store.Term(committed)
	if err != nil {
		return err
	}
	own := logView{voter: c.o.Self, image: c.image, term: term, entries: c.store.entries}
	if m.GetType() == pb.MsgSnap {
		snap, err := decodeSnapshot(m.GetSnapshot().GetData())
		if err != nil || snap.index < committed {
			return err
		}
		return own.checkSnapshot(snap)
	}
	if before, err := c.store.Term(m.GetIndex()); err == nil && before != m.GetLogTerm() && m.GetIndex() <= committed {
		return forked("entry %d is of term %d here, and of term %d there", m.GetIndex(), before, m.GetLogTerm())
	}
	if theirs := m.GetContext(); len(theirs) > 0 && c.hasPreviousEntry(m) {
		sum := historyChecksum(own.entries, m.GetIndex(), int(theirs[0]))
		if sum != nil && sum[0] == theirs[0] && !bytes.Equal(sum, theirs) {
			return forked("the two logs differ before entry %d", m.GetIndex()+1)
		}
	}
	return own.checkEntries(m.GetEntries())
}

func twoHistoriesMessage(other kafka.BrokerID, why error) string {
	return fmt.Sprintf("this broker and broker %d have different histories of the metadata (%v): "+
		"most controllers were restored from older copies of their directories. This broker takes no metadata, and keeps its records. "+
		"Stop all brokers, run `holdfast cluster recover` on a directory that was not restored and start it, "+
		"then start the restored brokers on empty directories. To keep the older copies instead, and lose what they lack, "+
		"start the other brokers on empty directories", other, why)
}

// SaveCommit persists the commit index immediately; normally it is saved up to a second late. A member that forgot
// that its own registration was committed would let the leader of a forked history overwrite it.
func (q *Quorum) SaveCommit(ctx context.Context) error {
	var err error
	callErr := q.call(ctx, func(c *core) {
		if c.store.witness {
			err = c.store.saveWitness()
		}
	})
	return errors.Join(callErr, err)
}
