package partition

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// Removal is the offsets [From, To) that a leader has given up by raising its log start. To is the end of the last record among them:
// a group that has missed only a marker has missed nothing.
type Removal struct {
	ID       kafka.TopicIDPartition
	From, To kafka.Offset
	ByTrim   bool // otherwise by retention
	// IsLoss: neither, an operator goes on without them. If that raises the log start, an empty one follows at the new start.
	IsLoss bool
}

// Listener hears of removals; *notice.Courier is the real one. Neither method waits.
type Listener interface {
	// Listens is false while nobody cares, which spares the disk a read.
	Listens() bool
	Removed(Removal)
}

// removing is a removal that is about to happen. Its records are looked at before, while they can be read.
type removing struct {
	Removal
	start kafka.Offset // that the log is to get; 0: nobody is told
}

// beforeRemoval comes before the log start is raised to start. It waits for the disk.
func (p *Partition) beforeRemoval(start kafka.Offset, byTrim bool) removing {
	from := p.log.Start()
	if start <= from || !p.isListenedTo() {
		return removing{}
	}
	p.log.Hollows().BeforeRemoval(start)
	return removing{Removal{ID: p.id, From: from, To: p.log.RecordsEnd(from, start), ByTrim: byTrim}, start}
}

func (p *Partition) isListenedTo() bool {
	l := p.outward.listener
	return l != nil && !kafka.IsInternalTopic(p.Topic()) && l.Listens()
}

// beforeRetention is beforeRemoval for what RetainReleased will take.
func (p *Partition) beforeRetention(at kafka.Timestamp, below kafka.Offset, released permit.Released) removing {
	return p.beforeRemoval(p.log.Due(at, min(below, p.log.ReleasedEnd(released))), false)
}

// afterRemoval tells what has gone, which after an error may be less.
func (p *Partition) afterRemoval(r removing) {
	if r.To = min(r.To, p.log.Start()); r.start > 0 && r.To > r.From {
		p.outward.listener.Removed(r.Removal)
	}
}

// RestBehind is the offsets that a group has yet to read whose offset this is: none if they have no record, and kafka.NoOffset
// where another broker leads. It waits for the disk.
func (p *Partition) RestBehind(offset kafka.Offset) (from, to kafka.Offset) {
	o := p.snapshot()
	if !o.Leading {
		return kafka.NoOffset, kafka.NoOffset
	}
	from = max(offset, o.LogStart)
	return from, p.log.RecordsEnd(from, o.HighWatermark)
}
