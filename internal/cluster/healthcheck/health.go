package healthcheck

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Health is the result of a cluster health check.
type Health struct {
	// Findings holds one finding for each line of the report. Their texts are complete lines.
	Findings []finding.Finding
	// Leaderless, Refusing and UnderReplicated count the partitions that have no leader, that refuse writes, and
	// that have an out-of-sync replica.
	Leaderless, Refusing, UnderReplicated int
	// Unknown counts the partitions whose leader could not be asked, although it may be running.
	Unknown int
	// IsServing is true if Evaluate has found no problem. Findings that are added later do not change it.
	IsServing bool

	members map[kafka.BrokerID]Broker
	// absent lists all brokers that cannot store records.
	absent Absent
	// reported holds the checks with a Subject that were already processed, so that duplicates from other brokers
	// are skipped.
	reported []finding.Finding
	// impaired lists the brokers that are demoted or have a hung disk.
	impaired   []kafka.BrokerID
	demotedLag brokerfacts.DemotedLag
	// shared holds the topics that have each problem, and problemOf maps the message about one topic to its problem.
	shared    map[string]sharedProblem
	problemOf map[string]string
	causes    attribution
}

// IsHealthy reports whether the check found no problem and no unknown state. Warnings are allowed.
func (h *Health) IsHealthy() bool { return !finding.AnyUnhealthy(h.Findings) }

// Reasons returns the messages that make the cluster unhealthy. The result is never nil.
func (h *Health) Reasons() []string { return h.Of(finding.Unknown, finding.Problem, finding.NotReady) }

// Of returns the messages that have one of the given severities. The result is never nil.
func (h *Health) Of(severities ...finding.Severity) []string {
	list := []string{}
	for _, f := range h.Findings {
		if slices.Contains(severities, f.Severity) {
			list = append(list, f.Text)
		}
	}
	return list
}

func (h *Health) add(kind *finding.Kind, format string, args ...any) {
	h.Findings = append(h.Findings, kind.Newf(format, args...))
}

// Evaluate runs the complete health check. The cluster is healthy if nothing is wrong, nothing is unknown, and any
// single broker may be stopped.
func (c *Cluster) Evaluate() Health {
	h := c.Health()
	for _, text := range c.Unanswered {
		h.add(finding.NotChecked, "%s", text)
	}
	switch {
	case c.Foreign:
		h.add(finding.ForeignBrokers, "these brokers are not Holdfast's: only their partitions were checked")
	// Check whether each broker may be stopped only in a healthy cluster. Otherwise the results would just repeat
	// the known problems.
	case h.IsHealthy():
		h.checkStoppable(c)
	}
	h.IsServing = h.IsHealthy()
	return h
}

// checkStoppable adds a problem for each reason why some member may not be stopped. Each reason is reported once,
// for the first member that it applies to.
func (h *Health) checkStoppable(c *Cluster) {
	seen, sure := map[string]bool{}, c.withoutUnverifiedLinks()
	for _, b := range c.Brokers {
		for _, reason := range sure.CanReplace(b.ID).Reasons {
			if !seen[reason] {
				h.add(finding.NotStoppable, "%s may not be stopped yet: %s", b.name(), reason)
			}
			seen[reason] = true
		}
	}
}

// Health lists causes before their effects: the brokers that are out or cannot write, the links between brokers, the
// controllers, the brokers' other checks, and then each topic.
func (c *Cluster) Health() (h Health) {
	h.absent = AbsentOf(c.Brokers)
	h.collectImpaired(c.Brokers)
	h.racks(c.Brokers)
	for _, b := range c.Brokers {
		h.broker(b, c)
		h.checks(b, true)
	}
	h.links(c)
	h.controllers(c)
	for _, b := range c.Brokers {
		h.checks(b, false)
	}
	h.stalls(c.Brokers)
	h.accessSettings(c.Brokers)
	for rest := c.Partitions; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(p Partition) bool { return p.Topic != rest[0].Topic })
		if n < 0 {
			n = len(rest)
		}
		h.topic(rest[:n])
		rest = rest[n:]
	}
	return h
}

