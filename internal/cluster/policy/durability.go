package policy

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// MayDifferInDurability reports whether two brokers may have a topic in different modes. Until the first defaults
// are stored, the metadata does not know their files.
func MayDifferInDurability(image *meta.Image, t *meta.Topic) bool {
	if _, own := t.Configs[config.DurabilityKey]; own || image.Stored() != nil {
		return false
	}
	d := Read(image)
	shared, set := d.Cluster[config.DurabilityKey]
	return !set || slices.ContainsFunc(d.Hosts, func(h Host) bool { return d.durabilityOn(h) != shared })
}

// durabilityOn is the default that a broker goes by until the first defaults are stored.
func (d Defaults) durabilityOn(h Host) string {
	_, own := h.Dynamic[config.DurabilityKey]
	if shared, set := d.Cluster[config.DurabilityKey]; set && !own {
		return shared
	}
	return h.alone(config.DurabilityKey)
}

// Stalls has a line for each broker of an older version that is in page-cache mode by default while another is in
// fsync mode. Such a follower never syncs, and its leader acknowledges nothing until it has left the ISR.
func (d Defaults) Stalls(isOlder func(kafka.BrokerID) bool) (lines []string) {
	fsync := config.DurabilityFsync.String()
	var waiting, cached []kafka.BrokerID
	for _, h := range d.Hosts {
		switch {
		case d.durabilityOn(h) == fsync:
			waiting = append(waiting, h.ID)
		case isOlder(h.ID):
			cached = append(cached, h.ID)
		}
	}
	if d.Stored != nil || len(waiting) == 0 {
		return nil
	}
	for _, id := range cached {
		lines = append(lines, fmt.Sprintf("broker %d runs an older version with durability=page-cache, and never syncs for %s with "+
			"fsync: writes wait where it follows, unless the topic sets durability. Upgrade it, or run `%s`", id, brokersText(waiting),
			shell.Holdfast("cluster config set", config.DurabilityKey+"="+fsync).With("--broker", id)))
	}
	return lines
}
