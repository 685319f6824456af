package kafka_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

func TestFounding_GoesOnAboveWhatWas(t *testing.T) {
	f := kafka.Founding(0)
	for n := 1; n <= kafka.FoundingsMax; n++ {
		next := f.Next(uint64(n) * 0x9e3779b97f4a7c15)
		if next.Number() != n || next.FirstMetadataOffset() <= f.FirstMetadataOffset() || next.FirstLeaderEpoch() <= f.FirstLeaderEpoch() || next.FirstProducerID() <= f.FirstProducerID() {
			t.Fatalf("founding %v follows %v", next, f)
		}
		if back, err := kafka.ParseFounding(next.String()); err != nil || back != next {
			t.Fatalf("%v is read back as %v (%v)", next, back, err)
		}
		if floor := (next.FirstLeaderEpoch() + 17).FoundingFloor(); floor != int32(next.FirstLeaderEpoch()) {
			t.Fatalf("founding %v: generations begin at %d", next, floor)
		}
		f = next
	}
}

func FuzzParseFounding(f *testing.F) {
	for _, seed := range []string{"0", "1-0123456789ab", "127-ffffffffffff", "128-000000000000", "1-0123456789AB", "-"} {
		f.Add(seed)
	}
	if _, err := kafka.ParseFounding("1-0123456789ab"); err != nil {
		f.Fatalf("a good seed is refused: %v", err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := kafka.ParseFounding(text); err == nil && got.String() != text {
			t.Errorf("%q is read as %v", text, got)
		}
	})
}
