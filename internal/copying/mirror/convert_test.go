package mirror_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// batch builds a batch with one record for each character of `letters`. The batch is transactional unless
// `producer` is 0.
func batch(base kafka.Offset, letters string, producer kafka.ProducerID) []byte {
	b := record.NewBuilder(record.Options{BaseOffset: base, Compression: record.Compression{Codec: record.Zstd},
		Transactional: producer > 0,
		Producer:      &record.Producer{ID: producer}})
	for _, letter := range []byte(letters) {
		b.Append(1000, []byte("key"), []byte{letter}, record.KeyValue{Key: "h", Value: []byte{letter}})
	}
	data, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return data
}

func marker(at kafka.Offset, producer kafka.ProducerID, commit bool) []byte {
	data := record.AppendEndTxn(nil, producer, 0, 1000, record.EndTxn{Commit: commit})
	record.SetBase(data, at, 0)
	return data
}

func answer(end kafka.Offset, batches ...[]byte) mirrorsource.Fetched {
	return mirrorsource.Fetched{Stable: end, End: end, Batches: slices.Concat(batches...)}
}

func aborting(f mirrorsource.Fetched, producer kafka.ProducerID, first kafka.Offset) mirrorsource.Fetched {
	f.Aborted = append(f.Aborted, mirrorsource.Aborted{Producer: producer, First: first})
	return f
}

// formatBatches formats records as "0a 1b" (offset and value) and an empty filler batch as "2-5". It fails unless
// the batches are valid, contiguous and without a producer ID.
func formatBatches(t *testing.T, from kafka.Offset, c mirror.AppendBuffer) string {
	t.Helper()
	var parts []string
	rest := c.Batches
	for _, h := range c.Headers {
		b := rest[:h.Size()]
		if parsed, err := record.ParseHeader(b); err != nil || parsed != h || record.Verify(b) != nil || h.BaseOffset != from ||
			h.HasProducer() {
			t.Fatalf("at offset %d there is %+v (%v)", from, h, err)
		}
		if h.IsEmpty() {
			parts = append(parts, fmt.Sprintf("%d-%d", from, h.End()))
		}
		// an error shows up as missing records in the result
		_ = record.Iterate(b, record.LengthMax, func(r record.Record) error {
			parts = append(parts, fmt.Sprintf("%d%s", r.Offset, r.Value))
			return nil
		})
		from, rest = h.End(), rest[h.Size():]
	}
	return strings.Join(parts, " ")
}

type copying struct {
	from  kafka.Offset
	f     mirrorsource.Fetched
	want  string
	cause mirrorsource.Cause
}

func copyings() map[string]copying {
	damaged, old := batch(2, "cd", 0), batch(0, "ab", 0)
	damaged[len(damaged)-1]++
	old[16] = 1
	mixed := answer(7, batch(0, "a", 5), batch(1, "b", 6), marker(2, 5, false), marker(3, 6, true), batch(4, "cd", 5), marker(6, 5, true))
	return map[string]copying{
		"one producer aborts, then commits": {f: aborting(mixed, 5, 0), want: "0-1 1b 2-4 4c 5d 6-7"},
		"a transaction from before":         {from: 9, f: aborting(answer(11, batch(9, "a", 5), marker(10, 5, false)), 5, 3), want: "9-11"},
		"a hole, up to what has arrived":    {f: answer(100, batch(0, "a", 0), batch(95, "b", 0)), want: "0a 1-95 95b"},
		"a batch that begins below our end": {from: 105, f: answer(107, batch(102, "abcde", 0)), want: "105d 106e"},
		"a batch that is cut short":         {f: answer(4, batch(0, "ab", 0), batch(2, "cd", 0)[:70]), want: "0a 1b"},
		"a hole wider than a batch":         {f: answer(0, batch(1<<31+5, "a", 0)), want: "0-2147483647 2147483647-2147483653 2147483653a"},
		"a wrong checksum":                  {f: answer(4, batch(0, "ab", 0), damaged), want: "0a 1b", cause: mirrorsource.Corrupt},
		"offsets that go back": {f: answer(4, batch(0, "ab", 0), batch(1, "cd", 0)), want: "0a 1b",
			cause: mirrorsource.Corrupt},
		"format 1": {f: answer(2, old), cause: mirrorsource.OldFormat},
	}
}

func TestCopy_KeepsOffsetsAndOnlyCommittedRecords(t *testing.T) {
	for name, test := range copyings() {
		var c mirror.AppendBuffer
		var cause mirrorsource.Cause
		if _, err := c.Add(test.from, test.f); err != nil {
			cause = err.Cause
		}
		if got := formatBatches(t, test.from, c); got != test.want || cause != test.cause {
			t.Errorf("%s: %q, %q; want %q, %q", name, got, cause, test.want, test.cause)
		}
	}
}

// Whatever the source sends, the converted batches can be appended to a log, and their record digests match the
// source's.
func FuzzCopy(f *testing.F) {
	for _, test := range copyings() {
		f.Add(test.f.Batches, uint16(test.from), int64(5), int64(0))
	}
	f.Fuzz(func(t *testing.T, batches []byte, from uint16, producer, first int64) {
		fetched := aborting(mirrorsource.Fetched{Batches: batches}, kafka.ProducerID(producer), kafka.Offset(first))
		var c mirror.AppendBuffer
		end, _ := c.Add(kafka.Offset(from), fetched)
		formatBatches(t, kafka.Offset(from), c)
		here, unreadHere := mirror.DigestRangeOf(mirrorsource.Fetched{Batches: c.Batches}, kafka.Offset(from), end, 1<<20)
		there, unreadThere := mirror.DigestRangeOf(fetched, kafka.Offset(from), end, 1<<20)
		if unreadHere == nil && unreadThere == nil && !slices.Equal(here.Records, there.Records) {
			t.Fatalf("the copy has %v, and the source %v", here.Records, there.Records)
		}
	})
}

