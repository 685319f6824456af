package producer

// Bounds of the model: one partition, and one idempotent producer with three records, each in a batch of its own and at most
// two in flight. The producer may miss its responses, give a retry a new timestamp, or give its batches up and reuse their
// sequence numbers and timestamps for other records, as KafkaJS does. Between the flights, up to two of these happen (four at
// full size): records are deleted, evicted, compacted or declared lost, the producer state is stored, the broker restarts with
// or without that state, or a replica copies the log and takes over. The original of a flight's first batch may be unreadable.
// The topic may also begin to validate schema ids. One record then lacks its id, or has one that the registry does not answer for.
//
// The model visits every such history, with the real Decide, Table, Refusals and encodings. What must hold:
//
//	no loss      an acknowledged record is or was stored at the acknowledged offset, and was not declared lost
//	true retry   a retry is acknowledged if the original's records can be read, or if they were deleted or compacted, the
//	             bytes are the same, and the feature level allows checksums
//	in order     no batch is appended behind one of its flight that the producer will send again
//	validated    no record is appended unless its schema id has passed

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/sizetest"
)

// Mutants of the callers of the table, which the model itself implements.
const (
	mutantWindowWithoutChecksums mutant = 200 + iota
	mutantNoChecksumsFile
	mutantCopiesWithoutChecksums
	mutantCopiesWithoutDeleted
	mutantLostIsDeleted
)

const retryValues, retryInFlight, retryLogMax = 3, 2, 4

var retryEvents = sizetest.Pick[uint8](2, 4)

// sentBatch is a batch of one record.
type sentBatch struct{ value, epoch, sequence, timestamp uint8 }

func (b sentBatch) header(at uint8) record.Header {
	return record.Header{BaseOffset: kafka.Offset(at), ProducerID: 7, ProducerEpoch: kafka.ProducerEpoch(b.epoch),
		BaseSequence: kafka.Sequence(b.sequence), Count: 1, MaxTimestamp: kafka.Timestamp(b.timestamp),
		CRC: 1 + uint32(b.value)<<1 + uint32(b.timestamp)<<8}
}

type loggedBatch struct {
	sentBatch
	isCompacted, isLost bool
}

type retryWorld struct {
	log                       [retryLogMax]loggedBatch
	logStart, localStart, end uint8
	// The table in memory, the newest window on disk, and the file of checksums, each encoded.
	table, window, file string

	inFlight                       [retryInFlight]sentBatch
	flying, values, epoch, nextSeq uint8
	events                         uint8
	// schemaCodes holds the result of validating each record's schema id.
	schemaCodes [retryValues]kafka.ErrorCode
}

func (w *retryWorld) validates() bool { return w.schemaCodes != [retryValues]kafka.ErrorCode{} }

// retryModel is the broker under test.
type retryModel struct {
	planted
}

func mustDecode(window string) *Table {
	t, err := DecodeWindow([]byte(window), 0)
	if err != nil {
		panic(err)
	}
	return t
}

// inMemory encodes all that a table knows.
func inMemory(t *Table) string {
	return string(t.EncodeWindow())
}

// stored returns the table as the feature level allows it to be stored or sent.
func (m retryModel) stored(w *retryWorld) *Table {
	t := mustDecode(w.table)
	t.ForgetChecksums(func(_, _ kafka.Offset) bool { return m.Plants(mutantWindowWithoutChecksums) })
	return t
}

// rebuild replays the local log into the table t.
func (w *retryWorld) rebuild(t *Table) {
	for at := uint8(t.End()); at < w.end; at++ {
		h := w.log[at].header(at)
		if w.log[at].isCompacted {
			h.Count, h.CRC = 0, 0
		}
		t.Apply(h, 0)
	}
	if w.file != "" {
		t.AdoptChecksums(mustDecode(w.file))
	}
	w.table = inMemory(t)
}

// compare is what the partition finds at an offset of the log or of the store.
func (m retryModel) compare(w *retryWorld, b sentBatch, at uint8, inStore, isUnreadable bool) Match {
	switch original := w.log[at]; {
	case original.isLost && !m.Plants(mutantLostIsDeleted):
		return DeclaredLost
	case !inStore && (at < w.localStart || original.isCompacted || original.isLost):
		return NotInLog
	case isUnreadable && inStore:
		return NotDownloaded
	case isUnreadable:
		return Unreadable
	case original.value == b.value:
		return Equal
	}
	return Different
}

