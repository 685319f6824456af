package benchload

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
)

// stampBytes is the size of the value prefix used for end-to-end latency. The prefix holds the run ID and the
// record's scheduled send time.
const stampBytes = 16

// producer sends records, with at most Plan.Window of them unacknowledged.
type producer struct {
	*load
	send func(*kgo.Record, func(*kgo.Record, error))
	free chan *slot
	made int
}

// slot holds the memory of one unacknowledged record. It is reused after the response.
type slot struct {
	record     kgo.Record
	value      []byte
	due        time.Duration
	onResponse func(*kgo.Record, error)
}

func newProducer(l *load, send func(*kgo.Record, func(*kgo.Record, error))) *producer {
	return &producer{load: l, send: send, free: make(chan *slot, l.Window())}
}

// write sends records until the measurement ends. At a fixed rate the producers share one schedule round-robin, and
// `first` is the index of this producer's first record.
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
			p.Tally.countUnsent(due, float64(p.Rate)/float64(p.Producers))
			return
		}
		if !p.sendSlot(s, due) {
			return
		}
	}
}

// take waits until another record may be sent and returns a slot for it. It returns nil if ctx has ended.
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

// newSlot allocates a slot whose value consists of random capital letters, like the records of Kafka's producer
// performance tool.
func (p *producer) newSlot() *slot {
	s := &slot{value: make([]byte, p.Size)}
	var random uint64
	for i := range s.value {
		if i%12 == 0 { // One 64-bit random number yields 12 letters, because 26^12 fits into 64 bits.
			random = rand.Uint64()
		}
		s.value[i], random = byte('A'+random%26), random/26
	}
	s.onResponse = func(_ *kgo.Record, err error) {
		p.Tally.noteResponse(s.due, err)
		p.free <- s
	}
	return s
}

// sendSlot sends the slot's record. It returns false without sending if the record is scheduled after the end of
// the measurement.
func (p *producer) sendSlot(s *slot, due time.Duration) bool {
	if !p.Tally.admit(due) {
		return false
	}
	if p.EndToEnd {
		binary.BigEndian.PutUint64(s.value, p.run)
		binary.BigEndian.PutUint64(s.value[8:], uint64(due))
	}
	s.record, s.due = kgo.Record{Value: s.value}, due
	p.send(&s.record, s.onResponse)
	return true
}
