package partition_test

// This file has the events of the search. search_test.go says how they are written.

import (
	"cmp"
	"errors"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// event is one word of a sequence, such as "trim:2+" or "kill:A@17".
type event struct {
	text      string
	kind      *eventKind
	arg       string
	point     int  // point is the file operation at which a broker crashes, or -1.
	catchesUp bool // All live followers catch up afterwards.
}

// eventKind says when an event can happen, and what it does. `m` is the broker that the event names, if any.
type eventKind struct {
	isFailure bool
	may       func(x *execution, m *member, arg string) bool
	do        func(x *execution, m *member, arg string)
}

func always(*execution, *member, string) bool       { return true }
func isUp(_ *execution, m *member, _ string) bool   { return m == nil || !m.down }
func isLive(_ *execution, m *member, _ string) bool { return m.isLive() }
func isLed(x *execution, _ *member, _ string) bool  { return x.leader() != nil }
func isNew(x *execution, _ *member, _ string) bool  { return x.built == 0 }

func canFetch(_ *execution, m *member, _ string) bool { return m.canFetch() }

func isWritable(x *execution, _ *member, _ string) bool {
	return x.leader() != nil && len(x.state.ISR) >= x.state.MinISR
}

// on makes an event of a method that takes the broker.
func on(method func(*execution, *member)) func(*execution, *member, string) {
	return func(x *execution, m *member, _ string) { method(x, m) }
}

// onEach is like on, but an event without a broker happens at all that are up.
func onEach(method func(*execution, *member)) func(*execution, *member, string) {
	return func(x *execution, named *member, _ string) {
		for _, m := range x.members {
			if !m.down && (named == nil || m == named) {
				method(x, m)
			}
		}
	}
}

func just(do func(*execution)) func(*execution, *member, string) {
	return func(x *execution, _ *member, _ string) { do(x) }
}

func offsetIn(arg string) kafka.Offset {
	n, _ := strconv.Atoi(arg)
	return kafka.Offset(n)
}

var eventKinds = map[string]*eventKind{
	// Settings, which come before the first record.
	"min-isr-1": {may: isNew, do: just(func(x *execution) { x.state.MinISR = 1; x.commit(x.state.ISR, kafka.NoBroker) })},
	"txn-v1":    {may: isNew, do: just(func(x *execution) { x.client('t').txn.Version = 1 })},
	// The broker itself writes the transactions' batches.
	"internal": {may: isNew, do: just(func(x *execution) { x.client('t').isInternal, x.client('t').txn.Version = true, 1 })},
	// Records are so large that checkpoints store the producer state.
	"padded": {may: isNew, do: just(func(x *execution) { x.padding = 64 << 10 })},
	// Records are so large that followers write them past the page cache.
	"large": {may: isNew, do: just(func(x *execution) { x.padding = 256 << 10 })},

	// Clients. "send:pp" is a batch of two records from p. p and q are idempotent, t is transactional, and n has no producer id.
	"send": {may: (*execution).maySend, do: func(x *execution, _ *member, arg string) { x.send(x.client(arg[0]), len(arg), false) }},
	"tombstone": {
		may: func(x *execution, _ *member, _ string) bool { return x.tiering == nil && x.maySend(nil, "n") },
		do:  just(func(x *execution) { x.enableCompaction(); x.send(x.client('n'), 1, true) })},
	// A write reaches a broker that has not heard of the end of its leadership.
	"misdirect": {
		may: func(x *execution, m *member, _ string) bool {
			return m.leads() && m != x.leader() && m.Log().End() < recordsMax
		},
		do: on(func(x *execution, m *member) { x.sendOnce(m, x.build(x.client('n'), 1, false)) })},
	"commit": {
		may: func(x *execution, _ *member, _ string) bool { return x.mayEndTxn() && x.client('t').unanswered() == 0 },
		do:  just(func(x *execution) { x.endTxn(true) })},
	"abort": {
		may: func(x *execution, _ *member, _ string) bool { return x.mayEndTxn() },
		do:  just(func(x *execution) { x.endTxn(false) })},
	"resend": {may: isWritable, do: just((*execution).resendAll)},
	// The producer repeats its last batch, even if it has stopped.
	"retry": {may: isWritable, do: func(x *execution, _ *member, arg string) {
		c := x.client(arg[0])
		x.submit(x.leader(), c, c.batches[len(c.batches)-1])
	}},
	// A mirror is promoted, and its leader pads the log with a filler of two offsets.
	"filler": {
		may: func(x *execution, _ *member, _ string) bool { return x.maySend(nil, "nn") },
		do:  just(func(x *execution) { x.firstOwn = x.leader().Log().End() + 2; x.commit(x.state.ISR, x.state.Leader) })},

	// Replication.
	"sync":  {may: isLed, do: just((*execution).catchUpAll)},
	"fetch": {may: canFetch, do: on((*execution).follow)},
	"copy":  {may: canFetch, do: on(func(x *execution, m *member) { x.copy(m); x.report(m) })}, // The follower does not flush.
	// The response to a fetch, or the report after one, stays under way until "deliver".
	"late-response": {may: canFetch, do: on(func(x *execution, m *member) { x.hold(x.ask(m)) })},
	"late-report":   {may: canFetch, do: on(func(x *execution, m *member) { x.copy(m); m.flush(); x.hold(x.progress(m)) })},
	"deliver": {
		may: func(x *execution, _ *member, _ string) bool { return len(x.inFlight) > 0 },
		do:  just(func(x *execution) { x.deliver(func(message) bool { return true }) })},
	// From now on, leaders push their batches where they can.
	"push": {
		may: func(x *execution, _ *member, _ string) bool {
			return !x.pushes && x.leader() != nil && !x.settings.Compact
		},
		do: just(func(x *execution) { x.pushes = true; x.catchUpAll() })},

	// The controller.
	"elect": {
		may: func(x *execution, m *member, _ string) bool {
			return m.isLive() && x.isInISR(m) && m.id != x.state.Leader
		},
		do: on(func(x *execution, m *member) { x.commit(x.state.ISR, m.id) })},
	"lag":   {may: isLed, do: just((*execution).lag)},
	"alter": {may: (*execution).hasProposal, do: onEach((*execution).alterISR)},
	// The broker gets no more metadata, and goes on by what it has.
	"deafen": {
		may: func(_ *execution, m *member, _ string) bool { return m.isLive() && !m.deaf },
		do:  on(func(_ *execution, m *member) { m.deaf = true })},

	// Deletion and upkeep.
	"trim":  {may: (*execution).mayTrim, do: func(x *execution, _ *member, arg string) { x.trim(offsetIn(arg)) }},
	"evict": {may: (*execution).mayEvict, do: func(x *execution, _ *member, arg string) { x.evict(offsetIn(arg)) }},
	"retain": {
		may: func(x *execution, _ *member, _ string) bool { return x.leader() != nil && x.built > 0 },
		do:  just((*execution).retain)},
	"roll": {may: isUp, do: onEach(func(x *execution, m *member) { x.must(m.Log().Roll()); m.noteFiles("roll") })},
	// The segments below the log start are dropped. "checkpoint" also makes a checkpoint afterwards.
	"drop":       {may: isUp, do: onEach((*execution).drop)},
	"checkpoint": {may: isUp, do: onEach(func(x *execution, m *member) { x.drop(m); m.dir.Upkeep(true); m.noteFiles("checkpoint") })},
	"compact":    {may: (*execution).mayCompact, do: onEach((*execution).compact)},
	// All compact until the tombstones are gone.
	"reap":   {may: (*execution).mayCompact, do: just((*execution).reap)},
	"expire": {may: (*execution).mayExpire, do: onEach((*execution).expire)},

	// Brokers. "kill" and "power" may name a file operation, see crashAt.
	"restart": {may: isLive, do: on(func(x *execution, m *member) { x.restart(m, func() {}) })},
	"start":   {may: func(_ *execution, m *member, _ string) bool { return !m.isLive() || m.deaf }, do: on((*execution).start)},
	"snapshot": {may: always, do: on(func(x *execution, m *member) {
		m.snapshot = snapshot{copyOf(m.ground.Disk), m.matchedIn, x.tier}
		m.noteFiles("snapshot")
	})},
	"kill":  {isFailure: true, may: isUp, do: on(func(x *execution, m *member) { x.crash(m, "kill", m.ground.Disk.Kill()) })},
	"power": {isFailure: true, may: isUp, do: on(func(x *execution, m *member) { x.crash(m, "power", withoutPower(m)) })},
	// The controller fences the broker, which does not hear of it.
	"stall": {isFailure: true, may: isLive, do: on(func(x *execution, m *member) { m.deaf, m.fenced = true, true; x.fence(m) })},
	// All brokers lose power, and the named one stays in the ISR.
	"blackout": {isFailure: true, may: func(x *execution, m *member, _ string) bool { return x.isInISR(m) }, do: on((*execution).blackout)},
	// The broker starts with an empty disk.
	"wipe": {isFailure: true, may: (*execution).mayWipe, do: on(func(x *execution, m *member) { x.wipe(m); x.start(m) })},
	// The broker starts on its last snapshot, or on the disk with which it began.
	"restore": {isFailure: true, may: (*execution).mayRestore, do: on((*execution).restore)},
	// The other brokers stop, and an operator forces this one to lead.
	"force": {isFailure: true, may: func(x *execution, m *member, _ string) bool { return !x.isElectable(m) }, do: on((*execution).force)},
	// The broker restarts, and its file of leader epochs is gone.
	"lose-epochs": {isFailure: true, may: isLive, do: on((*execution).loseEpochs)},
	// The broker restarts, and skips its corrupt first batch. The bytes are repaired at once, but the producer table lacks the
	// batch until the next "drop" or "checkpoint".
	"hide": {isFailure: true, may: (*execution).mayHide, do: on((*execution).hide)},
	// Only the reserve of the disk is free.
	"fill": {isFailure: true, may: isUp, do: onEach(func(x *execution, m *member) { x.fill(m, true) })},
}

// isWellFormed matches the events with their arguments.
var isWellFormed = regexp.MustCompile(
	`^((send|retry):(p+|q+|t+|n+)|(trim|evict):\d|(kill|power):[ABC]@\d*|[a-z1-]+(:[ABC])?)\+?$`).MatchString

// parseEvent returns an event without a kind if the word is none.
func parseEvent(text string) event {
	e := event{text: text, point: -1}
	rest, catchesUp := strings.CutSuffix(text, "+")
	rest, point, hasPoint := strings.Cut(rest, "@")
	name, arg, _ := strings.Cut(rest, ":")
	e.arg, e.catchesUp = arg, catchesUp
	if isWellFormed(text) {
		e.kind = eventKinds[name]
	}
	if hasPoint {
		e.point = int(offsetIn(point))
	}
	return e
}

func (x *execution) memberIn(e event) *member {
	if len(e.arg) == 1 && 'A' <= e.arg[0] && e.arg[0] <= 'C' {
		return x.members[e.arg[0]-'A']
	}
	return nil
}

func (x *execution) may(e event) bool { return e.point >= 0 || e.kind.may(x, x.memberIn(e), e.arg) }

func (x *execution) do(e event) {
	if e.kind.isFailure {
		x.failures++
	}
	if e.point >= 0 {
		x.crashAt(x.memberIn(e), e)
	} else {
		e.kind.do(x, x.memberIn(e), e.arg)
	}
	for _, m := range x.members {
		if m.leads() {
			m.flush()
		}
	}
	x.observe()
	if e.catchesUp {
		x.catchUpAll()
	}
}

// recordsMax is the highest log end that writes may reach.
const recordsMax = 6

func (x *execution) maySend(_ *member, arg string) bool {
	c := x.client(arg[0])
	return isWritable(x, nil, "") && c.marker == nil && !c.isGone && c.unanswered() < retriedMax &&
		int(x.leader().Log().End())+len(arg) <= recordsMax
}

func (x *execution) mayEndTxn() bool {
	c := x.client('t')
	return isWritable(x, nil, "") && len(c.batches) > 0 && c.marker == nil && !c.isGone
}

func (x *execution) resendAll() {
	for _, c := range x.clients {
		if c.id != kafka.NoProducerID {
			x.resend(c)
		}
	}
}

func (x *execution) hold(late message, ok bool) {
	if ok {
		x.inFlight = append(x.inFlight, late)
	}
}

// lag lets so much time pass that leaders propose to remove the followers that are behind.
func (x *execution) lag() {
	x.clock.Jump(lagMax + time.Second)
	for _, m := range x.members {
		if m.down {
			continue
		}
		m.Tick(x.clock.Now())
		if p, ok := m.ISRProposal(); ok && x.mutant.name == believesProposal {
			t := x.leadership(meta.Partition{PartitionRecord: &x.state})
			t.Epoch, t.ISR = p.LeaderEpoch, idsOf(p.ISR)
			m.Lead(t)
		}
	}
}

func (x *execution) hasProposal(*member, string) bool {
	for _, m := range x.members {
		if _, ok := m.ISRProposal(); ok && !m.down {
			return true
		}
	}
	return false
}

func (x *execution) now() kafka.Timestamp { return kafka.Timestamp(x.clock.Now().UnixMilli()) }

func (x *execution) mayTrim(_ *member, arg string) bool {
	m := x.leader()
	return m != nil && m.Offsets().LogStart < offsetIn(arg) && offsetIn(arg) <= m.Offsets().HighWatermark
}

// trim is DeleteRecords, which an open transaction holds back.
func (x *execution) trim(before kafka.Offset) {
	m := x.leader()
	switch _, code := m.Trim(before, permit.Released{}); {
	case code == kafka.ErrNone:
		x.noteDeleted(before)
		x.raiseTierStart(m)
	case code != kafka.ErrRequestTimedOut || before <= m.Offsets().LastStable:
		x.found(refused, "%s refuses a trim to %d with %v", m.name, before, code)
	}
}

// raiseTierStart commits the log start that the leader of a tiered partition asks for.
func (x *execution) raiseTierStart(m *member) {
	if raise, ok := m.Tiered().TakeRaise(false); ok {
		x.noteDeleted(raise.Start)
		x.setTier(raise.Start, raise.Start)
		_, err := m.Tiered().ApplyStart()
		x.must(err)
	}
}

func (x *execution) setTier(start, evictable kafka.Offset) {
	x.tier = partition.Tier{Exists: true, Start: max(x.tier.Start, start), Evictable: max(x.tier.Evictable, evictable)}
	x.tiering = &meta.Tier{ID: topicID, Start: x.tier.Start, Evictable: x.tier.Evictable}
	x.evicted = append(x.evicted, below(x.committed, x.tier.Evictable)[len(x.evicted):]...)
	for _, m := range x.members {
		if !m.down {
			m.subscriber.Changed(partition.Altered) // A broker tells the fetch sessions of new metadata.
		}
	}
}

// mayEvict allows the end of any decided batch. The first eviction switches tiering on, which a trim must not overlap with.
func (x *execution) mayEvict(_ *member, arg string) bool {
	m, to := x.leader(), offsetIn(arg)
	if m == nil || x.settings.Compact || x.tiering == nil && m.Log().Start() < x.deletedBelow {
		return false
	}
	return m.Log().Start() < to && to <= m.Offsets().LastStable && endOf(below(x.committed, to)) == to
}

func (x *execution) evict(below kafka.Offset) {
	m := x.leader()
	x.setTier(m.Offsets().LogStart, below)
	x.manifest = &meta.Manifest{Epoch: x.state.LeaderEpoch}
	x.must(m.Tiered().EvictBelow(below))
}

// retain lets the leader's retention delete all that it may.
func (x *execution) retain() {
	m := x.leader()
	x.must(m.Log().Roll())
	confirmed, err := permit.Confirm(x.now(), 0, 0)
	x.must(err)
	done, err := m.Expire(confirmed, m.Log().End(), permit.Released{})
	x.must(err)
	if n := len(done.Deleted); n > 0 {
		x.noteDeleted(done.Deleted[n-1].End)
	}
	x.raiseTierStart(m)
	m.noteFiles("roll")
}

func (x *execution) drop(m *member) {
	_, err := m.Maintain(x.now())
	x.must(err)
}

func (x *execution) mayCompact(m *member, _ string) bool {
	return x.tiering == nil && x.built > 0 && isUp(x, m, "")
}

func (x *execution) enableCompaction() {
	x.settings.Compact = true
	for _, m := range x.members {
		if !m.down {
			m.SetConfig(new(x.settings))
		}
	}
}

// compact runs one round of the log cleaner, which waits for no replica outside the ISR.
func (x *execution) compact(m *member) {
	x.enableCompaction()
	x.must(m.CloseSegment(m.Log().Writes()))
	m.flush()
	m.dir.Upkeep(true)
	round, err := compactionsvc.Begin(m.Partition, compactionsvc.Job{Rand: m.ground.Rand, Now: x.now,
		Settings:      config.Cleaner{KeyMemory: compaction.KeyBytes * 60, ReadBytes: 16 << 10},
		Confirm:       func(at kafka.Timestamp) (permit.Confirmed, error) { return permit.Confirm(at, 0, 0) },
		WritableBytes: func() (int64, error) { return 1 << 30, nil }, Throttle: func(int) error { return nil }})
	for isDone := round == nil; !isDone && err == nil; {
		isDone, err = round.Step()
	}
	isHeldBack := errors.Is(err, compactionsvc.ErrOpenTransaction) || errors.Is(err, partition.ErrNoRole) ||
		errors.Is(err, partition.ErrRecoveryPending) || isDiverged(err)
	if !isHeldBack {
		x.must(err)
	}
	x.clock.Jump(time.Millisecond)
	m.noteFiles("compact")
}

func (x *execution) reap() {
	for range 4 {
		x.catchUpAll()
		onEach((*execution).compact)(x, nil, "")
	}
}

// mayExpire holds when no producer has a batch to repeat, because producers give up long before brokers forget them.
func (x *execution) mayExpire(m *member, _ string) bool {
	for _, c := range x.clients {
		if c.id != kafka.NoProducerID && c.unanswered() > 0 {
			return false
		}
	}
	return x.built > 0 && isUp(x, m, "")
}

func (x *execution) expire(m *member) {
	m.ExpireProducers(x.now(), 0)
	for _, c := range x.clients {
		c.hasExpired = true
		if c.txn == nil {
			c.batches = nil
		}
	}
}

// restart shuts a broker down cleanly, and starts it again.
func (x *execution) restart(m *member, meanwhile func()) {
	wasBlind := x.shutDown(m)
	x.fence(m)
	meanwhile()
	x.open(m, wasBlind)
	x.start(m)
	m.noteFiles("restart")
}

func (x *execution) loseEpochs(m *member) {
	x.hasLostEpochs = true
	x.restart(m, func() {
		x.must(m.ground.FS.RemoveAll(path.Join(m.Log().Dir(), logfile.NameEpochs)))
		x.must(m.ground.FS.SyncDir(m.Log().Dir()))
	})
}

// mayHide holds while the log has all its batches, so that a start can do without the stored producer tables.
func (x *execution) mayHide(m *member, _ string) bool {
	return m.isLive() && m.Log().Start() == 0 && m.Log().End() > 0 && !x.settings.Compact
}

func (x *execution) hide(m *member) {
	x.must(m.Log().Roll())
	var segment string
	x.restart(m, func() { segment = m.hideFirstBatch() })
	x.must(m.ground.Disk.FlipBit(segment, magicAt))
	m.noteFiles("hide")
}

func withoutPower(m *member) *vfs.Mem {
	return m.ground.Disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})
}

