package walltime

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// Reading is what a broker's clock shows, and what clock.Calendar believes of that.
type Reading struct {
	Shown, Believed kafka.Timestamp
	Held            kafka.Timestamp // so much of Believed is a stop that does not count yet; see Clock.Recall
}

// Median is the time of the cluster.
type Median struct {
	Judge kafka.Timestamp // how old something is, once nothing is Held
	Held  kafka.Timestamp // so much of Judge does not count yet; that is no reason for a warning
	Stamp kafka.Timestamp // when something is written
	Of    kafka.BrokerID  // whose clock Judge is
}

// Readings are the newest reading of each broker. The zero value has none. It has no clock and no lock.
type Readings struct{ of map[kafka.BrokerID]heard }

type heard struct {
	Reading
	broker kafka.BrokerID
	at     time.Time
}

// Note takes a reading that has come now. Only differences of such times count, so the controller's own clock does not.
func (r *Readings) Note(broker kafka.BrokerID, reading Reading, now time.Time) {
	if r.of == nil {
		r.of = map[kafka.BrokerID]heard{}
	}
	r.of[broker] = heard{reading, broker, now}
}

// Median is that of the brokers that were heard within a session. It is false until all live ones are among
// them, and as many as make a majority of the voters.
func (r *Readings) Median(live []kafka.BrokerID, voters int, session time.Duration, now time.Time) (Median, bool) {
	maps.DeleteFunc(r.of, func(_ kafka.BrokerID, h heard) bool { return now.Sub(h.at) > clock.LeapTrust })
	unheard := func(id kafka.BrokerID) bool {
		h, ok := r.of[id]
		return !ok || now.Sub(h.at) > session
	}
	all := make([]heard, 0, len(r.of))
	for _, h := range r.of {
		passed := millis(now.Sub(h.at))
		h.Shown, h.Believed = h.Shown+passed, h.Believed+passed
		if now.Sub(h.at) >= stopTrust {
			h.Held = 0
		}
		all = append(all, h)
	}
	present := slices.DeleteFunc(slices.Clone(all), func(h heard) bool { return unheard(h.broker) })
	if len(present) <= voters/2 || slices.ContainsFunc(live, unheard) {
		return Median{}, false
	}
	judge, of := judging(all, present, func(h heard) kafka.Timestamp { return h.Believed })
	counted, _ := judging(all, present, func(h heard) kafka.Timestamp { return h.Believed - h.Held })
	slices.SortFunc(present, func(x, y heard) int { return cmp.Compare(x.Shown, y.Shown) })
	return Median{Judge: judge, Held: max(judge-counted, 0), Stamp: present[len(present)/2].Shown, Of: of}, true
}

// judging returns the earlier middle one of the times, and whose it is. It sorts both lists.
func judging(all, present []heard, timeOf func(heard) kafka.Timestamp) (kafka.Timestamp, kafka.BrokerID) {
	middle := func(list []heard) heard {
		slices.SortFunc(list, func(x, y heard) int {
			return cmp.Or(cmp.Compare(timeOf(x), timeOf(y)), cmp.Compare(x.broker, y.broker))
		})
		return list[(len(list)-1)/2]
	}
	earlier := middle(present)
	// A broker that stops must not leave the judging to a clock that is ahead: for a day, it can still make the time earlier.
	if with := middle(all); timeOf(with) < timeOf(earlier)-millis(apart) {
		earlier = with
	}
	return timeOf(earlier), earlier.broker
}

func millis(d time.Duration) kafka.Timestamp { return kafka.Timestamp(d.Milliseconds()) }
