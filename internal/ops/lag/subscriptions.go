package lag

import (
	"maps"
	"slices"

	"holdfast/internal/ops/display"
)

// subscriptionsShown is the most subscriptions that are listed for a group whose members subscribe to different topics.
const subscriptionsShown = 4

// compareSubscriptions marks the partitions that nobody reads because the members of a classic group subscribe to
// different topics. Some assignors, such as that of kafkajs, distribute only the group leader's topics, and give them
// to members that ignore them. g.Members must be in the order of d.Members.
func (g *Group) compareSubscriptions(d groupDescription) {
	if !d.usesConsumerFormat() || d.State != "Stable" || len(d.Members) < 2 {
		return
	}
	subscribers, owned, isAssigned := map[string]int{}, map[string][]*PartitionLag{}, map[string]bool{}
	for i := range g.Offsets {
		if p := &g.Offsets[i]; p.End >= 0 {
			subscribers[p.Topic], owned[p.Member] = 0, append(owned[p.Member], p)
			isAssigned[p.Topic] = isAssigned[p.Topic] || p.Member != ""
		}
	}
	var seen []map[string]bool
	var ignored []*PartitionLag
	for i, member := range d.Members {
		topics := map[string]bool{}
		for topic := range subscribed(member.ProtocolMetadata) {
			if _, exists := subscribers[topic]; exists && !topics[topic] {
				topics[topic] = true
				subscribers[topic]++
			}
		}
		for _, p := range owned[member.MemberID] {
			if !topics[p.Topic] {
				ignored = append(ignored, p)
			}
		}
		if len(seen) < subscriptionsShown && !slices.ContainsFunc(seen, func(s map[string]bool) bool { return maps.Equal(s, topics) }) {
			seen = append(seen, topics)
			g.subscriptions = append(g.subscriptions, "The subscription of "+g.Members[i].label()+" is ["+
				display.Clean(display.SomeNames(slices.Sorted(maps.Keys(topics))))+"].")
		}
	}
	for _, p := range slices.Concat(ignored, slices.DeleteFunc(owned[""], func(p *PartitionLag) bool { return isAssigned[p.Topic] })) {
		p.hasNoSubscriber = subscribers[p.Topic] > 0 && subscribers[p.Topic] < len(d.Members)
	}
}
