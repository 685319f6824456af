package dispatch

import (
	"slices"

	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
)

const (
	// replyBytesMax bounds the records of a reply, its first batch apart.
	replyBytesMax = 4 << 20
	// heldMax bounds the records of all replies that wait for acknowledgements to be committed. Above it, they wait first.
	heldMax = 64 << 20
	// readsMax bounds the reads of one look.
	readsMax = 64
)

// looking is one look of a fetch at its session's partitions.
type looking struct {
	*Exchange
	now   kafka.Timestamp
	worst queue.Attempt // that the session holds
	had   int           // records, before this look
	reads int
	full  bool
}

// look is called under the lock, and releases it for each read.
func (x *Exchange) look() {
	s := x.session
	if s.conn == nil || s.waiting != nil && s.waiting != x { // the session has ended, or gone on
		x.stopLooking()
		return
	}
	l := looking{Exchange: x, now: x.d.now(), full: x.r.Fetch.Records <= 0 || x.pledges > 0 && x.d.held >= heldMax}
	l.had, l.worst = s.holding()
	if s.solo != nil && !s.solo.isNeeded() {
		s.solo.end(x.d)
	}
	s.waiting = x
	news := false
	for i, first := 0, s.turn; i < len(s.seats) && x.looks != hasLooked; i++ {
		place, before := (first+i)%len(s.seats), x.records
		if seat := s.seats[place]; seat.fetches {
			news = l.at(seat) || news
		}
		if before == 0 && x.records > 0 {
			s.turn = place + 1
		}
	}
	switch {
	case x.looks == hasLooked:
	case x.records > 0 || news || len(s.seats) == 0:
		x.stopLooking()
	default:
		x.looks = looksAgain
		x.answerCalls()
		if l.reads >= readsMax { // all of it was aborted, and there is more
			x.wake()
		}
	}
}

func (x *Exchange) stopLooking() {
	if x.looks = hasLooked; x.session.waiting == x {
		x.session.waiting = nil
	}
	x.answerCalls()
}

// answerCalls lets the partitions that have called this fetch call the next one.
func (x *Exchange) answerCalls() {
	called := x.calledBy
	x.calledBy = nil
	for _, p := range called {
		p.called = false
		p.settle()
	}
}

// at looks at one partition. It reports an error that the client has not heard yet: an old one is worth no hurry.
func (l *looking) at(s *seat) (news bool) {
	code := l.standing(s)
	if code == kafka.ErrNone {
		code = l.take(s)
	}
	if o := l.byID[s.p.id]; code != kafka.ErrNone && (o == nil || o.term == nil) {
		l.outcome(s.p.id).Code = code
	} else if o != nil {
		o.Code, code = kafka.ErrNone, kafka.ErrNone
	}
	news, s.told = code != kafka.ErrNone && code != s.told, code
	return news
}

// standing is why a session cannot fetch from a partition.
func (l *looking) standing(s *seat) kafka.ErrorCode {
	p := s.p
	if l.looks == firstLook || p.term == nil || s.told != kafka.ErrNone {
		if code := l.r.Refusal(p.id); code != kafka.ErrNone {
			s.seen = p.news
			return code
		}
	}
	if !p.lead() {
		return kafka.ErrNotLeaderOrFollower
	}
	return p.term.refusal()
}

// take acquires what the fetch wants of a partition.
func (l *looking) take(s *seat) kafka.ErrorCode {
	p, t := s.p, s.p.term
	q := t.lease.Queue()
	if t.reader.busy {
		s.seen = 0
		return kafka.ErrNone
	}
	s.seen = p.news
	if q == nil || l.full || !t.lease.IsStored(s.ready) || t.store.isFailing(l.now) || l.d.isReserved(l.session) {
		return kafka.ErrNone
	}
	if t.limits().Backoff != t.backoff {
		p.stir()
	}
	if s.told == kafka.ErrNone {
		t.reserve(l.session, l.now)
	}
	for after := kafka.Offset(0); !l.full && l.reads < readsMax; {
		a := l.appetite(s)
		wanted := t.wanted(a.Diet)
		if a.Most <= 0 || wanted.Len() == 0 || wanted.First < after { // the batches of a reply ascend
			break
		}
		if !l.mayGet(a.Diet, job{p.id, wanted.First}) {
			break
		}
		if code := l.r.Refusal(p.id); code != kafka.ErrNone {
			return code
		}
		if t.isSuspended() {
			return kafka.ErrNotLeaderOrFollower
		}
		end, code := l.acquire(s, a, wanted)
		if code != kafka.ErrNone || end <= wanted.First || l.looks == hasLooked || !t.isCurrent() {
			return code
		}
		after = end
	}
	return kafka.ErrNone
}

