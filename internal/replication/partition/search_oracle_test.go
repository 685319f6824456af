package partition_test

// This file has what the search knows to be true, and the checks against it.

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
	"holdfast/internal/storage/producer"
)

// finding ends an execution.
type finding struct{ kind, text string }

// The kinds of finding.
const (
	loss      = "loss"      // A committed record is missing, or an acknowledged one was never committed.
	wrong     = "wrong"     // A replica has or serves other records than the committed ones.
	duplicate = "duplicate" // A retry is stored a second time.
	refused   = "refused"   // A correct request is refused.
	derived   = "derived"   // A replica's producers, transactions, epochs or indexes do not fit the committed records.
	offline   = "offline"   // A replica is offline, although its leader lacks nothing.
	stuck     = "stuck"     // A replica does not catch up, or a transaction does not end.
	reserve   = "reserve"   // A full disk takes an ordinary record.
	waiting   = "waiting"   // A reader is not told of a change, or cannot wait for one.
	failed    = "failed"    // An operation returns an error, or panics.
)

func (x *execution) found(kind, format string, args ...any) {
	panic(finding{kind, fmt.Sprintf(format, args...)})
}

func (x *execution) Helper()                           {}
func (x *execution) Cleanup(func())                    {}
func (x *execution) Errorf(format string, args ...any) { x.found(failed, format, args...) }
func (x *execution) Fatalf(format string, args ...any) { x.found(failed, format, args...) }
func (x *execution) Fatal(args ...any)                 { x.found(failed, "%s", fmt.Sprint(args...)) }

func isDiverged(err error) bool {
	_, ok := errors.AsType[*follower.DivergedError](err)
	return ok
}

// The records have timestamps out of order, from firstTime up to firstTime+times.
const firstTime, times = 1000, 7

// stored is a batch that a leader has appended.
type stored struct {
	record.Header
	data    []byte
	records []storedRecord
	commits bool // A marker commits its transaction.
	isPart  bool // The rest of the batch is lost, so its retry must not count as a duplicate.
}

type storedRecord struct {
	name, key   string
	offset      kafka.Offset
	isTombstone bool
}

func (s *stored) from(offset kafka.Offset) []storedRecord {
	return slices.DeleteFunc(slices.Clone(s.records), func(r storedRecord) bool { return r.offset < offset })
}

// within returns the part of a batch that lies in [from, to).
func (s *stored) within(from, to kafka.Offset) *stored {
	from, to = max(from, s.BaseOffset), min(to, s.End())
	if from == s.BaseOffset && to == s.End() {
		return s
	}
	part := *s
	part.isPart = true
	part.BaseOffset, part.LastOffsetDelta = from, int32(to-from-1)
	part.BaseSequence += kafka.Sequence(from - s.BaseOffset)
	part.records = slices.DeleteFunc(s.from(from), func(r storedRecord) bool { return r.offset >= to })
	return &part
}

// history is a leader's log from offset 0, as if nothing had been deleted or compacted.
type history struct{ batches []*stored }

func endOf(batches []*stored) kafka.Offset {
	if len(batches) == 0 {
		return 0
	}
	return batches[len(batches)-1].End()
}

// below returns the batches that begin below an offset.
func below(batches []*stored, end kafka.Offset) []*stored {
	n := 0
	for n < len(batches) && batches[n].BaseOffset < end {
		n++
	}
	return batches[:n:n]
}

// clipped returns the batches without their offsets from `end` on. A log that has begun anew can end inside a batch.
func clipped(batches []*stored, end kafka.Offset) (parts []*stored) {
	for _, s := range below(batches, end) {
		parts = append(parts, s.within(0, end))
	}
	return parts
}

// shared returns the batches with which both lists begin.
func shared(a, b []*stored) []*stored {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n:n]
}

func find(batches []*stored, name string) *stored {
	for _, s := range batches {
		if len(s.records) > 0 && s.records[0].name == name && !s.isPart {
			return s
		}
	}
	return nil
}

// oracle is the truth about the partition.
type oracle struct {
	histories map[kafka.LeaderEpoch]*history
	committed []*stored
	evicted   []*stored       // evicted is what the object store has.
	deleted   map[string]bool // deleted has the names of the records that a trim or retention has covered.
	// missing has the committed batches that a leader lacked because it was restored, and givenUp those that it lacked
	// because an operator forced it to lead. forkedIn is the last epoch that such a leader began.
	missing, givenUp []*stored
	forkedIn         kafka.LeaderEpoch
	deletedBelow     kafka.Offset
	// splitAt is where the store's records have split a leader's batch. Followers copy all of that batch, with its epoch.
	splitAt       kafka.Offset
	built, pushed int
}