func (x *execution) crash(m *member, how string, disk *vfs.Mem) {
	m.noteFiles(how)
	x.stop(m, disk)
	x.fence(m)
}

// crashAt starts a broker if it is down, and lets it catch up, drop segments and make a checkpoint. It crashes after e.point
// file operations, or at the end. At odd points, a power cut keeps a random part of what was not synced.
func (x *execution) crashAt(m *member, e event) {
	x.start(m)
	m.flush()
	x.observe()
	disk := m.ground.Disk
	disk.CrashAfter(e.point)
	for round := 0; round < 5 && !disk.Crashed(); round++ {
		x.copy(m)
		_ = m.gate.flush() // It fails at the crash. Any other failure makes the replica stay behind, which is a finding.
	}
	if !disk.Crashed() {
		_, _ = m.Maintain(x.now())
		m.dir.Upkeep(!disk.Crashed())
	}
	x.hasOutlived = !disk.Crashed()
	switch {
	case strings.HasPrefix(e.text, "kill"):
		x.crash(m, e.text, disk.Kill())
	case e.point%2 == 0:
		x.crash(m, e.text, withoutPower(m))
	default:
		x.crash(m, e.text, disk.Crash(uint64(e.point)))
	}
}

func (x *execution) blackout(last *member) {
	for _, m := range x.members {
		if !m.down {
			m.noteFiles("power")
			x.stop(m, withoutPower(m))
		}
	}
	for _, m := range x.members {
		if m != last {
			x.fence(m)
		}
	}
}

