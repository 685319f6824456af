package sharepartitionsvc

import (
	"math"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
)

// consumerPace measures how fast a share consumer processes records, in order to limit how many it gets. A consumer
// fetches from all brokers at once and receives whole batches, so it could otherwise get far more than it can
// finish: for example 200 records of one second each when it requested 5.
type consumerPace struct {
	deliveredAt kafka.Timestamp
	perRecord   float64 // perRecord is the processing time per record in milliseconds, or 0 if it is unknown.
	// ceiling is the maximum number of records that the consumer may hold on this broker after its locks have
	// expired. 0 means no limit.
	ceiling int
}

// overfetchFactor limits a fast consumer to this multiple of the number of records that it requested, because the
// next records may take longer to process.
const overfetchFactor = 3

// capacity returns how many records the consumer can process in half a lock duration at its measured speed, or 0 if
// the speed is unknown.
func (p *consumerPace) capacity(lock kafka.Timestamp) int {
	if p.perRecord == 0 {
		return 0
	}
	return int(min(float64(lock)/2/p.perRecord, math.MaxInt32))
}

// onAcknowledged updates the consumer's measured speed after it has acknowledged records in time, and raises its
// ceiling if the speed allows.
func (p *consumerPace) onAcknowledged(now kafka.Timestamp, records int, lock kafka.Timestamp) {
	if records == 0 || p.deliveredAt == 0 {
		return
	}
	p.perRecord = float64(now-p.deliveredAt+1) / float64(records)
	if p.ceiling = max(p.ceiling, min(p.capacity(lock), 2*p.ceiling)); p.ceiling > sharepartition.InFlightMax {
		p.ceiling = 0
	}
}

// onLocksExpired limits the consumer to half of the `held` records that it had when its locks expired, and discards
// its measured speed.
func (p *consumerPace) onLocksExpired(held int) {
	if p.ceiling != 0 {
		held = min(held, p.ceiling)
	}
	p.ceiling, p.perRecord = max(1, held/2), 0
}

// allowance returns how many records this broker gives the consumer in one fetch. The total is the number `asked`
// for, or more for a fast consumer, and is divided among the brokers that the consumer fetches from.
func (p *consumerPace) allowance(asked, brokers int, lock kafka.Timestamp) int {
	all := max(asked, min(p.capacity(lock), overfetchFactor*asked))
	return (all + brokers - 1) / brokers
}

// room returns how many more records the consumer may get if it already holds `held` records.
func (p *consumerPace) room(held int) int {
	if p.ceiling == 0 {
		return math.MaxInt32
	}
	return p.ceiling - held
}
