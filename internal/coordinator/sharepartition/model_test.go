package sharepartition_test

import (
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

// mutant names a rule that the model deliberately breaks in the code around the share-partition.
type mutant string

const (
	sound        mutant = ""
	anyToken     mutant = "a write is taken with any token"
	anyNumber    mutant = "a write that comes late is taken"
	anyEpoch     mutant = "a deposed leader may load"
	noJoinCheck  mutant = "a new session does not check the token"
	noCut        mutant = "a load believes offsets that the log has lost"
	stateFirst   mutant = "a record is finished before its dead letter is committed"
	earlyConfirm mutant = "an acknowledgement is confirmed before it is stored"
	earlyAnswer  mutant = "the coordinator answers before its commit"
	anyClock     mutant = "a pause is timed across two clocks"
	noPauses     mutant = "a pause is not stored"
	anyCrash     mutant = "a last attempt counts although its worker held other jobs"
	suspectMixes mutant = "a worker that holds other jobs gets a suspect as if it held none"
	lastArrival  mutant = "a new leader begins the queue at its own end"
)

var (
	topicID = kafka.TopicID{1}
	limits  = sharepartition.Limits{Deliveries: 2, InFlight: 4, Lock: 1 << 40, Backoff: sharepartition.Backoff{First: 3, Max: 6}}
)

// oneTopic is fake metadata with one topic of one partition.
type oneTopic struct{}

func (oneTopic) Topic(string) (kafka.TopicID, int)             { return topicID, 1 }
func (oneTopic) Name(kafka.TopicID) string                     { return "jobs" }
func (oneTopic) Names() iter.Seq[string]                       { return nil }
func (oneTopic) Racks(string) [][]string                       { return nil }
func (oneTopic) MayDescribe(groupconsumer.Caller, string) bool { return true }

// modelRecord is a record in the model's log. After the log loses its tail, an offset may hold a different record.
type modelRecord struct {
	epoch kafka.LeaderEpoch
	// The record's outcomes since the last offset reset.
	accepted, deadLettered, skipped, confirmed bool
	// isGuilty is true if a share consumer rejected the record, or on the last delivery released it or died while
	// holding only this record.
	isGuilty, wasLast bool
	pausedTo          kafka.Timestamp // end of the backoff after a confirmed release
}

type leader struct {
	epoch   kafka.LeaderEpoch
	ahead   kafka.Timestamp // how far the leader's clock is ahead of the model's
	isSolo  bool            // the session holds a suspect record and nothing else
	log     []*modelRecord
	lease   *sharepartition.Lease
	session sharepartition.Holder // 0 if there is no session
	ready   sharepartition.Revision
	held    []kafka.Offset
	pledges []pendingAck
	mail    []sharepartition.Range // dead letters in flight; used by the stateFirst mutant
}

type pendingAck struct {
	sharepartition.PendingAck
	job      *modelRecord
	pausedTo kafka.Timestamp // end of the backoff, for a release
}

type message struct {
	from   *leader
	lease  *sharepartition.Lease
	call   sharepartition.StoreCall
	answer sharegroup.StoreResult
}

// model is one share-partition with its current and previous leader, its coordinator, and a network that drops,
// duplicates and delays messages.
type model struct {
	*rand.Rand
	mutant     mutant
	old, now   *leader
	table      *sharegroup.Table
	batches    [][]effect.Record
	committed  int
	calls      []message
	answers    []message
	lastToken  int64
	lastNumber int64
	sessions   sharepartition.Holder
	time       kafka.Timestamp
	wasReset   bool
	isCrashy   bool // share consumers die instead of acknowledging
	fault      error
}

func newModel(seed uint64, broken mutant) *model {
	m := &model{Rand: rand.New(rand.NewPCG(seed, 56)), mutant: broken, table: &sharegroup.Table{}, now: &leader{}, time: 1,
		isCrashy: seed%4 == 2}
	m.lease(m.now)
	m.heartbeat(0)
	m.commit()
	return m
}

func (m *model) failf(format string, args ...any) {
	if m.fault == nil {
		m.fault = fmt.Errorf(format, args...)
	}
}

func (m *model) step(call func(*sharegroup.Step)) {
	s := &sharegroup.Step{FreeStateBytes: math.MaxInt64,
		Step: groupconsumer.Step{Settings: groupconsumer.Settings{MaxSize: 1}, Metadata: oneTopic{},
			Current: true, Writable: true, Seq: effect.Seq(len(m.batches) + 1), Room: 1 << 20, FreeMemory: math.MaxInt64}}
	if call(s); len(s.Records) > 0 {
		m.batches = append(m.batches, s.Records)
	}
}

func (m *model) heartbeat(epoch int32) {
	m.step(func(s *sharegroup.Step) {
		q := &wire.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "m", MemberEpoch: epoch, SubscribedTopicNames: []string{"jobs"}}
		if _, _, no := m.table.Heartbeat(s, groupconsumer.Caller{}, q); no != nil {
			m.failf("heartbeat: %v", no)
		}
	})
}