// produce has the broker handle one batch, and returns its decision and the violated property, if any.
func (m retryModel) produce(w *retryWorld, b sentBatch, refusals *Refusals, isUnreadable bool) (Decision, string) {
	table, h := mustDecode(w.table), b.header(w.end)
	p := Partition{IsLeader: true, Table: table, LogStart: kafka.Offset(w.logStart), LocalStart: kafka.Offset(w.localStart),
		planted: m.planted}
	facts := Batch{Header: h, Earlier: Earlier{Refused: refusals.Check(Place{}, OriginOf(h), 0)}}
	facts.SchemaIDs.IsUnchecked = w.validates()
	d := Decide(&p, &facts)
	if d.Action == ValidateSchemaIDs {
		if facts.SchemaIDs.IsUnchecked = false; w.schemaCodes[b.value] != kafka.ErrNone {
			facts.SchemaIDs.Rejection = &record.Rejection{Code: w.schemaCodes[b.value]}
		}
		d = Decide(&p, &facts)
	}
	for d.Action == CompareWithLog || d.Action == CompareWithStore {
		match := m.compare(w, b, uint8(d.Original.Base), d.Action == CompareWithStore, isUnreadable)
		facts.Comparison = Comparison{Base: d.Original.Base, Match: match}
		d = Decide(&p, &facts)
	}
	fault := m.judge(w, b, d, isUnreadable)
	if d.Action == Append {
		table.Apply(h, 0)
		w.log[w.end], w.table = loggedBatch{sentBatch: b}, inMemory(table)
		w.end++
	}
	if d.Action == Refuse {
		refusals.Note(Place{}, OriginOf(h), d.Code, 0)
	} else {
		refusals.Took(Place{}, OriginOf(h))
	}
	return d, fault
}

func (m retryModel) judge(w *retryWorld, b sentBatch, d Decision, isUnreadable bool) string {
	if d.Action == Append && w.schemaCodes[b.value] != kafka.ErrNone {
		return "validated"
	}
	if d.Action == AcknowledgeRetry {
		if original := w.log[d.Original.Base]; original.value != b.value || original.isLost {
			return "no loss"
		}
		return ""
	}
	for at, original := range w.log[:w.end] {
		if original.value != b.value || original.epoch != b.epoch || original.isLost || d.IsHeldBack {
			continue
		}
		isRemoved := original.isCompacted || uint8(at) < w.logStart
		if !isRemoved && !isUnreadable || isRemoved && original.sentBatch == b {
			return "true retry"
		}
	}
	return ""
}

// fly sends the producer's batches on a new connection. It returns the states after the responses are missed and heard.
func (m retryModel) fly(w retryWorld, isUnreadable bool) (missed, heard retryWorld, fault string) {
	var refusals Refusals
	var again []sentBatch
	bumps := false
	for i, b := range w.inFlight[:w.flying] {
		d, found := m.produce(&w, b, &refusals, isUnreadable && i == 0)
		switch {
		case found != "":
			return w, w, found
		case d.Action == Append && len(again) > 0:
			return w, w, "in order"
		case d.Code == kafka.ErrInvalidRecord: // The producer gives the batch up.
			bumps = true
		case d.Action == Refuse:
			again, bumps = append(again, b), bumps || !d.Code.Retriable()
		}
	}
	heard = w
	if bumps {
		heard.epoch, heard.nextSeq = w.epoch+1, uint8(len(again))
		for i := range again {
			again[i].epoch, again[i].sequence = heard.epoch, uint8(i)
		}
	}
	heard.inFlight = [retryInFlight]sentBatch{}
	heard.flying = uint8(copy(heard.inFlight[:], again))
	return w, heard, ""
}

type retryVisit func(next retryWorld, step, fault string)

func (m retryModel) producerSteps(w retryWorld, visit retryVisit) {
	if next := w; w.flying < retryInFlight && w.values < retryValues {
		next.inFlight[w.flying] = sentBatch{value: w.values, epoch: w.epoch, sequence: w.nextSeq}
		next.flying, next.values, next.nextSeq = w.flying+1, w.values+1, w.nextSeq+1
		visit(next, "new batch", "")
	}
	if w.flying == 0 {
		return
	}
	restamped, reused := w, w
	restamped.inFlight[0].timestamp = 1
	visit(restamped, "new timestamp", "")
	reused.inFlight, reused.flying, reused.nextSeq = [retryInFlight]sentBatch{}, 0, w.inFlight[0].sequence
	visit(reused, "give up", "")
	if w.end+w.flying > retryLogMax || w.epoch > 1 {
		return
	}
	for _, isUnreadable := range []bool{false, true} {
		missed, heard, fault := m.fly(w, isUnreadable)
		visit(missed, fmt.Sprint("send without response, unreadable ", isUnreadable), fault)
		visit(heard, "send", "")
	}
}