func newOracle() oracle {
	return oracle{histories: map[kafka.LeaderEpoch]*history{}, deleted: map[string]bool{}}
}

func (x *execution) parse(b []byte) (batches []*stored) {
	for len(b) > 0 {
		h, err := record.ParseHeader(b)
		x.must(err)
		s := &stored{Header: h, data: b[:h.Size()]}
		if h.Attributes.Control() {
			marker, _, _ := record.BatchEndTxn(s.data)
			s.commits = marker.Commit
		} else {
			x.must(record.Iterate(s.data, 0, func(r record.Record) error {
				s.records = append(s.records, storedRecord{r.Headers[0].Key, string(r.Key), r.Offset, r.Value == nil})
				return nil
			}))
		}
		batches, b = append(batches, s), b[h.Size():]
	}
	return batches
}

// read returns the batches of a replica from an offset on.
func (x *execution) read(m *member, from kafka.Offset) (batches []*stored) {
	l := m.Log()
	for from = max(from, l.Start()); from < l.End(); {
		r, err := l.Read(from, l.End(), 1<<20, true)
		x.must(err)
		batches, from = append(batches, x.parse(x.bytesOf(r))...), r.End
	}
	return batches
}

// historyOf returns the history that a replica's log continues. It does not ask the log's epochs, which are under test.
func (x *execution) historyOf(m *member) []*stored {
	end := m.Log().End()
	epochs, last := []kafka.LeaderEpoch{m.matchedIn, m.askedIn}, x.read(m, end-1)
	if len(last) > 0 {
		epochs = append(epochs, last[0].LeaderEpoch)
	}
	for _, epoch := range epochs {
		h := x.histories[epoch]
		if h == nil || endOf(h.batches) < end {
			continue
		}
		if batches := below(h.batches, end); len(last) == 0 || batches[len(batches)-1].LeaderEpoch == last[0].LeaderEpoch {
			return clipped(batches, end)
		}
	}
	if end > 0 {
		x.found(wrong, "%s ends at %d, where no leader of its last epoch has been", m.name, end)
	}
	return nil
}

// continueStore returns a history whose beginning is replaced by the records in the object store. The store has no producer
// state, so leaders cannot confirm a retry of those records, nor of a batch that they split. Their producers therefore stop; see
// TestSearch_Limits.
func (x *execution) continueStore(batches []*stored) []*stored {
	start := x.tier.Evictable
	split := slices.DeleteFunc(slices.Clone(below(batches, start)), func(s *stored) bool { return s.End() <= start })
	for _, c := range x.clients {
		c.isGone = c.isGone || slices.ContainsFunc(slices.Concat(x.evicted, split), func(s *stored) bool { return s.ProducerID == c.id })
	}
	if len(shared(x.evicted, batches)) == len(x.evicted) {
		return batches
	}
	if len(split) > 0 {
		x.splitAt = start
	}
	joined := clipped(x.evicted, start)
	for _, s := range batches {
		if s.End() > start {
			joined = append(joined, s.within(start, math.MaxInt64))
		}
	}
	return joined
}

// begin notes a new leader's history. Only a forced or a restored leader may lack committed records.
func (x *execution) begin(m *member, epoch kafka.LeaderEpoch, batches []*stored) {
	x.histories[epoch] = &history{batches}
	kept := shared(x.committed, batches)
	lacking := x.committed[len(kept):]
	switch {
	case x.state.Forced.RecoveredAt() == epoch:
		x.givenUp = append(x.givenUp, lacking...)
	case len(lacking) == 0 && endOf(kept) <= m.Log().End():
		return
	case m.isShort:
		x.missing = append(x.missing, lacking...)
		for _, other := range x.members {
			other.isShort = true
		}
	default:
		x.found(loss, "%s leads with the log end %d, and lacks committed records below %d", m.name, m.Log().End(), endOf(x.committed))
	}
	x.committed, x.forkedIn = kept, epoch
	for _, c := range x.clients {
		// An open transaction is in doubt until an operator ends it, and lost batches that are not repeated leave a gap.
		c.isGone = c.isGone || c.txn != nil || c.hasExpired
		for _, b := range c.batches { // A batch that is lost must not count as a duplicate.
			b.waiting, b.isAcked = nil, b.isAcked && find(kept, b.name) != nil
		}
	}
}

