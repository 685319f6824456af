package scan

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/leaders"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/record"
)

func query(t *testing.T, m *model) Query {
	c, _ := Begin(t.Context(), m, m.all())
	return Query{Cursor: c, Clip: wholeClip, Limit: 50, Time: time.Hour}
}

func run(t *testing.T, m *model, q Query) Page {
	t.Helper()
	page, err := NewScanner(clock.Real{}).Run(t.Context(), m, q)
	if err != nil {
		t.Fatal(err)
	}
	return page
}

func keysOf(entries []Entry) string {
	var keys []string
	for _, e := range entries {
		keys = append(keys, string(e.Key.Bytes))
	}
	return strings.Join(keys, " ")
}

func TestRun_APartitionThatIsDownStaysInTheCursor(t *testing.T) {
	m := newModel(3)
	for p, l := range m.logs {
		l.add(t, record.Options{}, 0, 0, fmt.Sprint(p))
	}
	m.logs[0].down = leaders.ErrNoLeader
	q := query(t, m)
	m.logs[0].down, m.logs[1].down = nil, kerr.NotLeaderForPartition
	page := run(t, m, q)
	if keysOf(page.Entries) != "2" || len(page.Errors) != 2 || !page.Stuck {
		t.Fatalf("%+v", page)
	}
	m.logs[1].down, q.Cursor = nil, page.Left
	if page = run(t, m, q); keysOf(page.Entries) != "1" || !page.Stuck || !errors.Is(page.Errors[0].Err, ErrOffsetsUnknown) {
		t.Errorf("a scan that has never seen partition 0 ends with %+v", page)
	}
	m.logs[1].down = kerr.TopicAuthorizationFailed
	if _, err := NewScanner(clock.Real{}).Run(t.Context(), m, q); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("without the right: %v", err)
	}
}

func TestRun_CountsWhatRetentionHasTaken(t *testing.T) {
	for _, backward := range []bool{false, true} {
		m := newModel(1)
		m.logs[0].add(t, record.Options{}, 0, 0, "a", "b", "c")
		q := query(t, m)
		m.logs[0].start, q.Backward = 2, backward
		if page := run(t, m, q); keysOf(page.Entries) != "c" || page.Deleted != 2 || len(page.Left) > 0 {
			t.Errorf("backward %t: %+v", backward, page)
		}
	}
}

func TestRun_NeverReturnsABatchWithAWrongChecksum(t *testing.T) {
	m := newModel(1)
	for _, key := range []string{"a", "b", "c"} {
		m.logs[0].add(t, record.Options{}, 0, 0, key)
	}
	m.logs[0].batches[1][len(m.logs[0].batches[1])-2]++
	for backward, want := range map[bool]string{false: "a", true: "c"} {
		q := query(t, m)
		q.Backward = backward
		if page := run(t, m, q); keysOf(page.Entries) != want || !page.Stuck || !errors.Is(page.Errors[0].Err, record.ErrChecksum) {
			t.Errorf("backward %t: %+v", backward, page)
		}
	}
}

func TestRun_AnAbortEndsWithItsMarker(t *testing.T) {
	m := newModel(1)
	outcomes := []Outcome{Committed, Aborted, Committed, Aborted, Open}
	for _, outcome := range outcomes {
		if m.logs[0].add(t, record.Options{}, 7, 0, "k"); outcome != Open {
			m.logs[0].finish(7, 0, outcome)
		}
	}
	if got := run(t, m, query(t, m)).Entries; !slices.EqualFunc(got, outcomes, func(e Entry, o Outcome) bool { return e.Outcome == o }) {
		t.Errorf("%+v", got)
	}
}

var zstd = record.Options{Compression: record.Compression{Codec: record.Zstd}}

func TestRun_WhatCannotBeSearchedIsAnEntryWhateverTheFilter(t *testing.T) {
	m := newModel(1)
	l := m.logs[0]
	b := record.NewBuilder(zstd)
	b.Append(0, []byte("wanted"), make([]byte, UnpackedMax))
	l.put(t, b)
	gap, err := record.AppendGap(nil, record.Gap{End: 5, Reason: "a disk burnt", Size: 200})
	if err != nil {
		t.Fatal(err)
	}
	l.raw(gap, 5)
	l.add(t, zstd, 0, 0, "other", "wanted")
	q := query(t, m)
	q.Filter.Key = ParseText("wanted")
	got := toTheEnd(t, m, q)
	if len(got) != 3 || got[0].Kind != TooLarge || got[1].Kind != Lost || string(got[1].Value.Bytes) != "a disk burnt" ||
		got[2].Offset != 7 {
		t.Errorf("%+v", got)
	}
}

