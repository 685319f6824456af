package sharepartitionsvc

import (
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

type partitionKey struct {
	group string
	id    kafka.TopicIDPartition
}

// sharePartition is one share group's view of one partition. It stays in memory while it belongs to a session or
// has data to write.
type sharePartition struct {
	d      *Dispatcher
	group  *group
	id     kafka.TopicIDPartition
	leader *leaderState // leader is nil while this broker does not lead the partition.

	// sessions are the sessions that include this partition. Only one waiting fetch is woken at a time, and that
	// fetch wakes the next if it leaves records. Otherwise every new batch would wake all consumers, which can be
	// hundreds.
	sessions    []*sessionPartition
	nextSession int    // nextSession is the index in sessions at which the search for a fetch to wake begins.
	changes     uint64 // changes counts the events that may have made records available.
	wakePending bool
}

// leaderState is the state of a share-partition during one leadership, that is, under one sharepartition.Lease.
// Acquisition locks end with the leadership, and do not count as deliveries then.
type leaderState struct {
	owner *sharePartition
	part  *partition.Partition
	lease *sharepartition.Lease

	logStart, high, stable kafka.Offset

	initPoint   *sharepartition.InitPoint // initPoint is nil unless the share-partition had no stored state.
	pendingAcks []*Outcome
	store       retryState
	deadLetters retryState
	isolation   retryState
	uncommitted *deadLetterBatch // uncommitted is the batch of dead letters that is appended but not committed yet, or nil.
	// mayOmitContent are the records that had already failed when the settings were last confirmed. Their dead
	// letters may be written without the records' content.
	mayOmitContent []sharepartition.ArchivingRange
	dropped        *droppedRanges
	alarm          alarm
	backoff        sharepartition.Backoff // backoff is the retry backoff setting that was last applied to the waiting records.
	storedAt       kafka.Timestamp        // storedAt is the time of the last request to load or store the state.
	reserveAfter   kafka.Timestamp        // reserveAfter is the earliest time at which this share-partition may reserve another consumer.
	reader         reader
}

func (d *Dispatcher) partitionFor(key partitionKey) *sharePartition {
	if p := d.partitions[key]; p != nil {
		return p
	}
	g := d.groups[key.group]
	if g == nil {
		g = &group{name: key.group}
		d.groups[key.group] = g
	}
	g.users++
	p := &sharePartition{d: d, group: g, id: key.id, changes: 1}
	d.partitions[partitionKey{g.name, key.id}] = p
	return p
}

func (p *sharePartition) key() partitionKey { return partitionKey{p.group.name, p.id} }

// load loads a share-partition even if no session has requested it. Loading creates the state at the coordinator if
// there is none.
func (d *Dispatcher) load(key partitionKey) {
	d.mu.Lock()
	defer d.unlock()
	if len(d.partitions) >= partitionsMax {
		return
	}
	p := d.partitionFor(key)
	if p.ensureLeader() {
		p.leader.revalidate()
	}
	p.advance()
}

// ensureLeader creates the share-partition's leader state if it has none. It returns false if this broker does not
// lead the partition.
func (p *sharePartition) ensureLeader() bool {
	if p.leader != nil {
		return true
	}
	part, code := p.d.o.Partitions.ServedByID(p.id.TopicID, p.id.Partition)
	if code != kafka.ErrNone || !part.Offsets().Leading {
		return false
	}
	t := &leaderState{owner: p, part: part, initPoint: p.d.initPoints.take(p.d.now(), p.key())}
	part.Subscribe(t)
	p.leader, t.lease = t, sharepartition.NewLease(part.Offsets().Epoch, int64(p.d.o.Rand.Uint64())|1)
	for _, s := range p.sessions {
		s.ready = 1 // Revision 1 is the initial load of the state.
	}
	t.refresh()
	p.notifyChanged()
	return p.leader != nil
}

// revalidate schedules a new request to the coordinator, because the group may have gained a member or lost the
// state since the last response. It returns the revision that must be stored before a joining session gets records.
func (t *leaderState) revalidate() sharepartition.Revision {
	if t.store.code == kafka.ErrGroupIDNotFound {
		t.store = retryState{busy: t.store.busy}
	}
	return t.lease.Join()
}

// Changed implements partition.Subscriber. It updates the share-partition when records are committed or
// downloaded, or the partition is altered.
func (t *leaderState) Changed(c partition.Change) {
	if c&(partition.Committed|partition.Altered|partition.Downloaded) == 0 {
		return
	}
	d := t.owner.d
	d.mu.Lock()
	defer d.unlock()
	if t.isCurrent() {
		t.refresh()
		t.owner.notifyChanged()
	}
}

// Waits implements partition.Subscriber, and always returns false.
func (*leaderState) Waits() bool { return false }

func (t *leaderState) isCurrent() bool { return t.owner.leader == t }

// refresh reads the partition's current offsets. It ends this leader state if the broker has stopped leading, the
// leader epoch has changed, or the topic is deleted.
func (t *leaderState) refresh() {
	o := t.part.Offsets()
	t.logStart, t.high, t.stable = o.LogStart, o.HighWatermark, o.LastStable
	if !o.Leading || o.Epoch != t.lease.Epoch() || t.part.Name().IsDeleted() {
		t.end()
	}
}

// end discards the leader state. Pending acknowledgements fail with NOT_LEADER_OR_FOLLOWER, and all waiting fetches
// are woken.
func (t *leaderState) end() {
	p := t.owner
	p.leader = nil
	p.d.alarms.cancel(t)
	t.part.Unsubscribe(t)
	if t.initPoint != nil && t.lease.State() == nil {
		p.d.initPoints.keep(p.d.now(), p.key(), t.initPoint)
	}
	t.logDropped()
	for _, o := range t.pendingAcks {
		o.confirm(kafka.ErrNotLeaderOrFollower, "the leader has changed, and the records may be delivered again")
	}
	t.pendingAcks = nil
	for _, s := range p.sessions {
		if q := t.lease.State(); q != nil && s.holds {
			s.session.overdue.addUnknown(q, s.session.holder, t.limits(), p.d.now())
		}
	}
	p.wakeAll()
}

func (t *leaderState) settings() *config.ShareGroup { return t.owner.d.settingsOf(t.owner.group) }

func (t *leaderState) limits() sharepartition.Limits {
	t.settings() // This recomputes the limits if the settings have changed.
	return t.owner.group.limits
}

// isSuspended reports whether the partition refuses writes because this broker's leadership is suspended. Other
// reasons to refuse writes do not stop deliveries: a mirror topic can be read, and so can a topic that rejects
// producers until this group has caught up.
func (t *leaderState) isSuspended() bool { return t.part.Admits() == kafka.ErrNotLeaderOrFollower }

// notifyChanged records an event that may have made records available, and then calls advance.
func (p *sharePartition) notifyChanged() {
	p.changes++
	p.advance()
}

// advance does the work that follows from any change of the share-partition. It schedules writes, wakes a waiting
// fetch, and removes the share-partition from memory once it is unused.
func (p *sharePartition) advance() {
	d, now := p.d, p.d.now()
	if t := p.leader; t != nil {
		t.advance(now)
		if len(p.sessions) == 0 && t.isDone(now) {
			t.end()
		}
	}
	switch key := p.key(); {
	case p.leader != nil:
		p.wakeOne(now)
	case len(p.sessions) == 0 && d.partitions[key] == p:
		delete(d.partitions, key)
		if p.group.users--; p.group.users == 0 {
			delete(d.groups, p.group.name)
		}
	}
}

func (t *leaderState) advance(now kafka.Timestamp) {
	if q := t.lease.State(); q != nil {
		if from, n := q.Start(), trim(q, t.part, t.logStart, t.settings()); n > 0 {
			t.warnOfExpired(from, n)
		}
		t.followSettings(q, now)
		t.refreshBackoffs(q, now)
		t.processArchiving(now)
		if t.pendingAcks = slices.DeleteFunc(t.pendingAcks, t.resolveAck); len(t.pendingAcks) == 0 {
			t.pendingAcks = nil
		}
		if at, ok := q.NextExpiry(); ok {
			t.scheduleAlarm(at)
		}
	}
	if t.lease.IsDue() {
		t.enqueue(&t.store, &t.owner.d.outbox.stores, now)
	}
}

func (t *leaderState) warnOfExpired(from kafka.Offset, n int64) {
	if t.owner.d.hadOnlyRecords(t.part) {
		t.warn("records were deleted before a share group had finished them", "expired", n, "from", from, "below", t.logStart)
		return
	}
	t.warn("offsets that may have had records were deleted before a share group had finished them",
		"expired_at_most", n, "from", from, "below", t.logStart)
}

// trim advances q to the log start offset, and returns how many unfinished records it counted as expired. Deleted
// offsets that this broker knows held no deliverable record are not counted.
func trim(q *sharepartition.State, part *partition.Partition, logStart kafka.Offset, s *config.ShareGroup) (expired int64) {
	return q.Trim(logStart, part.Log().SkippedOffsets().CountDeleted(q.Next(), logStart, s.ReadCommitted))
}

// followSettings applies a lowered retry backoff and a raised delivery limit to the records that have already
// failed.
func (t *leaderState) followSettings(q *sharepartition.State, now kafka.Timestamp) {
	limits := t.limits()
	if faults := t.owner.d.o.Faults; faults.Plants(faults.PausesForgotten) && t.backoff == (sharepartition.Backoff{}) {
		q.ShortenBackoffs(sharepartition.Limits{}, now)
	}
	if limits.Backoff != t.backoff {
		t.backoff = limits.Backoff
		q.ShortenBackoffs(limits, now)
	}
	if !t.deadLetters.busy && t.uncommitted == nil {
		q.RetryArchiving(limits, now)
	}
}

// backoffStoreInterval is how often the remaining retry backoffs are stored, in milliseconds. A new leader waits
// for the whole stored remainder again.
const backoffStoreInterval = 30_000

func (t *leaderState) refreshBackoffs(q *sharepartition.State, now kafka.Timestamp) {
	switch {
	case q.Stats(0).Paused == 0 || t.lease.IsDue():
	case now >= t.storedAt+backoffStoreInterval:
		t.lease.Refresh()
	default:
		t.scheduleAlarm(t.storedAt + backoffStoreInterval)
	}
}

// resolveAck sets the result of the pending acknowledgements in o if it is known by now. It reports whether they
// have a result.
func (t *leaderState) resolveAck(o *Outcome) bool {
	switch progress := t.lease.Progress(&o.ack); {
	case !o.pending:
	case progress == sharepartition.AckCommitted:
		o.confirm(kafka.ErrNone, "")
	// The dead letter topic is misconfigured, so waiting would only slow the consumer down.
	case progress == sharepartition.AwaitsDeadLetters && t.deadLetters.code == kafka.ErrPolicyViolation:
		o.confirm(kafka.ErrRequestTimedOut, t.deadLetters.why)
	}
	return !o.pending
}

// deadLetterLinger is how long, in milliseconds, refused dead letters are retried when no session uses the
// share-partition. After that, their records are delivered again when a consumer connects.
const deadLetterLinger = 60_000

// isDone reports whether the share-partition has nothing left to write, so that its leader state may be discarded.
func (t *leaderState) isDone(now kafka.Timestamp) bool {
	// A failed load need not be retried here, because the coordinator or a session requests it again.
	if t.lease.State() == nil {
		hasToBeSeen := t.store.code == codeUnconfirmed || t.store.code == kafka.ErrGroupMaxSizeReached
		return t.store.isFailing(now) && !hasToBeSeen
	}
	return !t.lease.IsDue() && len(t.pendingAcks) == 0 && (t.deadLetters.isIdle() || t.deadLetters.failedFor(now) > deadLetterLinger)
}

func (p *sharePartition) wakeOne(now kafka.Timestamp) {
	t := p.leader
	q := t.lease.State()
	if p.wakePending || q == nil || t.reader.busy || t.store.isFailing(now) || !q.HasEligible(t.limits(), t.readLimit()) {
		return
	}
	for i := range p.sessions {
		s := p.sessions[(p.nextSession+i)%len(p.sessions)]
		if x := s.session.waiting; x != nil && s.fetches && s.seenChanges != p.changes && t.lease.IsStored(s.ready) {
			p.nextSession, p.wakePending = (p.nextSession+i+1)%len(p.sessions), true
			x.wokenBy = append(x.wokenBy, p)
			x.wake()
			return
		}
	}
}

func (p *sharePartition) wakeAll() {
	for _, s := range p.sessions {
		if x := s.session.waiting; x != nil {
			x.wake()
		}
	}
}

func (t *leaderState) warn(text string, details ...any) {
	p := t.owner
	p.d.o.Log.Warn(text, append([]any{"group", p.group.name, "topic", t.part.Name().Plain, "partition", p.id.Partition}, details...)...)
}
