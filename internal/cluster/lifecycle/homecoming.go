package lifecycle

import (
	"maps"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// settleTime is how long a broker has been back before it leads again, unless the interval ends first.
	settleTime = 30 * time.Second
	// catchUpLook is how often the leaders are looked at while such a broker is not in sync everywhere.
	catchUpLook = 10 * time.Second
)

// Homecoming says when to look for leaders that can move back: once in an interval, and soon after a broker has come back or is
// demoted no longer. One that comes and goes gets that once in an interval. It is pure, and its zero value has seen nothing.
type Homecoming struct {
	lookedAt time.Time
	present  map[kafka.BrokerID]kafka.BrokerEpoch
	awaited  map[kafka.BrokerID]arrival
	welcomed map[kafka.BrokerID]time.Time
	met      map[kafka.BrokerID]bool
}

type arrival struct {
	at time.Time
	// isFirst: it was never seen before. It may have come back just before the first look, or be new: that is no coming and going.
	isFirst bool
}

// See notes who has come, and returns when the next look is due.
func (h *Homecoming) See(image *meta.Image, now time.Time, interval time.Duration) time.Time {
	if h.present == nil {
		h.met = map[kafka.BrokerID]bool{}
		h.lookedAt, h.awaited, h.welcomed = now, map[kafka.BrokerID]arrival{}, map[kafka.BrokerID]time.Time{}
	}
	maps.DeleteFunc(h.welcomed, func(_ kafka.BrokerID, at time.Time) bool { return now.Sub(at) >= interval })
	maps.DeleteFunc(h.met, func(id kafka.BrokerID, _ bool) bool { return image.Broker(id) == nil })
	was := h.present
	h.present = map[kafka.BrokerID]kafka.BrokerEpoch{}
	for _, b := range image.Hosts() {
		if !b.IsLive() || image.IsDemoted(b.ID) {
			continue
		}
		h.present[b.ID] = b.Epoch
		if epoch, stayed := was[b.ID]; (!stayed || epoch != b.Epoch) && h.welcomed[b.ID].IsZero() {
			h.awaited[b.ID] = arrival{at: now, isFirst: !h.met[b.ID]}
		}
		h.met[b.ID] = true
	}
	due := h.lookedAt.Add(interval)
	for id, a := range h.awaited {
		if _, is := h.present[id]; !is {
			delete(h.awaited, id)
		} else if soon := later(a.at.Add(settleTime), h.lookedAt.Add(catchUpLook)); soon.Before(due) {
			due = soon
		}
	}
	return due
}

// Looked ends the wait for each broker that can lead all that prefers it.
func (h *Homecoming) Looked(image *meta.Image, now time.Time) {
	h.lookedAt = now
	behind := map[kafka.BrokerID]bool{}
	for _, p := range image.Unsettled() {
		behind[p.Replicas[0]] = behind[p.Replicas[0]] || p.Leader != p.Replicas[0] && len(p.ISR) < len(p.Replicas)
	}
	for id, a := range h.awaited {
		if now.Sub(a.at) < settleTime || behind[id] {
			continue
		}
		if delete(h.awaited, id); !a.isFirst {
			h.welcomed[id] = now
		}
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
