package lifecycle

import (
	"maps"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// settleTime is how long a broker must have been back before it regains its preferred leaderships, unless the
	// regular balance interval ends first.
	settleTime = 30 * time.Second
	// catchUpScanInterval is the interval between scans for preferred leader elections while a returned broker is
	// still catching up on some partitions.
	catchUpScanInterval = 10 * time.Second
)

// PreferredLeaderTimer decides when to scan for preferred leader elections: once per interval, and also soon after
// a broker has returned or its demotion has ended. A flapping broker triggers such early scans only once per
// interval. The timer does no I/O, and its zero value is ready to use.
type PreferredLeaderTimer struct {
	scannedAt   time.Time
	present     map[kafka.BrokerID]kafka.BrokerEpoch
	awaited     map[kafka.BrokerID]arrival
	earlyScanAt map[kafka.BrokerID]time.Time
	seen        map[kafka.BrokerID]bool
}

type arrival struct {
	at time.Time
	// isFirst is true if the timer has never seen the broker before. The broker may be new, or may have returned
	// just before the timer started, so this arrival does not count as flapping.
	isFirst bool
}

// NextScan records which brokers have become available, and returns the time at which the next scan for preferred
// leader elections is due.
func (h *PreferredLeaderTimer) NextScan(image *meta.Image, now time.Time, interval time.Duration) time.Time {
	if h.present == nil {
		h.seen = map[kafka.BrokerID]bool{}
		h.scannedAt, h.awaited, h.earlyScanAt = now, map[kafka.BrokerID]arrival{}, map[kafka.BrokerID]time.Time{}
	}
	maps.DeleteFunc(h.earlyScanAt, func(_ kafka.BrokerID, at time.Time) bool { return now.Sub(at) >= interval })
	maps.DeleteFunc(h.seen, func(id kafka.BrokerID, _ bool) bool { return image.Broker(id) == nil })
	was := h.present
	h.present = map[kafka.BrokerID]kafka.BrokerEpoch{}
	for _, b := range image.Hosts() {
		if !b.IsLive() || image.IsDemoted(b.ID) {
			continue
		}
		h.present[b.ID] = b.Epoch
		if epoch, stayed := was[b.ID]; (!stayed || epoch != b.Epoch) && h.earlyScanAt[b.ID].IsZero() {
			h.awaited[b.ID] = arrival{at: now, isFirst: !h.seen[b.ID]}
		}
		h.seen[b.ID] = true
	}
	due := h.scannedAt.Add(interval)
	for id, a := range h.awaited {
		if _, is := h.present[id]; !is {
			delete(h.awaited, id)
		} else if soon := later(a.at.Add(settleTime), h.scannedAt.Add(catchUpScanInterval)); soon.Before(due) {
			due = soon
		}
	}
	return due
}

// RecordScan records that a scan ran at `now`. It ends the early scans for each returned broker that has been back
// for settleTime and can lead all partitions for which it is the preferred leader.
func (h *PreferredLeaderTimer) RecordScan(image *meta.Image, now time.Time) {
	h.scannedAt = now
	behind := map[kafka.BrokerID]bool{}
	for _, p := range image.Unsettled() {
		behind[p.Replicas[0]] = behind[p.Replicas[0]] || p.Leader != p.Replicas[0] && len(p.ISR) < len(p.Replicas)
	}
	for id, a := range h.awaited {
		if now.Sub(a.at) < settleTime || behind[id] {
			continue
		}
		if delete(h.awaited, id); !a.isFirst {
			h.earlyScanAt[id] = now
		}
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
