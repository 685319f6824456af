package healthcheck

import (
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Replacement says whether a broker may be stopped now in order to restart it with another version.
type Replacement struct {
	// Reasons explains why the broker may not be stopped now. It is empty if the broker may be stopped.
	Reasons []string
	// Advice lists what to do about the Reasons, without duplicates.
	Advice []string
	// Pauses lists the outages that occur while the broker is stopped, no matter when that is.
	Pauses []string
	// Warnings lists the reasons why the broker may not come back.
	Warnings []string
}

// topicsShown is the maximum number of topics that are listed for one kind of obstacle.
const topicsShown = 5

// CanReplace is like CanStop for a single broker that has to be restarted eventually. Obstacles that waiting cannot
// remove do not block the restart, and such problems are listed as Pauses.
func (c *Cluster) CanReplace(id kafka.BrokerID) (v Replacement) {
	for _, o := range c.CanStop([]kafka.BrokerID{id}).Obstacles {
		switch {
		case o.concernsRestart:
			v.Warnings = append(v.Warnings, o.Text+"; "+o.Advice)
		case o.Severity == finding.Warning:
		case !o.Permanent:
			v.Reasons = append(v.Reasons, o.Text)
			if o.Advice != "" && !slices.Contains(v.Advice, o.Advice) {
				v.Advice = append(v.Advice, o.Advice)
			}
		case o.Severity == finding.Problem:
			v.Pauses = append(v.Pauses, o.Text)
		}
	}
	return v
}

// EligibleNonVoters counts the live members that could be voters but are not.
func (c *Cluster) EligibleNonVoters() (idle int) {
	for _, b := range c.Brokers {
		if !b.Fenced && !b.NeverVotes && !slices.ContainsFunc(c.Controllers, func(x Controller) bool { return x.ID == b.ID }) {
			idle++
		}
	}
	return idle
}

// MarkStrandedVoters sets Controller.Stranded on voters that were removed from the cluster and whose vote no other
// member can take over. `idle` is the number of live members that could vote but do not. With five or more voters,
// the voter set shrinks by two instead, so none is stranded.
func (c *Cluster) MarkStrandedVoters(idle int) {
	const fewest = 3
	for i := range c.Controllers {
		x := &c.Controllers[i]
		// A founding member that has not registered yet has no address either.
		expected := slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.ID == x.ID })
		if x.Address == "" && !expected && len(c.Controllers) <= fewest {
			x.Stranded = idle <= 0
			idle--
		}
	}
}

// topicMessage is one message that applies to some partitions of a topic.
type topicMessage struct {
	topic, text string
	partitions  []kafka.PartitionIndex
}

type topicMessages []topicMessage

func (f *topicMessages) add(p Partition, text string) {
	at := len(*f) - 1
	for at >= 0 && (*f)[at].topic == p.Topic && (*f)[at].text != text {
		at--
	}
	if at < 0 || (*f)[at].topic != p.Topic {
		*f, at = append(*f, topicMessage{topic: p.Topic, text: text}), len(*f)
	}
	(*f)[at].partitions = append((*f)[at].partitions, p.Partition)
}

// lines formats the messages, one line per topic and message, and summarizes those beyond topicsShown.
func (f topicMessages) lines() (out []string) {
	for i, x := range f {
		if i == topicsShown {
			return append(out, "and "+units.Plural(len(f)-i, "more topic"))
		}
		out = append(out, partitionMessage(x.topic, x.partitions, x.text))
	}
	return out
}