func TestRun_ARoundEndsAmongBatchesThatUnpackToMuch(t *testing.T) {
	m := newModel(1)
	b := record.NewBuilder(zstd)
	b.Append(0, nil, make([]byte, stepWork))
	m.logs[0].put(t, b)
	for range 500 { // these batches fit in one fetch response, but decompress to 2 GB
		m.logs[0].raw(bytes.Clone(m.logs[0].batches[0]), 1)
	}
	q := query(t, m)
	q.Time, q.Filter.Value = 0, ParseText("x")
	if page := run(t, m, q); page.Left.Offsets() != 500 {
		t.Errorf("%d batches were unpacked at once", 501-page.Left.Offsets())
	}
}

func TestRun_ManyHeadersTakeNoMemory(t *testing.T) {
	const n = 200_000
	m := newModel(1)
	b := record.NewBuilder(record.Options{})
	b.Append(0, nil, bytes.Repeat([]byte("v"), 1000), append(make([]record.KeyValue, n-1), record.KeyValue{Key: "last"})...)
	m.logs[0].put(t, b)
	q := query(t, m)
	q.Filter.Header = ParseText("last")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got := run(t, m, q).Entries
	runtime.ReadMemStats(&after)
	if len(got) != 1 || got[0].HeaderCount != n || len(got[0].Headers) != wholeClip.Headers || got[0].Value.Size != 1000 ||
		len(got[0].Value.Bytes) != wholeClip.Value || !got[0].Key.IsNull() {
		t.Fatalf("%+v", got)
	}
	if took := after.TotalAlloc - before.TotalAlloc; took > 8*n {
		t.Errorf("%d bytes for %d headers", took, n)
	}
}

func TestRun_FindsTheNewestAmongMorePartitionsThanItHoldsMatches(t *testing.T) {
	m := newModel(foundMax + 200)
	for p, l := range m.logs {
		l.add(t, record.Options{}, 0, int64(p), fmt.Sprint(p))
	}
	q := query(t, m)
	q.Backward, q.Limit = true, 2
	if got := keysOf(run(t, m, q).Entries); got != "1199 1198" {
		t.Error(got)
	}
}

func TestRun_BackwardsTakesFewFetches(t *testing.T) {
	m := newModel(1)
	for i := range int64(200) {
		m.logs[0].add(t, record.Options{}, 0, i, slices.Repeat([]string{strings.Repeat("k", 1000)}, 50)...)
	}
	q := query(t, m)
	q.Backward, q.Filter.Key = true, ParseText("nowhere")
	if page := run(t, m, q); len(page.Left) > 0 || m.fetches > 2*10 {
		t.Errorf("%d fetches for what 10 can hold, and %v is left", m.fetches, page.Left)
	}
}

func TestFilter(t *testing.T) {
	m := newModel(1)
	b := record.NewBuilder(record.Options{})
	b.Append(0, []byte("a"), []byte(`{"city":"Köln"}`), record.KeyValue{Key: "trace", Value: []byte("t-17")})
	b.Append(0, []byte("ab"), nil, record.KeyValue{Key: "x"}, record.KeyValue{Key: "a:b", Value: []byte("17")})
	b.Append(0, []byte("0x61"), []byte{0, 0xff})
	m.logs[0].put(t, b)
	for _, c := range []struct {
		f    Filter
		want string
	}{
		{Filter{Key: ParseText("a")}, "a"},
		{Filter{Key: ParseText("a"), KeyPart: true}, "a ab"},
		{Filter{Key: ParseText("0x61")}, "a 0x61"},
		{Filter{Key: ParseText("0x")}, ""},
		{Filter{Value: ParseText("Köln")}, "a"},
		{Filter{Value: ParseText("0x00 ff")}, "0x61"},
		{Filter{Header: ParseText("17")}, "a ab"},
		{Filter{Header: ParseText("trace: 17")}, "a"},
		{Filter{Header: ParseText("a:b:1")}, "ab"},
		{Filter{Header: ParseText("x:17")}, ""},
		{Filter{Header: ParseText("x:")}, "ab"},
		{Filter{Key: ParseText("ab"), Header: ParseText("trace")}, ""},
	} {
		q := query(t, m)
		q.Filter = c.f
		if got := keysOf(run(t, m, q).Entries); got != c.want {
			t.Errorf("%+v: %q, want %q", c.f, got, c.want)
		}
	}
}

