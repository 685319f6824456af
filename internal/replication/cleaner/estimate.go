package cleaner

import (
	"context"
	"errors"
	"math/bits"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// An estimate divides the offsets of a log into 1<<strataBits ranges, and reads the beginning of
// each: at most so many bytes of it, and so many keys in all.
const (
	strataBits   = 8
	stratumBytes = 512 << 10
	estimateKeys = 1 << 20
)

// Estimate says about how many records of a log below high a round would remove, whatever its topic's
// settings are. It reads until it has enough or the time is over, and one caller at a time does.
func (c *Cleaner) Estimate(ctx context.Context, l *log.Log, high kafka.Offset, until time.Time) (compaction.Estimate, error) {
	select {
	case c.estimating <- struct{}{}:
		defer func() { <-c.estimating }()
	case <-ctx.Done():
		return compaction.Estimate{}, ctx.Err()
	}
	job := c.job(0)
	return job.Estimate(l, high, func() bool { return ctx.Err() == nil && c.o.Env.Clock.Now().Before(until) })
}

// Estimate reads ranges of a log as long as goOn says so. Wherever it stops, they are spread evenly.
func (j *Job) Estimate(l *log.Log, high kafka.Offset, goOn func() bool) (compaction.Estimate, error) {
	start := l.Start()
	all, covered := max(high-start, 0), kafka.Offset(0)
	width := all>>strataBits + 1
	sample := compaction.NewSample(j.secret(), estimateKeys)
	in := batches{buffer: make([]byte, 64<<10), pace: func(int) error { return nil }}
	var cursor record.Cursor
	for i, room := uint8(0), true; room && goOn(); i++ {
		from := start + width*kafka.Offset(bits.Reverse8(i))
		to, at, read := min(from+width, high), from, 0
		err := in.open(&logBytes{l, from, high}, from, high).each(func(batch []byte, h *record.Header) error {
			var x record.Record
			for cursor.Open(batch, h); cursor.Next(&x) && x.Offset < to; {
				if room = x.Offset < from || sample.Note(h, &x); !room {
					at = x.Offset
					return errEnough
				}
			}
			if at, read = min(h.End(), to), read+len(batch); at == to || read >= stratumBytes {
				return errEnough
			}
			return cursor.Err()
		})
		if err != nil && !errors.Is(err, errEnough) {
			return compaction.Estimate{}, err
		}
		if covered += at - from; i == 1<<strataBits-1 {
			break
		}
	}
	return sample.Estimate(int64(covered), int64(all)), nil
}
