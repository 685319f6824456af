package healthcheck

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/lifecycle/slowbroker"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// describeDemotedLag describes the lag in a clause that ends the health message about the demoted broker.
func describeDemotedLag(l brokerfacts.DemotedLag) string {
	switch text := units.PluralAs(l.Partitions, "partition goes", "partitions go") + " on without it; it is "; {
	case l.Partitions == 0:
		return "no partition goes on without it"
	case l.CatchingUp > 0:
		return text + fmt.Sprintf("still catching up in %d", l.CatchingUp)
	case l.LagMs == 0:
		return text + "not behind"
	default:
		return text + units.Millis(l.LagMs) + " behind"
	}
}

// slowPart returns the name and the formatted value of the larger of a broker's two latencies, disk or network.
func slowPart(d meta.Delays) (what, takes string) {
	if d.Link > d.Disk {
		return "its round trip to other brokers", units.Duration(d.Link)
	}
	return "its disk", units.Duration(d.Disk)
}

// DemotedBroker returns the check that a demoted broker reports about itself. `now` holds the broker's current
// latencies.
func DemotedBroker(d *meta.Demotion, dir string, now meta.Delays) finding.Finding {
	what, took := slowPart(d.Delays)
	why := fmt.Sprintf(": %s took %s, the others %s", what, took, units.Duration(d.Delays.Others))
	until := fmt.Sprintf("it comes back after %v at normal speed", units.Duration(d.Probation))
	since := time.UnixMilli(int64(d.Since)).UTC().Format("2006-01-02 15:04 MST")
	if d.Rank == meta.DemotedAsCutOff {
		return finding.Demoted.Newf("broker %d is demoted since %s: most "+
			"other brokers could not reach it. It comes back when they have reached it for %s",
			d.Broker, since, units.Duration(d.Probation))
	}
	if d.Rank == meta.DemotedByHand {
		why, until = ", by hand", fmt.Sprintf("`holdfast cluster promote %d` ends the demotion", d.Broker)
	}
	present := fmt.Sprintf("Its disk (%s) takes %s now", dir, units.Duration(now.Disk))
	if d.Delays.Link > d.Delays.Disk {
		present = fmt.Sprintf("It takes %s now", units.Duration(now.Link))
	}
	return finding.Demoted.Newf("broker %d is demoted since %s%s. %s, and %s", d.Broker, since, why, present, until)
}

// DemotedWithStaleMetadata returns the check that a demoted broker reports in place of DemotedBroker until its own
// metadata shows the demotion.
func DemotedWithStaleMetadata(id kafka.BrokerID, disk time.Duration) finding.Finding {
	return finding.Demoted.Newf("broker %d is demoted, and its metadata is out of date: its disk takes %s", id, units.Duration(disk))
}

var notDemoted = map[slowbroker.Reason]string{
	slowbroker.Due: "It is about to be demoted",
	slowbroker.Busy: "It is not demoted, because its disk is busy, maybe with other programs, and a " +
		"demotion takes no load off it",
	slowbroker.OthersSlow:     "It is not demoted, because the other brokers are not ten times as fast",
	slowbroker.TooFew:         "It is not demoted, because fewer than two other brokers report their delays",
	slowbroker.OnlyController: "It holds no partitions, so only changes of metadata may wait for it",
	slowbroker.AnotherDemoted: "It is not demoted, because another broker is",
	slowbroker.Promoted:       "It is not demoted, because it was promoted less than an hour ago",
}

// SlowBroker returns the controller's warning about a broker that is slow or unreachable but not demoted.
func SlowBroker(f slowbroker.Finding) finding.Finding {
	what, takes := slowPart(f.Delays)
	text := fmt.Sprintf("broker %d is slow: %s takes %s. %s", f.Broker, what, takes, notDemoted[f.Reason])
	if f.CutOff {
		text = fmt.Sprintf("most other brokers cannot reach broker %d. %s", f.Broker, notDemoted[f.Reason])
	}
	return finding.Slow.New(text).About(fmt.Sprint(f.Broker))
}

// collectImpaired records the brokers that are demoted or have a hung disk, whose own messages already explain why
// their replicas are out of sync. It also sums up the lag of demoted replicas.
func (h *Health) collectImpaired(brokers []Broker) {
	for _, b := range brokers {
		h.demotedLag.Add(b.DemotedLag)
		if b.Has(finding.Demoted) || b.Has(finding.DiskHangs) {
			h.impaired = append(h.impaired, b.ID)
		}
	}
}

// lacksOnlyImpaired reports whether all out-of-sync replicas of the partition are on brokers that are demoted or
// have a hung disk.
func (h *Health) lacksOnlyImpaired(p Partition, inSync []kafka.BrokerID) bool {
	impaired := filterIDs(p.Replicas, func(id kafka.BrokerID) bool { return slices.Contains(h.impaired, id) })
	return !IsUnderReplicated(p.Replicas, union(inSync, impaired), p.Arriving)
}
