package compaction

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// The round and its verifier share hasAll, so the verifier would not notice a fault of it.
func TestOffsetSet_HasAllOnlyIfItHasEach(t *testing.T) {
	const from, to = 950, 1100 // The range crosses words and a page.
	for _, keys := range []int{30, 100, 1 << 20} {
		for missing := kafka.Offset(from - 1); missing <= to; missing++ {
			s := newOffsetSet(keys)
			for offset := kafka.Offset(from); offset < to; offset++ {
				if offset != missing {
					s.add(offset)
				}
			}
			for base := kafka.Offset(from - 1); base <= to; base++ {
				want := true
				for last := base; last <= to; last++ {
					want = want && s.has(last)
					if got := s.hasAll(&record.Header{BaseOffset: base, LastOffsetDelta: int32(last - base)}); got != want {
						t.Fatalf("%d keys, without %d: hasAll of %d to %d = %v, want %v", keys, missing, base, last, got, want)
					}
				}
			}
		}
	}
}

func TestSupersededTracker_AnswersAsAMapWould(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	for _, keys := range []int{1, pendingMax - 1, pendingMax, pendingMax + 1, 300} {
		n := newSupersededTracker(&Params{Keys: keys})
		latest := map[string]kafka.Offset{}
		var written []string
		for offset := range kafka.Offset(1000) {
			key := fmt.Sprint(dice.IntN(2 * keys))
			written = append(written, key)
			_, isKnown := latest[key]
			want := isKnown || len(latest) < keys
			if want {
				latest[key] = offset
			}
			if got := n.note([]byte(key), offset); got != want {
				t.Fatalf("%d keys: room at offset %d = %v, want %v", keys, offset, got, want)
			}
			if old := dice.IntN(len(written)); dice.IntN(100) == 0 {
				want = latest[written[old]] > kafka.Offset(old)
				if got := n.supersedes([]byte(written[old]), kafka.Offset(old)); got != want {
					t.Fatalf("%d keys: offset %d is superseded = %v, want %v", keys, old, got, want)
				}
			}
		}
	}
}
