package walltime

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// Reading is one reading of a broker's clock. Shown is the time that the clock shows, and Trusted is that time
// without forward jumps that clock.Calendar does not trust yet.
type Reading struct {
	Shown, Trusted kafka.Timestamp
	// Held is the part of Trusted that is recent downtime and does not count toward retention yet. See
	// Clock.Restore.
	Held kafka.Timestamp
}

// Median is the cluster time, computed from the clock readings of all brokers.
type Median struct {
	Expiry kafka.Timestamp // Expiry is the time by which the age of data is measured, after Held is subtracted.
	// Held is the part of Expiry that is recent downtime and does not count toward retention yet. It does not cause
	// a clock skew warning.
	Held  kafka.Timestamp
	Stamp kafka.Timestamp // Stamp is the time to store with newly written data.
	Of    kafka.BrokerID  // Of is the broker whose clock supplied Expiry.
}

// Readings holds the latest clock reading of each broker. The zero value is ready to use. It reads no clock itself
// and is not safe for concurrent use.
type Readings struct {
	of map[kafka.BrokerID]receivedReading
}

type receivedReading struct {
	Reading
	broker kafka.BrokerID
	at     time.Time
}

// Add records a broker's clock reading that arrived at `now`. Only differences between such arrival times are used,
// so an error in the controller's own wall clock has no effect. A delayed reading makes its clock seem behind by that delay.
func (r *Readings) Add(broker kafka.BrokerID, reading Reading, now time.Time) {
	if r.of == nil {
		r.of = map[kafka.BrokerID]receivedReading{}
	}
	r.of[broker] = receivedReading{reading, broker, now}
}

// Median returns the median of the readings that arrived within the last `session`. It returns false until these
// include all `live` brokers, and at least as many brokers as make a majority of the voters.
func (r *Readings) Median(live []kafka.BrokerID, voters int, session time.Duration, now time.Time) (Median, bool) {
	maps.DeleteFunc(r.of, func(_ kafka.BrokerID, h receivedReading) bool { return now.Sub(h.at) > clock.LeapTrust })
	unheard := func(id kafka.BrokerID) bool {
		h, ok := r.of[id]
		return !ok || now.Sub(h.at) > session
	}
	all := make([]receivedReading, 0, len(r.of))
	for _, h := range r.of {
		passed := millis(now.Sub(h.at))
		h.Shown, h.Trusted = h.Shown+passed, h.Trusted+passed
		if now.Sub(h.at) >= downtimeGrace {
			h.Held = 0
		}
		all = append(all, h)
	}
	present := slices.DeleteFunc(slices.Clone(all), func(h receivedReading) bool { return unheard(h.broker) })
	if len(present) <= voters/2 || slices.ContainsFunc(live, unheard) {
		return Median{}, false
	}
	expiry, of := lowerMedian(all, present, func(h receivedReading) kafka.Timestamp { return h.Trusted })
	counted, _ := lowerMedian(all, present, func(h receivedReading) kafka.Timestamp { return h.Trusted - h.Held })
	slices.SortFunc(present, func(x, y receivedReading) int { return cmp.Compare(x.Shown, y.Shown) })
	return Median{Expiry: expiry, Held: max(expiry-counted, 0), Stamp: present[len(present)/2].Shown, Of: of}, true
}

// lowerMedian returns the lower median of the readings' times, and the broker that supplied it. It sorts both
// lists.
func lowerMedian(all, present []receivedReading, timeOf func(receivedReading) kafka.Timestamp) (kafka.Timestamp, kafka.BrokerID) {
	middle := func(list []receivedReading) receivedReading {
		slices.SortFunc(list, func(x, y receivedReading) int {
			return cmp.Or(cmp.Compare(timeOf(x), timeOf(y)), cmp.Compare(x.broker, y.broker))
		})
		return list[(len(list)-1)/2]
	}
	earlier := middle(present)
	// When a broker stops, the median must not jump to a clock that is ahead. For a day, the stopped broker's last
	// reading can therefore still make the result earlier.
	if with := middle(all); timeOf(with) < timeOf(earlier)-millis(skewWarning) {
		earlier = with
	}
	return timeOf(earlier), earlier.broker
}

func millis(d time.Duration) kafka.Timestamp { return kafka.Timestamp(d.Milliseconds()) }
