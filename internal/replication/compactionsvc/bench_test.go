package compactionsvc_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// BenchmarkRound compacts two million records of 100 B in batches of 16 KB, on a disk in memory.
func BenchmarkRound(b *testing.B) {
	for _, keys := range []int{50_000, 200_000, 2_000_000} {
		b.Run(fmt.Sprint(keys, " keys"), func(b *testing.B) {
			for range b.N {
				b.StopTimer()
				r := largeReplica(b, 2_000_000, keys)
				b.SetBytes(r.log.Size())
				b.StartTimer()
				round, err := r.clean()
				must(b, err)
				if round.Summary.Tally.Keys > int64(keys) {
					b.Fatalf("%d keys are left, want at most %d", round.Summary.Tally.Keys, keys)
				}
			}
		})
	}
}

func largeReplica(b *testing.B, records, keys int) *replica {
	r := newReplica(b, 1)
	r.topic.SegmentBytes = 32 << 20
	r.job.Settings = config.Cleaner{KeyMemory: 128 << 20, ReadBytes: 512 << 10}
	o := r.options()
	o.Dir, o.Config.IndexIntervalBytes = dir+"-large", 4096
	var err error
	r.log, err = log.Create(o)
	must(b, err)
	const perBatch = 125
	dice, value := rand.New(rand.NewPCG(1, 2)), make([]byte, 100)
	for range records / perBatch {
		batch := record.NewBuilder(record.Options{BaseOffset: r.log.End()})
		for range perBatch {
			batch.Append(r.now, fmt.Append(nil, "customer-", dice.IntN(keys)), value)
		}
		data, err := batch.Build(nil)
		must(b, err)
		h, err := record.ParseHeader(data)
		must(b, err)
		_, err = r.log.Append(data, []record.Header{h}, r.now)
		must(b, err)
	}
	must(b, r.log.Roll())
	return r
}
