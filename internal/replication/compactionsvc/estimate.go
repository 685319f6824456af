package compactionsvc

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

// An estimate divides a log's offsets into ranges of about rangeBytes, and into at least rangesMin ranges. It
// tracks at most estimateKeys keys.
const (
	rangeBytes   = 512 << 10
	rangesMin    = 256
	estimateKeys = 1 << 20
)

// Estimate estimates how many records below the offset `high` compaction would remove from the log, regardless of
// the topic's settings. It reads until it has seen the whole log or the deadline `until` passes. Only one estimate
// runs at a time.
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

// Estimate samples offset ranges of the log in random order while keepGoing returns true. Evenly spaced ranges
// would be biased: in a topic into which the same table was loaded twice, each range would hold the same keys as
// another range.
func (j *Job) Estimate(l *log.Log, high kafka.Offset, keepGoing func() bool) (compaction.Estimate, error) {
	start := l.Start()
	all, covered := max(high-start, 0), kafka.Offset(0)
	width := all/kafka.Offset(max(l.Size()/rangeBytes, rangesMin)) + 1
	ranges := shuffler{left: uint64((all + width - 1) / width), moved: map[uint64]uint64{}}
	s := sampler{l: l, high: high, keepGoing: keepGoing, sample: compaction.NewSample(j.secret(), estimateKeys),
		in: batchReader{buffer: make([]byte, 64<<10), throttle: func(int) error { return nil }}}
	for ranges.left > 0 && keepGoing() {
		from := start + width*kafka.Offset(ranges.draw(j.Rand))
		reached, err := s.read(from, min(from+width, high))
		if err != nil {
			return compaction.Estimate{}, err
		}
		covered += reached - from
	}
	return s.sample.Estimate(int64(covered), int64(all)), nil
}

// sampler reads a log's records into a compaction.Sample.
type sampler struct {
	l         *log.Log
	high      kafka.Offset
	keepGoing func() bool
	sample    *compaction.Sample
	in        batchReader
	cursor    record.Cursor
}

// read adds the records in [from, to) to the sample and returns the offset that it reached. It may stop early when
// time runs out, because a range can be large if most of the log's bytes are in a few offsets.
func (s *sampler) read(from, to kafka.Offset) (reached kafka.Offset, err error) {
	sinceCheck := 0
	err = s.in.open(&logReader{s.l, from, s.high}, from, s.high).each(func(batch []byte, h *record.Header) error {
		var x record.Record
		for s.cursor.Open(batch, h); s.cursor.Next(&x) && x.Offset < to; {
			if x.Offset >= from {
				s.sample.Note(h, &x)
			}
		}
		if err := s.cursor.Err(); err != nil {
			return err
		}
		reached, sinceCheck = min(h.End(), to), sinceCheck+len(batch)
		if reached == to || sinceCheck >= rangeBytes && !s.keepGoing() {
			return errEnough
		}
		sinceCheck %= rangeBytes
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return reached, err
}

// shuffler returns the numbers below the initial value of `left` in random order. Its memory grows only with the
// count of numbers drawn.
type shuffler struct {
	left  uint64
	moved map[uint64]uint64 // moved maps a position to its number, for positions whose number has been swapped.
}

func (d *shuffler) at(place uint64) uint64 {
	if number, ok := d.moved[place]; ok {
		return number
	}
	return place
}

func (d *shuffler) draw(dice env.Rand) uint64 {
	place := dice.Uint64() % d.left
	number := d.at(place)
	d.left--
	d.moved[place] = d.at(d.left)
	return number
}
