package sharepartitionsvc

import (
	"slices"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
)

const (
	// replyBytesMax limits the size of the records in one response. The first batch may exceed the limit.
	replyBytesMax = 4 << 20
	// heldBytesMax limits the total size of the records in responses that wait for acknowledgements to be
	// committed. Above the limit, a request acquires records only after its acknowledgements are committed.
	heldBytesMax = 64 << 20
	// readsMax limits the number of log reads in one pass of a fetch over its session's partitions.
	readsMax = 64
)

// fetchPass is one attempt of a ShareFetch to acquire records from the partitions of its session.
type fetchPass struct {
	*Exchange
	now        kafka.Timestamp
	worst      sharepartition.Attempt // worst is the highest delivery attempt among the records that the session holds.
	heldBefore int                    // heldBefore is the number of records that the session held before this pass.
	reads      int
	full       bool
}

// tryFetch makes one pass over the session's partitions and acquires records. The caller holds Dispatcher.mu, which
// tryFetch releases during each log read.
func (x *Exchange) tryFetch() {
	s := x.session
	if s.conn == nil || s.waiting != nil && s.waiting != x { // The session has ended, or a newer request has replaced this one.
		x.stopFetching()
		return
	}
	l := fetchPass{Exchange: x, now: x.d.now(), full: x.r.Fetch.Records <= 0 || x.pendingAcks > 0 && x.d.heldBytes >= heldBytesMax}
	l.heldBefore, l.worst = s.holding()
	if s.reservation != nil && !s.reservation.isNeeded() {
		s.reservation.end(x.d)
	}
	s.waiting = x
	hasNewError := false
	for i, first := 0, s.nextPartition; i < len(s.partitions) && x.phase != fetchDone; i++ {
		index, before := (first+i)%len(s.partitions), x.records
		if entry := s.partitions[index]; entry.fetches {
			hasNewError = l.fetchFrom(entry) || hasNewError
		}
		if before == 0 && x.records > 0 {
			s.nextPartition = index + 1
		}
	}
	switch {
	case x.phase == fetchDone:
	case x.records > 0 || hasNewError || len(s.partitions) == 0:
		x.stopFetching()
	default:
		x.phase = fetchWaiting
		x.passWakeupsOn()
		// The read limit was reached on aborted records alone, and more may follow, so try again at once.
		if l.reads >= readsMax {
			x.wake()
		}
	}
}

func (x *Exchange) stopFetching() {
	if x.phase = fetchDone; x.session.waiting == x {
		x.session.waiting = nil
	}
	x.passWakeupsOn()
}

// passWakeupsOn lets each share-partition that has woken this fetch wake the next waiting fetch.
func (x *Exchange) passWakeupsOn() {
	called := x.wokenBy
	x.wokenBy = nil
	for _, p := range called {
		p.wakePending = false
		p.advance()
	}
}

// fetchFrom acquires records from one partition of the session. It reports whether the partition has an error that
// the client has not received yet. Only such a new error makes the response leave early.
func (l *fetchPass) fetchFrom(s *sessionPartition) (isNewError bool) {
	code := l.checkPartition(s)
	if code == kafka.ErrNone {
		code = l.acquireFrom(s)
	} else { // Otherwise the records that it may not get would wake this fetch again and again.
		s.seenChanges = s.p.changes
	}
	if o := l.byID[s.p.id]; code != kafka.ErrNone && (o == nil || o.leader == nil) {
		l.outcome(s.p.id).Code = code
	} else if o != nil {
		o.Code, code = kafka.ErrNone, kafka.ErrNone
	}
	isNewError, s.lastError = code != kafka.ErrNone && code != s.lastError, code
	return isNewError
}