func (m *model) commit() { m.committed = len(m.batches) }

func (m *model) moment(l *leader) sharepartition.ClockReading {
	at := sharepartition.ClockReading{Clock: 1 + int64(l.epoch), Now: m.time + l.ahead}
	if m.mutant == anyClock {
		at.Clock = 1
	}
	return at
}

// storingMoment is the time at which a leader stores its state.
func (m *model) storingMoment(l *leader) sharepartition.ClockReading {
	at := m.moment(l)
	if m.mutant == noPauses {
		at.Now += 1 << 40 // Every pause has ended by then.
	}
	return at
}

// replayed returns the table that a new coordinator would load from the committed batches.
func (m *model) replayed() *sharegroup.Table {
	table := &sharegroup.Table{}
	for _, r := range slices.Concat(m.batches[:m.committed]...) {
		if err := table.Replay(r, 0); err != nil {
			m.failf("replay: %v", err)
		}
	}
	return table
}

func (m *model) failOver() {
	m.committed += m.IntN(len(m.batches) - m.committed + 1)
	m.batches, m.table = m.batches[:m.committed], m.replayed()
	m.answers = slices.DeleteFunc(m.answers, func(x message) bool { return int(x.answer.After) > m.committed })
}

func (m *model) lease(l *leader) {
	l.lease, l.ready, l.held, l.pledges = sharepartition.NewLease(l.epoch, m.Int64()|1), 1, nil, nil
}

// elect installs a new leader, whose log may have lost its tail.
func (m *model) elect() {
	log := slices.Clone(m.now.log)
	if m.IntN(3) == 0 {
		log = log[:m.IntN(len(log)+1)]
	}
	m.old, m.now = m.now, &leader{epoch: m.now.epoch + 1, log: log, ahead: kafka.Timestamp(m.IntN(50))}
	m.lease(m.now)
}

// reset simulates an operator's offset reset. The share consumers stop, and restart with new sessions.
func (m *model) reset() {
	to := m.IntN(len(m.now.log) + 1)
	m.wasReset = true
	m.heartbeat(-1)
	m.step(func(s *sharegroup.Step) {
		p := sharegroup.StartOffset{TopicIDPartition: kafka.TopicIDPartition{TopicID: topicID}, Start: kafka.Offset(to), Epoch: m.now.epoch}
		if code := m.table.Reset(s, "g", []sharegroup.ResetTarget{{StartOffset: p}}); code != kafka.ErrNone {
			m.failf("reset: %v", code)
		}
	})
	m.heartbeat(0)
	m.commit()
	for _, l := range []*leader{m.old, m.now} {
		if l != nil {
			m.leave(l)
			l.pledges, l.mail = nil, nil
		}
	}
	for i, j := range m.now.log {
		// a leader may still write the dead letter
		*j = modelRecord{epoch: j.epoch, skipped: i < to, isGuilty: j.isGuilty, wasLast: j.wasLast}
	}
}

