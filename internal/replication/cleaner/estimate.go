package cleaner

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// An estimate divides the offsets of a log into ranges of about rangeBytes, at least rangesMin, and remembers so many keys.
const (
	rangeBytes   = 512 << 10
	rangesMin    = 256
	estimateKeys = 1 << 20
)

// Estimate says about how many records of a log below high a round would remove, whatever its topic's
// settings are. It reads until it has seen all or the time is over, and one caller at a time does.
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

// Estimate reads ranges of a log as long as goOn says so, in a random order. Ranges at even distances would not do:
// in a table that was loaded twice, each would hold the same keys as another one.
func (j *Job) Estimate(l *log.Log, high kafka.Offset, goOn func() bool) (compaction.Estimate, error) {
	start := l.Start()
	all, covered := max(high-start, 0), kafka.Offset(0)
	width := all/kafka.Offset(max(l.Size()/rangeBytes, rangesMin)) + 1
	ranges := deck{left: uint64((all + width - 1) / width), moved: map[uint64]uint64{}}
	s := sampler{l: l, high: high, goOn: goOn, sample: compaction.NewSample(j.secret(), estimateKeys),
		in: batches{buffer: make([]byte, 64<<10), pace: func(int) error { return nil }}}
	for ranges.left > 0 && goOn() {
		from := start + width*kafka.Offset(ranges.draw(j.Rand))
		reached, err := s.read(from, min(from+width, high))
		if err != nil {
			return compaction.Estimate{}, err
		}
		covered += reached - from
	}
	return s.sample.Estimate(int64(covered), int64(all)), nil
}

// sampler reads records into a sample.
type sampler struct {
	l      *log.Log
	high   kafka.Offset
	goOn   func() bool
	sample *compaction.Sample
	in     batches
	cursor record.Cursor
}

// read notes the records of [from, to), and says how far it came. Where most of a log's bytes are in few
// of its offsets a range is large, and time may end within it.
func (s *sampler) read(from, to kafka.Offset) (reached kafka.Offset, err error) {
	unasked := 0
	err = s.in.open(&logBytes{s.l, from, s.high}, from, s.high).each(func(batch []byte, h *record.Header) error {
		var x record.Record
		for s.cursor.Open(batch, h); s.cursor.Next(&x) && x.Offset < to; {
			if x.Offset >= from {
				s.sample.Note(h, &x)
			}
		}
		if err := s.cursor.Err(); err != nil {
			return err
		}
		reached, unasked = min(h.End(), to), unasked+len(batch)
		if reached == to || unasked >= rangeBytes && !s.goOn() {
			return errEnough
		}
		unasked %= rangeBytes
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return reached, err
}

// deck deals the numbers below left in a random order. Its memory grows with those that were dealt.
type deck struct {
	left  uint64
	moved map[uint64]uint64 // the number at a place, where that is another than the place's own
}

func (d *deck) at(place uint64) uint64 {
	if number, ok := d.moved[place]; ok {
		return number
	}
	return place
}

func (d *deck) draw(dice env.Rand) uint64 {
	place := dice.Uint64() % d.left
	number := d.at(place)
	d.left--
	d.moved[place] = d.at(d.left)
	return number
}
