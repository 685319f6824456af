package risk

import (
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// members are those of a cluster, by id.
type members map[kafka.BrokerID]Member

// runs is false of a broker that is not registered, too.
func (m members) runs(id kafka.BrokerID) bool {
	x, known := m[id]
	return known && !x.Down
}

// running are those of the ids that run, sorted.
func (m members) running(ids []kafka.BrokerID) []kafka.BrokerID {
	return slices.DeleteFunc(sorted(ids), func(id kafka.BrokerID) bool { return !m.runs(id) })
}

// where are the ids of some members, sorted.
func (m members) where(is func(Member) bool) (ids []kafka.BrokerID) {
	for id, x := range m {
		if is(x) {
			ids = append(ids, id)
		}
	}
	return sorted(ids)
}

// place is a host or a rack with several members, which fail together.
type place struct {
	cause   Cause // SameHost or SameRack
	name    string
	members []kafka.BrokerID
}

// noun is what kind of place a cause is about.
func noun(cause Cause) string {
	if cause == SameHost {
		return "host"
	}
	return "rack"
}

// places are all of them, hosts first. A rack that is only one host is left out.
func (m members) places() (list []place) {
	add := func(cause Cause, nameOf func(Member) string) {
		byName := map[string][]kafka.BrokerID{}
		for id, x := range m {
			byName[nameOf(x)] = append(byName[nameOf(x)], id)
		}
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			ids := sorted(byName[name])
			isListed := slices.ContainsFunc(list, func(p place) bool { return slices.Equal(p.members, ids) })
			if name != "" && len(ids) > 1 && !isListed {
				list = append(list, place{cause, name, ids})
			}
		}
	}
	add(SameHost, func(x Member) string { return x.Host })
	add(SameRack, func(x Member) string { return x.Rack })
	return list
}

// exposure is one broker, host or rack whose failure is enough.
type exposure struct {
	level  Level // CanLose or CanStop
	later  bool  // see Failure.Later
	cause  Cause // SameHost or SameRack; empty: a broker
	name   string
	broker kafka.BrokerID
}

// exposures are the single events that complete a failure.
func exposures(f Failure, level Level, places []place) (list []exposure) {
	switch f.Count {
	case 0:
	case 1:
		for _, id := range f.Of {
			list = append(list, exposure{level: level, later: f.Later, broker: id})
		}
	default:
		for _, p := range places {
			if f.happensTo(p.members) {
				list = append(list, exposure{level: level, later: f.Later, cause: p.cause, name: p.name})
			}
		}
	}
	return list
}

// effect says what the worst of some exposures do, and how bad that is.
func effect(list []exposure) (what string, level Level) {
	worst := slices.MaxFunc(list, func(a, b exposure) int { return a.rank() - b.rank() })
	var ids []kafka.BrokerID
	var names []string
	for _, e := range list {
		switch {
		case e.rank() != worst.rank():
		case e.cause == "":
			ids = append(ids, e.broker)
		default:
			names = append(names, noun(e.cause)+" "+e.name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(ids) > 0 {
		names = slices.Insert(names, 0, brokers(sorted(ids), "or"))
	}
	who := some(names, "or")
	switch {
	case worst.level == CanStop:
		return "writes stop if " + who + " goes down", CanStop
	case worst.later:
		return "acknowledged records are lost if " + who + " is lost while no replica elsewhere is in sync", CanLose
	}
	return "acknowledged records are lost if " + who + " is lost", CanLose
}

// rank orders exposures: a stop, a loss that needs replicas to fall behind first, a loss.
func (e exposure) rank() int {
	switch {
	case e.level == CanStop:
		return 0
	case e.later:
		return 1
	}
	return 2
}
