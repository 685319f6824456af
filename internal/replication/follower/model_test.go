package follower_test

// The model walks three replicas at random through writes, elections, forced recoveries, compaction, trims, evictions,
// restarts, restored snapshots, lost ledgers and histories, old metadata, pushes and late responses. The real Decide chooses
// each follower's step, and the real Fetch.Tell what the leader tells. The model demands:
//
//  1. A step removes a committed record only if it saves a copy, or if the record was deleted, evicted, compacted away
//     or given up. Outside the ISR and the ELR, a commit counts once the replica has heard of its leader epoch.
//  2. An in-sync replica has all committed records. One that may be elected keeps them in its log, and reports
//     no loss that it has not had.
//  3. After an Append, the follower has the leader's records, and at the leader's log end also the same value of each key.
//  4. A follower goes offline only if a leader was restored, or is blind and has a poor history. Otherwise it catches up
//     when the faults stop.
//
// Its bounds: every append is durable at once, and a step is atomic. No snapshot from before a forced recovery is restored,
// and a restored follower is not elected before it has caught up. A restore leaves no evidence.
//
// It excuses three flaws of the rules:
//   - After the restore of a leader, a follower may truncate below its SupersedeEnd, and then lacks keys.
//   - A restored follower that is still electable can keep a deleted key, if a crash has moved the leader's high watermark
//     back.
//   - A follower for which endsInsideFirstBatch is true refuses that batch until the leader's log start moves.
//
// Of 1,200,000 seeds, seven fail. Two show the second flaw. In three, an empty follower goes offline after a forced recovery,
// because it has kept the epoch of records that were given up. In two, a follower with old metadata removes records that were
// given up, and that a later forced recovery has brought back.

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/compaction"
)

const (
	keys   = 2
	minISR = 2
	seeds  = 8_000
	events = 150
)

// rules are the functions under test.
type rules struct {
	decide func(follower.Facts, follower.Response) follower.Step
	tell   func(follower.Fetch, compaction.PeerState) (state, records bool)
}

var realRules = rules{
	decide: func(f follower.Facts, r follower.Response) follower.Step { return follower.Decide(&f, &r) },
	tell:   follower.Fetch.Tell,
}

type model struct {
	rules
	rng         *rand.Rand
	replicas    [3]*replica
	leader      *replica
	epoch       kafka.LeaderEpoch
	epochStart  kafka.Offset
	forced      isr.Surrender
	records     []*produced
	lastFork    kafka.LeaderEpoch // It is the last epoch that leadAlone began.
	wasRestored bool              // A leader was.
	mayDiffer   bool              // One of the flaws may have changed the values of keys.
	taken       *[follower.Rewind + 1]int
	trace       *strings.Builder // It is nil unless a failed seed is repeated.
	err         error
}

// event is something that happens to a replica or to the partition. It does nothing where it is not possible.
type event struct {
	name       string
	weight     int
	isOptional bool // Each seed draws half of these. It also draws a factor for each weight.
	happen     func(*model, *replica)
}

var allEvents = []event{
	{"write", 12, false, (*model).write},
	{"fetch", 15, false, (*model).fetch},
	{"catch up", 8, false, (*model).catchUp},
	{"send a fetch", 3, false, (*model).send},
	{"report", 8, false, (*model).report},
	{"expand the ISR", 6, false, (*model).expand},
	{"shrink the ISR", 3, false, (*model).shrink},
	{"get the metadata", 8, false, (*model).learn},
	{"elect", 3, false, (*model).elect},
	{"go away or return", 3, true, func(_ *model, x *replica) { x.isAway = !x.isAway }},
	{"repeat a divergence", 8, true, (*model).repeat},
	{"push", 4, true, (*model).push},
	{"compact", 8, true, (*model).compact},
	{"trim", 2, true, func(m *model, _ *replica) { m.raiseStart(false) }},
	{"evict", 2, true, func(m *model, _ *replica) { m.raiseStart(true) }},
	{"force a recovery", 2, true, (*model).force},
	{"restart", 2, true, (*model).restart},
	{"lose the ledger", 2, true, (*model).loseLedger},
	{"lose the history", 1, true, func(_ *model, x *replica) { x.history, x.hasPoorHistory = x.starts, true }},
	{"take a snapshot", 3, false, func(_ *model, x *replica) { x.backup = new(x.snapshot()) }},
	{"restore a follower", 2, true, (*model).restoreFollower},
	{"restore the leader", 2, true, (*model).restoreLeader},
}

