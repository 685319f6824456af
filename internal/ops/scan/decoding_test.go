package scan

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/decodetest"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/record"
)

const (
	stringID = decodetest.FreeID + iota
	unknownID
)

func avroString(text string) []byte {
	return decodetest.Framed(stringID, string(binary.AppendVarint(nil, int64(len(text))))+text)
}

func withStrings(t *testing.T) *decodetest.Registry {
	fake := decodetest.NewRegistry(t)
	fake.Fake.SeedSchema("strings", 1, stringID, sr.Schema{Schema: `"string"`})
	return fake
}

func decodersOf(schemas *schemalookup.Client) Decoders {
	r := decode.New(decode.Options{Clock: clock.Real{}, Registry: schemas}).Page(DecodeLimits)
	return Decoders{r, r}
}

// pairs returns a topic with one batch. `fields` holds alternating keys and values.
func pairs(t *testing.T, fields ...[]byte) *model {
	m, b := newModel(1), record.NewBuilder(record.Options{})
	for ; len(fields) > 0; fields = fields[2:] {
		b.Append(0, fields[0], fields[1])
	}
	m.logs[0].put(t, b)
	return m
}

// instantClock fires timers of the duration `due` immediately, and never fires other timers.
type instantClock struct {
	clock.Real
	due time.Duration
}

func (h instantClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	if d == h.due {
		f()
	}
	return h.Real.AfterFunc(time.Hour, f)
}

// runWithoutTimeout runs one scan round in which no timeout fires, however busy the machine is.
func runWithoutTimeout(t *testing.T, m *model, q Query) Page {
	t.Helper()
	page, err := NewScanner(instantClock{}).Run(t.Context(), m, q)
	if err != nil {
		t.Fatal(err)
	}
	return page
}

func TestRun_MatchesTheBytesOrTheDecodedText(t *testing.T) {
	samples := decodetest.Samples()
	m := pairs(t, avroString("a"), samples[0].Value, []byte("b"), samples[1].Value, []byte("c"), samples[2].Value,
		[]byte("d"), decodetest.Framed(unknownID, "secret"), []byte("e"), []byte("plain"), []byte("f"), nil)
	fake := withStrings(t)
	for _, c := range []struct {
		filter Filter
		want   string // matching offsets; ? marks an unsearched offset
	}{
		{Filter{}, "0 1 2 3 4 5"},
		{Filter{Value: ParseValue(`"id":9007199254740993`)}, "0 ?3"},
		{Filter{Value: ParseValue("9007199254740992")}, "?3"}, // the id as rounded by a float64
		{Filter{Value: ParseValue("678.905")}, "1 ?3"},
		{Filter{Value: ParseValue("customer")}, "0 1 2 ?3"},
		{Filter{Value: ParseValue("0x000000")}, "0 1 2 3"},
		{Filter{Value: ParseValue("secret")}, "3"},
		{Filter{Key: ParseText("a")}, "0"},
		{Filter{Key: ParseText(`"a"`)}, "0"},
		{Filter{Key: ParseText(fmt.Sprintf("0x%x", avroString("a")))}, "0"},
		// The key does not match, so the undecodable value does not matter.
		{Filter{Key: ParseText("b"), Value: ParseValue("customer")}, "1"},
		{Filter{Key: ParseText("d"), Value: ParseValue("customer")}, "?3"},
		{Filter{Header: ParseText("none"), Value: ParseValue("customer")}, ""},
	} {
		q := query(t, m)
		q.Filter, q.Decoders = c.filter, decodersOf(fake.Client(t))
		page := runWithoutTimeout(t, m, q)
		var got []string
		for _, e := range page.Entries {
			got = append(got, fmt.Sprint(e.Offset))
		}
		if page.Unsearched != nil {
			got = append(got, fmt.Sprint("?", page.Unsearched.Offset))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %v, want %s", c.filter, got, c.want)
		}
	}
}

