package record_test

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Cursor must accept and reject the same batches as Iterate. A batch built from a subset of the records must hold
// exactly that subset.
func FuzzCursor(f *testing.F) {
	for codec := range record.Codec(5) {
		b := record.NewBuilder(record.Options{BaseOffset: 7, Compression: record.Compression{Codec: codec}})
		for i := range 5 {
			b.Append(kafka.Timestamp(9-i%3), []byte("key")[:i%3], nil, []record.KeyValue{{Key: "h"}}[:i%2]...)
		}
		batch, _ := b.Build(nil)
		f.Add(batch, uint8(0b10110))
		f.Add(batch, uint8(0))
	}
	f.Fuzz(func(t *testing.T, batch []byte, mask uint8) {
		h, err := record.ParseHeader(batch)
		if err != nil || h.Size() != len(batch) || h.IsEmpty() {
			return
		}
		list := func(batch []byte) (all []string, err error) {
			err = record.Iterate(batch, record.LengthMax, func(x record.Record) error {
				all = append(all, fmt.Sprint(x, x.Key == nil, x.Value == nil))
				return nil
			})
			return all, err
		}
		all, refused := list(batch)
		var want []string
		var c record.Cursor
		var thin record.SubsetBuilder
		c.Open(batch, &h)
		n := 0
		for x := (record.Record{}); c.Next(&x); n++ {
			if n < len(all) && mask>>(n%8)&1 == 1 {
				thin.Keep(c.Bytes(), x.Timestamp)
				want = append(want, all[n])
			}
		}
		if n != len(all) || (c.Err() == nil) != (refused == nil) {
			t.Fatalf("%d records and %v, expected %d and %v", n, c.Err(), len(all), refused)
		}
		if refused != nil {
			return
		}
		out, err := thin.Build(nil, h)
		if err == nil {
			err = record.Verify(out)
		}
		if got, unread := list(out); err != nil || unread != nil || !slices.Equal(got, want) {
			t.Fatalf("%v, expected %v: %v, %v", got, want, err, unread)
		}
	})
}
