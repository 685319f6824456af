package group

import (
	"maps"
	"math"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// TxnCommitRequest is a TxnOffsetCommit in the form of an OffsetCommit, with its own Version. The
// shell has made sure that the producer has an open transaction with this partition of the log.
type TxnCommitRequest struct {
	CommitRequest
	Producer effect.Producer
	// Connection rises with every connection that the broker accepts.
	Connection uint64
}

// OldConnection is the reply to a TxnOffsetCommit whose connection has to be closed: its producer has committed on a
// newer one since. In transaction version 1 nothing else tells a delayed request of an earlier transaction, which would
// take the group back, from one of the open transaction.
type OldConnection struct{}

// txnCommitOwnEpoch is the first version of TxnOffsetCommit whose epoch belongs to one transaction (KIP-890).
const txnCommitOwnEpoch = 5

// pendingMax is how many open transactions may have an offset for one partition of one group.
const pendingMax = 1000

// CommitInTransaction handles TxnOffsetCommit. The reply is a *wire.OffsetCommitResponse, or OldConnection.
func (m *Machine) CommitInTransaction(now kafka.Timestamp, call CallID, r TxnCommitRequest) Effects {
	o := m.begin(now)
	if r.Version < txnCommitOwnEpoch && r.Connection < m.senders[r.Producer.ID].connection {
		o.reply(call, OldConnection{})
		return o.finish()
	}
	g, code := o.checkTxnMember(&r.CommitRequest)
	if code == kafka.ErrNone && !o.hasRoomFor(g, &r) {
		code = kafka.ErrInvalidCommitOffsetSize
	}
	if code != kafka.ErrNone {
		o.reply(call, refuseCommit(&r.CommitRequest, code))
		return o.finish()
	}
	r.isInTransaction = true
	entries, response := o.writeOffsets(g, &r.CommitRequest)
	for _, e := range entries {
		m.transactions.add(g, e.tp, pendingOffset{committed: e.value, producer: r.Producer})
	}
	if len(entries) > 0 {
		o.effects.Transaction = &r.Producer
	}
	if len(entries) > 0 && r.Version < txnCommitOwnEpoch {
		o.noteSender(r.Producer.ID, r.Connection)
	}
	o.reply(call, response)
	return o.finish()
}

// checkTxnMember is checkCommit for a producer. One that names no member is fenced by its transactional id alone. One
// that does may commit while the group waits for its assignment: with a cooperative assignor, work goes on meanwhile.
func (o *operation) checkTxnMember(r *CommitRequest) (*group, kafka.ErrorCode) {
	if len(r.Group) > math.MaxInt16 {
		return nil, kafka.ErrInvalidGroupID
	}
	g := o.groups[r.Group]
	switch {
	case o.shares.owns(r.Group):
		return nil, kafka.ErrGroupIDNotFound
	case g == nil && r.Generation < 0:
		return o.newGroup(r.Group), kafka.ErrNone
	case g == nil:
		return nil, kafka.ErrIllegalGeneration
	case r.Generation < 0 && (g.phase == empty || r.MemberID == "" && r.InstanceID == nil):
		return g, kafka.ErrNone
	case g.consumer != nil:
		return g, o.consumers.checkCommit(g, r, r.Topics...) // all or nothing: its output may come from any of them
	}
	if _, code := g.validate(r.MemberID, r.InstanceID); code != kafka.ErrNone {
		return nil, code
	}
	if r.Generation != g.generation {
		return nil, kafka.ErrIllegalGeneration
	}
	return g, kafka.ErrNone
}

// hasRoomFor reports whether the offsets of r stay within pendingMax and the machine's limit.
func (o *operation) hasRoomFor(g *group, r *TxnCommitRequest) bool {
	more := 0
	if _, known := o.senders[r.Producer.ID]; !known && r.Version < txnCommitOwnEpoch {
		more += senderWeight
	}
	for _, topic := range r.Topics {
		counted := ""
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			k := offsetKey{g.name, o.keyFor(g, topic.Topic, topic.TopicID, p.Partition)}
			t := g.offsets[k.Topic]
			if t == nil && k.Topic != counted {
				more, counted = more+topicWeight+len(k.Topic)+len(g.name), k.Topic
			}
			more += pendingBytes(k, o.commitOf(&r.CommitRequest, topic.TopicID, p))
			list := t.pendingAt(kafka.PartitionIndex(p.Partition))
			if own := indexOfProducer(list, r.Producer.ID); own >= 0 {
				more -= pendingBytes(k, list[own].committed)
			} else if len(list) >= pendingMax {
				return false
			}
		}
	}
	return !o.crowds(g.name, Weight{Offsets: int64(more)})
}

// sender is the last accepted TxnOffsetCommit of a producer in transaction version 1.
type sender struct {
	connection uint64
	at         kafka.Timestamp
}

const (
	senderWeight = 128
	// senderMemory is longer than TCP keeps repeating what was not delivered, about 15 minutes.
	senderMemory = time.Hour
)

// loadSenders: nobody knows on which connections the pending offsets came, so only new ones may replace them.
func (o *operation) loadSenders() {
	if o.settings.FirstConnection == 0 {
		return
	}
	for id := range o.transactions {
		o.noteSender(id, o.settings.FirstConnection)
	}
}

func (o *operation) noteSender(id kafka.ProducerID, connection uint64) {
	before := len(o.senders)
	o.senders[id] = sender{connection: connection, at: o.now}
	o.weight.Offsets += int64(len(o.senders)-before) * senderWeight
}

func (o *operation) forgetSenders() {
	before := len(o.senders)
	maps.DeleteFunc(o.senders, func(_ kafka.ProducerID, s sender) bool { return o.now-s.at >= millis(senderMemory) })
	o.weight.Offsets -= int64(before-len(o.senders)) * senderWeight
}

// Marker is what the partition has done with a request to end a transaction.
type Marker struct {
	Producer kafka.ProducerID
	Commit   bool
	// Written is false for a request that came again or too late. The producer's pending offsets, if there are
	// any, are then those of a later transaction.
	Written bool
}

// EndTransaction follows a marker that the shell has appended. The effects have a number although they have no records:
// it stands for the marker, which the reply (nil) and all later ones wait for.
func (m *Machine) EndTransaction(now kafka.Timestamp, call CallID, marker Marker) Effects {
	o := m.begin(now)
	if marker.Written {
		m.applyMarker(marker.Producer, marker.Commit)
		m.doomed, m.spared = append(m.doomed, m.spared...), nil
	}
	m.seq++
	o.effects.Seq = m.seq
	o.reply(call, nil)
	return o.finish()
}
