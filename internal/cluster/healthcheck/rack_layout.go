package healthcheck

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rackspread"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/cluster/risk"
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
	var topics []string
	partitions, critical := 0, map[string]bool{}
	for _, t := range image.Served().Topics() {
		if reassignment.IsExcluded(t) {
			continue
		}
		before := partitions
		for _, p := range t.Partitions {
			// A new replica helps only when it has the records.
			replicas := filterIDs(p.Replicas, func(id kafka.BrokerID) bool { return !slices.Contains(p.Adding, id) })
			stop := risk.ToStop(replicas, p.MinISR)
			if rack, _ := criticalRack(image, stop); rack != "" && open.LeastInFullest(len(replicas)) < stop.Count {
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

// VotersInOneRack warns if the failure of one of three or more racks would end the majority of the voters, and a better
// choice exists. The voters are those that an operator has `named`, or else the cluster's own choice, `automatic`.
func VotersInOneRack(image *meta.Image, named, automatic []kafka.BrokerID, addressOf func(*meta.Broker) string) (c finding.Finding) {
	voters := named
	if len(named) == 0 {
		voters = automatic
	}
	rack, votes := criticalRack(image, risk.ToStop(voters, risk.Majority(len(voters))))
	racks := map[string]bool{}
	for _, b := range image.Brokers() { // The rack of a dedicated controller counts too.
		racks[b.Rack] = true
	}
	delete(racks, "")
	if rack == "" || len(racks) < enoughRacks {
		return c
	}
	command := shell.Holdfast("cluster controllers").With("--set", "auto").String()
	if also, _ := criticalRack(image, risk.ToStop(automatic, risk.Majority(len(automatic)))); also != "" {
		command = risk.VotersCommand(risk.MembersOf(image, voters, addressOf), voters)
	}
	return finding.RackStopsWrites.If(command != "", fmt.Sprintf("the failure of rack %s would stop all writes, because it has %d of the "+
		"%d votes. `%s` spreads them", rack, votes, len(voters), command))
}

// criticalRack returns the rack whose failure amounts to the failure `f`, and how many of f's members it has. It returns ""
// if there is no such rack.
func criticalRack(image *meta.Image, f risk.Failure) (rack string, members int) {
	var racks []string
	for _, id := range f.Of {
		if b := image.Broker(id); b != nil {
			racks = append(racks, b.Rack)
		}
	}
	rack, members = rackspread.Fullest(racks)
	if members < f.Count {
		return "", 0
	}
	return rack, members
}
