package healthcheck

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// StopResult says whether a set of members may be stopped together now. It is computed by CanStop, on which
// CanReplace and Evaluate also rely.
type StopResult struct {
	// Obstacles lists the reasons against the stop. Those with the severity Warning do not prevent it.
	Obstacles []Obstacle
	// NonMembers lists the requested ids that do not belong to any cluster member.
	NonMembers []kafka.BrokerID
	// Headroom is how many more members, chosen arbitrarily, may fail during the stop without blocking any write.
	// Tightest describes what would be blocked first. Both are set only if the members may be stopped.
	Headroom int
	Tightest string
}

// Obstacle is a reason against stopping some members, with advice on how to remove it.
type Obstacle struct {
	Severity finding.Severity // Severity is Warning, Unknown or Problem.
	Text     string
	Advice   string
	// Permanent is true if waiting cannot remove the obstacle, as with a topic that has only one replica.
	Permanent bool
	// concernsRestart is true for a warning that the member may not come back.
	concernsRestart bool
}

// Worst returns the severity of the weightiest obstacle. If the result is Warning, the members may be stopped.
func (s *StopResult) Worst() finding.Severity {
	worst := Obstacle{Severity: finding.Warning}
	for _, o := range s.Obstacles {
		if o.weight() > worst.weight() {
			worst = o
		}
	}
	return worst.Severity
}

// weight orders obstacles by severity, but puts a warning below an unknown state, which prevents a stop.
func (o Obstacle) weight() int {
	if !o.Severity.IsUnhealthy() {
		return 0
	}
	return int(o.Severity)
}

// stopChecker holds the working state of one CanStop call.
type stopChecker struct {
	StopResult
	ids     []kafka.BrokerID
	members map[kafka.BrokerID]Broker
	// available lists the members that are not out, and whose checks give no reason not to rely on them.
	available []kafka.BrokerID
	links     stopLinks
	// found holds the findings about partitions, grouped by kind in order of first appearance.
	found []*findingGroup
}

// obstacleKind holds the fields of an Obstacle other than its text.
type obstacleKind struct {
	severity  finding.Severity
	advice    string
	permanent bool
}

// findingGroup holds the partition findings that share one severity and advice.
type findingGroup struct {
	obstacleKind
	topicMessages
}

var unanswered = obstacleKind{severity: finding.Unknown, advice: "ask again; `holdfast cluster health` says more"}

// CanStop checks whether the members `ids` may be stopped together, assuming that all other members stay as they
// are.
func (c *Cluster) CanStop(ids []kafka.BrokerID) StopResult {
	j := stopChecker{ids: union(ids, nil), members: map[kafka.BrokerID]Broker{}}
	if c.IsOutOfReach() {
		for _, b := range c.Brokers {
			j.addUnreported(b)
		}
		return j.StopResult
	}
	for _, b := range c.Brokers {
		j.members[b.ID] = b
		if !b.State().IsOut() && AvailabilityOf(b.Checks) == Available {
			j.available = append(j.available, b.ID)
		}
	}
	j.links = newStopLinks(c)
	j.checkUnknowns(c)
	j.voters(c)
	j.checkRestarts()
	for _, p := range c.Partitions {
		j.partition(p)
	}
	j.flushFindings()
	// All these brokers are already fenced with hung disks, so stopping them changes nothing.
	if len(j.ids) > 0 && len(filterIDs(j.ids, j.isReplaced)) == len(j.ids) {
		for i := range j.Obstacles {
			j.Obstacles[i].Severity, j.Headroom, j.Tightest = finding.Warning, 0, "its disk hangs, so its stop changes nothing"
		}
	}
	if j.Worst() != finding.Warning {
		j.Headroom, j.Tightest = 0, ""
	}
	return j.StopResult
}

func (j *stopChecker) add(k obstacleKind, format string, args ...any) {
	j.Obstacles = append(j.Obstacles, Obstacle{Severity: k.severity, Text: fmt.Sprintf(format, args...), Advice: k.advice,
		Permanent: k.permanent})
}