// openings lead to states that a random walk seldom reaches. Half of the seeds begin with one.
var openings = []string{
	// A restored follower meets a leader whose high watermark has gone back.
	"write 0, write 0, catch up 1, take a snapshot 1, write 0, write 0, catch up 1, catch up 2, compact 0, restore a follower 1, " +
		"restart 0, catch up 1",
	// A forced recovery interrupts the copy of a compacted log.
	"take a snapshot 2, write 0, write 0, catch up 1, shrink the ISR 1, write 0, write 0, catch up 2, compact 0, restore a follower 2, " +
		"get the metadata 2, fetch 2, force a recovery 1, catch up 2",
	// An empty log starts above the end of the log that an operator chooses.
	"take a snapshot 1, shrink the ISR 2, write 0, write 0, write 0, catch up 1, evict 0, get the metadata 2, fetch 2, " +
		"restore a follower 1, force a recovery 1, write 1, write 1, write 1, catch up 2, catch up 2",
	// Forced recoveries alternate between two histories, and the second one has emptied a follower of the first.
	"take a snapshot 1, shrink the ISR 2, write 0, write 0, catch up 1, evict 0, restore a follower 1, force a recovery 1, write 1, " +
		"write 1, catch up 2, catch up 2, force a recovery 0, catch up 1, force a recovery 2, catch up 1",
	// An empty log starts above the end of a restored leader's log.
	"take a snapshot 0, shrink the ISR 2, write 0, write 0, catch up 1, evict 0, get the metadata 2, fetch 2, restore the leader 0, " +
		"write 0, write 0, write 0, write 0, catch up 2, catch up 2, elect 2, catch up 0",
	// An operator chooses the replica whose records a restored leader has evicted past.
	"take a snapshot 0, write 0, write 0, catch up 1, catch up 2, catch up 2, restore the leader 0, write 0, write 0, write 0, " +
		"write 0, catch up 1, catch up 1, evict 0, force a recovery 2, catch up 0, elect 0, catch up 2",
}

func (m *model) play(opening string) {
	for word := range strings.SplitSeq(opening, ", ") {
		name, x := word[:len(word)-2], m.replicas[word[len(word)-1]-'0']
		allEvents[slices.IndexFunc(allEvents, func(e event) bool { return e.name == name })].happen(m, x)
		m.note(name, x)
	}
}

func (m *model) run(seed uint64) error {
	m.rng = rand.New(rand.NewPCG(seed, 1))
	for i := range m.replicas {
		m.replicas[i] = &replica{isInISR: true, isCandidate: true}
	}
	m.lead(m.replicas[0])
	if i := m.rng.IntN(2 * len(openings)); i < len(openings) {
		m.play(openings[i])
	}
	var deck []*event
	for i, e := range allEvents {
		if !e.isOptional || m.rng.IntN(2) == 0 {
			deck = append(deck, slices.Repeat([]*event{&allEvents[i]}, e.weight*(1+m.rng.IntN(4)))...)
		}
	}
	for i := 0; i < events && m.err == nil; i++ {
		e, x := deck[m.rng.IntN(len(deck))], m.replicas[m.rng.IntN(len(m.replicas))]
		e.happen(m, x)
		m.note(e.name, x)
	}
	if m.err == nil {
		m.settle()
	}
	return m.err
}

func (m *model) note(what string, x *replica) {
	if m.trace == nil {
		return
	}
	fmt.Fprintf(m.trace, "%-20s %d  leader %d in %d", what, slices.Index(m.replicas[:], x), slices.Index(m.replicas[:], m.leader), m.epoch)
	for _, y := range m.replicas {
		fmt.Fprintf(m.trace, " | [%d,%d) %v high %d ledger %d/%d/%d ISR %t ELR %t", y.start, y.end(), y.starts, y.high,
			y.ledger.Cleaned, y.ledger.SupersedeEnd, y.ledger.Reaped, y.isInISR, y.isInELR)
	}
	m.trace.WriteByte('\n')
}