func TestOne_SaysWhatIsThereOrWhyNothingIs(t *testing.T) {
	m := newModel(1)
	l := m.logs[0]
	l.add(t, record.Options{}, 7, 0, "gone", "kept")
	l.finish(7, 0, Aborted)
	l.start, l.end = 1, 4
	l.add(t, record.Options{}, 7, 0, "open")
	for offset, want := range []string{"deleted", fmt.Sprint(Data, Aborted), fmt.Sprint(Marker, Aborted), "compaction",
		fmt.Sprint(Data, Open), "yet"} {
		e, err := NewScanner(clock.Real{}).One(t.Context(), m, Position{0, int64(offset)}, wholeClip, Decoders{})
		got := fmt.Sprint(e.Kind, e.Outcome)
		if errors.Is(err, ErrNoRecord) {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("offset %d: %s, %v; want %s", offset, got, err, want)
		}
	}
}

func TestFollow_MissesNothingWhileALeaderIsAway(t *testing.T) {
	m := newModel(2)
	l := m.logs[0]
	l.add(t, record.Options{}, 0, 0, "old")
	m.logs[1].add(t, record.Options{}, 0, 0, "in a partition that is added")
	var seen Cursor
	look := func(e Ends, want string) {
		t.Helper()
		got := Follow(t.Context(), m, e, seen)
		if seen = got.Seen; fmt.Sprint([]Span(got.New), len(got.Errors)) != want {
			t.Errorf("%+v, want %s", got, want)
		}
	}
	one := Ends{Partitions: []int32{0}, Stable: true}
	look(one, "[] 0")
	l.add(t, record.Options{}, 0, 0, "new")
	l.down = leaders.ErrNoLeader
	look(one, "[] 1")
	l.down = nil
	l.add(t, record.Options{}, 7, 0, "open")
	look(one, "[{0 1 2}] 0")
	l.finish(7, 0, Committed)
	look(Ends{Partitions: []int32{0, 1}}, "[{0 2 4} {1 0 1}] 0")
}

func TestSampleKeys_DoesNotTakeAnUnreadableTopicForAnEmptyOne(t *testing.T) {
	m := newModel(2)
	m.logs[1].down = leaders.ErrNoLeader
	if err := SampleKeys(t.Context(), m, m.all().Partitions, nil); !errors.Is(err, leaders.ErrNoLeader) {
		t.Errorf("got %v", err)
	}
}

func FuzzParseCursor(f *testing.F) {
	good := Cursor{{0, unknown, unknown}, {3, 5, 1 << 40}}.String()
	f.Add(good)
	f.Add(Cursor{{1, 0, 1}, {1, 0, 1}}.String())
	f.Add("_____________w")
	if got, err := ParseCursor(good); err != nil || got.String() != good {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := ParseCursor(text)
		if err != nil {
			return
		}
		again, err := ParseCursor(c.String())
		if err != nil || !slices.Equal(c, again) || c.Offsets() < 0 {
			t.Errorf("%v comes back as %v, %v", c, again, err)
		}
	})
}

// Scans arbitrary bytes as the records of a batch, because a broker of an earlier version may have stored anything.
func FuzzBatch(f *testing.F) {
	b := record.NewBuilder(record.Options{})
	b.Append(5, []byte("k"), nil, record.KeyValue{Key: "h", Value: []byte("v")}, record.KeyValue{})
	whole, err := b.Build(nil)
	if err != nil {
		f.Fatal(err)
	}
	h, err := record.ParseHeader(whole)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(whole[record.HeaderSize:], uint8(0))
	f.Add(whole[record.HeaderSize:len(whole)-1], uint8(0))
	f.Add([]byte("no gzip"), uint8(1))
	f.Fuzz(func(t *testing.T, records []byte, codec uint8) {
		b := batch{Header: h, bytes: append(bytes.Clone(whole[:record.HeaderSize]), records...)}
		b.Attributes = record.Attributes(codec & 7)
		new(unpacker).each(&b, func(s *rawRecord) bool {
			if e := b.entry(0, s, wholeClip); len(e.Headers) != min(e.HeaderCount, wholeClip.Headers) {
				t.Errorf("%+v", e)
			}
			return true
		})
	})
}

func TestText_FindsBinaryHeadersAsTheyAreShown(t *testing.T) {
	const int65, long65 = "\x00\x00\x00A", "\x00\x00\x00\x00\x00\x00\x00A"
	for c, want := range map[[2]string]bool{
		{"n:65", int65}: true, {"n: 65", long65}: true, {"n:0x0041", long65}: true, {"n:-1", "\xff\xff\xff\xff"}: true,
		{"n:6", int65}: false, {"m:65", int65}: false, {"n:65", int65 + "x"}: false, {"n:0x42", int65}: false, {"n:0x", int65}: false,
	} {
		if ParseText(c[0]).isInHeader([]byte("n"), []byte(c[1])) != want {
			t.Errorf("%q: want %v", c, want)
		}
	}
}
