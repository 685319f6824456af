package partition

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/turn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/producer"
)

// Storage makes appended bytes durable; *datadir.Dir is the real one.
type Storage interface {
	// Submit hands a written span to the next flush round. It copies what it
	// needs of data and never waits.
	Submit(target datadir.Flushable, l *log.Log, s log.Span, data []byte, highWatermark kafka.Offset)
	// Add is Submit for a caller who has the round begun.
	Add(target datadir.Flushable, l *log.Log, s log.Span, data []byte, highWatermark kafka.Offset)
	// Spend takes the place of Submit in page-cache mode: it only counts the bytes.
	Spend(bytes int64)
	// Cover has everything below end made durable, also what was never submitted.
	Cover(target datadir.Flushable, l *log.Log, end kafka.Offset)
	// Note tells of a high watermark, not above what is durable, that no append
	// carries. It never waits.
	Note(l *log.Log, highWatermark kafka.Offset)
	// Cut removes everything of the log at or above to, so that no crash brings it
	// back, and waits for the disk. Nothing of the log is submitted meanwhile.
	Cut(l *log.Log, to kafka.Offset) error
	// Surrender keeps what an operator has decided to go on without, in a file, and
	// returns what cuts it off: Cut, also below the high watermark. The copy takes long.
	// Where the log has changed meanwhile, nothing may be cut.
	Surrender(l *log.Log, to kafka.Offset) (cut func() error, err error)
	// Renew is Surrender of everything, for a replica that has missed tombstones. The records are
	// kept until the replica is in sync again.
	Renew(l *log.Log, epoch kafka.LeaderEpoch, inSync int) (cut func() error, err error)
	// SetAside keeps what is to be cut although it may have been acknowledged. It waits for the disk.
	SetAside(l *log.Log, from kafka.Offset, restored bool) error
	// Restart empties the log and lets it begin at start, which is at or above its end.
	// It waits for the disk, as Cut does.
	Restart(l *log.Log, start kafka.Offset) error
	// Full reports whether the directory is below its reserve of free space.
	Full() bool
	datadir.Room
	// Err is what stopped the directory: nothing becomes durable any more.
	Err() error
}

// Options are what a partition is made of. The first group is set.
type Options struct {
	Topic   string
	ID      kafka.TopicIDPartition
	Self    kafka.BrokerID
	Log     *log.Log
	Storage Storage
	Clock   clock.Clock
	Config  *config.Topic
	// OldProducers is meta.TopicRecord's: ids below it are older than the topic.
	OldProducers kafka.ProducerID

	// HighWatermark is the largest one that this replica is known to have reached
	// before (datadir.HighWatermark); 0 where none is known.
	HighWatermark kafka.Offset
	// Blind is what this replica begins with.
	Blind isr.BlindSpot
	// LagMax is replica.lag.time.max.ms; 0 stands for Kafka's 30 s.
	LagMax time.Duration
	// ISR, when set, is told of a change of the ISR that this leader proposes. It
	// runs without any lock of the partition and must not wait. The outcome comes
	// back through ISRAnswered or Lead.
	ISR func(*Partition, isr.Proposal)
	// Progressed, when set, is told that Progress has more to say. It runs without
	// any lock of the partition and must not wait.
	Progressed func(*Partition)
	// Ticks, when set, is told that Tick has to be called from time to time, until it says
	// otherwise. It runs without any lock of the partition and must not wait.
	Ticks func(*Partition)
	// Starved, when set, is told that a follower has refused records for want of disk
	// space. It runs without any lock of the partition, and may come again and again.
	Starved func(*Partition)
	// Failed, when set, is told once that Failure may have something to return. It runs without any lock of the
	// partition and must not wait.
	Failed func(*Partition)
	// Unreadable, when set, is told why stored records could not be read. It must not
	// wait or call the partition, and may come again and again.
	Unreadable func(*Partition, error)
	// Missed, when set, is told that a follower which can be elected lacks committed records below an
	// offset. It runs without any lock of the partition, must not wait, and may come again and again.
	Missed func(*Partition, kafka.Offset)

	// Stamp, when set, turns what Clock says into the append time. It must not wait.
	Stamp func(time.Time) kafka.Timestamp
	// RecordTime, when set, turns it into record.Rules.Now. It must not wait.
	RecordTime func(time.Time) kafka.Timestamp

	// SendThrottle and CopyThrottle, when set, bound what leaders here send to, and
	// followers here copy as, throttled replicas that are not in sync.
	SendThrottle, CopyThrottle *Throttle
	// Pace, when set, bounds what followers here copy for the planner; see Following.Paced.
	Pace *Throttle

	// FullFollowers, when set, are those of all leaders on this broker.
	FullFollowers *FullFollowers
	// Fills, when set, say when topics that name groups refuse producers.
	Fills *DiskFills
	// Yields are the leaderships that the broker has agreed to give up; nil: none.
	Yields *Yields
	// Listener, when set, hears what retention and trims take while this replica leads.
	Listener Listener
	// TierOf, when set, returns the tier offsets of a partition. It must not wait.
	TierOf func(kafka.TopicIDPartition) Tier
	// Evicted, when set, reads evicted records from the store.
	Evicted EvictedRecords
	// StartWanted, when set, is told that Tiered.TakeRaise has something to return. It must not wait.
	StartWanted func()
	// Totals, when set, are those of all partitions on this broker.
	Totals *Totals

	Faults Faults

	shared *outward // see Shared
}

