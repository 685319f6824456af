package record

import (
	"bytes"
	"strings"
	"testing"
)

// TestAppendGap: there is one of every size, and all of it is read back.
func TestAppendGap(t *testing.T) {
	for size := 0; size < 1_100_000; size++ {
		switch size { // lengths get another byte near here
		case 300:
			size = 8_200
		case 8_400:
			size = 1_048_600
		case 1_048_750:
			return
		}
		b, err := AppendGap(nil, Gap{Base: 500, End: 520, Epoch: 7, Reason: "two disks burnt", Size: size})
		if size < GapMin {
			if err == nil {
				t.Fatalf("a gap of %d bytes", size)
			}
			continue
		}
		if err != nil || len(b) != size || Verify(b) != nil {
			t.Fatalf("%d bytes: %d, %v, %v", size, len(b), err, Verify(b))
		}
		h, err := ParseHeader(b)
		if err != nil || !h.IsGap() || h.BaseOffset != 500 || h.End() != 520 || h.LeaderEpoch != 7 {
			t.Fatalf("%d bytes: %+v, %v", size, h, err)
		}
		records := 0
		err = Iterate(b, 0, func(r Record) error {
			records++
			if size > GapMin+100 && !strings.HasPrefix(string(r.Value), "two disks burnt\x00") || bytes.HasPrefix(r.Key, []byte{0, 0}) {
				t.Errorf("%d bytes: key %v, value %q", size, r.Key, r.Value)
			}
			return nil
		})
		if err != nil || records != 1 {
			t.Fatalf("%d bytes: %d records, %v", size, records, err)
		}
		if _, ok, err := BatchEndTxn(b); ok || err != nil {
			t.Fatalf("%d bytes: taken for the end of a transaction, %v", size, err)
		}
	}
}
