package compactionsvc_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// The estimate must be exact if there is time to read the whole log, and close if there is not.
func TestEstimate(t *testing.T) {
	const records = 40_000
	for _, keys := range []int{50, 8_000, 1 << 30} {
		r, dice, seen := newReplica(t, 1), rand.New(rand.NewPCG(1, 2)), map[int]bool{}
		r.log.SetConfig(log.DefaultConfig())
		for range records / 50 {
			batch := make([]record.Record, 50) // the first five records have no key
			for i := 5; i < len(batch); i++ {
				key := dice.IntN(keys)
				batch[i].Key, seen[key] = fmt.Append(nil, key), true
			}
			r.append(record.Options{}, batch...)
		}
		want := int64(records*9/10 - len(seen))
		all, err := r.job.Estimate(r.log, r.log.End(), func() bool { return true })
		if must(t, err); !all.Exact || all.Records != records || all.Go != want || all.Keyless != records/10 {
			t.Errorf("%d keys, all read: %+v, expected that %d go", keys, all, want)
		}
		ranges := 0
		some, err := r.job.Estimate(r.log, r.log.End(), func() bool { ranges++; return ranges <= 32 })
		if must(t, err); some.Exact || max(some.Go-want, want-some.Go) > records/20 {
			t.Errorf("%d keys, an eighth read: %+v, expected that about %d go", keys, some, want)
		}
	}
}

// The same keys are written twice. The estimate must stay close even though sampled ranges that share keys are not
// representative of the rest of the log.
func TestEstimate_LoadedTwice(t *testing.T) {
	const keys = 12_800
	r := newReplica(t, 1)
	r.log.SetConfig(log.DefaultConfig())
	for i := 0; i < 2*keys; i += 50 {
		batch := make([]record.Record, 50)
		for k := range batch {
			batch[k].Key = fmt.Append(nil, (i+k)%keys)
		}
		r.append(record.Options{}, batch...)
	}
	for _, most := range []int{64, 128, 256} {
		ranges := 0
		e, err := r.job.Estimate(r.log, r.log.End(), func() bool { ranges++; return ranges <= most })
		if must(t, err); max(e.Go-keys, keys-e.Go) > keys/5 {
			t.Errorf("%d of 256 ranges read: %+v, expected that about %d go", most, e, keys)
		}
	}
}
