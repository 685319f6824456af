package eraser

import (
	"strings"
	"testing"

	"holdfast/internal/ops/decode"
	"holdfast/internal/platform/clock"
)

// withID returns JSON behind a schema id, which a Reader decodes without a registry.
func withID(json string) string { return "\x00\x00\x00\x00\x07" + json }

func TestMatch(t *testing.T) {
	const erased, similar, other, unknown = "erased", "similar", "other", "unknown"
	for _, c := range []struct {
		decodes           bool
		key, stored, want string
	}{
		{false, "c1", "c1", erased},
		{false, "c1", "c10", other},
		{false, "c1", "C1", other},
		{false, "c1", "c 1", other},
		{false, "c1", " c1", similar},
		{false, "c1", "\ufeffc1\r", similar},
		{false, "c1 ", "c1", similar},
		{false, "7", "7.0", other},
		{false, `{"id":"c1"}`, `{"id": "c1"}`, similar},
		{false, `{"id":"c1"}`, withID(`{"id":"c1"}`), unknown},
		{false, "\x00\x01\x02\x03\x04\x05", "\x00\x01\x02\x03\x04\x06", other},
		{true, "c1", "c1", erased},
		{true, `{"b": 2, "a": 1}`, withID(`{"a":1,"b":2}`), erased},
		{true, `{"a":1,"b":2}`, withID(`{"a":1,"b":3}`), other},
		{true, `{"a":[1,2]}`, withID(`{"a":[2,1]}`), other},
		{true, `{"0":1}`, withID(`[1]`), other},
		{true, `{"id":9007199254740993}`, withID(`{"id":9007199254740992}`), other},
		{true, `{"id":"c1"}`, withID(`{"order":"c1"}`), other},
		{true, `{"id":"c1"}`, withID(`{"id":"c1","region":null}`), similar},
		{true, `{"k":{"id":"c1","region":"eu"}}`, withID(`{"k":{"id":"c1"}}`), similar},
		{true, `{"id":"c1"}`, withID(`{"id":" c1"}`), similar},
		{true, `{"id":"7"}`, withID(`{"id":7}`), similar},
		{true, `{"id":1000}`, withID(`{"id":1000.0}`), similar},
		{true, `{"id":1000}`, withID(`{"id":1e3}`), similar},
		{false, `{"id":1.50}`, `{"id":15E-1}`, similar},
		{true, `{"id":9007199254740993}`, withID(`{"id":9007199254740993.0}`), similar},
		{true, `{"id":9007199254740993}`, withID(`{"id":9007199254740992.0}`), other},
		{true, `{"id":1}`, withID(`{"id":1e999999}`), other},
		{true, `{"id":"b1","region":"eu"}`, withID(`{"id":"b1","region":null}`), similar},
		{true, `{"id":"b1","region":null}`, withID(`{"id":"b1","region":"eu"}`), similar},
		{true, `{"id":"b1","region":null}`, withID(`{"id":"b2","region":null}`), other},
		{true, `{"id":"b1","region":"eu"}`, withID(`{"id":"b1","region":"us"}`), other},
		{true, "c1", withID(`{"id":"c1"}`), similar},
		{true, `{"id":"c1"}`, withID("\x04c1"), unknown},
		{true, `{"id":"c1"}`, "\x04c1", unknown},
	} {
		var reader *decode.Reader
		if c.decodes {
			reader = decode.New(decode.Options{Clock: clock.Real{}}).Stream(decode.Limits{})
		}
		m, err := newMatcher([]string{"unrelated", c.key, `{"x":1}`}, reader, "JSON").
			match(t.Context(), decode.Record{Key: []byte(c.stored)})
		got := other
		switch {
		case err != nil:
			got = unknown
		case m.isExact && m.key == c.key:
			got = erased
		case m.key != "":
			got = similar
		}
		if got != c.want {
			t.Errorf("for the key %q, with decoding %t, the stored key %q is %s, want %s", c.key, c.decodes, c.stored, got, c.want)
		}
	}
}

func TestMatch_AKeyWithoutItsSchemaMayHaveAnyType(t *testing.T) {
	reader := decode.New(decode.Options{Clock: clock.Real{}}).Stream(decode.Limits{})
	for _, types := range [][]string{nil, {"Customer"}} {
		for stored, isUnknown := range map[string]bool{`{"id":"c1"}`: true, `{"id":"c2"}`: false} {
			m, err := newMatcher([]string{`{"id":"c1"}`}, reader, types...).match(t.Context(), decode.Record{Key: []byte(withID(stored))})
			if m.isExact || (err != nil) != isUnknown {
				t.Errorf("with the types %q, %s gives %+v and the error %v", types, stored, m, err)
			}
		}
	}
}

func FuzzMatch_ErasesOnlyEqualBytes(f *testing.F) {
	f.Add("c1", " c1")
	f.Add(`{"a":[1,{}]}`, `{"a":[1,{}],"a":2}`)
	f.Add("\xff", "\xfe")
	f.Fuzz(func(t *testing.T, key, stored string) {
		m, err := newMatcher([]string{key}, nil).match(t.Context(), decode.Record{Key: []byte(stored)})
		if m.isExact != (key == stored) {
			t.Errorf("%q erases %q: %t", key, stored, m.isExact)
		}
		if err == nil && key != "" && isText(key) && strings.Trim(stored, " ") == key && m.key != key {
			t.Errorf("%q is not named for %q", stored, key)
		}
	})
}

func TestHit_AnAbortedTombstoneDeletesNothing(t *testing.T) {
	var h Hit
	h.add(0, false, false)
	h.add(1, true, true)
	if h.IsDeleted || !h.IsAborted || h.Values != 1 {
		t.Errorf("the hit is %+v, want one value that is not deleted, and an aborted last record", h)
	}
}