func (h *Health) broker(b Broker, all *Cluster) {
	put(&h.members, b.ID, b)
	var line finding.Finding
	switch state, stale := b.State(), all.staleLinkTo(b.ID); {
	case state == Serving, b.Has(finding.DiskHangs): // A hung disk has a check of its own, which explains the fencing.
	case b.Fenced && b.Address == "": // This founding member has never registered, and the controller reports that it waits for it.
	case stale.HasStaleDNS() && b.isUnavailable(): // For an available broker, the line about the broken link has the evidence.
		line = finding.StaleDNS.Newf("%s has recently connected to broker %d, which cannot connect to it: %s",
			b.name(), stale.From, stale.Advice())
	// The broker's own check explains why it refuses clients.
	case (state == RefusesClient || state == Unreachable) && (b.Has(finding.ConnectionLimit) || b.Has(finding.NotServing)):
	case state == Down && b.OnlyController:
		line = finding.ControllerDown.New(b.describe(b.name()).Text)
	default:
		line = b.describe(b.name())
	}
	h.Findings = append(h.Findings, finding.Found(line)...)
	if b.State().IsOut() && line.Severity.IsUnhealthy() {
		put(&h.causes.outages, b.ID, line.Text)
	}
	if b.LacksListener {
		h.add(finding.ListenerMissing,
			"broker %d does not have the listener that this command uses, so clients of this port cannot reach the "+
				"partitions that it leads. If the listener is being closed, ask at another one (-b, HOLDFAST_BROKERS)", b.ID)
	}
}

// checks adds either the findings by which a broker says that it cannot write, or its other findings.
func (h *Health) checks(b Broker, unwritable bool) {
	for _, c := range b.Checks {
		if (kindEffects[c.Kind].availability == Unwritable) == unwritable {
			h.check(b, c)
		}
	}
}

// check adds a finding that a broker reports.
func (h *Health) check(b Broker, c finding.Finding) {
	switch {
	case h.repeats(c):
	// The leaders count a diverged replica as one that is catching up, so their figures would mislead.
	case c.Kind == finding.Demoted && b.Has(finding.Diverged):
		h.add(c.Kind, "%s; its diverged replicas do not catch up by themselves", c.Text)
	case c.Kind == finding.Demoted:
		h.add(c.Kind, "%s; %s", c.Text, describeDemotedLag(h.demotedLag))
	// The controller reports these about another broker, so the reporter's name is omitted.
	case c.Kind == finding.Slow, c.Kind == finding.HoldsWeakAcks:
		h.Findings = append(h.Findings, c)
	case c.Kind.IsClusterWide:
		h.addOnce(c)
	default:
		h.addOfCheck(b, c)
	}
	if c.Subject != "" {
		h.reported = append(h.reported, c)
	}
}

// repeats reports whether a check with the same kind and subject was already reported, typically by another
// broker.
func (h *Health) repeats(c finding.Finding) bool {
	return slices.ContainsFunc(h.reported, func(earlier finding.Finding) bool {
		return earlier.Kind.Code == c.Kind.Code && earlier.Subject == c.Subject
	})
}

// NoController returns a message that names the brokers that know of no active controller, or "" if all know one.
// Each broker's own status is needed, because a broker that is cut off from the quorum keeps giving clients the
// last controller that it knew.
func NoController(brokers []Broker) string {
	var without []kafka.BrokerID
	voters := 0
	for _, b := range brokers {
		voters = max(voters, b.Voters)
		if b.NoController && !b.Has(finding.DiskHangs) { // A broker with a hung disk is ignored, because its view is stale.
			without = append(without, b.ID)
		}
	}
	if len(without) == 0 {
		return ""
	}
	slices.Sort(without)
	needed := majority(voters)
	if slices.ContainsFunc(brokers, Broker.hasStaleDNS) { // The missing members are probably running, so a recovery would be wrong.
		needed = "a majority of the voters must reach each other, and the DNS lacks the address of one that has recently connected"
	}
	return fmt.Sprintf("broker %s knows of no controller: %s; topics and leaders cannot change", joined(without, " and "), needed)
}

func majority(voters int) string {
	if voters == 0 {
		return "a majority of the voters is needed"
	}
	if voters == 1 {
		return "the only voter must be up (if its disk is lost for good: `holdfast cluster recover`)"
	}
	return fmt.Sprintf("%d of the %d voters must be up and reach each other (if their disks are lost for good: `holdfast cluster recover`)",
		risk.Majority(voters), voters)
}

func (h *Health) controllers(c *Cluster) {
	if problem := NoController(c.Brokers); problem != "" {
		h.add(finding.NoController, "%s", problem)
	} else if c.NoController {
		h.add(finding.NoController, "no controller is known: %s; topics and leaders cannot change", majority(0))
	}
	if c.Foreign {
		return
	}
	for _, x := range c.Controllers {
		at := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.ID == x.ID })
		switch {
		case x.Up && at < 0 && x.Address != "":
			h.add(finding.NotChecked, "controller %d has not reported its state: no broker lists it", x.ID)
		case at >= 0 && c.Brokers[at].isUnavailable(): // This member's outage was already reported with the brokers.
		case x.Stranded:
			h.add(finding.VoteStranded,
				"controller %d was removed, but keeps its vote until another member can take it or `holdfast cluster "+
					"controllers --set` names the voters. Until then, stopping another voter stops writes and commits", x.ID)
		case x.Address == "" && at < 0:
			h.add(finding.NotStoppable, "controller %d was removed, and has not handed over its vote yet", x.ID)
		case !x.Up:
			h.add(finding.ControllerDown, "controller %d (%s) is down: the others do not hear from it", x.ID, x.Address)
		}
	}
}

