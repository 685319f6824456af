package partition

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// Removal is the offset range [From, To) that a leader deleted by raising its log start offset. To is the end of
// the last data record in the range, because a group that missed only a transaction marker has missed nothing.
type Removal struct {
	ID       kafka.TopicIDPartition
	From, To kafka.Offset
	ByTrim   bool // ByTrim is true for DeleteRecords and false for retention.
	// IsLoss is true if the records were not deleted, but an operator declared them lost. If that raises the log
	// start offset, an empty Removal at the new start follows.
	IsLoss bool
}

// Listener is notified when a leader deletes records. groupgaps.Notifier implements it. Its methods must not block.
type Listener interface {
	// Listens reports whether notifications are wanted. If not, the partition saves the disk read that prepares
	// them.
	Listens() bool
	Removed(Removal)
}

// pendingRemoval is a Removal that is prepared before the deletion, while the records can still be read.
type pendingRemoval struct {
	Removal
	start kafka.Offset // start is the new log start offset, or 0 if no notification is to be sent.
}

// beforeRemoval prepares the notification for raising the log start offset to `start`, and must be called before
// that happens. It blocks on disk I/O.
func (p *Partition) beforeRemoval(start kafka.Offset, byTrim bool) pendingRemoval {
	from := p.log.Start()
	if start <= from || !p.isListenedTo() {
		return pendingRemoval{}
	}
	p.log.SkippedOffsets().BeforeRemoval(start)
	return pendingRemoval{Removal{ID: p.id, From: from, To: p.log.RecordsEnd(from, start), ByTrim: byTrim}, start}
}

func (p *Partition) isListenedTo() bool {
	l := p.outward.listener
	return l != nil && !kafka.IsInternalTopic(p.Topic()) && l.Listens()
}

// beforeRetention calls beforeRemoval for the records that RetainReleased is about to delete.
func (p *Partition) beforeRetention(at kafka.Timestamp, below kafka.Offset, released permit.Released) pendingRemoval {
	return p.beforeRemoval(p.log.Due(at, min(below, p.log.ReleasedEnd(released))), false)
}

// afterRemoval notifies the listener of the records that were actually deleted, which may be fewer than planned
// after an error.
func (p *Partition) afterRemoval(r pendingRemoval) {
	if r.To = min(r.To, p.log.Start()); r.start > 0 && r.To > r.From {
		p.outward.listener.Removed(r.Removal)
	}
}

// RemainingAfter returns the offset range that a group with this committed offset has yet to read. The range is
// empty if it holds no data records, and both results are kafka.NoOffset if this replica is not the leader. It
// blocks on disk I/O.
func (p *Partition) RemainingAfter(offset kafka.Offset) (from, to kafka.Offset) {
	o := p.Offsets()
	if !o.Leading {
		return kafka.NoOffset, kafka.NoOffset
	}
	from = max(offset, o.LogStart)
	return from, p.log.RecordsEnd(from, o.HighWatermark)
}
