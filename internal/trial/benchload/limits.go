package benchload

import (
	"time"

	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

const (
	rateMax       = 100_000_000
	sizeMax       = 16 << 20 // sizeMax is the largest record size and batch size, in bytes.
	batchMin      = 512      // batchMin is the smallest batch size that franz-go accepts.
	producersMax  = 1000
	PartitionsMax = 10_000
	durationMax   = 30 * 24 * time.Hour
)

func (p Plan) Check() error {
	switch {
	case p.Duration < time.Millisecond || p.Duration > durationMax:
		return failure.Usagef("--duration %s: expected a time such as 30s, from 1ms to 720h", p.Duration)
	case p.WarmUp < 0 || p.WarmUp > durationMax:
		return failure.Usagef("--warm-up %s: expected a time such as 10s, from 0 to 720h", p.WarmUp)
	case p.Wait <= 0 || p.Wait > durationMax:
		return failure.Usagef("--wait %s: expected a time such as 30s", p.Wait)
	case p.Rate < 0 || p.Rate > rateMax:
		return failure.Usagef("--rate %d: expected 1 to %d, or 0 for no limit", p.Rate, rateMax)
	case p.Producers < 1 || p.Producers > producersMax:
		return failure.Usagef("--producers %d: expected 1 to %d", p.Producers, producersMax)
	case p.Size < 1 || p.Size > sizeMax:
		return failure.Usagef("--record-size %d: expected 1 to %d", p.Size, sizeMax)
	case p.EndToEnd && p.Size < stampBytes:
		return failure.Usagef("--record-size %d: with --end-to-end a record carries its time, and needs %d bytes", p.Size, stampBytes)
	case p.Batch < batchMin || p.Batch > sizeMax:
		return failure.Usagef("--batch-size %d: expected %d to %d", p.Batch, batchMin, sizeMax)
	case p.Pending < 0:
		return failure.Usagef("--pending %d: expected a number of records, or 0", p.Pending)
	case p.Window() > bufferAll/p.Producers/(p.Size+recordOverhead):
		return failure.Usagef("the records that wait would take more than %s; lower --producers, --record-size or --pending",
			units.Size(bufferAll))
	}
	return nil
}