func (m *model) leave(l *leader) {
	if q := l.lease.State(); q != nil && l.session != 0 {
		blame := sharepartition.SilentShared
		if l.isSolo || m.mutant == anyCrash {
			blame = sharepartition.SilentSole
		}
		q.ReleaseAll(l.session, limits, m.moment(l).Now, blame)
	}
	if len(l.held) == 1 {
		j := l.log[l.held[0]]
		j.isGuilty = j.isGuilty || j.wasLast
	}
	l.session, l.held, l.isSolo = 0, nil, false
}

func (m *model) send(l *leader) {
	if l.lease.IsDue() {
		m.calls = append(m.calls, message{from: l, lease: l.lease, call: l.lease.Call(m.storingMoment(l))})
	}
}

// take removes a random message from the list, but sometimes leaves a duplicate behind.
func (m *model) take(list *[]message) (x message, ok bool) {
	if len(*list) == 0 {
		return x, false
	}
	i := max(m.IntN(len(*list)), m.IntN(len(*list)))
	if x = (*list)[i]; m.IntN(6) > 0 {
		*list = slices.Delete(*list, i, i+1)
	}
	return x, true
}

func (m *model) serve(x message) {
	q := &wire.StoreQueuesRequestQueue{Group: "g", TopicID: topicID, LeaderEpoch: int32(x.from.epoch), Token: x.call.Token,
		Number: x.call.Number, State: x.call.State}
	m.lastNumber++
	switch isWrite := q.Number != 0; {
	case m.mutant == anyToken && isWrite:
		q.Token = m.lastToken
	case m.mutant == anyNumber && isWrite:
		q.Number = m.lastNumber
	case m.mutant == anyEpoch:
		q.LeaderEpoch = 1000
	}
	m.step(func(s *sharegroup.Step) { x.answer = m.table.Store(s, q, m.Int64()|1) })
	if token := x.answer.Value.Token; token != 0 {
		m.lastToken = token
	}
	m.answers = append(m.answers, x)
}

func (l *leader) endOf(epoch kafka.LeaderEpoch) kafka.Offset {
	if i := slices.IndexFunc(l.log, func(j *modelRecord) bool { return j.epoch > epoch }); i >= 0 {
		return kafka.Offset(i)
	}
	return kafka.Offset(len(l.log))
}

// hear delivers a coordinator response to the leader, unless it is not for the call in flight.
func (m *model) hear(x message) {
	l, answer := x.from, x.answer.Value
	if int(x.answer.After) > m.committed && m.mutant != earlyAnswer {
		m.answers = append(m.answers, x)
		return
	}
	if l.lease != x.lease || !l.lease.IsDue() || l.lease.Call(m.storingMoment(l)).Number != x.call.Number {
		return
	}
	switch code := kafka.ErrorCode(answer.ErrorCode); {
	case code == kafka.ErrFencedStateEpoch:
		m.lease(l)
	case code != kafka.ErrNone:
	case x.call.Number > 0:
		l.lease.Written()
	case len(answer.State) == 0:
		l.lease.ProposeInitPoint(sharepartition.InitPoint{High: kafka.Offset(len(l.log))})
	case sharepartition.IsInitPoint(answer.State):
		m.begin(l, answer.State)
	default:
		s, _ := sharepartition.Decode(answer.State)
		end := l.endOf(s.Epoch)
		if m.mutant == noCut {
			end = math.MaxInt64
		}
		l.ready = max(l.ready, l.lease.Loaded(answer.Token, s, end, m.moment(l)))
	}
}

// begin proposes the start offset for "latest". Records below the high watermark that was first stored are not part
// of the share-partition.
func (m *model) begin(l *leader, stored []byte) {
	a, err := sharepartition.DecodeInitPoint(stored)
	if err != nil {
		m.failf("the arrival: %v", err)
	}
	start := min(int(a.High), len(l.log))
	for _, j := range l.log[:start] {
		j.skipped = j.skipped || !m.wasReset
	}
	if m.mutant == lastArrival {
		start = len(l.log)
	}
	l.lease.Propose(kafka.Offset(start))
}

