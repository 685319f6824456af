package healthcheck

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/protocol/kafka"
)

// stopLinks holds the state of the links between brokers, as needed to decide whether members may be stopped.
type stopLinks struct {
	broken reach.Broken
	// unproven holds the broken links and the unverified links, such as those whose probes are late.
	unproven reach.Broken
	// controllers lists the voters that may be the active controller after the stop. A broker that cannot reach the
	// active controller is fenced.
	controllers []kafka.BrokerID
	// weakAcksLeaders lists the ids of leaders that have acknowledged records that possibly no other replica has.
	weakAcksLeaders []string
}

func newStopLinks(c *Cluster) (s stopLinks) {
	s.broken = reach.BrokenOf(c.BrokenLinks())
	var reported []reach.Link
	for _, b := range c.Brokers {
		reported = append(reported, b.BrokerLinks...)
		for _, check := range b.Checks {
			if check.Kind == finding.HoldsWeakAcks {
				s.weakAcksLeaders = append(s.weakAcksLeaders, check.Subject)
			}
		}
	}
	s.unproven = reach.UnprovenOf(reported)
	return s
}

// repairAdvice returns the advice to repair one of `links` that the `members` need, either among themselves or to
// reach a controller.
func (s *stopLinks) repairAdvice(links reach.Broken, members []kafka.BrokerID) string {
	needed := links.Among(members)
	if len(needed) == 0 {
		needed = links.Among(union(members, s.controllers))
	}
	if len(needed) == 0 {
		return "`holdfast cluster health` names the broken links"
	}
	return fmt.Sprintf("repair the link between %s: `holdfast cluster health` says what is wrong with it", needed[0])
}

// connectedVoters checks that, of the voters `up` that remain after the stop, at least `need` reach each other.
func (j *stopChecker) connectedVoters(up []kafka.BrokerID, need int) {
	connected := j.links.unproven.Connected(up)
	switch sure := j.links.broken.Connected(up); {
	case risk.Suffices(connected, need):
		j.links.controllers = j.links.unproven.Best(up, filterIDs(j.available, j.stays))
		j.updateHeadroom(connected, need, func() string { return "the controllers lose their majority" })
	case risk.Suffices(sure, need):
		j.add(unanswered, "it is not known whether the controllers that would run reach each other: a probe of the link between %s "+
			"has not passed", j.links.unproven.Among(up)[0])
	default:
		j.add(obstacleKind{severity: finding.Problem, advice: j.links.repairAdvice(j.links.broken, up)},
			"writes and commits would stop: %s do not reach each other, and a majority of the controllers is %d",
			j.links.broken.Among(up)[0], need)
	}
}

// connectedISR returns the replicas in `left` that would stay in sync despite the broken `links`: they reach the
// controller, the leader and each other. If the leader is stopped, any of them may be elected, so the worst case is
// returned.
func (j *stopChecker) connectedISR(links reach.Broken, leader kafka.BrokerID, left []kafka.BrokerID) []kafka.BrokerID {
	if len(links) == 0 {
		return left
	}
	left = filterIDs(left, func(id kafka.BrokerID) bool { return len(links.Unreached(id, j.links.controllers)) == 0 })
	if slices.Contains(left, leader) {
		return links.Connected(links.Reached(leader, left))
	}
	fewest := left
	for _, id := range left {
		if with := links.Connected(links.Reached(id, left)); len(with) < len(fewest) {
			fewest = with
		}
	}
	return fewest
}

// connectedReplicas checks that, of the partition's replicas `left` that remain after the stop, at least min ISR
// reach each other.
func (j *stopChecker) connectedReplicas(p Partition, left []kafka.BrokerID, concerned bool) {
	connected := j.connectedISR(j.links.unproven, p.Leader, left)
	switch {
	case risk.Suffices(connected, p.MinISR):
		j.updateHeadroom(connected, p.MinISR,
			func() string { return fmt.Sprintf("topic %s, partition %d refuses writes", p.Topic, p.Partition) })
		j.checkRemainingReplicas(p, connected)
	case risk.Suffices(j.connectedISR(j.links.broken, p.Leader, left), p.MinISR):
		j.addFinding(p, unanswered, "it is not known whether its replicas reach each other: a probe of a link has not passed")
	case !concerned && !risk.Suffices(j.links.broken.Connected(left), p.MinISR):
		j.addFinding(p, obstacleKind{severity: finding.Warning, advice: "`holdfast cluster health` says why"},
			"it takes no writes now, and has no replica on these brokers")
	default:
		j.addFinding(p, obstacleKind{severity: finding.Problem, advice: j.links.repairAdvice(j.links.broken, left)},
			fmt.Sprintf("writes would be refused: a link is broken that its other replicas need, min.insync.replicas is %d", p.MinISR))
	}
}

// isStranded reports whether the partition's leader reaches too few replicas, while enough of the remaining
// replicas reach each other and one of them can be elected. Stopping the leader then restores writes.
func (j *stopChecker) isStranded(p Partition) bool {
	if risk.Suffices(j.links.broken.Reached(p.Leader, p.Replicas), p.MinISR) {
		return false
	}
	healthy := filterIDs(p.Replicas, func(id kafka.BrokerID) bool {
		return j.stays(id) && !slices.ContainsFunc(p.States, func(r Replica) bool { return r.Broker == id && r.isAbsent() })
	})
	others := j.connectedISR(j.links.unproven, p.Leader, healthy)
	isElectable := func(id kafka.BrokerID) bool { return slices.Contains(p.ISR, id) || slices.Contains(p.Electable, id) }
	return risk.Suffices(others, p.MinISR) && slices.ContainsFunc(others, isElectable)
}

// strandedLeader checks the stop of a leader that reaches too few replicas. The stop is a problem only if the
// leader has acknowledged records with acks=1 that the other replicas may lack.
func (j *stopChecker) strandedLeader(p Partition) {
	if slices.Contains(j.links.weakAcksLeaders, fmt.Sprint(p.Leader)) {
		advice := fmt.Sprintf("repair its links, or give those records up with `holdfast cluster demote %d`", p.Leader)
		j.addFinding(p, obstacleKind{severity: finding.Problem, advice: advice},
			"its leader has acknowledged records with acks=1 that no other replica may have")
		return
	}
	j.addFinding(p, obstacleKind{severity: finding.Warning}, "its leader reaches too few replicas: the others take writes again without it")
}