func (m *model) fail(format string, args ...any) {
	if m.err == nil {
		m.err = fmt.Errorf(format, args...)
	}
}

func (m *model) inSync() (n int) {
	for _, x := range m.replicas {
		if x.isInISR {
			n++
		}
	}
	return n
}

// lead begins a new leader epoch. Followers hear of it with learn.
func (m *model) lead(l *replica) {
	m.leader, m.epoch, m.epochStart = l, m.epoch+1, l.end()
	l.isInISR, l.isInELR, l.isCandidate, l.isOffline, l.isShort, l.epoch = true, false, true, false, false, m.epoch
	l.assign(m.epoch)
	l.blind, l.isFollowing = l.blind.AsLeader(m.epoch), false
	if l.ledger.SupersedeEnd > l.end() {
		l.ledger = l.ledger.AfterLostTail(l.end())
	}
	for _, x := range m.replicas {
		x.reported = kafka.NoOffset
	}
}

// leadAlone lets a replica lead that may lack committed records, and marks those with `lost`.
func (m *model) leadAlone(l *replica, lost func(*produced)) {
	for _, x := range m.replicas {
		x.isInISR, x.isInELR = false, false
	}
	for _, p := range m.records {
		if l.has(p) {
			p.isGivenUp, p.isMissing = false, false
		} else if p.committedIn > 0 {
			lost(p)
		}
	}
	m.lead(l)
	m.lastFork = m.epoch
}

func (m *model) elect(x *replica) {
	if x.isShort || !x.isCandidate || !x.isInISR && (!x.isInELR || m.inSync() > 1) {
		return
	}
	old, wasInISR := m.leader, x.isInISR
	m.lead(x)
	if !wasInISR {
		old.isInISR, old.isInELR = false, true
	}
}

func (m *model) force(x *replica) {
	cut := x.high
	if m.forced != (isr.Surrender{}) {
		cut = min(cut, m.forced.Cut)
	}
	m.leadAlone(x, func(p *produced) { p.isGivenUp = true })
	m.forced = isr.Surrender{Epoch: m.epoch, Cut: cut}
}

func (m *model) learn(x *replica) {
	if x == m.leader {
		return
	}
	x.isElectable, x.isCandidate = x.mayBeElected(), true
	if x.epoch != m.epoch {
		m.follow(x)
	}
}

func (m *model) follow(x *replica) {
	x.epoch, x.rules, x.forced, x.isElectable = m.epoch, isr.NewFollower(m.epoch, x.high), m.forced, x.mayBeElected()
	x.isFollowing = true
	if x.isElectable {
		x.forced = isr.Surrender{}
	}
	x.isOffline = x.isOffline && !x.forced.Covers(x.starts.Latest())
}

// restart is a crash, after which the stored high watermark may be old.
func (m *model) restart(x *replica) {
	x.starts = x.history.CutPrefix(x.start)
	x.high = x.start + kafka.Offset(m.rng.Int64N(int64(x.high-x.start)+1))
	x.origin, x.reapCount, x.blind, x.inFlight, x.divergences = follower.Origin{}, 0, isr.BlindStart(math.MaxInt64), nil, nil
	x.isOffline, x.isCandidate, x.reported = false, false, kafka.NoOffset
	if x == m.leader {
		m.lead(x)
	} else {
		m.follow(x)
	}
}

func (m *model) loseLedger(x *replica) {
	x.ledger = compaction.WorstCaseLedger(x.end())
	m.restart(x)
}

// isCurrent reports whether a snapshot is from after the last forced recovery or restore of a leader.
func (m *model) isCurrent(d *disk) bool { return d.starts.Latest() >= m.lastFork }

