package verdict

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/protocol/kafka"
)

// Health is the verdict over a cluster.
type Health struct {
	Reasons []Reason
	// Partitions without a leader, those that refuse writes, those with a replica that is not
	// in sync.
	Leaderless, Refusing, UnderReplicated int

	// gone are brokers that the metadata counts on and where nobody answers: without a
	// controller it goes on naming them.
	gone []kafka.BrokerID
	// absent are those, and all others that store nothing.
	absent Absent
	// said are the checks with a subject that have a line.
	said []Check
	// sick are demoted, or their disks hang.
	sick    []kafka.BrokerID
	leftOut LeftOut
}

// Well reports whether there is no problem, and no answer is missing.
func (h *Health) Well() bool {
	return !slices.ContainsFunc(h.Reasons, func(r Reason) bool { return r.Severity != Warning })
}

// Of are the texts of some severities; never nil.
func (h *Health) Of(severities ...Severity) []string {
	list := []string{}
	for _, r := range h.Reasons {
		if slices.Contains(severities, r.Severity) {
			list = append(list, r.Text)
		}
	}
	return list
}

func (h *Health) add(s Severity, format string, args ...any) {
	h.Reasons = append(h.Reasons, Reason{s, fmt.Sprintf(format, args...)})
}

// Judge is the whole verdict: nothing is wrong, nothing is unknown, and any one broker may be stopped.
func (c *Cluster) Judge() Health {
	h := c.Health()
	for _, text := range c.Unanswered {
		h.add(Unknown, "%s", text)
	}
	switch {
	case c.Foreign:
		h.add(Warning, "these brokers are not Holdfast's: only their partitions were checked")
	case h.Well(): // else there is a reason already, and these would repeat it
		h.nextStop(c)
	}
	return h
}

// nextStop names each reason against stopping a member once, with the first member that it is against.
func (h *Health) nextStop(c *Cluster) {
	said, sure := map[string]bool{}, c.withoutDoubts()
	for _, b := range c.Brokers {
		for _, reason := range sure.Replace(b.ID).Reasons {
			if !said[reason] {
				h.add(Problem, "%s may not be stopped yet: %s", b.name(), reason)
			}
			said[reason] = true
		}
	}
}

// Health judges the brokers, the controllers, and then each topic.
func (c *Cluster) Health() (h Health) {
	h.absent = AbsentOf(c.Brokers)
	h.noteSick(c.Brokers)
	for _, b := range c.Brokers {
		h.broker(b)
	}
	h.links(c)
	h.accessSettings(c.Brokers)
	h.controllers(c)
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

func (h *Health) broker(b Broker) {
	gone := !b.Fenced && b.Silent != "" && !b.Listens && !b.Unlisted
	if gone {
		h.gone = append(h.gone, b.ID)
	}
	switch {
	case b.Has(DiskHangs): // its check says why it is fenced
	case b.Fenced && b.Address == "": // the controller says which founders it waits for
	case b.Fenced && b.Unlisted:
		h.add(Problem, "%s (%s) is down: the others do not hear from it", b.name(), b.Address)
	case b.Fenced && b.Listens:
		h.add(Problem, "broker %d (%s) is running, but fenced: it has not caught up yet, or the controller does not hear from it. "+
			"Read its log before you replace its disk", b.ID, b.Address)
	case b.Fenced, gone && b.Instead == "":
		h.add(Problem, "broker %d (%s) is down: nothing answers there", b.ID, b.Address)
	case gone:
		h.add(Problem, "broker %d tells clients to connect to %s, but nothing answers there. If it is the broker at %s, set its "+
			"advertised.listeners to an address that clients can reach; if not, it is down", b.ID, b.Address, b.Instead)
	case b.Impostor != "":
		h.add(Problem, "broker %d tells clients to connect to %s, but %s answers there, so they cannot reach the partitions that it "+
			"leads. Correct its advertised.listeners, or the port mapping", b.ID, b.Address, b.Impostor)
	case b.Silent == Paused && !b.Unlisted:
		h.add(Problem, "broker %d (%s) accepts connections but does not answer: it is paused or overloaded", b.ID, b.Address)
	case b.Silent != "" && b.Older:
		h.add(Warning, "the state of %s is unknown: %s", b.name(), b.Silent)
	case b.Silent != "":
		h.add(Unknown, "%s has not said how it is: %s", b.name(), b.Silent)
	}
	if b.LacksListener {
		h.add(Problem, "broker %d does not have the listener that this command uses, so clients of this port cannot reach the "+
			"partitions that it leads. If the listener is being closed, ask at another one (-b, HOLDFAST_BROKERS)", b.ID)
	}
	for _, c := range b.Checks {
		severity := Warning
		if !c.OK || c.Damage {
			severity = Problem
		}
		switch {
		case severity == Warning && c.Reason == "", h.repeats(c):
		case c.Cause == Demoted:
			h.add(severity, "%s; %s", c.Reason, h.leftOut)
		case c.Cause == Slow, c.Cause == SlowBeforeUpgrade, c.Cause == HoldsWeakAcks: // the controller says it of another one
			h.add(severity, "%s", c.Reason)
		case c.isOfCluster():
			h.addOnce(severity, c)
		default:
			h.add(severity, "%s, %s: %s", b.name(), c.Name, c.Reason)
		}
		if c.Subject != "" {
			h.said = append(h.said, c)
		}
	}
}

// repeats reports whether another broker has found the same about the same subject.
func (h *Health) repeats(c Check) bool {
	return slices.ContainsFunc(h.said, func(said Check) bool { return said.Cause == c.Cause && said.Subject == c.Subject })
}

// NoController says which brokers know nobody who leads the metadata quorum; empty: all know. A
// broker that is cut off from it goes on naming the controller that it knew to clients, so
// that each one is asked.
func NoController(brokers []Broker) string {
	var without []kafka.BrokerID
	voters := 0
	for _, b := range brokers {
		voters = max(voters, b.Voters)
		if b.NoController && !b.Has(DiskHangs) { // else what it knows is stale
			without = append(without, b.ID)
		}
	}
	if len(without) == 0 {
		return ""
	}
	slices.Sort(without)
	return fmt.Sprintf("broker %s knows of no controller: %s; topics and leaders cannot change", joined(without, " and "), majority(voters))
}

func majority(voters int) string {
	if voters == 0 {
		return "a majority of the voters is needed"
	}
	return fmt.Sprintf("%d of the %d voters must be up and reach each other (if their disks are lost for good: `holdfast cluster recover`)",
		risk.Majority(voters), voters)
}

func (h *Health) controllers(c *Cluster) {
	if trouble := NoController(c.Brokers); trouble != "" {
		h.add(Problem, "%s", trouble)
	} else if c.NoController {
		h.add(Problem, "no controller is known: %s; topics and leaders cannot change", majority(0))
	}
	if c.Foreign {
		return
	}
	for _, x := range c.Controllers {
		at := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.ID == x.ID })
		switch {
		case x.Up && at < 0 && x.Address != "":
			h.add(Warning, "the state of controller %d is unknown: the brokers run an older version", x.ID)
		case at >= 0 && c.Brokers[at].isAway(): // which its own line says
		case x.Stranded:
			h.add(Warning, "controller %d was removed, but keeps its vote until another member can take it or `holdfast cluster "+
				"controllers --set` names the voters. Until then, stopping another voter stops writes and commits", x.ID)
		case x.Address == "" && at < 0:
			h.add(Problem, "controller %d was removed, and has not handed over its vote yet", x.ID)
		case !x.Up:
			h.add(Problem, "controller %d (%s) is down: the others do not hear from it", x.ID, x.Address)
		}
	}
}

