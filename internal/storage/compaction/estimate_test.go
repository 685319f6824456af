package compaction_test

import (
	"strconv"
	"testing"

	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
)

// With room for only a few of the keys, the estimate must be close, and must report no duplicates if there are
// none.
func TestSample_MoreKeysThanRoom(t *testing.T) {
	const records = 60_000
	for name, c := range map[string]struct {
		key func(i int) int
		Go  int64
	}{
		"no duplicate": {func(i int) int { return i }, 0},
		"loaded twice": {func(i int) int { return i % (records / 2) }, records / 2},
		"one hot key":  {func(i int) int { return i % 2 * i }, records/2 - 1},
	} {
		for secret := range uint64(4) {
			s := compaction.NewSample(compaction.Secret{K0: secret}, 4000)
			for i := range records {
				s.Note(&record.Header{}, &record.Record{Key: []byte(strconv.Itoa(c.key(i)))})
			}
			if e := s.Estimate(records, records); e.Exact || e.Records != records || max(e.Go-c.Go, c.Go-e.Go) > c.Go/10 {
				t.Errorf("%s: %+v, expected that %d go", name, e, c.Go)
			}
		}
	}
}