func (m *model) restoreFollower(x *replica) {
	if x != m.leader && x.backup != nil && !m.wasRestored && (m.forced.Epoch == 0 || m.isCurrent(x.backup)) {
		x.disk, x.isShort = x.backup.snapshot(), true
		m.restart(x)
	}
}

// restoreLeader is the death of all brokers, after which only the leader's snapshot may lead.
func (m *model) restoreLeader(*replica) {
	if l := m.leader; l.backup != nil && m.isCurrent(l.backup) {
		l.disk, m.wasRestored, m.mayDiffer = l.backup.snapshot(), true, true
		m.restart(l)
		m.leadAlone(l, func(p *produced) { p.isMissing = true })
	}
}

func (m *model) write(*replica) {
	l := m.leader
	base := l.end()
	for range 1 + m.rng.IntN(4)/3 {
		p := &produced{offset: l.end(), epoch: m.epoch, key: m.rng.IntN(keys), isTombstone: m.rng.IntN(3) == 0}
		m.records = append(m.records, p)
		l.append(slot{produced: p, batch: base})
	}
}

func (m *model) report(x *replica) {
	end, hasMatched := x.rules.Progress(x.end())
	if !x.isFollowing || x.isAway || x.epoch != m.epoch || !x.isCandidate || !hasMatched {
		return
	}
	x.reported = end
	l, high := m.leader, m.leader.end()
	for _, y := range m.replicas {
		if y != l && y.isInISR {
			high = min(high, y.reported)
		}
	}
	for ; m.inSync() >= minISR && l.high < high; l.high++ {
		p := l.slots[l.high].produced
		p.committedIn = cmp.Or(p.committedIn, m.epoch)
		m.checkInSync(p)
	}
}

func (m *model) checkInSync(p *produced) {
	for _, x := range m.replicas {
		if x.isInISR && !x.isShort && !m.wasRestored && p.mustSurvive() && !x.has(p) {
			m.fail("an in-sync replica lacks the committed record at offset %d", p.offset)
		}
	}
}

func (m *model) expand(x *replica) {
	l := m.leader
	if x == l || x.reported < max(l.high, m.epochStart) || x.start < l.start {
		return
	}
	x.isInISR, x.isShort = true, false
	for _, p := range m.records {
		m.checkInSync(p)
	}
	for _, y := range m.replicas {
		y.isInELR = false
		if m.inSync() == len(m.replicas) {
			y.blind = isr.BlindSpot{}
		}
	}
}

func (m *model) shrink(x *replica) {
	if x != m.leader && x.isInISR {
		x.isInISR = false
		x.isInELR = m.inSync() < minISR
	}
}

func (m *model) compact(x *replica) {
	isPending := x.isFollowing && x.forced.Covers(x.starts.Latest()) && !x.rules.HasMatched()
	if !isPending && !x.isOffline && x.compact(m.rng.IntN(2) == 0) {
		x.reapCount++
	}
}

// raiseStart trims to any committed offset, or evicts whole batches.
func (m *model) raiseStart(evicts bool) {
	l := m.leader
	to := l.start + kafka.Offset(m.rng.Int64N(int64(l.high-l.start)+1))
	if evicts && to < l.end() {
		to = l.slots[to].batch
	}
	l.raiseStart(to)
	for _, p := range m.records {
		if p.offset < l.start && !p.isMissing {
			p.isEvicted, p.isDeleted = p.isEvicted || evicts, p.isDeleted || !evicts
		}
	}
}