// addUnreported adds the obstacle for a member whose status is missing.
func (j *stopChecker) addUnreported(b Broker) {
	k := unanswered
	if b.isOutOfReach() {
		k.advice = "" // Asking again does not help, and the description has the advice.
	}
	j.add(k, "%s", b.describe(b.name()).Text)
}

func (j *stopChecker) stops(id kafka.BrokerID) bool { return slices.Contains(j.ids, id) }

// isReplaced reports whether a member is fenced because its disk hangs, so that other brokers have already taken
// over all that they can.
func (j *stopChecker) isReplaced(id kafka.BrokerID) bool {
	return j.members[id].Fenced && j.members[id].Has(finding.DiskHangs)
}

// stays reports whether a member keeps running during the stop and can be relied on. A member that has not reported
// its state is a separate obstacle.
func (j *stopChecker) stays(id kafka.BrokerID) bool {
	return !j.stops(id) && slices.Contains(j.available, id)
}

// checkUnknowns adds an obstacle for each missing piece of information, and for each requested id that is not a
// member.
func (j *stopChecker) checkUnknowns(c *Cluster) {
	if c.Foreign {
		j.add(obstacleKind{severity: finding.Unknown, permanent: true}, "these brokers are not Holdfast's, and do not say how they are")
	}
	for _, text := range c.Unanswered {
		j.add(unanswered, "%s", text)
	}
	for _, b := range c.Brokers {
		// The metadata may still show this unresponsive broker as live and in sync.
		if !j.stops(b.ID) && !b.Fenced && !b.Counts() {
			j.addUnreported(b)
		}
	}
	for _, id := range j.ids {
		if _, known := j.members[id]; !known {
			j.NonMembers = append(j.NonMembers, id)
			const advice = "`holdfast cluster info` lists the brokers, `holdfast cluster controllers` the controllers"
			j.add(obstacleKind{severity: finding.Problem, advice: advice}, "the cluster has no member with the id %d", id)
		}
	}
}

// checkRestarts warns of the members that would not find the others after a restart.
func (j *stopChecker) checkRestarts() {
	for _, id := range j.ids {
		if b := j.members[id]; b.Has(finding.NameDenied) {
			j.Obstacles = append(j.Obstacles, Obstacle{Severity: finding.Warning, Advice: "repair the DNS first", concernsRestart: true,
				Text: b.name() + ` may not rejoin after a restart: its DNS answers "no such host" for other brokers`})
		}
	}
}

// voters checks that a majority of the controller quorum's voters would remain after the stop.
func (j *stopChecker) voters(c *Cluster) {
	if len(c.Controllers) == 0 || c.NoController {
		j.add(unanswered, "no controller leads, or the cluster does not say which ones vote")
		return
	}
	var up, missing []kafka.BrokerID
	for _, x := range c.Controllers {
		_, listed := j.members[x.ID] // Apache Kafka does not list controller-only members.
		switch {
		case j.stops(x.ID), x.Stranded: // A removed voter still appears to be up for a few seconds after its last fetch.
		case x.Up && !x.Behind && (j.stays(x.ID) || !listed && x.Address != ""):
			up = append(up, x.ID)
		default:
			missing = append(missing, x.ID)
		}
	}
	all := len(c.Controllers)
	need := risk.Majority(all)
	k := obstacleKind{severity: finding.Problem, advice: "stop fewer of them at once", permanent: len(missing) == 0}
	switch {
	case risk.Suffices(up, need):
		j.connectedVoters(up, need)
		return
	case risk.Suffices(union(up, missing), need):
		k.advice = j.recoveryAdvice(missing)
	case all-1 < need || len(j.ids) == 1:
		k.advice = "have three members vote: start more brokers, and see `holdfast cluster controllers`"
	}
	j.add(k, "writes and commits would stop: %d of %s would run, and a majority is %d", len(up), units.Plural(all, "controller"), need)
}