// noteAppends extends a leader's history by what it has appended.
func (x *execution) noteAppends(m *member) {
	h := x.histories[m.Offsets().Epoch]
	h.batches = append(h.batches, x.read(m, endOf(h.batches))...)
}

// observe extends the truth by what the leaders have appended and committed, and judges their responses.
func (x *execution) observe() {
	for _, m := range x.members {
		if !m.leads() {
			continue
		}
		x.noteAppends(m)
		o := m.Offsets()
		batches := below(x.histories[o.Epoch].batches, o.HighWatermark)
		switch n := len(shared(batches, x.committed)); {
		case o.Epoch < x.forkedIn || n == len(batches):
		case n == len(x.committed):
			x.committed = batches
		default:
			x.found(wrong, "%s has committed another batch at offset %d", m.name, batches[n].BaseOffset)
		}
	}
	x.takeAnswers()
}

func (x *execution) noteDeleted(end kafka.Offset) {
	x.deletedBelow = max(x.deletedBelow, end)
	for _, s := range x.committed {
		for _, r := range s.records {
			x.deleted[r.name] = x.deleted[r.name] || r.offset < end
		}
	}
}

// storeOf reads the object store. Only the comparison of a retry uses it.
type storeOf struct {
	partition.EvictedRecords
	x *execution
}

func (s storeOf) UploadedEnd(kafka.TopicIDPartition) kafka.Offset { return endOf(s.x.evicted) }

func (s storeOf) Read(r partition.EvictedRequest) partition.EvictedResult {
	for _, b := range s.x.evicted {
		if b.End() > r.From && b.BaseOffset < r.To && len(b.records) > 0 {
			return partition.EvictedResult{Batches: b.data, Base: b.BaseOffset, End: b.End()}
		}
	}
	return partition.EvictedResult{End: r.To}
}

// visible returns the last stable offset of a log that starts at `start`, and what a read_committed consumer gets from it.
func (x *execution) visible(start kafka.Offset) (stable kafka.Offset, records []storedRecord) {
	for i, s := range x.committed {
		if s.Attributes.Transactional() && !s.Attributes.Control() && s.End() > start {
			later := x.committed[i:]
			end := slices.IndexFunc(later, func(m *stored) bool { return m.Attributes.Control() && m.ProducerID == s.ProducerID })
			if end < 0 {
				return max(start, s.BaseOffset), records
			}
			if !later[end].commits {
				continue
			}
		}
		records = append(records, s.from(start)...)
	}
	return endOf(x.committed), records
}

// checkStable returns the last stable offset of a replica, which must not pass an open transaction, and once it has caught up
// must reach the first one. A log start passes a transaction without a marker only if a leader has lost that marker. The replica
// may then hold the transaction open, or have forgotten it.
func (x *execution) checkStable(m *member, hasCaughtUp bool) kafka.Offset {
	o := m.Offsets()
	least, _ := x.visible(0)
	most := least
	if x.forkedIn > 0 {
		most, _ = x.visible(o.LocalStart)
	}
	if max(o.LastStable, o.LocalStart) > most {
		x.found(wrong, "%s has passed the last stable offset %d: %+v", m.name, most, o)
	}
	if hasCaughtUp && o.LastStable < least {
		x.found(derived, "%s has the last stable offset %d, want %d", m.name, o.LastStable, least)
	}
	return o.LastStable
}

// watch parks a read_committed consumer at each replica. The result checks the replicas after the next event.
func (x *execution) watch() (check func()) {
	var checks []func()
	for _, m := range x.members {
		if m.down {
			continue
		}
		p, s, o, reader := m.Partition, m.subscriber, m.Offsets(), purgatory.New(1, func() {})
		s.notified, s.answer = 0, s.readAll()
		waits := p.Await(partition.Await{From: o.LastStable, Replica: kafka.NoBroker, FromFollower: true, Committed: true}, reader)
		if !waits && (o.Leading || o.Following) {
			x.found(waiting, "a reader cannot wait at the last stable offset of %s: %+v", m.name, o)
		}
		checks = append(checks, func() {
			switch {
			case m.down || m.Partition != p:
			case waits && !reader.Done() && p.Offsets().LastStable > o.LastStable:
				x.found(waiting, "%s has not woken a reader at offset %d: %+v", m.name, o.LastStable, p.Offsets())
			case s.notified == 0 && s.readAll() != s.answer:
				x.found(waiting, "%s has told nobody that its responses changed from %v to %v", m.name, s.answer, s.readAll())
			}
		})
	}
	return func() {
		x.checkAlways()
		for _, check := range checks {
			check()
		}
	}
}