// isAway reports whether it is known not to take part.
func (b Broker) isAway() bool {
	return b.Fenced || !b.Unlisted && (b.Silent == Paused || b.Silent != "" && !b.Listens)
}

// topic judges the partitions of a topic; each kind of trouble is one line.
func (h *Health) topic(partitions []Partition) {
	var leaderless, refusing, suspended, behind []kafka.PartitionIndex
	shape := ""
	for _, p := range partitions {
		inSync := InSync(p.Present(), h.absent)
		isShort := IsUnderReplicated(p.Replicas, inSync, p.Arriving)
		switch {
		case p.Leader == kafka.NoBroker, slices.Contains(h.gone, p.Leader):
			leaderless = append(leaderless, p.Partition)
		case slices.Contains(h.absent, p.Leader) && len(p.ISR) >= p.MinISR: // which the broker's own line says
			h.Refusing++
		case len(inSync) < p.MinISR:
			refusing = append(refusing, p.Partition)
			shape = fmt.Sprintf("in sync %s of %s, min.insync.replicas is %d", cmp.Or(joined(inSync, ","), "none"),
				joined(p.Replicas, ","), p.MinISR)
		case p.Suspended:
			suspended = append(suspended, p.Partition)
		case isShort && !h.lacksOnlySick(p, inSync):
			behind = append(behind, p.Partition)
		case p.RefusesFor != "": // which the leader's own line says
			h.Refusing++
		}
		if isShort {
			h.UnderReplicated++
		}
	}
	h.Leaderless += len(leaderless)
	h.Refusing += len(refusing) + len(suspended)
	add := func(list []kafka.PartitionIndex, text string) {
		if len(list) > 0 {
			h.add(Problem, "%s", line(partitions[0].Topic, list, text))
		}
	}
	stops := ""
	if partitions[0].Topic == kafka.TransactionsTopic {
		stops = ". Their transactions cannot begin or end: `holdfast topic describe __transaction_state` says what is missing"
	}
	if partitions[0].Topic == kafka.SchemasTopic {
		stops = ". No new schema can be registered"
	}
	add(leaderless, "no leader, writes and reads wait"+stops)
	add(refusing, "writes are refused: "+shape+stops)
	add(suspended, "writes are refused: the leader has no contact with the controller, and another leader may have been elected")
	add(behind, "a replica is not in sync; writes go on")
}