// updateHeadroom lowers Headroom if needed, for an ISR or quorum that requires `need` of the members `left`. `what`
// describes the outage that would occur with fewer.
func (j *stopChecker) updateHeadroom(left []kafka.BrokerID, need int, what func() string) {
	if f := risk.ToStop(left, need); j.Tightest == "" || f.Count-1 < j.Headroom {
		f.Of = union(f.Of, nil)
		j.Headroom, j.Tightest = f.Count-1, fmt.Sprintf("%s if %s", what(), f)
	}
}

// recoveryAdvice returns advice on how to bring back members that are needed for the stop, but are down,
// disconnected or out of sync.
func (j *stopChecker) recoveryAdvice(ids []kafka.BrokerID) string {
	ids = union(ids, nil)
	for _, id := range ids {
		if others := j.links.broken.Of(id); len(others) > 0 {
			return j.links.repairAdvice(j.links.broken, append(others, id))
		}
	}
	if out := filterIDs(ids, func(id kafka.BrokerID) bool { return j.members[id].State().IsOut() && !j.isReplaced(id) }); len(out) > 0 {
		state := j.members[out[0]].State()
		alike := filterIDs(out, func(id kafka.BrokerID) bool { return j.members[id].State() == state })
		return fmt.Sprintf(state.Outage().Advice, "broker "+joined(alike, " and ")) + ", and let it catch up (--wait)"
	}
	if unwell := filterIDs(ids, func(id kafka.BrokerID) bool { return !j.stays(id) }); len(unwell) > 0 {
		return fmt.Sprintf("`holdfast cluster health` says what is wrong with broker %s", joined(unwell, " and "))
	}
	if demoted := filterIDs(ids, func(id kafka.BrokerID) bool { return j.members[id].Has(finding.Demoted) }); len(demoted) > 0 {
		return fmt.Sprintf("broker %[1]d is demoted: `holdfast cluster promote %[1]d` lets it back in. With a spare broker, `holdfast "+
			"cluster drain %[1]d` reassigns its replicas", demoted[0])
	}
	return fmt.Sprintf("let broker %s catch up (--wait)", joined(ids, " and "))
}

// partition checks whether one partition would still accept writes after the stop.
func (j *stopChecker) partition(p Partition) {
	left := filterIDs(p.Present(), j.stays)
	concerned := slices.ContainsFunc(p.Replicas, j.stops)
	others := filterIDs(p.Replicas, func(id kafka.BrokerID) bool { return !j.stops(id) })
	isLed := p.Leader != kafka.NoBroker && !p.Suspended
	switch {
	case p.Deleted:
		if len(left) == 0 && slices.ContainsFunc(p.ISR, j.stops) {
			j.addFinding(p, obstacleKind{severity: finding.Warning},
				"it is deleted, and could not be read after an undelete while these brokers are away")
		}
	case p.MinISR == 0:
		j.addFinding(p, unanswered, "min.insync.replicas could not be asked")
	case j.stops(p.Leader) && j.isStranded(p):
		j.strandedLeader(p)
	case isLed && risk.Suffices(left, p.MinISR):
		j.connectedReplicas(p, left, concerned)
	case !concerned:
		j.addFinding(p, obstacleKind{severity: finding.Warning, advice: "`holdfast cluster health` says why"},
			"it takes no writes now, and has no replica on these brokers")
	default:
		isComplete := len(left) == len(others) // All remaining replicas are already in sync, so waiting would not help.
		j.addFinding(p, obstacleKind{finding.Problem, j.adviceFor(p, left, others), isLed && isComplete}, describeOutage(p, left))
	}
}

// describeOutage explains why a partition would accept no writes with only the replicas `left` in sync.
func describeOutage(p Partition, left []kafka.BrokerID) string {
	switch {
	case p.Leader == kafka.NoBroker:
		return "it has no leader, and may need these brokers to get one"
	case len(left) == 0 && len(p.Replicas) == 1:
		return "it would be offline: its only copy is there"
	case len(left) == 0:
		return "it would be offline: no copy that is in sync would be left"
	case risk.Suffices(left, p.MinISR):
		return "its leader has no contact with the controller, so it is not known which replicas are in sync"
	}
	return fmt.Sprintf("writes would be refused: %d of %s would be in sync, min.insync.replicas is %d", len(left),
		units.Plural(len(p.Replicas), "replica"), p.MinISR)
}

