package history

import (
	"math/rand/v2"
	"testing"
)

// Writes overlapping arithmetic runs with various steps, also at very large indexes, and compares the series with a
// map.
func TestSeriesIsAnArray(t *testing.T) {
	for seed := range uint64(8) {
		rng := rand.New(rand.NewPCG(seed, 1))
		s, want := series{folds: true}, map[int64]int64{}
		base := []int64{0, indexMax - 40*pageSize}[seed%2]
		for range 60 {
			from, first, step := base+rng.Int64N(30*pageSize), rng.Int64N(5), rng.Int64N(4)-1
			for i := range rng.Int64N([]int64{3, 3 * pageSize}[rng.IntN(2)]) {
				s.set(from+i, first+i*step)
				want[from+i] = first + i*step
			}
		}
		if len(s.runs) == 0 || len(s.pages) > pagesMax {
			t.Fatalf("seed %d: %d runs, %d pages", seed, len(s.runs), len(s.pages))
		}
		for range 2 {
			for i := base; i < base+40*pageSize; i++ {
				if got := s.get(i); got != want[i] {
					t.Fatalf("seed %d: %d at %d, want %d", seed, got, i, want[i])
				}
			}
			s.fold()
		}
	}
}