// respond is the leader's part of a fetch.
func (m *model) respond(x *replica) (r response) {
	l := m.leader
	r.Epoch, r.From, r.HighWatermark, r.LogStart, r.Blind = x.epoch, x.end(), l.high, l.start, l.blind
	own, usesHistory := l.epochs().EndOf(x.starts.Latest()), l.blind.Exists() && x.start < r.From
	if usesHistory {
		own.Epoch, own.End = l.history.Floor(x.starts.Latest(), l.end())
		r.IsCompared, r.mayMislead = own.Epoch != kafka.NoLeaderEpoch, l.hasPoorHistory
	}
	at, diverges := isr.Diverges(own, isr.EpochEnd{Epoch: x.starts.Latest(), End: r.From})
	switch {
	case x.epoch != m.epoch:
		r.Code = kafka.ErrFencedLeaderEpoch
		return r
	case r.From < l.start && (!diverges || !usesHistory), !diverges && r.From > l.end():
		r.Code = kafka.ErrOffsetOutOfRange
		return r
	case diverges:
		r.Diverging = &at
		x.divergences = append(x.divergences, r)
		return r
	}
	state := compaction.PeerState{SupersedeEnd: l.ledger.SupersedeEnd, Reaped: l.ledger.Reaped, ReapCount: l.reapCount}
	tellsState, sendsRecords := m.tell(follower.Fetch{IsInISR: x.isInISR, IsInELR: x.isInELR, IsCandidate: x.isCandidate, From: r.From,
		HighWatermark: l.high, Cleaned: l.ledger.Cleaned}, state)
	if x.isShort && r.From >= max(l.high, l.ledger.Cleaned) && r.From < state.Reaped {
		m.mayDiffer = true
	}
	if tellsState {
		r.Told = state
	}
	if sendsRecords {
		m.addRecords(&r)
	}
	return r
}

func (m *model) addRecords(r *response) {
	l := m.leader
	if r.From >= l.end() {
		return
	}
	base, end, isFiller := l.batchAt(r.From)
	r.Records = header(base, end, isFiller)
	for end < l.end() && m.rng.IntN(3) > 0 {
		_, end, _ = l.batchAt(end)
	}
	r.slots = slices.Clone(l.slots[base:end])
}

func (m *model) send(x *replica) {
	if x.isFollowing && !x.isAway && !x.isOffline && x.inFlight == nil {
		x.inFlight = new(m.respond(x))
	}
}

func (m *model) fetch(x *replica) {
	m.send(x)
	if r := x.inFlight; r != nil {
		x.inFlight = nil
		m.apply(x, *r, false)
	}
}

// catchUp gives a follower a quiet moment, in which it may join the ISR.
func (m *model) catchUp(x *replica) {
	m.learn(x)
	for range 8 {
		m.fetch(x)
	}
	m.report(x)
	m.expand(x)
}

func (m *model) repeat(x *replica) {
	if n := len(x.divergences); n > 0 {
		m.apply(x, x.divergences[max(0, n-1-m.rng.IntN(2))], false)
	}
}

// push does not compare epochs. The leader takes the follower's log end for granted.
func (m *model) push(x *replica) {
	l := m.leader
	if x == l || !x.isInISR || x.isShort || x.end() < max(l.start, l.ledger.SupersedeEnd) || x.end() > l.end() || x.start < l.start {
		return
	}
	r := response{Response: follower.Response{IsPushed: true, Epoch: m.epoch, From: x.end(), HighWatermark: l.high}}
	m.addRecords(&r)
	m.apply(x, r, false)
}

// apply carries a step out as package partition does, and checks it.
func (m *model) apply(x *replica, r response, hasRewound bool) {
	f := follower.Facts{IsFollowing: x.isFollowing, Epoch: x.epoch, IsElectable: x.isElectable,
		Forced: x.forced, HasMatched: x.rules.HasMatched(), HasRewound: hasRewound, Log: x.epochs(), LastEpoch: x.starts.Latest(),
		Start: x.start, End: x.end(), HighWatermark: x.high, Origin: x.origin,
		Cleaned: x.ledger.Cleaned, SupersedeEnd: x.ledger.SupersedeEnd, Reaped: x.ledger.Reaped}
	if x.isOffline {
		f.Failure = errors.New("offline")
	}
	step, before := m.decide(f, r.Response), x.snapshot()
	m.taken[step.Action]++
	if step.Origin != (follower.Origin{}) {
		x.origin = step.Origin
	}
	switch step.Action {
	case follower.Ignore, follower.Refuse:
		return
	case follower.ReportLoss:
		if x.mayBeElected() && !x.isShort {
			m.fail("a replica that has every committed record reports a loss")
		}
		if m.rng.IntN(2) == 0 {
			x.isInISR, x.isInELR = false, false
		}
	case follower.GoOffline:
		x.isOffline = true
		if !m.wasRestored && !r.mayMislead {
			m.fail("a follower goes offline: %v", step.Err)
		}
	case follower.Append:
		m.append(x, r, step)
	case follower.Truncate, follower.SetAside:
		x.truncate(step.To)
	case follower.Surrender, follower.Reopen, follower.Rewind:
		x.surrender(step.To)
	case follower.Recopy:
		x.giveUp(x.start)
	case follower.Restart:
		x.restartAt(step.To)
		x.rules.Restarted(step.To)
	}
	if x.end() < before.end() {
		x.rules.Surrendered(x.end())
	}
	x.high = x.rules.HighWatermark()
	m.checkRemoved(x, before, step)
	if step.Action == follower.Rewind {
		r.From = x.end()
		m.apply(x, r, true)
	}
}