func TestRun_DecodesTheWholeOfWhatItClips(t *testing.T) {
	m := pairs(t, avroString("k"), avroString("short"), avroString(strings.Repeat("k", 100)), avroString(strings.Repeat("v", 100)),
		nil, avroString(strings.Repeat("v", DecodeLimits.Bytes)))
	q := query(t, m)
	q.Clip, q.Decoders = Clip{Key: 8, Value: 12}, decodersOf(withStrings(t).Client(t))
	all := runWithoutTimeout(t, m, q).Entries
	for i, want := range []string{`"k" 3 "short" 7`, `"kkkkkkk 102 "vvvvvvvvvvv 102`} {
		key, value := all[i].Key.Decoded.Text, all[i].Value.Decoded.Text
		if got := fmt.Sprintf("%s %d %s %d", key.Bytes, key.Size, value.Bytes, value.Size); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if e := all[2]; e.Key.Decoded != nil || e.Value.Decoded.Cause != decode.OverLimit {
		t.Errorf("over the limit: %+v", e.Value.Decoded)
	}
}

func TestRun_AsksForFewIDs_ThoseOfValuesFirst(t *testing.T) {
	const count = 80
	fake := decodetest.NewRegistry(t)
	var fields [][]byte
	for i := range uint32(count) {
		fake.Fake.SeedSchema(fmt.Sprint("s", i), 1, int(1000+i), sr.Schema{Schema: fmt.Sprintf(`{"type":"int","doc":"%d"}`, i)})
		fields = append(fields, decodetest.Framed(2000+i, "key"), decodetest.Framed(1000+i, "\x02"))
	}
	m := pairs(t, fields...)
	q := query(t, m)
	q.Limit, q.Decoders = count, decodersOf(fake.Client(t))
	all := runWithoutTimeout(t, m, q).Entries
	for _, e := range all {
		if string(e.Value.Decoded.Text.Bytes) != "1" {
			t.Errorf("offset %d: %+v", e.Offset, e.Value.Decoded)
		}
	}
	if len(all) != count || fake.Requests() != decode.PageIDsMax || all[count-1].Key.Decoded.Cause != decode.TooManyIDs {
		t.Errorf("%d entries, %d requests", len(all), fake.Requests())
	}
}

func TestRun_ARegistryThatFailsIsAskedOnce(t *testing.T) {
	fake := withStrings(t)
	fake.Fail(http.StatusServiceUnavailable)
	m := pairs(t, nil, decodetest.Framed(1, ""), nil, decodetest.Framed(2, ""), nil, decodetest.Framed(3, "found"))
	q := query(t, m)
	q.Filter.Value, q.Decoders = ParseValue("found"), decodersOf(fake.Client(t))
	page := runWithoutTimeout(t, m, q)
	if fake.Requests() != 1 || page.Unsearched == nil || page.Entries[0].Value.Decoded.Outcome != decode.Unavailable {
		t.Errorf("%d requests, %+v", fake.Requests(), page)
	}
}

// manualClock is an instantClock whose time advances only when the test sets it.
type manualClock struct {
	instantClock
	now time.Time
}

func (s *manualClock) Now() time.Time                  { return s.now }
func (s *manualClock) Since(t time.Time) time.Duration { return s.now.Sub(t) }

func TestRun_ASilentRegistryIsNotWaitedForAgainAtOnce(t *testing.T) {
	fake, m, c := withStrings(t), pairs(t, nil, avroString("v")), &manualClock{instantClock: instantClock{due: registryWait}}
	scanner := NewScanner(c)
	look := func() *Decoded {
		q := query(t, m)
		q.Decoders = decodersOf(fake.Client(t))
		page, err := scanner.Run(t.Context(), m, q)
		if err != nil {
			t.Fatal(err)
		}
		return page.Entries[0].Value.Decoded
	}
	fake.Hang()
	if got := look(); !strings.Contains(got.Reason(), "does not answer: no answer came within 2s") {
		t.Errorf("at first: %+v", got)
	}
	fake.Fail(0)
	c.due, c.now = 0, c.now.Add(registryBackoff-1)
	if got := look(); got.Outcome != decode.Unavailable {
		t.Errorf("right afterwards: %+v", got)
	}
	c.now = c.now.Add(1)
	if got := look(); got.Outcome != decode.Decoded {
		t.Errorf("later: %+v", got)
	}
}

func TestRun_WhatItHasNoTimeToDecodeIsUnsearched(t *testing.T) {
	m := pairs(t, nil, []byte("plain"), nil, decodetest.Framed(1, `{"a": 1}`))
	q := query(t, m)
	q.Filter.Value, q.Decoders = ParseValue(`"a":1`), decodersOf(nil)
	if page := runWithoutTimeout(t, m, q); len(page.Entries) != 1 || page.Unsearched != nil {
		t.Errorf("with time: %+v", page)
	}
	page, err := NewScanner(instantClock{due: decodeTimeout}).Run(t.Context(), m, q)
	if err != nil || len(page.Entries) != 0 || page.Unsearched == nil || page.Unsearched.Offset != 1 {
		t.Errorf("without: %+v, %v", page, err)
	}
}