// checkAlways checks what must hold after every event.
func (x *execution) checkAlways() {
	for _, m := range x.members {
		if m.down || m.isShort || m.matchedIn < x.forkedIn {
			continue
		}
		o := m.Offsets()
		x.checkStable(m, false)
		end := o.HighWatermark
		if x.isElectable(m) {
			end = endOf(x.committed)
		}
		if o.LogEnd < end {
			x.found(loss, "%s may be elected, and ends at %d, below the committed offset %d", m.name, o.LogEnd, end)
		}
		x.checkRecords(m, slices.DeleteFunc(x.read(m, 0), func(s *stored) bool { return s.End() > end }))
	}
}

// checkRecords demands that the batches are committed ones, or what compaction has left of them.
func (x *execution) checkRecords(m *member, held []*stored) {
	for _, s := range held {
		upTo := below(x.committed, s.End())
		if endOf(upTo) < s.End() {
			x.found(wrong, "%s has offset %d below its high watermark, which is not committed", m.name, s.End()-1)
		}
		s, original := s.within(m.Log().Start(), s.End()), upTo[len(upTo)-1].within(m.Log().Start(), s.End())
		isSubset := !slices.ContainsFunc(s.records, func(r storedRecord) bool { return !slices.Contains(original.records, r) })
		if original.LeaderEpoch != s.LeaderEpoch || !isSubset || !x.settings.Compact && len(s.records) != len(original.records) {
			x.found(wrong, "%s has %v of epoch %d, want %v of %d", m.name, s.records, s.LeaderEpoch, original.records, original.LeaderEpoch)
		}
	}
}

// check heals everything, compares each replica with the committed records, and lets each one lead.
func (x *execution) check() {
	x.heal()
	x.isHealed = true
	for _, m := range x.members {
		x.compare(m)
		x.compareProducers(m)
		x.compareEpochs(m)
	}
	for _, m := range x.members {
		x.probe(m)
	}
}

func (x *execution) hasFullDisk() bool {
	return slices.ContainsFunc(x.members, func(m *member) bool { return m.disk.Full() })
}

func (x *execution) heal() {
	x.deliver(func(message) bool { return true })
	for _, id := range slices.Concat(x.state.ISR, x.state.Replicas) {
		if m := x.members[id-1]; !m.isLive() || m.deaf {
			x.start(m)
		}
	}
	for _, m := range x.members {
		x.must(m.ResumeStable())
	}
	x.catchUpAll()
	if x.hasFullDisk() {
		x.checkFullDisksDrain()
		for _, m := range x.members {
			x.fill(m, false)
		}
		x.catchUpAll()
	}
	if x.pushes || len(x.state.ISR) < len(x.members) {
		x.pushes = false
		x.clock.Jump(10 * lagMax) // A leader backs off after a refused proposal.
		x.catchUpAll()
	}
	for _, id := range x.state.ISR {
		if x.hasLostEpochs && len(x.state.ISR) < len(x.members) { // The operator elects another leader, as health says.
			x.commit(x.state.ISR, id)
			x.catchUpAll()
		}
	}
	x.checkKept()
	for _, m := range x.members {
		if m.Err() == nil {
			continue
		}
		if !x.mayBeOffline(m) {
			x.found(offline, "%s is offline: %v", m.name, m.Err())
		}
		x.wipe(m) // The operator moves the directory away, as the manual says.
		x.start(m)
		x.catchUpAll()
	}
	for _, m := range x.members {
		end := endOf(x.committed)
		if o := m.Offsets(); !x.isInISR(m) || o.LogEnd != end || o.HighWatermark != end {
			x.found(stuck, "%s stays at %+v, want it in sync at %d; last error: %v", m.name, o, end, m.lastErr)
		}
	}
}

