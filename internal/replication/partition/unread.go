package partition

import (
	"fmt"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/unread"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// heeded is what the last pass of retention has heard of the groups in retention.groups. Only tombstones and the refusal of
// producers go by it; whatever raises the log start asks anew.
type heeded struct {
	epoch   kafka.LeaderEpoch
	groups  config.GroupList
	below   kafka.Offset // log.ReleasedEnd
	from    kafka.Offset // where what is kept for the groups begins
	group   string       // that is furthest behind
	overdue bool         // records are kept only for it
}

// Question asks for the groups that the topic names. It is false where it names none, or another broker leads.
func (p *Partition) Question() (unread.Question, bool) {
	groups := p.config.Load().Groups
	return unread.Question{ID: p.id, Groups: groups.Names()}, groups != "" && p.snapshot().Leading
}

// Release judges the answer to a Question that was asked after the confirmation. It returns what may go, and who holds the rest.
func (p *Partition) Release(confirmed permit.Confirmed, positions []unread.Position) (permit.Released, unread.Position) {
	groups := make([]string, len(positions))
	for i, x := range positions {
		groups[i] = x.Group
	}
	least := unread.Least(positions, readLog{p})
	return permit.Release(confirmed, p.id, string(config.GroupsOf(groups)), least.Offset), least
}

// readLog is a leader's log as package unread wants it.
type readLog struct{ p *Partition }

// Start implements unread.Log.
func (l readLog) Start() kafka.Offset { return l.p.log.Start() }

// EndOf implements unread.Log. The epoch counts only where records that consumers had read may have been cut since: sarama goes on
// committing the epoch with which it began.
func (l readLog) EndOf(epoch kafka.LeaderEpoch) kafka.Offset {
	l.p.mu.Lock()
	mayBeCut := epoch < l.p.mu.term.Forced || l.p.config.Load().Durability == config.DurabilityPageCache
	l.p.mu.Unlock()
	if epoch < 0 || !mayBeCut {
		return l.p.log.End()
	}
	end, code := l.p.EndOfEpoch(epoch, kafka.NoLeaderEpoch)
	if code != kafka.ErrNone {
		return kafka.NoOffset
	}
	return end.End
}

// Heed ends a pass of retention, after Expire: tombstones may go as far as is released. It returns what is kept only for the
// group of least, and whether that has records. It waits for the disk.
func (p *Partition) Heed(released permit.Released, least unread.Position) (backlog log.Backlog, overdue bool) {
	at, err := released.Time()
	o, groups := p.snapshot(), p.config.Load().Groups
	if err != nil || !o.Leading {
		return log.Backlog{}, false
	}
	below := p.log.ReleasedEnd(released)
	backlog = p.log.Backlog(at, o.HighWatermark)
	// A consumer that has read a whole transaction commits 10, and the marker at 10 holds its segment until the next commit.
	from := max(below, p.log.Start())
	overdue = backlog.End > from && (p.isOverdueFrom(from) || p.log.HasRecords(from, backlog.End))
	var a after
	p.mu.Lock()
	defer p.release(&a)
	if below != p.releasedLocked() && p.config.Load().Compact {
		a.change |= Altered // the cleaner counts again
	}
	p.mu.heeded = &heeded{epoch: o.Epoch, groups: groups, below: below, from: from, group: least.Group, overdue: overdue}
	return backlog, overdue
}

// isOverdueFrom saves reading the disk again for a group that stands still. Only compaction takes records from in between.
func (p *Partition) isOverdueFrom(from kafka.Offset) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.heededLocked()
	return h != nil && h.overdue && h.from == from && !p.config.Load().Compact
}

// heededLocked is nil until this leader has asked the groups that are named now.
func (p *Partition) heededLocked() *heeded {
	if h := p.mu.heeded; h != nil && h.epoch == p.mu.epoch && h.groups == p.config.Load().Groups {
		return h
	}
	return nil
}

// releasedLocked is below where a leader lets tombstones go.
func (p *Partition) releasedLocked() kafka.Offset {
	if p.config.Load().Groups == "" {
		return permit.Everything
	}
	if h := p.heededLocked(); h != nil {
		return h.below
	}
	return 0
}

// RefusesFor names the group for which this leader refuses producers; empty: it does not.
func (p *Partition) RefusesFor() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.refusesForLocked()
}

func (p *Partition) refusesForLocked() string {
	groups := p.config.Load().Groups
	if groups == "" || p.mu.role != leads {
		return ""
	}
	h := p.heededLocked()
	switch {
	case !p.outward.fills.worst(p.mu.term.ISR).Refuses(h != nil && h.overdue):
		return ""
	case h == nil:
		return fmt.Sprintf("each group of %q", groups)
	}
	return fmt.Sprintf("group %q", h.group)
}
