package policy

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// MayDifferInDurability reports whether two brokers may use different durability modes for the topic. That is
// possible only until the first defaults are stored, because until then the metadata does not know all brokers'
// configuration files.
func MayDifferInDurability(image *meta.Image, t *meta.Topic) bool {
	if _, own := t.Configs[config.DurabilityKey]; own || image.Stored() != nil {
		return false
	}
	d := Read(image)
	shared, set := d.Cluster[config.DurabilityKey]
	return !set || slices.ContainsFunc(d.Hosts, func(h BrokerValues) bool { return d.durabilityOn(h) != shared })
}

// durabilityOn returns the default durability mode that a broker uses until the first defaults are stored in the
// metadata.
func (d Defaults) durabilityOn(h BrokerValues) string {
	_, own := h.Dynamic[config.DurabilityKey]
	if shared, set := d.Cluster[config.DurabilityKey]; set && !own {
		return shared
	}
	return h.standalone(config.DurabilityKey)
}

// DurabilityWarnings returns one warning for each broker of an older version that defaults to page-cache mode while
// another broker defaults to fsync. Such a broker never fsyncs as a follower, so the leader acknowledges no writes
// until the follower has left the ISR.
func (d Defaults) DurabilityWarnings(isOlder func(kafka.BrokerID) bool) (lines []string) {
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
