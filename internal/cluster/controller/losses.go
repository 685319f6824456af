package controller

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// This file handles data losses that only a broker can detect, and their acceptance by an operator.

// Span is the offset range [From, To). To is NoOffset if the end is unknown.
type Span struct {
	From kafka.Offset `json:"From"`
	To   kafka.Offset `json:"To"`
}

// ShortReplica describes the only replica of a partition whose log ends below the acknowledged offsets. No other
// replica could lead, so this replica resumes as soon as the loss is in the loss ledger.
type ShortReplica struct {
	ID      kafka.TopicIDPartition `json:"ID"`
	Missing Span                   `json:"Missing"`
	// Cached is true if the topic was in page-cache mode (no fsync before acknowledging) when the broker died.
	Cached bool `json:"Cached"`
}

// DeclareRecordsLost is the command that records in the loss ledger that a leader is about to skip records that no
// replica can read.
type DeclareRecordsLost struct {
	Broker  kafka.BrokerID         `json:"Broker"`
	Epoch   kafka.BrokerEpoch      `json:"Epoch"`
	ID      kafka.TopicIDPartition `json:"ID"`
	Missing []Span                 `json:"Missing"`
	Reason  string                 `json:"Reason"`
	By      kafka.Principal        `json:"By"`
}

// AcceptLosses is the command with which an operator acknowledges entries of the loss ledger. Entries that are not
// open stay unchanged. An unknown entry number fails the whole command.
type AcceptLosses struct {
	Numbers []int64         `json:"Numbers"`
	Reason  string          `json:"Reason"`
	By      kafka.Principal `json:"By"`
}

// noteShortReplicas records in the loss ledger that sole replicas have lost their tails. It emits one entry for
// topics in page-cache mode and one for all other topics.
func (d *decision) noteShortReplicas(b *meta.Broker, replicas []ShortReplica) {
	lost, cached := meta.Incident{Cause: meta.RecordsLost}, meta.Incident{Cause: meta.CacheLost}
	lost.Reason = fmt.Sprintf("at start %d of broker %d, the only copy ended before what was acknowledged", b.Starts, b.ID)
	cached.Reason = fmt.Sprintf("before start %d of broker %d, the only copy may have lost what was in the page cache", b.Starts, b.ID)
	seen := map[kafka.TopicIDPartition]bool{}
	for _, c := range replicas {
		t := d.image.TopicByID(c.ID.TopicID)
		if t == nil { // The topic was deleted in the meantime.
			continue
		}
		x := &lost
		if c.Cached {
			x = &cached
		}
		x.Add(meta.Range{Topic: t.Name, Partition: c.ID.Partition, From: c.Missing.From, To: c.Missing.To})
		if p, ok := d.image.Partition(c.ID); ok && len(p.Replicas) == 1 && !seen[c.ID] {
			seen[c.ID] = true
			d.transition(t, p).resumeAfterLoss(c.Missing.From, x.Reason)
		}
	}
	for _, x := range []meta.Incident{lost, cached} {
		if x.Partitions > 0 {
			d.noteOnce(x)
		}
	}
}

// resumeAfterLoss lets a sole replica continue from offset `end` in a new leader epoch, as after a forced recovery.
// The lost tail may have held transaction markers or batches of open transactions, so leaders and coordinators use
// the partition's meta.ForcedRecovery to find the transactions that are in doubt.
func (x *transition) resumeAfterLoss(end kafka.Offset, reason string) {
	if old := x.old.Forced; old != nil {
		if old.Reason == reason { // The reason includes the broker's start number, so this is a duplicate report.
			return
		}
		end = min(end, old.Cut)
	}
	x.next.Forced = &meta.ForcedRecovery{LeaderEpoch: x.old.LeaderEpoch + 1, Cut: max(end, 0), At: x.d.in.Now, Reason: reason}
	x.next.Forced.ForkedBefore = x.d.image.ForkedAt(x.old)
	x.renew = true
	x.settle()
}

// hasLossIncident reports whether the records come from noteShortReplicas, and so already include their loss ledger
// entry.
func hasLossIncident(records []meta.Record) bool {
	return slices.ContainsFunc(records, func(r meta.Record) bool {
		x, ok := r.(*meta.Incident)
		return ok && (x.Cause == meta.RecordsLost || x.Cause == meta.CacheLost)
	})
}

// noteOnce emits a loss ledger entry unless an identical entry exists. A broker repeats its report if the reply was
// lost.
func (d *decision) noteOnce(loss meta.Incident) {
	loss.At = d.in.Now
	x := loss.Clipped()
	same := func(old *meta.Incident) bool {
		return old.Cause == x.Cause && old.By == x.By && old.Reason == x.Reason && old.Partitions == x.Partitions &&
			slices.Equal(old.Ranges, x.Ranges)
	}
	if !slices.ContainsFunc(d.image.Losses(), same) {
		d.emit(x)
	}
}

func (c DeclareRecordsLost) decide(d *decision) (Reply, error) {
	if _, refusal := d.incarnation(c.Broker, c.Epoch); refusal != nil {
		return Reply{}, refusal
	}
	p, ok := d.image.Partition(c.ID)
	switch {
	case !ok:
		return Reply{}, refuse(kafka.ErrUnknownTopicID, "there is no such partition")
	case p.Leader != c.Broker:
		return Reply{}, refuse(kafka.ErrNotLeaderOrFollower, "broker %d does not lead the partition any more: ask again", c.Broker)
	}
	x := meta.Incident{Cause: meta.RecordsDeclaredLost, Attribution: meta.Attribution{By: c.By, Reason: c.Reason}, Partitions: 1}
	for _, s := range c.Missing {
		x.Ranges = append(x.Ranges, meta.Range{Topic: d.image.TopicByID(c.ID.TopicID).Name, Partition: p.Index, From: s.From, To: s.To})
	}
	x.At = d.in.Now
	d.emit(x.Clipped())
	return Reply{}, nil
}

func (c AcceptLosses) decide(d *decision) (Reply, error) {
	if len(c.Reason) > meta.AcceptReasonMax {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "the reason has %d bytes, at most %d", len(c.Reason), meta.AcceptReasonMax)
	}
	known := map[int64]*meta.Incident{}
	for _, x := range d.image.Incidents() {
		known[x.Number] = x
	}
	for _, number := range slices.Compact(slices.Sorted(slices.Values(c.Numbers))) {
		x := known[number]
		if x == nil {
			return Reply{}, refuse(kafka.ErrInvalidRequest, "the loss ledger has no entry %d: `holdfast loss list` shows the numbers",
				number)
		}
		if x.IsOpen() {
			d.emit(meta.Acceptance{Number: number, Attribution: meta.Attribution{At: d.in.Now, By: c.By, Reason: c.Reason}}.Clipped())
		}
	}
	return Reply{}, nil
}