// Partition is one replica of a topic-partition. Its methods are safe for
// concurrent use and never wait, except those that say so.
type Partition struct {
	name atomic.Pointer[Name]
	id   kafka.TopicIDPartition
	self kafka.BrokerID
	// oldProducers is Options.OldProducers.
	oldProducers kafka.ProducerID
	log          *log.Log
	storage      Storage
	clock        clock.Clock
	config       atomic.Pointer[config.Topic]
	weak         weakAcks
	flow         flow
	consumedAt   atomic.Int64 // when a consumer last read from this replica as a follower, in Unix nanoseconds
	faulty       *faulty      // nil but in builds that plant faults
	planted      Faults

	lagMax       time.Duration
	outward      *outward
	lost         kafka.Offset    // the high watermark that the log was found below; NoOffset
	turn         turn.Turn       // held by who changes the role, or a follower's log
	keeping      turn.Turn       // held by who copies what is to be cut off, and taken before the turn
	trimming     turn.Turn       // held by who deletes records without the metadata, see Tiered.lockUntiered
	received     []record.Header // of the answer that is being taken over; the turn's
	receivedSums []log.Sums      // of the same batches

	mu struct {
		sync.Mutex
		role role
		// suspended: it leads and takes no writes, see Suspend.
		suspended bool
		ticks     bool // Tick will be called
		// outOfTouch: as a follower it does not hear from its leader.
		outOfTouch bool
		// uncovered: the topic has left page-cache mode, and coverLocked had to wait.
		uncovered bool
		// syncsCopies: as a follower it syncs also in page-cache mode, see SyncCopies.
		syncsCopies bool
		// epoch is the newest leader epoch that the metadata told of.
		epoch kafka.LeaderEpoch
		term  *Leadership // of the leadership, as the metadata tells it; never nil, and not changed in place
		lead  isr.Leader
		// weakEnd is the end of what may have been acknowledged before it was committed.
		weakEnd kafka.Offset
		txns    *producer.LeaderTxns // of the epoch; nil until it leads and has to do with a transaction
		// following is the state of a follower.
		following following
		pushes    *pushState // of a leader; nil before the first small append of its epoch
		waits     *waitTimer // of a leader; nil without followers
		sent      []sentTo
		blind     isr.BlindSpot
		lastCut   *Cut            // since the partition was opened; nil without one
		reaping   *tombstoneState // nil where compaction has never mattered
		policy    *sourcePolicy   // nil where it was never a compacted mirror
		raise     *startRaise     // nil where no leader here has asked to raise a tiered log start
		searches  *epochSearches  // nil where no leader here has searched the store for the end of an epoch
		// evictedTimes is nil where no leader here has had evicted records.
		evictedTimes *EvictedTimes
		heeded       *groupHold // nil where no group was ever named
		// high is the largest high watermark that this replica knew when its role
		// began (see highLocked). Nothing below it is ever cut.
		high  kafka.Offset
		noted kafka.Offset // the high watermark that the data directory was told of last
		// throttles hold up replicas that are not in sync.
		throttles throttles
		durable   kafka.Offset // exclusive end of the contiguous durable prefix
		cover     kafka.Offset // exclusive end of what was appended in page-cache mode
		failed    error        // nothing is appended or acknowledged any more; for good, but see forgiveLocked

		hasNewFailure bool // Options.Failed has not been told yet

		commits waitList       // wait for the high watermark
		locals  waitList       // wait for this replica's own flush (acks=1 under acks.policy=allow)
		readers purgatory.List // consumers that wait for the high watermark
		// fetchers are followers that wait for the log to grow; those of them that wait
		// for the high watermark as well are also watchers.
		fetchers, watchers purgatory.List
		// subscribers are told of changes, and know of what shown says. The list only grows: who
		// leaves has it replaced.
		subscribers []Subscriber
		shown       fetchView
	}
}