func (m retryModel) brokerSteps(w retryWorld, visit retryVisit) {
	happens := func(possible bool, step string, do func(*retryWorld)) {
		if next := w; possible && w.events < retryEvents {
			next.events++
			do(&next)
			visit(next, step, "")
		}
	}
	checkpoint := func(w *retryWorld) { w.window = string(m.stored(w).EncodeWindow()) }
	happens(true, "checkpoint", checkpoint)
	for _, code := range []kafka.ErrorCode{kafka.ErrInvalidRecord, kafka.ErrNotEnoughReplicas} {
		happens(w.flying > 0 && !w.validates(), "validate schema ids", func(w *retryWorld) { w.schemaCodes[w.inFlight[0].value] = code })
	}
	happens(w.validates(), "all schema ids pass", func(w *retryWorld) { clear(w.schemaCodes[:]) })
	isCompacted := slices.ContainsFunc(w.log[:], func(b loggedBatch) bool { return b.isCompacted })
	for at := w.logStart; at < w.end; at++ {
		// A segment is removed only after the window at its end is written. A topic is not both tiered and compacted.
		happens(true, "delete", func(w *retryWorld) { checkpoint(w); w.logStart, w.localStart = at+1, max(w.localStart, at+1) })
		happens(at >= w.localStart && !isCompacted, "evict", func(w *retryWorld) { checkpoint(w); w.localStart = at + 1 })
		happens(at >= w.localStart && !w.log[at].isCompacted, "declare lost", func(w *retryWorld) { w.log[at].isLost = true })
		happens(w.logStart == w.localStart, "compact", func(w *retryWorld) {
			if w.log[at].isCompacted = true; !m.Plants(mutantNoChecksumsFile) {
				w.file = string(mustDecode(w.table).Checksums(0, kafka.Offset(w.end)).EncodeWindow())
			}
		})
	}
	happens(w.window != "", "restart", func(w *retryWorld) { w.rebuild(mustDecode(w.window)) })
	happens(w.localStart == 0, "restart without a window", func(w *retryWorld) { w.window = ""; w.rebuild(New()) })
	happens(true, "a new replica takes over", func(w *retryWorld) {
		leader, start := m.stored(w), kafka.Offset(w.localStart)
		w.window, w.file = string(NewAt(start).EncodeWindow()), ""
		if w.logStart < w.localStart || !m.Plants(mutantCopiesWithoutDeleted) {
			w.window = string(leader.Below(start).EncodeWindow())
		}
		if !m.Plants(mutantCopiesWithoutChecksums) {
			w.file = string(leader.Checksums(start, leader.End()).EncodeWindow())
		}
		w.rebuild(mustDecode(w.window))
	})
}

// explore searches breadth-first, and returns the first violation with the shortest trace to it.
func (m retryModel) explore() (fault, trace string, states int) {
	type node struct {
		world retryWorld
		from  int
		step  string
	}
	nodes := []node{{world: retryWorld{table: inMemory(New())}}}
	seen := map[retryWorld]bool{nodes[0].world: true}
	for i := 0; i < len(nodes) && fault == ""; i++ {
		visit := func(next retryWorld, step, found string) {
			if fault == "" && (found != "" || !seen[next]) {
				fault, seen[next], nodes = found, true, append(nodes, node{next, i, step})
			}
		}
		m.producerSteps(nodes[i].world, visit)
		m.brokerSteps(nodes[i].world, visit)
	}
	var steps []string
	for i := len(nodes) - 1; fault != "" && i > 0; i = nodes[i].from {
		steps = append(steps, nodes[i].step)
	}
	slices.Reverse(steps)
	return fault, strings.Join(steps, "; "), len(nodes)
}

func TestRetryModel_Holds(t *testing.T) {
	fault, trace, states := retryModel{}.explore()
	if fault != "" {
		t.Errorf("%q is violated: %s", fault, trace)
	}
	t.Logf("%d states", states)
}

func TestRetryModel_RefutesEveryMutant(t *testing.T) {
	for _, x := range []struct {
		name   string
		broken mutant
		fault  string
	}{
		{"an evicted batch counts as deleted", mutantEvictedIsDeleted, "true retry"},
		{"the numbers of a removed batch prove a retry", mutantNumbersSuffice, "no loss"},
		{"equal timestamps prove a retry", mutantTimestampsSuffice, "no loss"},
		{"a batch that was declared lost counts as deleted", mutantLostIsDeleted, "no loss"},
		{"a batch overtakes an unconfirmed retry", mutantOvertakesRefused, "in order"},
		{"schema ids are validated before the test for duplicates", mutantSchemaIDsFirst, "true retry"},
		{"windows have no checksums", mutantWindowWithoutChecksums, "true retry"},
		{"compaction stores no checksums", mutantNoChecksumsFile, "true retry"},
		{"a new replica gets no checksums of compacted batches", mutantCopiesWithoutChecksums, "true retry"},
		{"a new replica gets no state for deleted batches", mutantCopiesWithoutDeleted, "true retry"},
	} {
		fault, trace, states := retryModel{planted: planted{broken: x.broken}}.explore()
		if fault != x.fault {
			t.Errorf("%s: violates %q, want %q: %s", x.name, fault, x.fault, trace)
		}
		t.Logf("%s (%d states): %s", x.name, states, trace)
	}
}