// mayWipe holds while another replica is known to have all committed records. Otherwise two have already failed, or
// min.insync.replicas is 1.
func (x *execution) mayWipe(m *member, _ string) bool {
	return slices.ContainsFunc(x.members, func(other *member) bool { return other != m && x.isElectable(other) && !other.isShort })
}

func (x *execution) wipe(m *member) {
	x.stop(m, copyOf(newDisks()[m.id-1]))
	m.files, m.isShort = "", false
	x.forget(m)
}

func (x *execution) mayRestore(m *member, _ string) bool {
	return x.built > 0 && x.mayWipe(m, "")
}

// restore goes unnoticed, which is the worst case. But the tier's offsets are metadata, and the other voters recognise a directory
// that lacks metadata which it has had.
func (x *execution) restore(m *member) {
	m.noteFiles("restore")
	m.isShort, m.matchedIn = true, m.snapshot.matchedIn
	x.stop(m, copyOf(cmp.Or(m.snapshot.disk, newDisks()[m.id-1])))
	if m.snapshot.tier == x.tier {
		x.fence(m)
	} else {
		x.forget(m)
	}
	x.start(m)
}

func (x *execution) force(chosen *member) {
	for _, m := range x.members {
		if m != chosen && !m.down {
			x.shutDown(m)
		}
	}
	x.commit(x.state.ISR, kafka.NoBroker)
	x.start(chosen)
	holding, err := chosen.Holding()
	x.must(err)
	forced := &meta.ForcedRecovery{LeaderEpoch: x.state.LeaderEpoch + 1, Cut: min(holding.HighWatermark, holding.End)}
	if x.state.Forced != nil {
		forced.Cut = min(forced.Cut, x.state.Forced.Cut)
	}
	x.state.Forced, x.state.ISR, x.state.ELR = forced, nil, nil
	x.commit([]kafka.BrokerID{chosen.id}, chosen.id)
}

func (x *execution) fill(m *member, isFull bool) {
	m.disk.sixteenths = 16
	if isFull {
		m.disk.sixteenths = 13
	}
	x.fullFollowers.Set(m.id, isFull)
}

// noteFiles remembers something that was done to the files, so that the search tells the states before and after it apart.
func (m *member) noteFiles(what string) {
	if note := what + rangeOf(m.Log()); !strings.HasSuffix(m.files, note) {
		m.files += note
	}
}

func rangeOf(l *log.Log) string {
	return "[" + strconv.Itoa(int(l.Start())) + "," + strconv.Itoa(int(l.End())) + ")"
}
