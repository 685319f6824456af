package group

import (
	"maps"
	"math"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// TxnCommitRequest is a TxnOffsetCommit request converted to the form of an OffsetCommit. Version is the
// TxnOffsetCommit version. The caller has verified that this partition of __consumer_offsets is part of the
// producer's open transaction.
type TxnCommitRequest struct {
	CommitRequest
	Producer effect.Producer
	// Connection is the number of the connection on which the request arrived. The broker numbers connections in
	// the order in which it accepts them.
	Connection uint64
}

// OldConnection is the reply to a TxnOffsetCommit that arrives after the same producer has committed offsets on a
// newer connection. The caller must close the old connection. In transaction version 1, this is the only way to
// recognize a delayed request from an earlier transaction, which would move the group's offsets back.
type OldConnection struct{}

// txnCommitOwnEpoch is the first version of TxnOffsetCommit in which each transaction has its own producer epoch
// (KIP-890).
const txnCommitOwnEpoch = 5

// pendingMax limits how many open transactions may have a pending offset for the same group and partition.
const pendingMax = 1000

// CommitInTransaction handles TxnOffsetCommit. The reply is a *wire.OffsetCommitResponse, or OldConnection.
func (m *Machine) CommitInTransaction(now kafka.Timestamp, call CallID, r TxnCommitRequest) Effects {
	o := m.begin(now)
	if r.Version < txnCommitOwnEpoch && r.Connection < m.senders[r.Producer.ID].connection {
		o.reply(call, OldConnection{})
		return o.finish()
	}
	r.isInTransaction = true
	g, code := o.checkTxnMember(&r.CommitRequest)
	if code == kafka.ErrNone && !o.hasRoomFor(g, &r) {
		code = kafka.ErrInvalidCommitOffsetSize
	}
	if code != kafka.ErrNone {
		o.reply(call, refuseCommit(&r.CommitRequest, code))
		return o.finish()
	}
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

// checkTxnMember validates the group membership in a TxnOffsetCommit, and returns the group. A producer that names
// no member is fenced only by its transactional id. A member may commit while the group is waiting for its
// assignment, because with a cooperative assignor processing continues during a rebalance.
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
	case g == nil && r.knowsConsumerErrors():
		return nil, kafka.ErrGroupIDNotFound
	case g == nil:
		return nil, kafka.ErrIllegalGeneration
	case g.acceptsAsOutsider(r), r.Generation < 0 && r.MemberID == "" && r.InstanceID == nil:
		return g, kafka.ErrNone
	case g.consumer != nil:
		// Accept or reject all partitions together, because the transaction's output may derive from any of them.
		return g, o.checkSender(g, r, r.Topics...)
	}
	if _, code := o.identify(g, r.MemberID, r.InstanceID); code != kafka.ErrNone {
		return nil, code
	}
	if r.Generation != g.generation {
		return nil, kafka.ErrIllegalGeneration
	}
	return g, kafka.ErrNone
}

// hasRoomFor reports whether the offsets of the request r can be stored without exceeding pendingMax or the
// machine's memory limit.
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

// sender records the connection and the time of a producer's last accepted TxnOffsetCommit in transaction version
// 1.
type sender struct {
	connection uint64
	at         kafka.Timestamp
}

const (
	senderWeight = 128
	// senderMemory is how long a producer's last connection is remembered. It exceeds the roughly 15 minutes for
	// which TCP retransmits undelivered data.
	senderMemory = time.Hour
)

// loadSenders runs after a coordinator load, when it is unknown on which connections the pending offsets arrived.
// It allows only connections accepted after the load to replace those offsets.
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

// Marker describes what the partition of __consumer_offsets did with a request to write a transaction marker.
type Marker struct {
	Producer kafka.ProducerID
	Commit   bool
	// Written is false if no marker was appended because the request was a duplicate or came too late. Any pending
	// offsets of the producer then belong to a later transaction.
	Written bool
}

// EndTransaction applies a transaction marker that the caller has appended to the log. The returned effects have no
// records, but get a sequence number that stands for the marker. The reply, which is nil, and all later replies
// wait until the marker is committed.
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
