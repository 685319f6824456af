package node

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/security/login/jwks"
)

// serviceChecks returns the health checks that do not concern partitions: bootstrap, the broker secret, the schema
// registry, group coordinators and OAUTHBEARER keys. It omits checks that have nothing to report.
func (n *Node) serviceChecks() []finding.Finding {
	image := n.quorum.Image()
	list := []finding.Finding{n.bootstrapCheck(image), n.rejoinCheck(image), n.proof.check(liveOthers(image, n.dir.Identity().NodeID))}
	if n.o.Config.Role.HoldsPartitions() {
		s := n.schemas.registrar.Status()
		list = append(list, healthcheck.SchemaRegistry(s.IsUnloaded, s.Bytes, s.BytesMax))
		list = slices.Concat(list, n.groupChecks(image), tokenChecks(n.tokenKeys))
	}
	return finding.Found(list...)
}

func (n *Node) groupChecks(image *meta.Image) []finding.Finding {
	if image.TopicByName(groupsvc.OffsetsTopic) == nil {
		s := n.broker.Settings()
		return []finding.Finding{healthcheck.OffsetsTopicCreatable(cmp.Or(s.OffsetsReplicationFactor, s.ReplicationFactor),
			len(image.Hosts()))}
	}
	s := n.coord.State(n.dir.Identity().NodeID)
	return []finding.Finding{
		healthcheck.UnloadedGroups(s.Unloaded),
		healthcheck.GroupMemory("committed offsets", s.Held.Offsets, s.Most.Offsets),
		healthcheck.GroupMemory("members of groups", s.Held.Members, s.Most.Members),
	}
}

func tokenChecks(byListener map[string]*jwks.Keys) (list []finding.Finding) {
	for _, listener := range slices.Sorted(maps.Keys(byListener)) {
		keys := byListener[listener]
		list = append(list, healthcheck.TokenKeys(listener, keys.Current().Len(), keys.IsFailing()))
	}
	return list
}

// bootstrapCheck reports a single broker that has no bootstrap addresses. It reports nothing once other brokers
// have joined, because the first broker of a cluster needs no bootstrap addresses.
func (n *Node) bootstrapCheck(image *meta.Image) finding.Finding {
	if len(n.o.Config.Bootstrap) > 0 || len(image.Brokers()) > 1 {
		return finding.Finding{}
	}
	return healthcheck.Alone(n.o.Config.SuggestOthers)
}

// rejoinCheck reports a broker that has other brokers in its cluster, but not in its bootstrap setting.
func (n *Node) rejoinCheck(image *meta.Image) finding.Finding {
	if !n.founder.NamesOnlyItself() {
		return finding.Finding{}
	}
	var members []string
	for _, b := range image.Brokers() {
		if address := n.addressOf(b); address != "" {
			members = append(members, address)
		}
	}
	return healthcheck.CannotRejoin(members, n.o.Config.WaitsIfAlone)
}