// mayBeOffline holds only after a restored leader has lacked committed records. The replica must have other records than its
// leader, or records that the leader cannot compare.
func (x *execution) mayBeOffline(m *member) bool {
	diverged, ok := errors.AsType[*follower.DivergedError](m.Err())
	if !ok {
		return false
	}
	if diverged.IsUncompared {
		return len(x.missing) > 0
	}
	own := x.historyOf(m)
	rest := own[len(shared(own, x.committed)):]
	isPrefix := len(rest) == 0 || rest[0].isPart && len(rest[0].records) > 0 && find(x.committed, rest[0].records[0].name) != nil
	return len(x.missing) > 0 && !isPrefix
}

// checkFullDisksDrain demands that full disks keep no transaction open, so that a trim can free them.
func (x *execution) checkFullDisksDrain() {
	c := x.client('t')
	if len(c.batches) == 0 || c.isGone || x.state.Leader == kafka.NoBroker {
		return
	}
	x.lag()
	x.catchUpAll()
	if len(x.state.ISR) < x.state.MinISR { // A full replica that lacks committed records does not copy them into its reserve.
		return
	}
	if c.marker == nil {
		x.endTxn(false)
	}
	for range 2 {
		x.resend(c)
		x.catchUpAll()
		x.lag()
		x.catchUpAll()
	}
	if c.marker != nil {
		x.found(stuck, "full disks keep a transaction open: %+v", x.leader().Offsets())
	}
	if _, code := x.leader().Trim(0, permit.Released{}); code != kafka.ErrNone {
		x.found(refused, "a full leader refuses a trim with %v", code)
	}
}

// checkKept demands that a record which a restored leader lacked is still on some disk, unless it was deleted.
func (x *execution) checkKept() {
	for _, s := range x.missing {
		for _, r := range s.records {
			isStored := slices.Contains(x.evicted, s) || slices.Contains(x.committed, s)
			if x.deleted[r.name] || isStored || slices.Contains(x.givenUp, s) || x.mayBeCompacted(s, r) {
				continue
			}
			if !slices.ContainsFunc(x.members, func(m *member) bool { return x.keeps(m, r) }) {
				x.found(loss, "no broker has kept %s, which a restored leader lacked", r.name)
			}
		}
	}
}

func (x *execution) mayBeCompacted(s *stored, r storedRecord) bool {
	isReplaced := func(later *stored) bool {
		return slices.ContainsFunc(later.from(r.offset+1), func(other storedRecord) bool { return other.key == r.key })
	}
	return x.settings.Compact && (r.isTombstone || s.Attributes.Transactional() || slices.ContainsFunc(x.missing, isReplaced))
}

// keeps reports whether a broker has a record in its log, or in a directory that it has set aside.
func (x *execution) keeps(m *member, r storedRecord) bool {
	if slices.ContainsFunc(x.read(m, 0), func(s *stored) bool { return slices.Contains(s.records, r) }) {
		return true
	}
	var isBelow func(dir string) bool
	isBelow = func(dir string) bool {
		entries, err := m.ground.FS.ReadDir(dir)
		x.must(err)
		return dir != m.Log().Dir() && slices.ContainsFunc(entries, func(e vfs.DirEntry) bool {
			if e.IsDir || !strings.HasSuffix(e.Name, ".log") {
				return e.IsDir && isBelow(path.Join(dir, e.Name))
			}
			content, err := vfs.ReadSmall(m.ground.FS, path.Join(dir, e.Name), math.MaxInt32)
			x.must(err)
			return bytes.Contains(content, []byte(r.name))
		})
	}
	return isBelow("/data")
}

// consume is a read_committed client.
func (x *execution) consume(m *member, from kafka.Offset) (records []storedRecord) {
	for {
		r := m.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: from, MaxBytes: 1 << 20, MinOne: true,
			CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}, Committed: true, FromFollower: true})
		if r.Code != kafka.ErrNone {
			x.found(refused, "%s answers a consumer at offset %d with %v", m.name, from, r.Code)
		}
		batches, isAborting := x.parse(x.bytesOf(r.Range)), map[kafka.ProducerID]bool{}
		if len(batches) == 0 {
			return records
		}
		for _, s := range batches {
			r.Aborted = slices.DeleteFunc(r.Aborted, func(a log.Aborted) bool {
				isAborting[a.Producer] = isAborting[a.Producer] || a.First < s.End()
				return a.First < s.End()
			})
			if s.Attributes.Control() && !s.commits {
				delete(isAborting, s.ProducerID)
			} else if !s.Attributes.Transactional() || !isAborting[s.ProducerID] {
				records = append(records, s.from(from)...)
			}
			from = s.End()
		}
	}
}