func (m *model) append(x *replica, r response, step follower.Step) {
	x.ledger = x.ledger.Inherit(step.SupersedeEnd, step.Reaped)
	slots := r.slots
	if len(slots) > 0 && step.Clips {
		slots = slots[r.From-slots[0].offset:]
	}
	if len(slots) > 0 && slots[0].offset != r.From {
		return // The batch does not begin at the log end.
	}
	for at := x.start; at < min(step.To, x.end()); at++ {
		x.hasPoorHistory = x.hasPoorHistory || at >= m.leader.end() || x.slots[at].produced != m.leader.slots[at].produced
	}
	x.raiseStart(step.To)
	for _, s := range slots {
		s.batch = max(s.batch, r.From)
		x.append(s)
	}
	x.rules.Matched(x.end(), r.HighWatermark)
	x.raiseStart(step.To)
	if !r.IsPushed {
		x.blind = x.blind.AfterFetch(r.Blind, x.end() >= r.HighWatermark)
	}
	l := m.leader
	if r.Epoch != m.epoch {
		return
	}
	from := max(x.start, l.start)
	for at := from; at < x.end(); at++ {
		if !l.has(x.slots[at].produced) {
			m.fail("a follower has matched with a record at offset %d that the leader lacks", at)
		}
	}
	if x.end() == l.end() && !m.mayDiffer && x.values(from) != l.values(from) {
		m.fail("a follower at the leader's log end has other values")
	}
}

func (m *model) checkRemoved(x *replica, before disk, step follower.Step) {
	savesCopy := step.Action == follower.SetAside || step.Action == follower.Surrender || step.Action == follower.Recopy
	for _, s := range before.slots[before.start:] {
		switch {
		case x.has(s.produced) || s.isCompacted || !s.mustSurvive():
		case x.epoch < s.committedIn && !x.mayBeElected(): // A later leader has committed it without this replica.
		case !savesCopy:
			m.fail("action %d removes the committed record at offset %d without a copy", step.Action, s.offset)
		case x.mayBeElected() && !s.isMissing:
			m.fail("action %d removes the committed record at offset %d from a replica that may be elected", step.Action, s.offset)
		}
	}
}

// settle stops the faults, and demands that the followers catch up.
func (m *model) settle() {
	m.write(nil)
	for _, x := range m.replicas {
		x.isAway = false
		for round := 0; x != m.leader && m.err == nil && x.reported != m.leader.end(); round++ {
			if round > 4*events {
				if !m.wasRestored && !x.isOffline && !m.endsInsideFirstBatch(x) {
					m.fail("a follower does not catch up")
				}
				break
			}
			m.learn(x)
			m.fetch(x)
			m.report(x)
			m.note("settle", x)
		}
	}
}

// endsInsideFirstBatch reports whether a follower has records, and ends where a trim has split a batch of the leader.
func (m *model) endsInsideFirstBatch(x *replica) bool {
	l := m.leader
	return x.start < x.end() && x.end() == l.start && l.slots[l.start].batch < l.start
}

// search returns the first seed that violates a demand.
func search(r rules, taken *[follower.Rewind + 1]int) (seed uint64, err error) {
	for seed := range uint64(seeds) {
		if err := (&model{rules: r, taken: taken}).run(seed); err != nil {
			return seed, err
		}
	}
	return 0, nil
}