// checkRemainingReplicas checks a partition that would stay writable after the stop. It reports if all remaining
// in-sync brokers have corrupt data, or if only one replica would remain.
func (j *stopChecker) checkRemainingReplicas(p Partition, left []kafka.BrokerID) {
	isIntact := func(id kafka.BrokerID) bool { return !j.members[id].Has(finding.CorruptData) }
	switch {
	case !slices.ContainsFunc(p.Replicas, j.stops):
	// Even a stopped replica that is out of sync may have the only intact copy of the corrupt records.
	case !slices.ContainsFunc(left, isIntact):
		const advice = "`holdfast cluster health` names the damaged partitions: let them be repaired (--wait), or do what it says"
		j.addFinding(p, obstacleKind{severity: finding.Problem, advice: advice},
			"its last safe copy may be there: the other brokers that are in sync have found damaged records, of this partition or another")
	case len(left) == 1 && slices.ContainsFunc(p.ISR, j.stops):
		j.addFinding(p, obstacleKind{severity: finding.Warning}, "one copy would acknowledge writes alone (min.insync.replicas is 1)")
	}
}

// adviceFor returns advice on how to keep a partition writable while the requested brokers are stopped.
func (j *stopChecker) adviceFor(p Partition, left, others []kafka.BrokerID) string {
	missing := filterIDs(others, func(id kafka.BrokerID) bool { return !slices.Contains(left, id) })
	diverged := filterIDs(missing, func(id kafka.BrokerID) bool { return j.members[id].mayHaveDiverged(p.TopicPartition) })
	switch isTemporary := risk.Suffices(others, p.MinISR); {
	case p.Leader == kafka.NoBroker || risk.Suffices(left, p.MinISR):
		return "`holdfast cluster health` says what to do"
	case isTemporary && len(others)-len(diverged) < p.MinISR:
		why, advice := risk.ExplainDiverged(diverged)
		return why + ": " + advice
	case isTemporary && len(j.links.broken.Among(p.Replicas)) > 0:
		return j.links.repairAdvice(j.links.broken, p.Replicas)
	case isTemporary:
		return j.recoveryAdvice(filterIDs(missing, func(id kafka.BrokerID) bool { return !slices.Contains(diverged, id) }))
	case len(p.Replicas) > p.MinISR:
		return "stop fewer of them at once"
	}
	const usual = 3
	return fmt.Sprintf("add replicas (`%s`), or reassign it (`holdfast cluster drain`)",
		shell.Holdfast("topic alter", p.Topic).With("-r", max(usual, p.MinISR+1)))
}

// kindsShown limits the number of groups of findings that keep their own advice. A limit is needed because the
// advice can differ for every topic.
const kindsShown = 10

func (j *stopChecker) addFinding(p Partition, k obstacleKind, text string) {
	isLike := func(f *findingGroup) bool { return f.obstacleKind == k }
	if len(j.found) >= kindsShown && !slices.ContainsFunc(j.found, isLike) {
		k.advice = ""
	}
	at := slices.IndexFunc(j.found, isLike)
	if at < 0 {
		j.found, at = append(j.found, &findingGroup{obstacleKind: k}), len(j.found)
	}
	j.found[at].add(p, text)
}

// flushFindings converts the partition findings into obstacles, and sorts all obstacles by severity, the worst
// first.
func (j *stopChecker) flushFindings() {
	for _, f := range j.found {
		for _, text := range f.lines() {
			j.add(f.obstacleKind, "%s", text)
		}
	}
	slices.SortStableFunc(j.Obstacles, func(a, b Obstacle) int { return cmp.Compare(b.weight(), a.weight()) })
}
