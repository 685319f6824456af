package partition

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// reaping is what a replica knows of tombstones beyond its own log. Most partitions have none.
type reaping struct {
	// everywhere and wanted are compaction.Told's: counted here by a leader, and heard by a follower.
	everywhere, wanted kafka.Offset
	epoch              kafka.LeaderEpoch // in which they were counted
	ripe               kafka.Offset      // of this replica, at the cleaner's last look; NoOffset before the first
	ripes              map[kafka.BrokerID]ripeIn
	behind             map[kafka.BrokerID]laggard
	// began is where a follower's copy came from.
	began compaction.Source
	// inherited is the last epoch in which a follower has taken over its leader's ledger.
	inherited kafka.LeaderEpoch
	// orphaned is the Reaped that a leader tells at least, if its ledger could not be stored.
	orphaned kafka.Offset
	// spared counts the backups that are reading the log.
	spared int
}

// laggard is where a replica fetches that is not in sync, and since when. That goes back when it begins
// anew, which what it has reported does not.
type laggard struct {
	at    kafka.Offset
	since time.Time
}

func (p *Partition) reapingLocked() *reaping {
	if p.mu.reaping == nil {
		p.mu.reaping = &reaping{epoch: kafka.NoLeaderEpoch, inherited: kafka.NoLeaderEpoch, ripe: kafka.NoOffset}
	}
	return p.mu.reaping
}

func (p *Partition) everywhereLocked() kafka.Offset {
	if p.mu.reaping == nil {
		return 0
	}
	return p.mu.reaping.everywhere
}

func (p *Partition) wantedLocked() kafka.Offset {
	if p.mu.reaping == nil {
		return 0
	}
	return p.mu.reaping.wanted
}

// Reasons for which a replica is not cleaned now.
var (
	ErrNoRole      = errors.New("the partition has no leader")
	ErrSurrendered = errors.New("the replica has not followed the forced recovery of its partition yet")
)

// Cleanable is what the cleaner has to know of a replica besides its log.
type Cleanable struct {
	HighWatermark, LastStable, Everywhere kafka.Offset
	// Wanted is how far the leader wants this replica to be compacted.
	Wanted kafka.Offset
	// Behind is the replica that has least, where a leader waits for one; otherwise NoBroker.
	Behind kafka.BrokerID
}

// Cleanable returns that, or why the log must be left alone. A leader counts what every replica
// has, and tells its followers. It leaves out those that have copied nothing for as long as patience.
func (p *Partition) Cleanable(patience time.Duration) (Cleanable, error) {
	var a after
	p.mu.Lock()
	defer p.release(&a)
	o := p.offsetsLocked()
	c := Cleanable{HighWatermark: o.HighWatermark, LastStable: o.LastStable, Behind: kafka.NoBroker}
	if p.config.Load().Copied {
		c.LastStable = min(c.LastStable, p.mu.policy.confirmedEnd())
	}
	switch f := &p.mu.following; {
	case p.errLocked() != nil:
		return c, p.errLocked()
	case p.mu.role == idle:
		return c, ErrNoRole
	case p.mu.role == leads:
		c.Behind = p.countLocked(o.HighWatermark, patience)
	case f.rules.Surrenders(history{p.log}):
		if _, matched := f.rules.Progress(0); !matched {
			return c, ErrSurrendered
		}
	}
	c.Everywhere = min(p.everywhereLocked(), o.HighWatermark)
	if r := p.mu.reaping; r != nil && r.spared > 0 {
		c.Everywhere = 0
	}
	if p.mu.role == follows {
		c.Wanted = p.wantedLocked()
	}
	return c, nil
}