func (m *model) fetch(l *leader) {
	if l.session == 0 {
		m.sessions++
		if l.session = m.sessions; m.mutant != noJoinCheck {
			l.ready = l.lease.Join()
		}
	}
	q, a := l.lease.State(), sharepartition.FetchLimit{Records: 2, Max: 3, Mode: sharepartition.ModeLastAttempt}
	if q == nil || !l.lease.IsStored(l.ready) || l.isSolo && len(l.held) > 0 {
		return
	}
	q.Expire(m.moment(l).Now, limits, nil)
	end := kafka.Offset(len(l.log))
	if l.isSolo = (len(l.held) == 0 || m.mutant == suspectMixes) &&
		q.NextEligible(sharepartition.ModeSuspect, limits, end).Len() > 0; l.isSolo {
		a.Mode = sharepartition.ModeSuspect
	}
	read := q.NextEligible(a.Mode, limits, end)
	if read.End = end; read.Len() <= 0 {
		return
	}
	taken := q.Acquire(l.session, a, limits, sharepartition.ReadResult{Range: read, Records: []sharepartition.Range{read}})
	q.StartLocks(l.session, taken.Deliveries, limits.Lock)
	for _, d := range taken.Deliveries {
		for o := d.First; o < d.End; o++ {
			if l.held = append(l.held, o); l == m.now && l.log[o].confirmed {
				m.failf("offset %d is delivered after its acknowledgement was confirmed", o)
			}
			l.log[o].wasLast = l.log[o].wasLast || int(d.Count) == limits.Deliveries
			if l == m.now && m.time < l.log[o].pausedTo {
				m.failf("offset %d is delivered at %d, in a pause until %d", o, m.time, l.log[o].pausedTo)
			}
		}
	}
}

func (m *model) acknowledge(l *leader, verdict sharepartition.AckType) {
	if len(l.held) == 0 {
		return
	}
	i := m.IntN(len(l.held))
	o := l.held[i]
	l.held = slices.Delete(l.held, i, i+1)
	p, ok := l.lease.Acknowledge(l.session, []sharepartition.Ack{{First: o, Last: o, Types: []sharepartition.AckType{verdict}}}, limits,
		m.moment(l).Now, sharepartition.Released)
	if !ok {
		m.failf("offset %d is held, and cannot be acknowledged", o)
	}
	l.log[o].accepted = l.log[o].accepted || verdict == sharepartition.Accept
	l.log[o].isGuilty = l.log[o].isGuilty || verdict == sharepartition.Reject || verdict == sharepartition.Release && l.log[o].wasLast
	x := pendingAck{PendingAck: p, job: l.log[o]}
	if verdict == sharepartition.Release {
		x.pausedTo = m.time + limits.Backoff.First
	}
	l.pledges = append(l.pledges, x)
}

func (m *model) post(l *leader) {
	q, arrived := l.lease.State(), l.mail
	if q == nil {
		return
	}
	l.mail = nil
	for _, d := range q.Archiving() {
		if q.FinishArchiving(d.Range, sharepartition.DeadLettered); m.mutant == stateFirst {
			l.mail = append(l.mail, d.Range)
			continue
		}
		arrived = append(arrived, d.Range)
	}
	for _, r := range arrived {
		for _, j := range l.log[r.First:r.End] {
			if j.deadLettered = true; !j.isGuilty && l == m.now {
				m.failf("a job of %v is a dead letter for no fault of its own", r)
			}
		}
	}
}

func (m *model) confirm(l *leader) {
	l.pledges = slices.DeleteFunc(l.pledges, func(p pendingAck) bool {
		kept := l.lease.Progress(&p.PendingAck) == sharepartition.AckCommitted || m.mutant == earlyConfirm && p.job.accepted
		if kept && p.pausedTo > 0 {
			p.job.pausedTo = max(p.job.pausedTo, p.pausedTo)
		}
		p.job.confirmed = p.job.confirmed || kept && p.pausedTo == 0
		return kept
	})
}

