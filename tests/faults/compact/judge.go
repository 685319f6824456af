package compact

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"holdfast/internal/protocol/record"
	"holdfast/internal/trial/history"
)

// The kinds of compaction errors that these tests detect, in addition to the anomalies of package history.
const (
	// KeyResurrected means that the last remaining record of a deleted key is a value.
	KeyResurrected history.Kind = "deleted-key-is-back"
	// RemovedAboveLimit means that compaction removed a record that Limits protects, or a value that is superseded
	// only by such a record.
	RemovedAboveLimit history.Kind = "touched-above-the-limit"
	// TombstoneRemovedEarly means that a tombstone was removed before delete.retention.ms had passed.
	TombstoneRemovedEarly history.Kind = "tombstone-gone-early"
)

// Limits describes the records that compaction was not allowed to remove.
type Limits struct {
	Offset     int64     // Offset protects the records at or above this offset.
	Young      time.Time // Young protects the records with a later timestamp.
	Tombstones time.Time // Tombstones protects the tombstones with a later timestamp.
}

// Verdict holds the anomalies that were found by comparing logs with the Ledger.
type Verdict struct {
	Counts   map[history.Kind]int64
	Examples []string
	// Removed counts the records that compaction has correctly removed. Reaped counts the subset that were
	// tombstones and the last records of their keys.
	Removed, Reaped int64
}

const examplesMax = 10

func (v *Verdict) note(kind history.Kind, format string, args ...any) {
	v.Add("", Verdict{Counts: map[history.Kind]int64{kind: 1}, Examples: []string{string(kind) + ": " + fmt.Sprintf(format, args...)}})
}

// Add merges the verdict for another log into v. Each added example is prefixed with `where`.
func (v *Verdict) Add(where string, more Verdict) {
	if v.Counts == nil {
		v.Counts = map[history.Kind]int64{}
	}
	for kind, n := range more.Counts {
		v.Counts[kind] += n
	}
	for _, e := range more.Examples[:min(len(more.Examples), examplesMax-len(v.Examples))] {
		v.Examples = append(v.Examples, where+e)
	}
	v.Removed, v.Reaped = v.Removed+more.Removed, v.Reaped+more.Reaped
}

// Anomalies returns the total number of anomalies of all kinds.
func (v Verdict) Anomalies() (sum int64) {
	for _, n := range v.Counts {
		sum += n
	}
	return sum
}

// Judge compares a complete log with the writes in the ledger. The log must not have changed while it was read, and
// every write must have been acknowledged.
func (l *Ledger) Judge(log []record.Record, limits Limits) (v Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	there, last := l.identify(log, &v)
	kept := func(w write) bool { return w.offset >= limits.Offset || w.at > limits.Young.UnixMilli() }
	for number, w := range l.writes {
		shown, has := last[w.key]
		switch {
		case there[number]:
		case w.next == 0 && w.size > 0:
			v.note(history.LostWrite, "the last value of key %d, at offset %d, is gone", w.key, w.offset)
		case w.next == 0 && has && l.writes[shown].size > 0:
			v.note(KeyResurrected, "key %d was deleted at offset %d, and has the value of offset %d", w.key, w.offset,
				l.writes[shown].offset)
		case kept(w), w.size > 0 && kept(l.writes[w.next]):
			v.note(RemovedAboveLimit, "offset %d of key %d is gone, with the limit at %d", w.offset, w.key, limits.Offset)
		case w.next == 0 && w.at > limits.Tombstones.UnixMilli():
			v.note(TombstoneRemovedEarly, "the tombstone of key %d, at offset %d, is gone", w.key, w.offset)
		case w.next == 0:
			v.Removed, v.Reaped = v.Removed+1, v.Reaped+1
		default:
			v.Removed++
		}
	}
	return v
}

// JudgeRead checks the records that a consumer has read from the log start up to the offset `end`, while producers
// and compaction were running. The consumer may miss a tombstone, but must see every value that is still the latest
// for its key.
func (l *Ledger) JudgeRead(read []record.Record, end int64) (v Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	there, _ := l.identify(read, &v)
	for number, w := range l.writes {
		if !there[number] && w.next == 0 && w.size > 0 && w.offset != unacknowledged && w.offset < end {
			v.note(history.LostWrite, "the last value of key %d, at offset %d, was not among what it read", w.key, w.offset)
		}
	}
	return v
}

// identify matches the records to the ledger's writes, and adds any anomalies to v. It returns which writes are
// present, and the last present write of each key.
func (l *Ledger) identify(log []record.Record, v *Verdict) (there []bool, last map[int32]int) {
	there, last = make([]bool, len(l.writes)), map[int32]int{}
	for i, r := range log {
		if i > 0 && r.Offset <= log[i-1].Offset {
			v.note(history.InconsistentOffsets, "offset %d follows %d", r.Offset, log[i-1].Offset)
		}
		number := numberOf(r)
		if number < 0 || number >= len(l.writes) {
			v.note(history.Phantom, "nobody sent the record of %q at offset %d", r.Key, r.Offset)
			continue
		}
		w := l.writes[number]
		switch {
		case there[number], w.offset != unacknowledged && w.offset != int64(r.Offset):
			v.note(history.Duplicate, "what was acknowledged for offset %d is at %d", w.offset, r.Offset)
		case !w.is(r, int32(number)):
			v.note(history.Corrupt, "offset %d has key %q, time %d and %d bytes; sent was %+v",
				r.Offset, r.Key, r.Timestamp, len(r.Value), w)
		}
		there[number], last[w.key] = true, number
	}
	return there, last
}

func (w write) is(r record.Record, number int32) bool {
	return bytes.Equal(r.Key, keyOf(w.key)) && int64(r.Timestamp) == w.at &&
		(r.Value == nil) == (w.size == 0) && bytes.Equal(r.Value, valueOf(number, w.size))
}

// numberOf returns the write number from the record's header, or -1 if the header is missing or invalid.
func numberOf(r record.Record) int {
	if len(r.Headers) != 1 || r.Headers[0].Key != "n" {
		return -1
	}
	number, err := strconv.Atoi(string(r.Headers[0].Value))
	if err != nil {
		return -1
	}
	return number
}