// countLocked finds out below where every replica lets tombstones go, and returns the one that holds them up.
func (p *Partition) countLocked(high kafka.Offset, patience time.Duration) kafka.BrokerID {
	r, now, slowest := p.reapingLocked(), p.clock.Now(), kafka.NoBroker
	before := r.behind
	if r.epoch != p.mu.epoch {
		before = nil
	}
	r.everywhere, r.wanted, r.epoch, r.behind = high, p.log.Ledger().Wanted(), p.mu.epoch, nil
	if own := p.ripeLocked(); own != kafka.NoOffset {
		r.everywhere = min(high, own)
	}
	r.everywhere = min(r.everywhere, p.releasedLocked()) // a group that has read K=v1 must learn that K was deleted
	for _, x := range p.mu.lead.Describe() {
		if x.ID == p.self {
			continue
		}
		patient := true
		if !x.InSync { // else it has all that is committed
			l, known := before[x.ID]
			if !known {
				l = laggard{x.FetchEnd, now}
			}
			end := min(l.at, x.FetchEnd)
			if !p.IsPageCached() {
				end = min(end, x.DurableEnd)
			}
			if r.behind == nil {
				r.behind = make(map[kafka.BrokerID]laggard)
			}
			r.behind[x.ID], patient = l, now.Sub(l.since) < patience
			if patient && end < r.everywhere {
				r.everywhere, slowest = max(end, 0), x.ID
			}
		}
		if ripe, counts := p.ripeOfLocked(x); counts && ripe < r.everywhere && (patient || p.mayLeadLocked(x)) {
			r.everywhere = ripe
			if ripe < r.wanted { // else no tombstone waits for it
				slowest = x.ID
			}
		}
	}
	return slowest
}

// SpareTombstones keeps them all on this replica, until the function that it returns is called. A backup that had read K=v1
// would never learn that K was deleted.
func (p *Partition) SpareTombstones() (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reapingLocked().spared++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.reapingLocked().spared--
	}
}

// Unreadable tells that somebody else could not read stored records.
func (p *Partition) Unreadable(err error) { p.tellUnreadable(err) }

// readTold is a read of another replica, with what that has to know about compaction.
func (p *Partition) readTold(r ReadRequest) ReadResult {
	for {
		told := p.log.Told()
		result := p.read(r)
		if told != p.log.Told() { // once or twice in a round
			if result.Range.Source != nil {
				result.Range.Source.Release()
			}
			continue
		}
		told.Reaped = max(told.Reaped, result.orphaned)
		switch {
		case result.Code != kafka.ErrNone || told.Used == 0 || result.standing == electable:
		case result.standing == perhapsElectable && r.From < told.Reaped:
			if result.Range.Source != nil {
				result.Range.Source.Release()
			}
			result.Range = log.Range{}
		default:
			result.Told.Used, result.Told.Reaped, result.Told.Reapings = told.Used, told.Reaped, told.Reapings
		}
		return result
	}
}

// standing is whether elections count on a follower's copy. One that is electable has all that is
// committed, so it has seen every tombstone that was removed, and must never be made to begin anew.
type standing uint8

const (
	// perhapsElectable: it has started again, and may have lost records. It waits until the metadata says.
	perhapsElectable standing = iota + 1
	electable
)

// hearFollowerLocked notes where a follower is, and adds to the answer what the leader knows of compaction.
func (p *Partition) hearFollowerLocked(r ReadRequest, result *ReadResult) {
	result.Told.Everywhere, result.Told.Wanted = p.everywhereLocked(), p.wantedLocked()
	if t := p.mu.term; slices.Contains(t.ISR, r.Replica) || slices.Contains(t.ELR, r.Replica) {
		switch {
		case !slices.Contains(t.Candidates, isr.Candidate{ID: r.Replica, Epoch: r.ReplicaEpoch}):
			result.standing = perhapsElectable
		// What was cleaned here is committed, also where a crash has taken the high watermark back. A follower
		// that asks for less has lost records, perhaps without knowing, and hears what any other does.
		case r.From >= max(p.highLocked(), p.log.Ledger().Cleaned):
			result.standing = electable
		}
	}
	if x := p.mu.reaping; x != nil {
		result.orphaned = x.orphaned
		if l, behind := x.behind[r.Replica]; behind && l.at != r.From {
			x.behind[r.Replica] = laggard{r.From, p.clock.Now()}
		}
	}
}

// ownLedger comes before a replica leads. After a forced recovery its copy may end below what it has
// inherited; the records that follow are new. The caller has the turn.
func (p *Partition) ownLedger() {
	end := p.log.End()
	if p.log.Told().Used <= end {
		return
	}
	if err := p.log.ChangeLedger(func(x compaction.Ledger) compaction.Ledger { return x.Orphaned(end) }); err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		r := p.reapingLocked()
		r.orphaned = max(r.orphaned, end+1) // the disk is full
	}
}

// isCompacted reports whether the leader's compaction or this replica's matters for an answer.
func (p *Partition) isCompacted(r Replicated) bool {
	return r.Told.Used > 0 || r.From < p.log.Told().Used
}