// values returns what a consumer of these records has for each key in the end.
func values(records []storedRecord) map[string]string {
	last := map[string]string{}
	for _, r := range records {
		last[r.key] = r.name
		if r.isTombstone {
			delete(last, r.key)
		}
	}
	return last
}

// compare checks a healed replica's records, and what consumers get from it.
func (x *execution) compare(m *member) {
	l := m.Log()
	if l.Start() < x.leader().Log().Start() {
		x.found(wrong, "%s starts at %d, below its leader", m.name, l.Start())
	}
	held := x.read(m, 0)
	x.checkRecords(m, held)
	for _, s := range below(x.committed, l.Start()) {
		for _, r := range s.records {
			if r.offset < l.Start() && !x.deleted[r.name] && !slices.Contains(x.evicted, s) {
				x.found(loss, "%s starts at %d, but nobody has deleted %s at offset %d", m.name, l.Start(), r.name, r.offset)
			}
		}
	}
	stable := x.checkStable(m, true)
	_, all := x.visible(l.Start())
	for from := l.Start(); from <= l.End(); from++ {
		want := slices.DeleteFunc(slices.Clone(all), func(r storedRecord) bool { return r.offset < from || r.offset >= stable })
		got := x.consume(m, from)
		if x.settings.Compact && maps.Equal(values(got), values(want)) {
			want = slices.DeleteFunc(want, func(r storedRecord) bool { return !slices.Contains(got, r) })
		}
		if !slices.Equal(got, want) {
			x.found(wrong, "%s serves %v from offset %d on, want %v", m.name, got, from, want)
		}
	}
	for at := kafka.Timestamp(firstTime); at <= firstTime+times; at++ {
		want := kafka.NoOffset
		for _, s := range slices.Backward(held) {
			if rest := s.from(l.Start()); s.Attributes.Control() && s.Count > 0 {
				want = s.BaseOffset
			} else if len(rest) > 0 && s.MaxTimestamp >= at {
				want = rest[0].offset
			}
		}
		got, ok, err := l.OffsetForTimestamp(at, l.End())
		x.must(err)
		if ok != (want != kafka.NoOffset) || ok && got.Offset != want {
			x.found(derived, "%s finds %+v for the time %d, want offset %d", m.name, got, at, want)
		}
	}
}

// compareProducers demands that a replica remembers only committed batches, and every epoch that a marker has begun.
func (x *execution) compareProducers(m *member) {
	x.checkFences(m)
	for _, p := range m.Log().Producers().Producers() {
		isCommitted := slices.ContainsFunc(x.committed, func(s *stored) bool {
			return s.ProducerID == p.ID && s.End()-1 == p.LastOffset && s.LastSequence() == p.LastSequence
		})
		if p.LastOffset != kafka.NoOffset && !isCommitted {
			x.found(derived, "%s remembers %+v, which is not committed", m.name, p)
		}
	}
}

// checkFences demands that a replica knows the producer epoch of the last marker, if that has fenced the earlier epochs.
func (x *execution) checkFences(m *member) {
	c := x.client('t')
	if c.txn.Epoch == 0 || c.isGone || c.hasExpired || x.forkedIn > 0 {
		return
	}
	isCurrent := func(p producer.Producer) bool { return p.ID == c.id && p.Epoch >= c.txn.Epoch }
	if known := m.Log().Producers().Producers(); !slices.ContainsFunc(known, isCurrent) {
		x.found(derived, "%s remembers %+v, want producer %d in epoch %d", m.name, known, c.id, c.txn.Epoch)
	}
}

// compareEpochs demands that a replica has the right leader epoch for each offset that its epoch history reaches back to.
func (x *execution) compareEpochs(m *member) {
	var epochs logfile.Epochs
	if encoded := m.Log().EpochsUpTo(m.Log().End()); encoded != nil {
		var err error
		epochs, err = logfile.DecodeEpochs(encoded)
		x.must(err)
	}
	for _, s := range x.committed {
		epoch, isKnown := epochs.At(s.End() - 1)
		if (isKnown || s.End() > m.Log().Start()) && epoch != s.LeaderEpoch && s.End() > x.splitAt {
			x.found(derived, "%s has the epochs %v, want epoch %d for offset %d", m.name, epochs, s.LeaderEpoch, s.End()-1)
		}
	}
}
