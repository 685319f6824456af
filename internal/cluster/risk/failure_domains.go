package risk

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// members holds a cluster's brokers and controllers by id.
type members map[kafka.BrokerID]Member

// runs reports whether the member is registered and not down.
func (m members) runs(id kafka.BrokerID) bool {
	x, known := m[id]
	return known && !x.Down
}

// running returns the members in `ids` that are registered and not down, sorted.
func (m members) running(ids []kafka.BrokerID) []kafka.BrokerID {
	return slices.DeleteFunc(sorted(ids), func(id kafka.BrokerID) bool { return !m.runs(id) })
}

// where returns the sorted ids of the members for which `is` returns true.
func (m members) where(is func(Member) bool) (ids []kafka.BrokerID) {
	for id, x := range m {
		if is(x) {
			ids = append(ids, id)
		}
	}
	return sorted(ids)
}

// failureDomain is a host or a rack with several members, which can fail together.
type failureDomain struct {
	cause   *finding.Kind // cause is SameHost or SameRack.
	name    string
	members []kafka.BrokerID
}

// domainNoun returns "host" for SameHost, and "rack" otherwise.
func domainNoun(cause *finding.Kind) string {
	if cause == finding.SameHost {
		return "host"
	}
	return "rack"
}

// failureDomains returns all hosts and racks with more than one member, hosts first. Members share a host if
// their addresses or their machine names say so. A domain with exactly the members of an earlier one is omitted.
func (m members) failureDomains() (list []failureDomain) {
	add := func(cause *finding.Kind, nameOf func(Member) string) {
		byName := map[string][]kafka.BrokerID{}
		for id, x := range m {
			byName[nameOf(x)] = append(byName[nameOf(x)], id)
		}
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			ids := sorted(byName[name])
			isListed := slices.ContainsFunc(list, func(p failureDomain) bool { return slices.Equal(p.members, ids) })
			if name != "" && len(ids) > 1 && !isListed {
				list = append(list, failureDomain{cause, name, ids})
			}
		}
	}
	add(finding.SameHost, func(x Member) string { return x.Host })
	add(finding.SameHost, func(x Member) string { return x.Machine })
	add(finding.SameRack, func(x Member) string { return x.Rack })
	return list
}

// exposure is a single broker, host or rack whose failure is enough to lose records or stop writes.
type exposure struct {
	level  finding.Severity // level is CanLose or CanStop.
	later  bool             // later is true if records are lost only after other replicas have dropped out of the ISR.
	cause  *finding.Kind    // cause is SameHost or SameRack, or nil for a single broker.
	name   string
	broker kafka.BrokerID
}

// exposures returns the single brokers, hosts or racks whose failure amounts to the failure `f`.
func exposures(f Failure, level finding.Severity, places []failureDomain) (list []exposure) {
	switch f.Count {
	case 0:
	case 1:
		for _, id := range f.Of {
			list = append(list, exposure{level: level, later: f.Later, broker: id})
		}
	default:
		for _, p := range places {
			if f.isCausedBy(p.members) {
				list = append(list, exposure{level: level, later: f.Later, cause: p.cause, name: p.name})
			}
		}
	}
	return list
}

// describeWorst returns a finding without a kind that has the effect of the worst exposures in `list`, and their level.
func describeWorst(list []exposure) finding.Finding {
	worst := slices.MaxFunc(list, func(a, b exposure) int { return a.rank() - b.rank() })
	var ids []kafka.BrokerID
	var names []string
	for _, e := range list {
		switch {
		case e.rank() != worst.rank():
		case e.cause == nil:
			ids = append(ids, e.broker)
		default:
			names = append(names, domainNoun(e.cause)+" "+e.name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(ids) > 0 {
		names = slices.Insert(names, 0, brokers(sorted(ids), "or"))
	}
	who := joinNames(names, "or")
	if worst.level == finding.CanStop {
		return finding.Finding{Severity: finding.CanStop, Text: "writes stop if " + who + " goes down"}
	}
	event := who + " is lost"
	if worst.later {
		event += " while no replica elsewhere is in sync"
	}
	return finding.Finding{Severity: finding.CanLose, Text: "acknowledged records are lost if " + event, LostIf: event}
}

// rank orders exposures by severity: stopped writes, then a loss that requires replicas to fall out of sync first,
// then an immediate loss.
func (e exposure) rank() int {
	switch {
	case e.level == finding.CanStop:
		return 0
	case e.later:
		return 1
	}
	return 2
}
