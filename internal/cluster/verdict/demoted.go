package verdict

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/lifecycle/slow"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// LeftOut is what leaders know of the replicas of a demoted broker that are not in sync.
type LeftOut struct {
	Partitions int `json:"partitions"`
	// CatchingUp are those of them that have not been at the end of their present leader's log yet.
	CatchingUp int `json:"catching_up"`
	// LagMs is how far the last of the others is behind.
	LagMs int64 `json:"lag_ms"`
}

// Add counts more of them.
func (l *LeftOut) Add(more LeftOut) {
	l.Partitions += more.Partitions
	l.CatchingUp += more.CatchingUp
	l.LagMs = max(l.LagMs, more.LagMs)
}

// IsWithin reports whether no replica is further behind than that.
func (l LeftOut) IsWithin(lag time.Duration) bool {
	return l.CatchingUp == 0 && l.LagMs <= lag.Milliseconds()
}

// String ends the line of health.
func (l LeftOut) String() string {
	switch text := fmt.Sprintf("%d partition(s) go on without it; it is ", l.Partitions); {
	case l.Partitions == 0:
		return "no partition goes on without it"
	case l.CatchingUp > 0:
		return text + fmt.Sprintf("still catching up in %d", l.CatchingUp)
	case l.LagMs == 0:
		return text + "not behind"
	default:
		return text + brief(time.Duration(l.LagMs)*time.Millisecond) + " behind"
	}
}

// brief has the digits that matter: 120µs, 210ms, 2.1s.
func brief(d time.Duration) string {
	switch {
	case d >= time.Second:
		return d.Round(100 * time.Millisecond).String()
	case d >= time.Millisecond:
		return d.Round(time.Millisecond).String()
	}
	return d.Round(10 * time.Microsecond).String()
}

// slowPart is the larger part of a delay.
func slowPart(d meta.Delays) (what, takes string) {
	if d.Link > d.Disk {
		return "its round trip to other brokers", brief(d.Link)
	}
	return "its disk", brief(d.Disk)
}

// DemotedBroker is what a demoted broker says of itself. now are its delays at this moment.
func DemotedBroker(d *meta.Demotion, dir string, now meta.Delays) Check {
	what, took := slowPart(d.Delays)
	why := fmt.Sprintf(": %s took %s, the others %s", what, took, brief(d.Delays.Others))
	until := fmt.Sprintf("it comes back after %v at normal speed", d.Probation)
	since := time.UnixMilli(int64(d.Since)).UTC().Format("2006-01-02 15:04 MST")
	if d.Rank == meta.DemotedAsCutOff {
		return Check{Name: "demoted", OK: true, Damage: true, Cause: Demoted, Reason: fmt.Sprintf("broker %d is demoted since %s: most "+
			"other brokers could not reach it. It comes back when they have reached it for %v", d.Broker, since, d.Probation)}
	}
	if d.Rank == meta.DemotedByHand {
		why, until = ", by hand", fmt.Sprintf("`holdfast cluster promote %d` ends the demotion", d.Broker)
	}
	present := fmt.Sprintf("Its disk (%s) takes %s now", dir, brief(now.Disk))
	if d.Delays.Link > d.Delays.Disk {
		present = fmt.Sprintf("It takes %s now", brief(now.Link))
	}
	return Check{Name: "demoted", OK: true, Damage: true, Cause: Demoted,
		Reason: fmt.Sprintf("broker %d is demoted since %s%s. %s, and %s", d.Broker, since, why, present, until)}
}

// UnheardDemotion stands for DemotedBroker until the broker's own metadata has it.
func UnheardDemotion(id kafka.BrokerID, disk time.Duration) Check {
	return Check{Name: "demoted", OK: true, Damage: true, Cause: Demoted,
		Reason: fmt.Sprintf("broker %d is demoted, and its metadata is out of date: its disk takes %s", id, brief(disk))}
}

var notDemoted = map[slow.Reason]string{
	slow.Due:            "It is about to be demoted",
	slow.Busy:           "It is not demoted, because its disk is busy, maybe with other programs, and a demotion takes no load off it",
	slow.OthersSlow:     "It is not demoted, because the other brokers are not ten times as fast",
	slow.TooFew:         "It is not demoted, because fewer than two other brokers report their delays",
	slow.OnlyController: "It holds no partitions, so only changes of metadata may wait for it",
	slow.AnotherDemoted: "It is not demoted, because another broker is",
	slow.Promoted:       "It is not demoted, because it was promoted less than an hour ago",
	slow.NotUpgraded:    "It will be demoted after `holdfast cluster upgrade`, unless slow.broker.ms is raised",
}

// SlowBroker is the controller's warning of a broker that is slow and not demoted.
func SlowBroker(f slow.Finding) Check {
	what, takes := slowPart(f.Delays)
	c := Check{Name: "slow broker", OK: true, Cause: Slow, Subject: fmt.Sprint(f.Broker),
		Reason: fmt.Sprintf("broker %d is slow: %s takes %s. %s", f.Broker, what, takes, notDemoted[f.Reason])}
	if f.CutOff {
		c.Reason = fmt.Sprintf("most other brokers cannot reach broker %d. %s", f.Broker, notDemoted[f.Reason])
	}
	if f.Reason == slow.NotUpgraded {
		c.Cause = SlowBeforeUpgrade
	}
	return c
}

// noteSick finds the brokers whose own lines say why their replicas are not in sync.
func (h *Health) noteSick(brokers []Broker) {
	for _, b := range brokers {
		h.leftOut.Add(b.LeftOut)
		if b.Has(Demoted) || b.Has(DiskHangs) {
			h.sick = append(h.sick, b.ID)
		}
	}
}

// lacksOnlySick reports whether no other replica is missing.
func (h *Health) lacksOnlySick(p Partition, inSync []kafka.BrokerID) bool {
	sick := those(p.Replicas, func(id kafka.BrokerID) bool { return slices.Contains(h.sick, id) })
	return !IsUnderReplicated(p.Replicas, union(inSync, sick), p.Arriving)
}
