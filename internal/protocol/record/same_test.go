package record

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

func TestSameRecords(t *testing.T) {
	type row struct {
		key, value string
		headers    []KeyValue
	}
	batch := func(codec Codec, at kafka.Timestamp, rows ...row) []byte {
		t.Helper()
		b := NewBuilder(Options{Compression: Compression{Codec: codec}, Producer: &Producer{ID: 7}})
		for i, r := range rows {
			var key []byte
			if r.key != "" {
				key = []byte(r.key)
			}
			b.Append(at*kafka.Timestamp(i+1), key, []byte(r.value), r.headers...)
		}
		data, err := b.Build(nil)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	a, b := row{key: "k", value: "a"}, row{value: "b", headers: []KeyValue{{"trace", []byte("1")}}}
	stored := batch(None, 1000, a, b)
	SetBase(stored, 77, 3)
	for _, c := range []struct {
		name  string
		again []byte
		want  bool
	}{
		{"the same bytes", batch(None, 1000, a, b), true},
		{"sent with other times", batch(None, 5000, a, b), true},
		{"compressed", batch(Zstd, 1000, a, b), true},
		{"compressed, with other times", batch(Gzip, 3, a, b), true},
		{"another value", batch(None, 1000, row{key: "k", value: "x"}, b), false},
		{"another key", batch(None, 1000, row{key: "x", value: "a"}, b), false},
		{"no key", batch(None, 1000, row{value: "a"}, b), false},
		{"another header", batch(None, 1000, a, row{value: "b", headers: []KeyValue{{"trace", []byte("2")}}}), false},
		{"no header", batch(None, 1000, a, row{value: "b"}), false},
		{"bytes between key and value", batch(None, 1000, row{key: "ka", value: ""}, b), false},
		{"the other order", batch(None, 1000, b, a), false},
		{"fewer records", batch(None, 1000, a), false},
	} {
		for _, pair := range [][2][]byte{{stored, c.again}, {c.again, stored}} {
			if got, err := SameRecords(pair[0], pair[1], Rules{}); got != c.want || err != nil {
				t.Errorf("%s: %v, %v", c.name, got, err)
			}
		}
	}
	large := batch(Zstd, 1, a, row{value: string(make([]byte, 1000))})
	if same, err := SameRecords(stored, large, Rules{MaxDecompressed: 100}); same || err != nil {
		t.Errorf("a batch above the limit: %v, %v", same, err)
	}
	broken := batch(Gzip, 1, a, b)
	broken[HeaderSize+3] ^= 0xff
	if same, err := SameRecords(broken, stored, Rules{}); same || err == nil {
		t.Errorf("a batch that cannot be read: %v, %v", same, err)
	}
}
