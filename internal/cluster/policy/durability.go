package policy

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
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