// outward is who is told what the partition wants of others.
type outward struct {
	isr         func(*Partition, isr.Proposal)
	progressed  func(*Partition)
	ticks       func(*Partition)
	starved     func(*Partition)
	failed      func(*Partition)
	unreadable  func(*Partition, error)
	missed      func(*Partition, kafka.Offset)
	full        *FullFollowers
	fills       *DiskFills
	yields      *Yields
	listener    Listener
	totals      *Totals
	tierOf      func(kafka.TopicIDPartition) Tier
	evicted     EvictedRecords
	stamp       func(time.Time) kafka.Timestamp
	recordTime  func(time.Time) kafka.Timestamp
	startWanted func()
}

// appendTime is the time that the age of what is appended now counts from.
func (o *outward) appendTime(now time.Time) kafka.Timestamp {
	if o.stamp == nil {
		return kafka.Timestamp(now.UnixMilli())
	}
	return o.stamp(now)
}

// rulesTime is the time that new records are checked against, and their LogAppendTime.
func (o *outward) rulesTime(now time.Time) kafka.Timestamp {
	if o.recordTime == nil {
		return kafka.Timestamp(now.UnixMilli())
	}
	return o.recordTime(now)
}

// waitList holds produces in the order of the offsets that they wait for.
type waitList []waitEntry

// waitEntry is a produce that waits until everything below end is safe.
type waitEntry struct {
	end    kafka.Offset
	waiter *purgatory.Waiter
}

// add keeps the list sorted by end. Appends of one partition come in order, so
// the loop ends at once; a duplicate is the exception and moves to its place.
func (l *waitList) add(end kafka.Offset, w *purgatory.Waiter) {
	if len(*l) == cap(*l) {
		// Before it grows: requests that have timed out wait for nothing.
		*l = slices.DeleteFunc(*l, func(e waitEntry) bool { return e.waiter.Done() })
	}
	*l = append(*l, waitEntry{end: end, waiter: w})
	s := *l
	for i := len(s) - 1; i > 0 && s[i-1].end > end; i-- {
		s[i-1], s[i] = s[i], s[i-1]
	}
}

// take moves the waiters for ends at or below end to dst.
func (l *waitList) take(dst []*purgatory.Waiter, end kafka.Offset) []*purgatory.Waiter {
	s := *l
	n := 0
	for n < len(s) && s[n].end <= end {
		dst = append(dst, s[n].waiter)
		n++
	}
	if n > 0 {
		rest := copy(s, s[n:])
		clear(s[rest:])
		*l = s[:rest]
	}
	return dst
}

// flow counts what was written and read.
type flow struct {
	records, in, out                atomic.Int64
	appends, refused, reads, unread atomic.Int64
	replicated, cut                 atomic.Int64
	recentIn, recentOut             atomic.Int64 // bytes since the last Totals.TakeTraffic
	recentFollowerOut               atomic.Int64 // bytes served as a follower since then, which recentOut leaves out
	recentRecords                   atomic.Int64 // records appended since then
}

// weakAcks counts the requests that asked for less than acks=all.
type weakAcks struct{ zero, one atomic.Int64 }

// lagMaxDefault is Kafka's replica.lag.time.max.ms.
const lagMaxDefault = 30 * time.Second

