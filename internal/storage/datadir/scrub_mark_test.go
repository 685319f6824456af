package datadir

import (
	"bytes"
	"reflect"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// storedScrubMark is a scrub progress file in format version 1.
const storedScrubMark = "version=1\nstage=1\nbegan=2000\nproven=1000\n\"orders\" 3 4096 17\n\"a.b\" 0 0 2\nchecksum=da4e49c4\n"

func TestScrubMark_IsReadWholeOrNotAtAll(t *testing.T) {
	want := ScrubProgress{Stage: ScrubRunning, Began: 2000, Proven: 1000,
		At:      ScrubSpot{kafka.TopicPartition{Topic: "orders", Partition: 3}, log.ScrubPlace{Segment: 4096, Block: 17}},
		Corrupt: []ScrubSpot{{kafka.TopicPartition{Topic: "a.b"}, log.ScrubPlace{Block: 2}}}}
	if got := decodeScrubProgress([]byte(storedScrubMark)); !reflect.DeepEqual(got, want) {
		t.Fatalf("read %+v; written is %q", got, want.encode())
	}
	for i := range len(storedScrubMark) {
		b := []byte(storedScrubMark)
		b[i] ^= 1
		if got := decodeScrubProgress(b); !got.Equal(ScrubProgress{}) {
			t.Errorf("%q is read as %+v", b, got)
		}
	}
}

func FuzzScrubMark(f *testing.F) {
	f.Add([]byte(storedScrubMark))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m := decodeScrubProgress(b); !m.Equal(ScrubProgress{}) && !bytes.Equal(m.encode(), b) {
			t.Errorf("%q is read as %+v", b, m)
		}
	})
}