// topic checks the partitions of one topic, and adds one message for each kind of problem.
func (h *Health) topic(partitions []Partition) {
	var unknown, frozen, unwritable, suspended, behind []kafka.PartitionIndex
	leaderless := map[string][]kafka.PartitionIndex{} // The key is the result of withoutLeader.
	refusing := map[string][]kafka.PartitionIndex{}   // The key is the result of belowMinISR.
	for _, p := range partitions {
		leader := h.members[p.Leader]
		if leader.isOutOfReach() {
			unknown = append(unknown, p.Partition)
			continue
		}
		inSync := InSync(p.Present(), h.absent)
		isShort := IsUnderReplicated(p.Replicas, inSync, p.Arriving)
		switch {
		case p.Leader == kafka.NoBroker, leader.State() == Down && !leader.Fenced: // Only a controller can fence a dead leader.
			why := withoutLeader(p)
			leaderless[why] = append(leaderless[why], p.Partition)
			h.Leaderless++
		case leader.State() == Unresponsive && len(p.ISR) >= p.MinISR:
			frozen = append(frozen, p.Partition)
		// The leader cannot store records. The message about its broker explains why.
		case (slices.Contains(h.absent, p.Leader) || p.leaderState().isAbsent()) && len(p.ISR) >= p.MinISR:
			unwritable = append(unwritable, p.Partition)
		case len(inSync) < p.MinISR:
			why := belowMinISR(p, inSync)
			refusing[why] = append(refusing[why], p.Partition)
			h.Refusing++
		case p.Suspended:
			suspended = append(suspended, p.Partition)
		// The leader rejects producers because of retention.groups, which its own check already reports.
		case p.RefusesFor != "":
			h.Refusing++
		case p.Refused != "":
			unwritable = append(unwritable, p.Partition)
		case isShort && !h.lacksOnlyImpaired(p, inSync):
			behind = append(behind, p.Partition)
		}
		if isShort {
			h.UnderReplicated++
		}
	}
	h.Unknown += len(unknown)
	h.Refusing += len(frozen) + len(unwritable) + len(suspended)
	add := func(kind *finding.Kind, list []kafka.PartitionIndex, text string) {
		if len(list) > 0 {
			h.addOfTopic(kind, partitions[0].Topic, list, text)
			h.blame(text, partitions, list)
		}
	}
	stops := whatElseStops(partitions[0].Topic)
	for _, why := range slices.Sorted(maps.Keys(leaderless)) {
		add(finding.NoLeader, leaderless[why], why+stops)
	}
	add(finding.NotChecked, unknown, "state unknown: the leader could not be asked")
	for _, why := range slices.Sorted(maps.Keys(refusing)) {
		add(finding.UnderMinISR, refusing[why], "writes are refused: "+why+stops)
	}
	add(finding.LeaderUnwritable, frozen, "writes and reads wait: the leader is unresponsive"+stops)
	add(finding.LeaderUnwritable, unwritable, "writes are refused: the leader cannot store records"+stops)
	add(finding.LeaderIsolated, suspended,
		"writes are refused: the leader has no contact with the controller, and another leader may have been elected")
	add(finding.OutOfSync, behind, "a replica is not in sync; writes go on")
}

// whatElseStops returns a sentence about what stops together with the writes to an internal topic, or "".
func whatElseStops(topic string) string {
	switch topic {
	case kafka.TransactionsTopic:
		return ". Their transactions cannot begin or end: `holdfast topic describe __transaction_state` says what is missing"
	case kafka.SchemasTopic:
		return ". No new schema can be registered"
	}
	return ""
}

// withoutLeader describes a partition that has no running leader, and names the brokers for which its election waits.
// Only a replica's report lists all of them, so without one it names none.
func withoutLeader(p Partition) string {
	text := "no leader, writes and reads wait"
	if p.Leader == kafka.NoBroker && len(p.Electable) > 0 {
		text += " for broker " + joined(p.Awaited(), " or ")
	}
	return text + p.MisplacedNotice() + p.recoveryNotice()
}

// belowMinISR explains why a partition with the in-sync replicas `inSync` refuses writes, and names the brokers that
// are missing.
func belowMinISR(p Partition, inSync []kafka.BrokerID) string {
	text := fmt.Sprintf("%s in sync, but min.insync.replicas is %d", units.Plural(len(inSync), "replica"), p.MinISR)
	missing := filterIDs(p.Replicas, func(id kafka.BrokerID) bool { return !slices.Contains(inSync, id) })
	if len(missing) == 0 {
		return text
	}
	return fmt.Sprintf("%s (missing: broker %s)", text, joined(slices.Sorted(slices.Values(missing)), ", "))
}
