package partition

import (
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/log"
)

// following is the state of a follower in the present epoch.
type following struct {
	leader kafka.BrokerID
	// inSync, unthrottled and electable are as the metadata says.
	inSync, unthrottled, electable bool
	copies                         int // Following.Copies
	// cutting: the log is being cut, outside of the lock. Only Partition.remove sets it.
	cutting bool
	forced  isr.Surrender
	rules   isr.Follower
	// leaderBlind is the leader's blind spot, if knowsLeaderBlind.
	leaderBlind      isr.BlindSpot
	knowsLeaderBlind bool
	// reporter hears of progress since records were pushed; see Pushes.Take.
	reporter Reporter
	pacing   reassignThrottle
}

// history is the log as the rules of matching see it.
type history struct{ l *log.Log }

// EndOf implements isr.History.
func (h history) EndOf(epoch kafka.LeaderEpoch) isr.EpochEnd {
	e, end := h.l.EpochHistoryFloor(epoch)
	return isr.EpochEnd{Epoch: e, End: end}
}

// EpochAt implements follower.Epochs.
func (h history) EpochAt(at kafka.Offset) kafka.LeaderEpoch {
	return h.l.EpochAt(at, kafka.NoLeaderEpoch)
}

// Cut is a suffix that this replica had and its leader did not: offsets [To, From).
// The zero Cut is none.
type Cut struct {
	Epoch    kafka.LeaderEpoch // in which it was cut
	To, From kafka.Offset
}

// FetchPosition is what a follower asks its leader for.
type FetchPosition struct {
	Epoch     kafka.LeaderEpoch // the leader answers in no other
	From      kafka.Offset      // the end of the log here
	LastEpoch kafka.LeaderEpoch // of what stands before From; NoLeaderEpoch where nothing does
	LogStart  kafka.Offset
	// HighWatermark is this replica's own.
	HighWatermark kafka.Offset
	// Pause is for how long a throttle lets nothing be fetched; 0: it may be.
	Pause time.Duration
	// Room is how many bytes it lets through at once; 0: any number.
	Room int
	// Pushed: records were pushed since the last fetch. See Pushes.ResetReporter.
	Pushed bool
}

// FetchPosition says what to ask the leader for next. It is false where there is
// nothing to ask: the replica does not follow, has failed, or is being cut.
func (p *Partition) FetchPosition() (FetchPosition, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != follows || p.mu.failed != nil || p.mu.following.cutting {
		return FetchPosition{}, false
	}
	last, end := p.log.Tail()
	pos := FetchPosition{Epoch: p.mu.epoch, From: end, LastEpoch: last, LogStart: p.log.Start(), HighWatermark: p.highLocked()}
	pos.Pushed = p.mu.following.reporter != nil
	if t := p.copyThrottleLocked(); t != nil {
		room, pause := t.room()
		pos.Room, pos.Pause = int(room), pause
	}
	p.mu.following.pacing.limit(p.mu.throttles.pace, &pos)
	return pos, true
}

// Progress is what a follower may report as durable: it is on stable storage here
// and was matched with the leader of Epoch, in that epoch.
type Progress struct {
	Epoch   kafka.LeaderEpoch
	Durable kafka.Offset
	// Ripe is compaction.Ledger.ReapableEnd; NoOffset where the topic is not compacted.
	Ripe kafka.Offset
}

// Progress says what to report to the leader. It is false where there is nothing:
// the replica does not follow, has failed, or was not matched in this epoch yet.
func (p *Partition) Progress() (Progress, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != follows || p.mu.failed != nil {
		return Progress{}, false
	}
	// Never more than that, whatever this replica knows of the topic's mode: the leader may
	// know better, and counts fetches where that is enough.
	end, ok := p.bendProgressLocked(p.mu.following.rules.Progress(p.mu.durable))
	return Progress{Epoch: p.mu.epoch, Durable: end, Ripe: p.expiredBelowLocked()}, ok
}

// Holding is what this replica brings into a recovery election.
type Holding struct {
	LastEpoch kafka.LeaderEpoch
	// End is the exclusive end of what counts: what is on stable storage, and in
	// page-cache mode all that is here, because nothing more was ever promised. A topic
	// that has left that mode counts by the disk at once: what another replica has
	// acknowledged from there since must not lose to bytes that a power cut can take.
	End kafka.Offset
	// HighWatermark is the one that is known here, and no crash takes what is below it.
	HighWatermark kafka.Offset
}

// Holding fails where this replica cannot lead: its log or its directory has failed.
// One that was asked to cut what is committed can.
func (p *Partition) Holding() (Holding, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.errLocked(); err != nil && !isDiverged(err) {
		return Holding{}, err
	}
	h := Holding{LastEpoch: p.log.LastEpoch(), End: p.mu.durable, HighWatermark: min(p.highLocked(), p.mu.durable)}
	if p.pageCache(p.config.Load()) {
		h.End = p.log.End()
	}
	return h, nil
}