// Shared returns options whose copies make partitions that share the functions that they tell
// others with. These must not be changed afterwards.
func (o Options) Shared() Options {
	if o.shared == nil {
		o.shared = &outward{isr: o.ISR, progressed: o.Progressed, ticks: o.Ticks, starved: o.Starved, unreadable: o.Unreadable,
			missed: o.Missed, full: o.FullFollowers, fills: o.Fills, listener: o.Listener, stamp: o.Stamp, recordTime: o.RecordTime,
			totals: o.Totals, yields: o.Yields, tierOf: o.TierOf, evicted: o.Evicted, startWanted: o.StartWanted, failed: o.Failed}
	}
	return o
}

// New makes a partition without a role. Everything in the log is on stable
// storage, which is what opening it guarantees.
func New(o Options) *Partition {
	p := &Partition{id: o.ID, oldProducers: o.OldProducers, self: o.Self, log: o.Log, storage: o.Storage, clock: o.Clock,
		faulty: newFaulty(o.Faults, o.Log), planted: o.Faults, lagMax: o.LagMax, outward: o.Shared().shared, lost: kafka.NoOffset}
	p.name.Store(&Name{Topic: o.Topic, Plain: o.Topic})
	if p.lagMax <= 0 {
		p.lagMax = lagMaxDefault
	}
	p.config.Store(o.Config)
	p.mu.throttles = throttles{leader: o.SendThrottle, follower: o.CopyThrottle, pace: o.Pace}
	p.mu.throttles.list(o.Config, o.ID.Partition, o.Self)
	end := o.Log.End()
	p.mu.durable = end // recovery has seen to that
	p.mu.blind = o.Blind
	p.mu.epoch, p.mu.term = kafka.NoLeaderEpoch, &noTerm
	p.mu.high = max(o.Log.Start(), min(o.HighWatermark, end))
	if o.HighWatermark > end {
		p.lost = o.HighWatermark
	}
	o.Log.OnDamage(p.tellUnreadable)
	return p
}

// Lost reports that the log was found to end below a high watermark that this
// replica had reached: acknowledged bytes of it are gone. It says where the log
// ended and the high watermark.
func (p *Partition) Lost() (highWatermark kafka.Offset, lost bool) {
	return p.lost, p.lost != kafka.NoOffset
}

// Topic is the name of the topic in the metadata, see Name.
func (p *Partition) Topic() string { return p.name.Load().Topic }

// ID is the topic's id and the index of the partition.
func (p *Partition) ID() kafka.TopicIDPartition { return p.id }

// Log is the partition's log, for look-ups that need no leadership.
func (p *Partition) Log() *log.Log { return p.log }

// Config is the topic's configuration as it is now.
func (p *Partition) Config() *config.Topic { return p.config.Load() }

// SetConfig replaces the topic's configuration. min.insync.replicas is not part
// of it: that comes with the ISR, through Lead.
func (p *Partition) SetConfig(c *config.Topic) {
	var a after
	p.mu.Lock()
	changed := p.pageCache(c) != p.pageCache(p.config.Load())
	if changed && p.pageCache(c) { // from here on counts what the system has
		if err := p.log.WriteOut(); err != nil {
			p.failLocked(err)
			p.release(&a)
			return
		}
	}
	p.config.Store(c)
	p.mu.throttles.list(c, p.id.Partition, p.self)
	if changed && p.mu.role == leads {
		p.changeLocked(*p.mu.term, &a)
	}
	if changed && !p.pageCache(c) {
		p.coverLocked()
	}
	p.release(&a)
}

// SyncCopies says whether a follower syncs what it copies also in page-cache mode. It has to where its leader may
// be in fsync mode, and wait for that.
func (p *Partition) SyncCopies(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	begins := on && !p.mu.syncsCopies
	p.mu.syncsCopies = on
	if begins && p.mu.role == follows {
		p.coverCopiesLocked()
	}
}

// coverCopiesLocked has such a follower sync what it has from before: as a leader it has synced nothing.
func (p *Partition) coverCopiesLocked() {
	if p.mu.syncsCopies && p.pageCache(p.config.Load()) {
		p.coverLocked()
	}
}

