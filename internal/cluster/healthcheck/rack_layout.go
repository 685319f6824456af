package healthcheck

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rackspread"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// enoughRacks is the smallest number of racks with which a majority can survive the failure of any one.
const enoughRacks = 3

// MissingRacks warns about the registered brokers that have no broker.rack, if others have one.
func MissingRacks(image *meta.Image) (c finding.Finding) {
	var ids []kafka.BrokerID
	for _, b := range image.Hosts() {
		if b.Rack == "" && !b.IsExpected() && image.DepartureOf(b.ID).Stage != meta.Leaving {
			ids = append(ids, b.ID)
		}
	}
	if len(ids) == 0 || rackspread.OfAll(image).Count() == 0 {
		return c
	}
	return finding.RackMissing.Newf("broker.rack is not set on broker %s, although it is on others, so replicas there may share a rack "+
		"with another replica. Set it, and restart the broker", joined(ids, ", "))
}

// ReplicasInOneRack warns about the partitions whose writes would stop if one rack failed, although a better placement on
// the live brokers would keep them going. It skips the topics that are excluded from continuous balancing, because an
// operator has placed them. It visits every partition.
func ReplicasInOneRack(image *meta.Image) (c finding.Finding) {
	open := rackspread.Of(image, func(b *meta.Broker) bool { return b.IsLive() && image.DepartureOf(b.ID).Stage == meta.Staying })
	if open.Count() < enoughRacks {
		return c
	}
	rackOf := map[kafka.BrokerID]string{}
	for _, b := range image.Hosts() {
		rackOf[b.ID] = b.Rack
	}
	var topics, racks []string
	partitions, critical := 0, map[string]bool{}
	for _, t := range image.Served().Topics() {
		if reassignment.IsExcluded(t) {
			continue
		}
		before := partitions
		for _, p := range t.Partitions {
			racks = racks[:0]
			for _, id := range p.Replicas {
				if !slices.Contains(p.Adding, id) { // A new replica helps only when it has the records.
					racks = append(racks, rackOf[id])
				}
			}
			rack, most := rackspread.Fullest(racks)
			if spare := len(racks) - p.MinISR; most > spare && open.LeastInFullest(len(racks)) <= spare {
				partitions++
				critical[rack] = true
			}
		}
		if partitions > before {
			topics = append(topics, t.Name)
		}
	}
	if partitions == 0 {
		return c
	}
	return finding.RackStopsWrites.Newf("the failure of one rack (%s) would stop the writes to %s with too many replicas there, in %s. "+
		"`%s` spreads them", ListNames(slices.Sorted(maps.Keys(critical))), units.Plural(partitions, "partition"), ListNames(topics),
		shell.Holdfast("cluster balance"))
}

// VotersInOneRack warns if one rack has most of the voters that an operator has `named`, and none would have most of the
// voters that the cluster would choose by itself, `automatic`.
func VotersInOneRack(image *meta.Image, named, automatic []kafka.BrokerID) (c finding.Finding) {
	rack, most := fullestRack(image, named)
	_, better := fullestRack(image, automatic)
	racks := map[string]bool{}
	for _, b := range image.Brokers() { // The rack of a dedicated controller counts too.
		racks[b.Rack] = true
	}
	delete(racks, "")
	if 2*most <= len(named) || 2*better > len(automatic) || len(racks) < enoughRacks {
		return c
	}
	return finding.RackStopsWrites.Newf("the failure of rack %s would stop all writes, because controller.voters gives it %d of the %d "+
		"votes. `%s` spreads them", rack, most, len(named), shell.Holdfast("cluster controllers").With("--set", "auto"))
}

func fullestRack(image *meta.Image, ids []kafka.BrokerID) (rack string, most int) {
	var racks []string
	for _, id := range ids {
		if b := image.Broker(id); b != nil {
			racks = append(racks, b.Rack)
		}
	}
	return rackspread.Fullest(racks)
}
