package load

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
)

// stampBytes begin a value that a consumer will time: the run, and when the record was due.
const stampBytes = 16

// producer sends records, and has at most a window of them waiting.
type producer struct {
	*load
	send func(*kgo.Record, func(*kgo.Record, error))
	free chan *slot
	made int
}

// slot is the memory of one waiting record. It is used again after the answer.
type slot struct {
	record   kgo.Record
	value    []byte
	due      time.Duration
	answered func(*kgo.Record, error)
}

func newProducer(l *load, send func(*kgo.Record, func(*kgo.Record, error))) *producer {
	return &producer{load: l, send: send, free: make(chan *slot, l.Window())}
}

// write sends until the end of the measurement. At a fixed rate the producers take turns, and first is this one's first record.
func (p *producer) write(ctx context.Context, first int64) {
	if p.Rate == 0 {
		for s := p.take(ctx); s != nil && p.sendSlot(s, p.Tally.Now()); {
			s = p.take(ctx)
		}
		return
	}
	for n := first; ; n += int64(p.Producers) {
		due := time.Duration(float64(n) * float64(time.Second) / float64(p.Rate))
		if p.Tally.isOver(due) {
			return
		}
		if early := due - p.Tally.Now(); early > 0 {
			clock.Wait(ctx, p.clock, early, nil)
		}
		s := p.take(ctx)
		if s == nil {
			p.Tally.giveUp(due, float64(p.Rate)/float64(p.Producers))
			return
		}
		if !p.sendSlot(s, due) {
			return
		}
	}
}

// take waits for room in the window; nil: ctx has ended.
func (p *producer) take(ctx context.Context) *slot {
	if ctx.Err() != nil {
		return nil
	}
	if len(p.free) == 0 && p.made < cap(p.free) {
		p.made++
		return p.newSlot()
	}
	select {
	case s := <-p.free:
		return s
	case <-ctx.Done():
		return nil
	}
}

// newSlot has random capital letters, as the records of Kafka's own tool do.
func (p *producer) newSlot() *slot {
	s := &slot{value: make([]byte, p.Size)}
	var random uint64
	for i := range s.value {
		if i%12 == 0 { // 26 to the power of 12 fits into 64 bits
			random = rand.Uint64()
		}
		s.value[i], random = byte('A'+random%26), random/26
	}
	s.answered = func(_ *kgo.Record, err error) {
		p.Tally.answer(s.due, err)
		p.free <- s
	}
	return s
}

// sendSlot is false for a record that is due after the end.
func (p *producer) sendSlot(s *slot, due time.Duration) bool {
	if !p.Tally.admit(due) {
		return false
	}
	if p.EndToEnd {
		binary.BigEndian.PutUint64(s.value, p.run)
		binary.BigEndian.PutUint64(s.value[8:], uint64(due))
	}
	s.record, s.due = kgo.Record{Value: s.value}, due
	p.send(&s.record, s.answered)
	return true
}
