package dispatch

import (
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

type partitionKey struct {
	group string
	id    kafka.TopicIDPartition
}

// sharePartition is one group's view of one partition. It is in memory while a session has it, or something is to be written.
type sharePartition struct {
	d     *Dispatcher
	group *group
	id    kafka.TopicIDPartition
	term  *term // nil while it is not led here

	// One fetch is called at a time, and calls the next if it leaves records. Otherwise each batch would wake 200 workers.
	seats  []*seat
	turn   int    // the seat to try first
	news   uint64 // counts whatever may have made records available
	called bool
}

// term is the life of a share-partition under one lease. Its locks end with it, and count as no delivery.
type term struct {
	of    *sharePartition
	part  *partition.Partition
	lease *queue.Lease

	logStart, high, stable kafka.Offset

	arrival   *queue.Arrival // nil unless the queue had no state
	pledges   []*Outcome
	store     chore
	letters   chore
	isolation chore
	posting   *posting       // dead letters that are appended, and not committed yet
	bodiless  []queue.Doomed // had failed when the settings were last confirmed, so their letters may lack bodies
	givenUp   *givenUp
	alarm     alarm
	backoff   queue.Backoff   // that its pauses keep to
	storedAt  kafka.Timestamp // of its last call
	soloAfter kafka.Timestamp // when it may reserve one more worker
	reader    reader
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
	p := &sharePartition{d: d, group: g, id: key.id, news: 1}
	d.partitions[partitionKey{g.name, key.id}] = p
	return p
}

func (p *sharePartition) key() partitionKey { return partitionKey{p.group.name, p.id} }

// begin loads a share-partition that no session may have asked for, which creates its state.
func (d *Dispatcher) begin(key partitionKey) {
	d.mu.Lock()
	defer d.unlock()
	if len(d.partitions) >= partitionsMax {
		return
	}
	p := d.partitionFor(key)
	if p.lead() {
		p.term.check()
	}
	p.settle()
}

// lead begins a term unless there is one. It is false where this broker does not lead the partition.
func (p *sharePartition) lead() bool {
	if p.term != nil {
		return true
	}
	part, code := p.d.o.Partitions.ServedByID(p.id.TopicID, p.id.Partition)
	if code != kafka.ErrNone || !part.Offsets().Leading {
		return false
	}
	t := &term{of: p, part: part, arrival: p.d.arrivals.take(p.d.now(), p.key())}
	part.Subscribe(t)
	p.term, t.lease = t, queue.NewLease(part.Offsets().Epoch, int64(p.d.o.Rand.Uint64())|1)
	for _, s := range p.seats {
		s.ready = 1 // the load
	}
	t.refresh()
	p.stir()
	return p.term != nil
}

// check has the coordinator asked again, which may have got a member, or lost the state, since its last answer.
func (t *term) check() queue.Revision {
	if t.store.code == kafka.ErrGroupIDNotFound {
		t.store = chore{busy: t.store.busy}
	}
	return t.lease.Join()
}

// Changed implements partition.Subscriber.
func (t *term) Changed(c partition.Change) {
	if c&(partition.Committed|partition.Altered) == 0 {
		return
	}
	d := t.of.d
	d.mu.Lock()
	defer d.unlock()
	if t.isCurrent() {
		t.refresh()
		t.of.stir()
	}
}

// Waits implements partition.Subscriber.
func (*term) Waits() bool { return false }

func (t *term) isCurrent() bool { return t.of.term == t }

// refresh looks at the partition, and ends the term with its leader epoch or its topic.
func (t *term) refresh() {
	o := t.part.Offsets()
	t.logStart, t.high, t.stable = o.LogStart, o.HighWatermark, o.LastStable
	if !o.Leading || o.Epoch != t.lease.Epoch() || t.part.Name().IsDeleted() {
		t.end()
	}
}

// end tells everybody who waits to look again.
func (t *term) end() {
	p := t.of
	p.term = nil
	p.d.alarms.cancel(t)
	t.part.Unsubscribe(t)
	if t.arrival != nil && t.lease.Queue() == nil {
		p.d.arrivals.keep(p.d.now(), p.key(), t.arrival)
	}
	t.logGivenUp()
	for _, o := range t.pledges {
		o.confirm(kafka.ErrNotLeaderOrFollower, "the leader has changed, and the records may be delivered again")
	}
	t.pledges = nil
	for _, s := range p.seats {
		if q := t.lease.Queue(); q != nil && s.holds {
			s.session.debt.addUnknown(q, s.session.holder, t.limits(), p.d.now())
		}
	}
	p.callAll()
}

func (t *term) settings() *config.ShareGroup { return t.of.d.settingsOf(t.of.group) }

func (t *term) limits() queue.Limits {
	t.settings() // follows a change
	return t.of.group.limits
}

// isSuspended heeds no other refusal of writes: a mirror is read too, and so is a topic whose producers wait for this very group.
func (t *term) isSuspended() bool { return t.part.Admits() == kafka.ErrNotLeaderOrFollower }

// stir is settle after something that may have made records available.
func (p *sharePartition) stir() {
	p.news++
	p.settle()
}

// settle does what follows from any change.
func (p *sharePartition) settle() {
	d, now := p.d, p.d.now()
	if t := p.term; t != nil {
		t.settle(now)
		if len(p.seats) == 0 && t.isDone(now) {
			t.end()
		}
	}
	switch key := p.key(); {
	case p.term != nil:
		p.callOne(now)
	case len(p.seats) == 0 && d.partitions[key] == p:
		delete(d.partitions, key)
		if p.group.users--; p.group.users == 0 {
			delete(d.groups, p.group.name)
		}
	}
}

func (t *term) settle(now kafka.Timestamp) {
	if q := t.lease.Queue(); q != nil {
		if from, n := q.Start(), trim(q, t.part, t.logStart, t.settings()); n > 0 {
			t.warnOfExpired(from, n)
		}
		t.followSettings(q, now)
		t.renewPauses(q, now)
		t.buryDoomed(now)
		if t.pledges = slices.DeleteFunc(t.pledges, t.answers); len(t.pledges) == 0 {
			t.pledges = nil
		}
		if at, ok := q.NextExpiry(); ok {
			t.ringBy(at)
		}
	}
	if t.lease.IsDue() {
		t.begin(&t.store, &t.of.d.outbox.stores, now)
	}
}

func (t *term) warnOfExpired(from kafka.Offset, n int64) {
	if t.of.d.hadOnlyJobs(t.part) {
		t.warn("records were deleted before a share group had finished them", "expired", n, "from", from, "below", t.logStart)
		return
	}
	t.warn("offsets that may have had records were deleted before a share group had finished them",
		"expired_at_most", n, "from", from, "below", t.logStart)
}

// trim counts as expired what the log has lost of a queue, but for the offsets of which this broker has noted that they had no job.
func trim(q *queue.Queue, part *partition.Partition, logStart kafka.Offset, s *config.ShareGroup) (expired int64) {
	return q.Trim(logStart, part.Log().Hollows().Gone(q.Next(), logStart, s.ReadCommitted))
}

// followSettings applies a lower backoff, and a higher delivery limit, to the records that have failed before.
func (t *term) followSettings(q *queue.Queue, now kafka.Timestamp) {
	limits := t.limits()
	if faults := t.of.d.o.Faults; faults.Plants(faults.PausesForgotten) && t.backoff == (queue.Backoff{}) {
		q.Shorten(queue.Limits{}, now)
	}
	if limits.Backoff != t.backoff {
		t.backoff = limits.Backoff
		q.Shorten(limits, now)
	}
	if !t.letters.busy && t.posting == nil {
		q.Reprieve(limits, now)
	}
}

// pausesAge is how often what is left of pauses is stored, in milliseconds. A new leader begins that anew.
const pausesAge = 30_000

func (t *term) renewPauses(q *queue.Queue, now kafka.Timestamp) {
	switch {
	case q.Figures(0).Paused == 0 || t.lease.IsDue():
	case now >= t.storedAt+pausesAge:
		t.lease.Refresh()
	default:
		t.ringBy(t.storedAt + pausesAge)
	}
}

// answers reports whether an acknowledgement has got its answer.
func (t *term) answers(o *Outcome) bool {
	switch progress := t.lease.Progress(&o.pledge); {
	case !o.pending:
	case progress == queue.Kept:
		o.confirm(kafka.ErrNone, "")
	case progress == queue.AwaitsLetters && t.letters.code == kafka.ErrPolicyViolation: // waiting would only slow the worker down
		o.confirm(kafka.ErrRequestTimedOut, t.letters.why)
	}
	return !o.pending
}

// lettersLinger is how long refused dead letters are tried without a session, in milliseconds. Their records are delivered
// again when a worker comes.
const lettersLinger = 60_000

// isDone reports whether nothing is left to write.
func (t *term) isDone(now kafka.Timestamp) bool {
	if t.lease.Queue() == nil { // a load that has failed is asked for again, by the coordinator or a session
		hasToBeSeen := t.store.code == codeUnconfirmed || t.store.code == kafka.ErrGroupMaxSizeReached
		return t.store.isFailing(now) && !hasToBeSeen
	}
	return !t.lease.IsDue() && len(t.pledges) == 0 && (t.letters.isIdle() || t.letters.failedFor(now) > lettersLinger)
}

func (p *sharePartition) callOne(now kafka.Timestamp) {
	t := p.term
	q := t.lease.Queue()
	if p.called || q == nil || t.reader.busy || t.store.isFailing(now) || !q.Offers(t.limits(), t.visible()) {
		return
	}
	for i := range p.seats {
		s := p.seats[(p.turn+i)%len(p.seats)]
		if x := s.session.waiting; x != nil && s.fetches && s.seen != p.news && t.lease.IsStored(s.ready) {
			p.turn, p.called = (p.turn+i+1)%len(p.seats), true
			x.calledBy = append(x.calledBy, p)
			x.wake()
			return
		}
	}
}

func (p *sharePartition) callAll() {
	for _, s := range p.seats {
		if x := s.session.waiting; x != nil {
			x.wake()
		}
	}
}

func (t *term) warn(text string, details ...any) {
	p := t.of
	p.d.o.Log.Warn(text, append([]any{"group", p.group.name, "topic", t.part.Name().Plain, "partition", p.id.Partition}, details...)...)
}
