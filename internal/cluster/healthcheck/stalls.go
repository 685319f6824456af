package healthcheck

import "holdfast/internal/cluster/finding"

// repeatedStalls is how many recent stalls make a warning. Another disk counts as calm with at most a fifth of that broker's.
const repeatedStalls = 5

// stalls warns of each broker whose disk stalls again and again, while those of most other brokers do not. If all disks stall,
// the cause is probably the load.
func (h *Health) stalls(brokers []Broker) {
	for _, b := range brokers {
		if b.RecentStalls == nil || *b.RecentStalls < repeatedStalls || b.Has(finding.Demoted) || b.Has(finding.DiskHangs) {
			continue
		}
		others, calm := 0, 0
		for _, other := range brokers {
			if other.ID == b.ID || other.RecentStalls == nil {
				continue
			}
			others++
			if *other.RecentStalls*repeatedStalls <= *b.RecentStalls {
				calm++
			}
		}
		if 2*calm > others {
			h.add(finding.RepeatedStalls, "the disk of broker %d has stalled %d times in the last 5 minutes, each time for half a "+
				"second or more, and those of most other brokers have not. Writes wait for it: check the volume", b.ID, *b.RecentStalls)
		}
	}
}
