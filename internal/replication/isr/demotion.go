package isr

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

// copiesMin is how many replicas stay in sync when a demoted one is left out, however low min ISR is.
const copiesMin = 2

// Demotion names a replica that is in the ISR only while it is needed. Nobody changes it.
type Demotion struct {
	Broker kafka.BrokerID
	// Kept: the metadata has a reason why it is needed, such as its rack.
	Kept bool
	// Going are brokers that will not stay in the ISR.
	Going []kafka.BrokerID
}

// IsDemoted reports whether a replica is.
func (l *Leader) IsDemoted(id kafka.BrokerID) bool {
	return l.demotion != nil && l.demotion.Broker == id
}

// spares reports whether r is demoted or behind a broken link, and enough others are in sync and stay.
func (l *Leader) spares(r *replica, now time.Time) bool {
	unwanted := l.IsDemoted(r.id) && !l.demotion.Kept || slices.Contains(l.unreached, r.id)
	if !unwanted || r.id == l.self {
		return false
	}
	others := 0
	for i := range l.replicas {
		o := &l.replicas[i]
		lags := o.id != l.self && l.trailOf(o).behind(l.end, now, l.lagMax)
		if o != r && o.committed && o.candidate && !lags && l.stays(o.id) {
			others++
		}
	}
	return others >= max(l.minISR, copiesMin)
}

// stays reports whether a replica can be counted on when another one is left out.
func (l *Leader) stays(id kafka.BrokerID) bool {
	return !slices.Contains(l.unreached, id) && (l.demotion == nil || !slices.Contains(l.demotion.Going, id))
}

// joinMaxOf is joinMax, and longer for a demoted replica: with a disk that takes 500 ms it is always two seconds behind, and
// would join only after writes were refused.
func (l *Leader) joinMaxOf(r *replica) time.Duration {
	if l.IsDemoted(r.id) {
		return l.lagMax / 2
	}
	return l.joinMax()
}