// checkPartition returns the error that prevents the session from fetching from a partition, or ErrNone.
func (l *fetchPass) checkPartition(s *sessionPartition) kafka.ErrorCode {
	p := s.p
	if l.phase == fetchFirstPass || p.leader == nil || s.lastError != kafka.ErrNone {
		if code := l.r.CheckAccess(p.id); code != kafka.ErrNone {
			return code
		}
	}
	if !p.ensureLeader() || p.leader.isSuspended() {
		return kafka.ErrNotLeaderOrFollower
	}
	return p.leader.fetchError()
}

// acquireFrom acquires records from one partition, in as many reads as the limits of the fetch allow.
func (l *fetchPass) acquireFrom(s *sessionPartition) kafka.ErrorCode {
	p, t := s.p, s.p.leader
	q := t.lease.State()
	if t.reader.busy {
		s.seenChanges = 0
		return kafka.ErrNone
	}
	s.seenChanges = p.changes
	if q == nil || l.full || !t.lease.IsStored(s.ready) || t.store.isFailing(l.now) || l.d.isReserved(l.session) {
		return kafka.ErrNone
	}
	if t.limits().Backoff != t.backoff {
		p.notifyChanged()
	}
	if s.lastError == kafka.ErrNone {
		t.reserve(l.session, l.now)
	}
	for after := kafka.Offset(0); !l.full && l.reads < readsMax; {
		a := l.fetchLimit(s)
		wanted := t.nextEligible(a.Mode)
		if a.Max <= 0 || wanted.Len() == 0 || wanted.First < after { // The offsets of the batches in a response must ascend.
			break
		}
		if !l.mayGet(a.Mode, recordID{p.id, wanted.First}) {
			break
		}
		if code := l.r.CheckAccess(p.id); code != kafka.ErrNone {
			return code
		}
		if t.isSuspended() {
			return kafka.ErrNotLeaderOrFollower
		}
		end, code := l.readAndAcquire(s, a, wanted)
		if code != kafka.ErrNone || end <= wanted.First || l.phase == fetchDone || !t.isCurrent() {
			return code
		}
		after = end
	}
	return kafka.ErrNone
}

// mayGet reports whether the consumer may acquire records in the given mode, beginning with the record `first`. It
// is called again after a log read, because a reservation of the consumer may have begun or ended during the read.
func (l *fetchPass) mayGet(mode sharepartition.FetchMode, first recordID) bool {
	switch solo := l.session.reservation; {
	case l.d.isReserved(l.session), (solo != nil) != (mode == sharepartition.ModeSuspect):
		return false
	case solo != nil:
		return solo.mayGet(first, l.d.now())
	}
	return l.worst != sharepartition.LastAttempt
}

func (l *fetchPass) fetchLimit(s *sessionPartition) sharepartition.FetchLimit {
	f, session, t := l.r.Fetch, l.session, s.p.leader
	a := sharepartition.FetchLimit{Records: f.Records - l.records, Max: min(t.limits().InFlight, session.pace.room(l.heldBefore+l.records))}
	if f.Exact {
		a.Max = min(a.Max, a.Records)
	} else {
		a.Max = min(a.Max, session.pace.allowance(f.Records, session.brokers, millis(l.lock))-l.records)
	}
	// A session gets at most half of the in-flight limit, so that a consumer that never acknowledges, or renews
	// forever, leaves room for the others.
	if len(s.p.sessions) > 1 {
		held, _ := s.holding()
		a.Max = min(a.Max, (t.limits().InFlight+1)/2-held)
	}
	switch {
	case session.reservation != nil:
		a.Mode = sharepartition.ModeSuspect
	case l.records == 0 && l.worst == sharepartition.FirstAttempt:
		a.Mode = sharepartition.ModeLastAttempt
	}
	return a
}

