package risk

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

func holdsPartitions(m Member) bool { return !m.Down && !m.OnlyController }

func isDownBroker(m Member) bool { return m.Down && !m.OnlyController }

// spreadAdvice returns the step that makes it possible to spread replicas over more hosts or racks. A new broker is
// advised only if the brokers that are down would not be enough.
func (a *assessment) spreadAdvice(x weakPartitions) string {
	if down := a.members.where(isDownBroker); len(down) > 0 {
		restarted := *a
		restarted.members = maps.Clone(a.members)
		for _, id := range down {
			m := a.members[id]
			m.Down = false
			restarted.members[id] = m
		}
		if !slices.ContainsFunc(x.partitions, func(p Partition) bool { return restarted.target(p, x.cause) == nil }) {
			_, advice := a.members.whyDown(down)
			return advice
		}
	}
	return "start a broker in another " + domainNoun(x.cause)
}

// target returns a replica assignment for the partition that removes the weakness `cause`, or nil if the cluster
// has no suitable brokers.
func (a *assessment) target(p Partition, cause *finding.Kind) []kafka.BrokerID {
	// The current replicas are preferred, so that little data is copied. The other brokers follow, the least loaded
	// first.
	others := a.members.where(holdsPartitions)
	slices.SortStableFunc(others, func(x, y kafka.BrokerID) int { return cmp.Compare(a.load[x], a.load[y]) })
	wanted := slices.DeleteFunc(slices.Concat(p.Replicas, others), func(id kafka.BrokerID) bool { return !a.members.runs(id) })
	switch cause {
	case finding.FewReplicas:
		return a.members.spread(wanted, enoughReplicas)
	case finding.SameHost, finding.SameRack:
		target := a.members.spread(wanted, len(p.Replicas))
		if target != nil &&
			!slices.ContainsFunc(a.exposuresWhenHealthy(target, p.MinISR), func(e exposure) bool { return e.cause == cause }) {
			return target
		}
	}
	return nil
}

// spread chooses `count` members from `wanted`, on as many different hosts and racks as possible, and otherwise in
// the given order. It returns nil if there are too few.
func (m members) spread(wanted []kafka.BrokerID, count int) (chosen []kafka.BrokerID) {
	hosts, machines, racks := map[string]int{}, map[string]int{}, map[string]int{}
	onHostOf := func(id kafka.BrokerID) int { return max(hosts[m[id].Host], machines[m[id].Machine]) }
	if len(m.where(func(x Member) bool { return x.Rack != "" })) > 0 {
		racks[""] = 1 // A member without a rack adds none.
	}
	for left := slices.Clone(wanted); len(chosen) < count; {
		if len(left) == 0 {
			return nil
		}
		next := slices.MinFunc(left, func(x, y kafka.BrokerID) int {
			return cmp.Or(cmp.Compare(onHostOf(x), onHostOf(y)), cmp.Compare(racks[m[x].Rack], racks[m[y].Rack]))
		})
		hosts[m[next].Host]++
		if name := m[next].Machine; name != "" {
			machines[name]++
		}
		racks[m[next].Rack]++
		chosen, left = append(chosen, next), slices.DeleteFunc(left, func(id kafka.BrokerID) bool { return id == next })
	}
	return chosen
}

// reassignCommands returns the CLI commands that reassign each partition to its suggested replicas. It returns nil
// if any partition has no suggestion.
func reassignCommands(topic string, x weakPartitions) (commands []string) {
	var order []string
	byTarget := map[string][]kafka.PartitionIndex{}
	for i, p := range x.partitions {
		if x.targets[i] == nil {
			return nil
		}
		to := commas(x.targets[i])
		if byTarget[to] == nil {
			order = append(order, to)
		}
		byTarget[to] = append(byTarget[to], p.Index)
	}
	for _, to := range order {
		commands = append(commands, shell.Holdfast("topic move", topic).With("-p", commas(byTarget[to]), "--to", to).String())
	}
	return commands
}