// check compares the state that a new leader would load with the actual outcome of each record.
func (m *model) check() {
	x, found := m.replayed().State("g", kafka.TopicIDPartition{TopicID: topicID})
	s, _ := sharepartition.Decode(x.Stored)
	for i, j := range m.now.log {
		at := sharepartition.Range{First: kafka.Offset(i), End: kafka.Offset(i + 1)}
		finished := found && at.First < min(s.Next, m.now.endOf(s.Epoch)) &&
			!slices.ContainsFunc(s.Unfinished, func(d sharepartition.Unfinished) bool { return d.Overlaps(at) })
		if finished && !j.accepted && !j.deadLettered && !j.skipped {
			m.failf("offset %d is finished, and has neither been accepted nor got a dead letter", i)
		}
		if j.confirmed && !finished {
			m.failf("offset %d was confirmed, and is stored as unfinished", i)
		}
	}
}

func (m *model) act() {
	l := m.now
	if m.old != nil && m.IntN(4) == 0 {
		l = m.old
	}
	m.time += kafka.Timestamp(m.IntN(20) / 19)
	switch n := m.IntN(100); {
	case n < 8:
		l.log = append(l.log, &modelRecord{epoch: l.epoch})
	case n < 23:
		m.send(l)
	case n < 40:
		if x, ok := m.take(&m.calls); ok {
			m.serve(x)
		}
	case n < 57:
		if x, ok := m.take(&m.answers); ok {
			m.hear(x)
		}
	case n < 67:
		m.commit()
		m.check()
	case n < 78:
		m.fetch(l)
	case n < 87 && m.isCrashy:
		m.storeAtOnce(l)
		m.fetch(l)
	case n < 90 && m.isCrashy:
		m.leave(l)
	case n < 90:
		m.acknowledge(l, []sharepartition.AckType{sharepartition.Accept, sharepartition.Accept, sharepartition.Release,
			sharepartition.Reject}[m.IntN(4)])
	case n < 94:
		m.post(l)
	case n < 96:
		m.leave(l)
	case n < 98:
		m.failOver()
		m.check()
	case n < 99:
		m.elect()
	default:
		m.reset()
	}
	m.confirm(l)
}

// storeAtOnce stores the leader's state without network faults, and advances time by one tick.
func (m *model) storeAtOnce(l *leader) {
	m.calls, m.answers = nil, nil
	m.time++
	if m.send(l); len(m.calls) > 0 {
		m.serve(m.calls[0])
		m.commit()
		m.hear(m.answers[0])
	}
}

// drain runs without faults, and checks that every record ends up accepted, dead-lettered or skipped.
func (m *model) drain() {
	l := m.now
	for range 30 + 4*len(l.log) {
		m.storeAtOnce(l)
		m.fetch(l)
		m.acknowledge(l, sharepartition.Accept)
		m.post(l)
		m.confirm(l)
	}
	m.check()
	if i := slices.IndexFunc(l.log, func(j *modelRecord) bool { return !j.accepted && !j.deadLettered && !j.skipped }); i >= 0 {
		m.failf("offset %d is never delivered", i)
	}
}

func explore(broken mutant, histories uint64) error {
	for seed := range histories {
		m := newModel(seed, broken)
		for range 100 + m.IntN(400) {
			m.act()
		}
		m.drain()
		m.reset() // a reset when nothing is left to deliver
		if m.drain(); m.fault != nil {
			return fmt.Errorf("history %d: %w", seed, m.fault)
		}
	}
	return nil
}

const histories = 2500

func TestModel_EveryJobIsAccountedFor(t *testing.T) {
	if err := explore(sound, histories); err != nil {
		t.Fatal(err)
	}
}

func TestModel_MutantsAreCaught(t *testing.T) {
	sizetest.Slow(t)
	for _, broken := range []mutant{anyToken, anyNumber, anyEpoch, noJoinCheck, noCut, stateFirst, earlyConfirm, earlyAnswer,
		anyClock, noPauses, anyCrash, suspectMixes, lastArrival} {
		err := explore(broken, histories)
		if t.Logf("%s: %v", broken, err); err == nil {
			t.Errorf("nothing is noticed if %s", broken)
		}
	}
}