// readAndAcquire makes one log read, with Dispatcher.mu released, and acquires records from it. It returns the
// offset at which the read ended, or 0 if the read was not used.
func (l *fetchPass) readAndAcquire(s *sessionPartition, a sharepartition.FetchLimit, wanted sharepartition.Range) (kafka.Offset,
	kafka.ErrorCode) {
	d, t := l.d, s.p.leader
	if l.buffer == nil {
		l.buffer = buffers.Get().(*[]byte)
	}
	room := min(l.r.Fetch.Bytes, replyBytesMax) - l.heldBytes
	ask := readRequest{part: t.part, epoch: t.lease.Epoch(), from: wanted.First, committed: !t.readsUncommitted(),
		bytes: min(room, t.reader.sizeOf(min(a.Records, a.Max, wanted.Len())))}
	t.reader.busy = true
	l.reads++
	d.unlock()
	got, code := ask.read(*l.buffer)
	d.mu.Lock()
	t.reader.busy = false
	if code != kafka.ErrNone && t.isCurrent() {
		t.refresh()
	}
	defer s.p.advance()
	switch {
	// The log start offset has advanced or the leadership has changed, so the fetch must try again.
	case code == kafka.ErrOffsetOutOfRange, code == kafka.ErrFencedLeaderEpoch, !t.isCurrent():
		l.wake()
		return 0, kafka.ErrNone
	// Records that are being downloaded are not acquired, so they use up no delivery attempt. The partition reports the
	// end of the download as a change.
	case code != kafka.ErrNone, l.phase == fetchDone, got.isDownloading:
		return 0, code
	case l.heldBytes > 0 && len(got.buffer)-l.heldBytes > room: // Only the first batch of a response may exceed the byte limit.
		l.full = true
		return 0, kafka.ErrNone
	}
	t.reader.updateEstimate(&got)
	t.stopBeforeAborted(&got)
	if !ask.committed && !t.readsUncommitted() || !l.acquireRead(s, a, &got) {
		l.wake()
		return 0, kafka.ErrNone
	}
	return got.found.End, kafka.ErrNone
}

// acquireRead acquires as many of the records in `got` as the consumer may have. It returns false, and acquires
// nothing, if the consumer became ineligible for them during the read.
func (l *fetchPass) acquireRead(s *sessionPartition, a sharepartition.FetchLimit, got *batches) bool {
	t, solo, first := s.p.leader, l.session.reservation, recordID{s.p.id, got.found.First}
	if !l.mayGet(a.Mode, first) {
		return false
	}
	wasFree := solo != nil && l.session.isFreeFor(first, l.d.now())
	taken := t.lease.State().Acquire(l.session.holder, a, t.limits(), got.found)
	if solo != nil && taken.Records > 0 {
		suspect := recordID{s.p.id, taken.Deliveries[0].First}
		solo.noteDelivery(t, suspect, wasFree && !l.session.overdue.hasOtherThan(suspect, l.d.now()), l.d.now())
	}
	l.addToResponse(s, got, taken)
	return true
}

// addToResponse adds the acquired records to the response, and keeps only the batches that contain them.
func (l *fetchPass) addToResponse(s *sessionPartition, got *batches, taken sharepartition.Acquisition) {
	buffer := got.buffer[:l.heldBytes]
	for _, b := range got.list {
		if slices.ContainsFunc(taken.Deliveries, func(d sharepartition.Delivery) bool { return d.Overlaps(b.Range) }) {
			buffer = append(buffer, b.bytes...) // This moves the batch within the same buffer.
		}
	}
	*l.buffer = buffer
	if taken.Records == 0 {
		return
	}
	o := l.outcome(s.p.id)
	if o.leader == nil {
		o.leader, o.from = s.p.leader, l.heldBytes
	}
	for _, d := range taken.Deliveries {
		o.Deliveries = sharepartition.Append(o.Deliveries, d)
	}
	o.to = len(buffer)
	l.d.heldBytes += len(buffer) - l.heldBytes
	l.heldBytes, s.holds = len(buffer), true
	l.records += taken.Records
	l.full = taken.Enough || l.records >= l.r.Fetch.Records || l.heldBytes >= min(l.r.Fetch.Bytes, replyBytesMax)
}