var noon = time.Unix(1_800_000_000, 0)

// check returns a CopyState that is checking a local log with the records "ab" at offsets 8 and 9 and fillers up to
// 12, and a function that feeds it a fetch response.
func check(cleaned kafka.Offset, identified bool) (*mirror.CopyState, func(time.Duration, mirrorsource.Fetched) mirror.Outcome) {
	c := new(mirror.CopyState)
	c.Begin(mirror.Tail{Start: 5, End: 12, Last: 9, Cleaned: cleaned}, identified)
	return c, func(at time.Duration, f mirrorsource.Fetched) mirror.Outcome {
		return c.HandleFetch(noon.Add(at), f, func() ([]byte, error) { return batch(8, "ab", 0), nil }, new(mirror.AppendBuffer))
	}
}

func TestCourse_NoticesWhatTheSourceHasLost(t *testing.T) {
	const none = kafka.NoOffset
	for name, test := range map[string]struct {
		f           mirrorsource.Fetched
		cleaned, at kafka.Offset
	}{
		"the same":                     {aborting(answer(12, batch(8, "ab", 0), batch(10, "c", 5), marker(11, 5, false)), 5, 10), 0, none},
		"another last record":          {answer(12, batch(8, "ax", 0), marker(11, 5, false)), 0, 9},
		"another one in front of it":   {answer(12, batch(8, "xb", 0), marker(11, 5, false)), 0, 8},
		"a record where we have none":  {answer(12, batch(8, "ab", 0), batch(10, "cd", 0)), 0, 10},
		"our record, aborted":          {aborting(answer(12, batch(8, "ab", 5), marker(11, 5, false)), 5, 8), 0, 8},
		"compacted there":              {answer(13, batch(12, "z", 0)), 0, none},
		"tombstones compacted here":    {answer(12, batch(8, "ab", 0), batch(10, "cd", 0)), 12, none},
		"other batches, same contents": {answer(12, batch(7, "za", 0), batch(9, "b", 0), marker(11, 5, false)), 0, none},
	} {
		c, take := check(test.cleaned, true)
		got, at := take(0, test.f), none
		if got.Diverged != nil {
			at = got.Diverged.At
		}
		if at != test.at || got.Pause != nil || c.IsChecking() != (at != none) {
			t.Errorf("%s: diverged at %d, want %d; pause: %v; checking: %t", name, at, test.at, got.Pause, c.IsChecking())
		}
	}
}

func TestCourse_BelievesAShorterSourceAfterAMinute(t *testing.T) {
	for name, test := range map[string]struct {
		f          mirrorsource.Fetched
		identified bool
	}{
		"it ends earlier":                   {mirrorsource.Fetched{OutOfRange: true, Start: 5}, true},
		"it has no ids, and starts earlier": {answer(12, batch(8, "ab", 0), marker(11, 5, false)), false},
	} {
		_, take := check(0, test.identified)
		take(-time.Hour, test.f) // a response from a deposed leader, an hour earlier
		for at := time.Duration(0); at <= time.Minute; at += 5 * time.Second {
			if got := take(at, test.f); (got.Diverged != nil) != (at == time.Minute) || got == (mirror.Outcome{}) {
				t.Errorf("%s, for %v: %+v", name, at, got)
			}
		}
	}
}

func TestCourse_ALowerHighWatermarkOnlyDelaysTheCheck(t *testing.T) {
	c, take := check(0, true)
	for at := time.Duration(0); at < 5*time.Minute; at += 5 * time.Second {
		if got := take(at, answer(8)); got != (mirror.Outcome{}) || !c.IsChecking() {
			t.Fatalf("after %v: %+v", at, got)
		}
	}
	take(5*time.Minute, answer(12)) // the response to the fetch at the local log end
	if take(5*time.Minute, answer(12, batch(8, "ab", 0), marker(11, 5, false))); c.IsChecking() {
		t.Error("the check does not pass")
	}
}

func TestCourse_AnEmptyAnswerProvesNothing(t *testing.T) {
	c, take := check(0, true)
	for at := time.Duration(0); at <= time.Hour; at += 5 * time.Second {
		if take(at, answer(100)); !c.IsChecking() || !c.IsStarved() {
			t.Fatalf("the check has passed after %v", at)
		}
	}
	take(time.Hour, answer(100, batch(8, "ab", 0), marker(11, 5, false)))
	if take(2*time.Hour, answer(100)); c.From() != 12 || !c.IsStarved() {
		t.Errorf("it goes on at %d", c.From())
	}
	if take(2*time.Hour, answer(100, batch(99, "z", 0))); c.From() != 100 || c.IsStarved() {
		t.Errorf("behind a batch that proves the hole, it goes on at %d", c.From())
	}
}

// A source of Holdfast sends a synthetic marker for the empty batch at the end of its log.
func TestCopy_TakesASyntheticMarkerForAnEmptyBatch(t *testing.T) {
	f := answer(4, batch(0, "a", 0), record.SyntheticMarker(3, 0))
	var into mirror.AppendBuffer
	_, err := into.Add(0, f)
	if got, want := formatBatches(t, 0, into), "0a 1-4"; err != nil || got != want {
		t.Errorf("the copy is %q with the error %v, want %q", got, err, want)
	}
	for b, err := range mirror.EachBatch(f) {
		if err != nil || b.IsAbortedOrMarker || b.IsFiller() != (b.BaseOffset == 3) {
			t.Errorf("a failback reads %+v with the error %v, want a record and an empty batch", b.Header, err)
		}
	}
}