func TestModel_LosesNoCommittedRecord(t *testing.T) {
	var taken [follower.Rewind + 1]int
	if seed, err := search(realRules, &taken); err != nil {
		m := &model{rules: realRules, taken: &taken, trace: &strings.Builder{}}
		t.Fatalf("seed %d: %v\n%s", seed, m.run(seed), m.trace)
	}
	t.Logf("steps by action: %v", taken)
	if action := slices.Index(taken[:], 0); action >= 0 {
		t.Errorf("no follower has taken action %d", action)
	}
}

// misled is the real rule with wrong facts.
func misled(edit func(*follower.Facts, *follower.Response)) rules {
	return rules{tell: realRules.tell, decide: func(f follower.Facts, r follower.Response) follower.Step {
		edit(&f, &r)
		return follower.Decide(&f, &r)
	}}
}

// replaced is the real rule with one action in the place of another.
func replaced(action, by follower.Action) rules {
	return rules{tell: realRules.tell, decide: func(f follower.Facts, r follower.Response) follower.Step {
		step := follower.Decide(&f, &r)
		if step.Action == action {
			step.Action = by
		}
		return step
	}}
}

// misledLeader is the leader's real rule with wrong facts.
func misledLeader(edit func(*follower.Fetch)) rules {
	return rules{decide: realRules.decide, tell: func(x follower.Fetch, own compaction.PeerState) (bool, bool) {
		edit(&x)
		return x.Tell(own)
	}}
}

func TestModel_RefutesMutants(t *testing.T) {
	type (
		facts  = follower.Facts
		answer = follower.Response
	)
	for name, mutant := range map[string]rules{
		"a late divergence truncates":              misled(func(f *facts, r *answer) { f.HasMatched = f.HasMatched && r.Diverging == nil }),
		"a push needs no match":                    misled(func(f *facts, r *answer) { f.HasMatched = f.HasMatched || r.IsPushed }),
		"the high watermark is no limit":           misled(func(f *facts, r *answer) { f.HighWatermark, r.Blind = 0, isr.BlindSpot{} }),
		"a forced recovery allows nothing":         misled(func(f *facts, _ *answer) { f.Forced = isr.Surrender{} }),
		"no empty log is reopened":                 misled(func(f *facts, _ *answer) { f.HasRewound = true }),
		"a log with an epoch is not reopened":      misled(func(f *facts, _ *answer) { f.HasRewound = f.HasRewound || f.LastEpoch >= 0 }),
		"missed tombstones do not matter":          misled(func(f *facts, r *answer) { f.Origin.Source = r.Told.Source(r.Epoch) }),
		"a ledger never predates a recovery":       misled(func(f *facts, _ *answer) { f.Origin.LedgerEpoch = f.Epoch }),
		"an electable replica empties its log":     replaced(follower.ReportLoss, follower.Recopy),
		"what a blind leader lacks is not saved":   replaced(follower.SetAside, follower.Truncate),
		"a leader without history is trusted":      misled(func(_ *facts, r *answer) { r.IsCompared = true }),
		"a leader with history is not trusted":     misled(func(_ *facts, r *answer) { r.IsCompared = false }),
		"a log below the leader's start stays":     replaced(follower.Restart, follower.Refuse),
		"no log is rewound":                        replaced(follower.Rewind, follower.Refuse),
		"the leader tells the ELR to copy anew":    misledLeader(func(x *follower.Fetch) { x.IsInELR = false }),
		"the leader does not wait after a restart": misledLeader(func(x *follower.Fetch) { x.IsInISR = x.IsInISR && x.IsCandidate }),
		"the leader trusts a low high watermark":   misledLeader(func(x *follower.Fetch) { x.Cleaned = 0 }),
	} {
		seed, err := search(mutant, new([follower.Rewind + 1]int))
		if err == nil {
			t.Errorf("mutant %q was not refuted", name)
		} else {
			t.Logf("mutant %q, refuted by seed %d: %v", name, seed, err)
		}
	}
}