// coverLocked has made durable what was appended in page-cache mode: who waits for it now
// waits for the disk, and no append need come. Nothing is submitted while a log is being
// cut, nor of one without a role, which may be about to go, nor of one that is offline
// because it was asked to cut what is committed: it is done afterwards.
func (p *Partition) coverLocked() {
	later := p.mu.role == idle || p.mu.role == follows && p.mu.following.cutting || isDiverged(p.mu.failed)
	p.mu.uncovered = later
	if later || p.log.End() <= p.mu.durable {
		return
	}
	p.mu.cover = p.log.End()
	if p.mu.failed == nil {
		p.storage.Cover(p, p.log, p.mu.cover)
	}
}

// IsCached reports whether there may be records here that count, or did, before they were
// synced: the topic is in page-cache mode, or has left it a moment ago.
func (p *Partition) IsCached() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pageCache(p.config.Load()) || p.mu.uncovered || p.mu.durable < min(p.mu.cover, p.log.End())
}

// coverLate does what had to wait for the end of a cut, or for a role.
func (p *Partition) coverLate() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.uncovered {
		p.coverLocked()
	}
}

func complete(wake []*purgatory.Waiter) {
	for _, w := range wake {
		w.Arrive()
	}
}

// Offsets are the marks of a partition at one moment.
type Offsets struct {
	// LogStart is the log start offset that clients see. LocalStart is the start of the log on this broker's disk,
	// which is higher if records were evicted to the store.
	LogStart      kafka.Offset
	LocalStart    kafka.Offset
	LastStable    kafka.Offset
	HighWatermark kafka.Offset // a follower's own: what it knows to be committed
	Durable       kafka.Offset
	LogEnd        kafka.Offset
	// EpochStart is where the leadership began; a leader's only. While the high
	// watermark is below it, the leader may not know all that is committed.
	EpochStart kafka.Offset
	Epoch      kafka.LeaderEpoch // NoLeaderEpoch without a role
	Leading    bool
	Following  bool
}

// Offsets returns the marks of the partition, all of one moment.
func (p *Partition) Offsets() Offsets {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.offsetsLocked()
}

func (p *Partition) offsetsLocked() Offsets {
	o := Offsets{LocalStart: p.log.Start(), Durable: p.mu.durable, LogEnd: p.log.End(), Epoch: kafka.NoLeaderEpoch,
		Leading: p.mu.role == leads, Following: p.mu.role == follows}
	if o.LogStart = p.Tier().logStart(o.LocalStart); p.planted.Plants(p.planted.StartsAtDisk) {
		o.LogStart = max(o.LogStart, o.LocalStart)
	}
	o.HighWatermark = max(p.highLocked(), o.LocalStart)
	switch p.mu.role {
	case leads:
		o.Epoch, o.EpochStart = p.mu.epoch, p.mu.lead.EpochStart()
	case follows:
		o.Epoch = p.mu.epoch
	}
	o.LastStable = p.log.Transactions().LastStable(o.HighWatermark)
	return o
}

// Counts are what happened to a partition since it was opened here.
type Counts struct {
	WeakZero, WeakOne int64 // produce requests with acks 0 and acks 1
	RecordsIn         int64
	BytesIn           int64
	BytesOut          int64 // to consumers
	Appends, Refused  int64 // batches offered, and those of them that were not appended
	Reads, Unread     int64 // reads asked for, and those of them that were refused
	BytesReplicated   int64 // taken over from a leader
	OffsetsCut        int64 // appended here once and cut, because the leader has them not
}

// Counts returns the counters.
func (p *Partition) Counts() Counts {
	return Counts{WeakZero: p.weak.zero.Load(), WeakOne: p.weak.one.Load(),
		RecordsIn: p.flow.records.Load(), BytesIn: p.flow.in.Load(), BytesOut: p.flow.out.Load(),
		Appends: p.flow.appends.Load(), Refused: p.flow.refused.Load(), Reads: p.flow.reads.Load(), Unread: p.flow.unread.Load(),
		BytesReplicated: p.flow.replicated.Load(), OffsetsCut: p.flow.cut.Load()}
}

// pageCache reports whether the topic counts bytes as committed before they are
// on stable storage.
func (p *Partition) pageCache(c *config.Topic) bool {
	return c.Durability == config.DurabilityPageCache
}

// IsPageCached reports whether that is so now.
func (p *Partition) IsPageCached() bool { return p.pageCache(p.config.Load()) }