// mayGet is asked again after a read, during which the worker may have been reserved, or freed.
func (l *looking) mayGet(diet queue.Diet, first job) bool {
	switch solo := l.session.solo; {
	case l.d.isReserved(l.session), (solo != nil) != (diet == queue.Solo):
		return false
	case solo != nil:
		return solo.mayGet(first, l.d.now())
	}
	return l.worst != queue.LastAttempt
}

func (l *looking) appetite(s *seat) queue.Appetite {
	f, session, t := l.r.Fetch, l.session, s.p.term
	a := queue.Appetite{Records: f.Records - l.records, Most: min(t.limits().InFlight, session.pace.room(l.had+l.records))}
	if f.Exact {
		a.Most = min(a.Most, a.Records)
	} else {
		a.Most = min(a.Most, session.pace.allowance(f.Records, session.brokers, millis(l.lock))-l.records)
	}
	if len(s.p.seats) > 1 { // a worker that never answers, or renews for ever, leaves room for the others
		held, _ := s.holding()
		a.Most = min(a.Most, (t.limits().InFlight+1)/2-held)
	}
	switch {
	case session.solo != nil:
		a.Diet = queue.Solo
	case l.records == 0 && l.worst == queue.FirstAttempt:
		a.Diet = queue.OrLast
	}
	return a
}

// acquire makes one read, and returns where it has ended.
func (l *looking) acquire(s *seat, a queue.Appetite, wanted queue.Range) (kafka.Offset, kafka.ErrorCode) {
	d, t := l.d, s.p.term
	if l.buffer == nil {
		l.buffer = buffers.Get().(*[]byte)
	}
	room := min(l.r.Fetch.Bytes, replyBytesMax) - l.held
	ask := readAsk{part: t.part, epoch: t.lease.Epoch(), from: wanted.First, committed: !t.readsUncommitted(),
		bytes: min(room, t.reader.sizeOf(min(a.Records, a.Most, wanted.Len())))}
	t.reader.busy = true
	l.reads++
	d.unlock()
	got, code := ask.read(*l.buffer)
	d.mu.Lock()
	t.reader.busy = false
	if code != kafka.ErrNone && t.isCurrent() {
		t.refresh()
	}
	defer s.p.settle()
	switch {
	case code == kafka.ErrOffsetOutOfRange, code == kafka.ErrFencedLeaderEpoch, !t.isCurrent(): // it is trimmed, or begins anew
		l.wake()
		return 0, kafka.ErrNone
	case code != kafka.ErrNone, l.looks == hasLooked:
		return 0, code
	case l.held > 0 && len(got.buffer)-l.held > room: // only the first batch of a reply may be larger
		l.full = true
		return 0, kafka.ErrNone
	}
	t.reader.saw(&got)
	t.keepDoubtful(&got)
	if !ask.committed && !t.readsUncommitted() || !l.offer(s, a, &got) {
		l.wake()
		return 0, kafka.ErrNone
	}
	return got.found.End, kafka.ErrNone
}

// offer acquires what the worker may have of a read. It is false if that has changed during the read.
func (l *looking) offer(s *seat, a queue.Appetite, got *batches) bool {
	t, solo, first := s.p.term, l.session.solo, job{s.p.id, got.found.First}
	if !l.mayGet(a.Diet, first) {
		return false
	}
	wasFree := solo != nil && l.session.isFreeFor(first, l.d.now())
	taken := t.lease.Queue().Acquire(l.session.holder, a, t.limits(), got.found)
	if solo != nil && taken.Records > 0 {
		suspect := job{s.p.id, taken.Deliveries[0].First}
		solo.gets(t, suspect, wasFree && !l.session.debt.hasBeside(suspect, l.d.now()), l.d.now())
	}
	l.keep(s, got, taken)
	return true
}

// keep adds deliveries to the reply, with the batches that hold them.
func (l *looking) keep(s *seat, got *batches, taken queue.Taken) {
	buffer := got.buffer[:l.held]
	for _, b := range got.list {
		if slices.ContainsFunc(taken.Deliveries, func(d queue.Delivery) bool { return d.Overlaps(b.Range) }) {
			buffer = append(buffer, b.bytes...) // in place
		}
	}
	*l.buffer = buffer
	if taken.Records == 0 {
		return
	}
	o := l.outcome(s.p.id)
	if o.term == nil {
		o.term, o.from = s.p.term, l.held
	}
	for _, d := range taken.Deliveries {
		o.Deliveries = queue.Append(o.Deliveries, d)
	}
	o.to = len(buffer)
	l.d.held += len(buffer) - l.held
	l.held, s.holds = len(buffer), true
	l.records += taken.Records
	l.full = taken.Enough || l.records >= l.r.Fetch.Records || l.held >= min(l.r.Fetch.Bytes, replyBytesMax)
}