func (p *Partition) copyLocked() compaction.Copy {
	r, rules, own := p.reapingLocked(), &p.mu.following.rules, p.log.Ledger()
	return compaction.Copy{Start: p.log.Start(), End: p.log.End(), Began: r.began, Cleaned: own.Cleaned, Used: own.Used, Reaped: own.Reaped,
		Overtaken: rules.Surrenders(history{p.log}) && r.inherited < rules.Forced()}
}

// MustPrepare reports whether Replicate has to wait for the disk before it takes these records,
// because of compaction or of their age.
func (p *Partition) MustPrepare(r Replicated) bool {
	if r.hasOldDates(p) {
		return true
	}
	if r.Code != kafka.ErrNone || !p.isCompacted(r) {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	anew, inherited := p.copyRulesLocked(p.copyLocked(), r)
	own := p.log.Ledger()
	return anew || !inherited(own).Equal(own)
}

// copyRulesLocked says whether a copy has to begin anew, and what it inherits if not. Planted faults edit both.
func (p *Partition) copyRulesLocked(c compaction.Copy, r Replicated) (anew bool, inherited func(compaction.Ledger) compaction.Ledger) {
	_, matched := p.mu.following.rules.Progress(0)
	// Only when it comes back: a leader of release 0.1.0 reaps behind a copy that is under way, which would never end.
	returns := !matched && !p.mu.following.electable
	anew = c.MustBeginAnew(r.Told, r.Epoch) && !p.planted.ForgetReaped || c.LacksKeys() || returns && c.ServesDeleted(r.Told)
	if matched && c.End >= r.HighWatermark {
		anew = false // by what it has reported, the leader may be taking it into the ISR at this moment
	}
	if p.planted.InheritNothing {
		r.Told.Reaped = 0
	}
	return anew, func(own compaction.Ledger) compaction.Ledger { return c.Inherited(own, r.Told) }
}

// prepare comes before a follower takes records of a log that is compacted. anew: it may hold a
// value whose tombstone is gone, or lack one that its leader has, and has to begin with nothing. The
// caller has the turn.
func (p *Partition) prepare(r Replicated) (anew bool, err error) {
	if !p.isCompacted(r) {
		return false, nil
	}
	p.mu.Lock()
	c := p.copyLocked()
	if c.Start == c.End {
		p.mu.reaping.began = r.Told.Source(r.Epoch)
	}
	anew, inherited := p.copyRulesLocked(c, r)
	if !anew {
		p.mu.reaping.inherited = r.Epoch
	}
	p.mu.Unlock()
	if own := p.log.Ledger(); anew || inherited(own).Equal(own) {
		return anew, nil
	}
	return false, p.log.ChangeLedger(inherited)
}

// ErrStillElectable says that a follower has to begin anew, and that elections still count on its copy.
var ErrStillElectable = errors.New("this replica has missed deleted keys, and copies its partition anew " +
	"as soon as the controller knows that it cannot lead")

// beginAnew empties the log of a follower that has missed tombstones. One that can be elected keeps what it has
// until the metadata says otherwise: as a leader it would have nothing. The caller has the turn.
func (p *Partition) beginAnew(r Replicated, a *after) error {
	p.mu.Lock()
	electable, copies := p.mu.following.electable, p.mu.following.copies
	p.mu.Unlock()
	if electable {
		a.missed = r.Told.Reaped
		return ErrStillElectable
	}
	return p.giveUp(func() (func() error, error) { return p.storage.Renew(p.log, r.Epoch, copies) })
}

// hearLocked notes what the leader has told with its records.
func (p *Partition) hearLocked(told compaction.Told) {
	if told.Everywhere == 0 && told.Wanted == 0 && p.mu.reaping == nil {
		return
	}
	r := p.reapingLocked()
	r.everywhere, r.wanted = told.Everywhere, told.Wanted
}

// CompactionOf is the part of a topic's settings that says when it is cleaned.
func CompactionOf(c *config.Topic) compaction.Settings {
	return compaction.Settings{MinLag: c.MinCompactionLagMs, MaxLag: c.MaxCompactionLagMs,
		DeleteRetention: c.DeleteRetentionMs, SegmentAge: c.SegmentMs, Ratio: c.MinDirtyRatio}
}
