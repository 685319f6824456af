package dispatch

import (
	"math"

	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
)

// pace is how fast a worker is. It fetches from all brokers at once, and takes whole batches, so it could get far more than it
// can finish: 200 jobs of a second each where it has asked for 5.
type pace struct {
	handedAt  kafka.Timestamp
	perRecord float64 // milliseconds; 0: not known
	// ceiling is the most that it may hold here, since its locks have expired; 0: there is none.
	ceiling int
}

// earnedMax is how many times what it asks for a quick worker may get. The next jobs may be slow ones.
const earnedMax = 3

// fits is how many records the worker has shown to finish in half a lock.
func (p *pace) fits(lock kafka.Timestamp) int {
	if p.perRecord == 0 {
		return 0
	}
	return int(min(float64(lock)/2/p.perRecord, math.MaxInt32))
}

// answered is told of records that were acknowledged in time.
func (p *pace) answered(now kafka.Timestamp, records int, lock kafka.Timestamp) {
	if records == 0 || p.handedAt == 0 {
		return
	}
	p.perRecord = float64(now-p.handedAt+1) / float64(records)
	if p.ceiling = max(p.ceiling, min(p.fits(lock), 2*p.ceiling)); p.ceiling > queue.InFlightMax {
		p.ceiling = 0
	}
}

// lapsed is told how much the worker held when locks expired.
func (p *pace) lapsed(held int) {
	if p.ceiling != 0 {
		held = min(held, p.ceiling)
	}
	p.ceiling, p.perRecord = max(1, held/2), 0
}

// allowance is the most that one of several brokers gives a worker at once: its part of what that has asked for, or has earned.
func (p *pace) allowance(asked, brokers int, lock kafka.Timestamp) int {
	all := max(asked, min(p.fits(lock), earnedMax*asked))
	return (all + brokers - 1) / brokers
}

// room is how many more records a worker may get that holds so many.
func (p *pace) room(held int) int {
	if p.ceiling == 0 {
		return math.MaxInt32
	}
	return p.ceiling - held
}
