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

// Two voters of three that are restored together vouch for each other (recall.go), and write other entries at offsets that the
// third has committed. The library takes equal terms for equal logs, and would join the two histories. So a voter compares what a
// leader sends with what it has. An append also carries, in its context, a sum of the entries before it:
//
//	+---------+--------+
//	| entries | crc32c |
//	| u8      | u32    |
//	+---------+--------+
const (
	summedEntries = 32
	// summedBytes of an entry reach the random number of a registration.
	summedBytes = 128
)

// sumBefore is the context for the last entries up to index, at most so many; nil where none of them is here.
func sumBefore(entries []*pb.Entry, index uint64, most int) []byte {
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

// historyHolds reports whether the entry before an append is stored here, with its term.
func (c *core) historyHolds(m *pb.Message) bool {
	term, err := c.store.Term(m.GetIndex())
	return err == nil && term == m.GetLogTerm()
}

// signHistory adds the sum to an append that leaves.
func (c *core) signHistory(m *pb.Message) {
	if m.GetType() == pb.MsgApp && c.historyHolds(m) {
		m.Context = sumBefore(c.store.entries, m.GetIndex(), summedEntries)
	}
}

// admitsHistory reports whether a message may be of this member's history. If not, the member takes no more.
func (c *core) admitsHistory(m *pb.Message) bool {
	why := c.compareHistory(m)
	if !isFork(why) {
		return true
	}
	c.lineage.fork = sayTwoHistories(c.store.membership.node(m.GetFrom()), why)
	c.o.Log.Error(c.lineage.fork)
	return false
}

// compareHistory looks for what no leader of this history sends. One of an earlier term may lack entries in order.
func (c *core) compareHistory(m *pb.Message) error {
	if kind := m.GetType(); kind != pb.MsgApp && kind != pb.MsgSnap || m.GetTerm() < c.store.hard.term {
		return nil
	}
	committed := uint64(c.image.Offset())
	term, err := c.store.Term(committed)
	if err != nil {
		return err
	}
	own := holdings{voter: c.o.Self, image: c.image, term: term, entries: c.store.entries}
	if m.GetType() == pb.MsgSnap {
		snap, err := decodeSnapshot(m.GetSnapshot().GetData())
		if err != nil || snap.index < committed {
			return err
		}
		return own.leadsTo(snap)
	}
	if before, err := c.store.Term(m.GetIndex()); err == nil && before != m.GetLogTerm() && m.GetIndex() <= committed {
		return forked("entry %d is of term %d here, and of term %d there", m.GetIndex(), before, m.GetLogTerm())
	}
	if theirs := m.GetContext(); len(theirs) > 0 && c.historyHolds(m) {
		sum := sumBefore(own.entries, m.GetIndex(), int(theirs[0]))
		if sum != nil && sum[0] == theirs[0] && !bytes.Equal(sum, theirs) {
			return forked("the two logs differ before entry %d", m.GetIndex()+1)
		}
	}
	return own.agreesWith(m.GetEntries())
}

func sayTwoHistories(other kafka.BrokerID, why error) string {
	return fmt.Sprintf("this broker and broker %d have different histories of the metadata (%v): "+
		"most controllers were restored from older copies of their directories. This broker takes no metadata, and keeps its records. "+
		"Stop all brokers, run `holdfast cluster recover` on a directory that was not restored and start it, "+
		"then start the restored brokers on empty directories. To keep the older copies instead, and lose what they lack, "+
		"start the other brokers on empty directories", other, why)
}

// SaveCommit notes durably how far the log is committed, which otherwise trails by a second. A member that has forgotten its own
// registration would let the leader of another history overwrite it.
func (q *Quorum) SaveCommit(ctx context.Context) error {
	var err error
	callErr := q.call(ctx, func(c *core) {
		if c.store.witness {
			err = c.store.saveWitness()
		}
	})
	return errors.Join(callErr, err)
}
