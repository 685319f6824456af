package verdict

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Replacement says whether a broker may be stopped now, and another version started in its place.
type Replacement struct {
	// Reasons are why not now; none: it may.
	Reasons []string
	// Advice is what to do about them, each once.
	Advice []string
	// Pauses are what waits while the broker is away, at whatever moment that is.
	Pauses []string
}

// topicsShown is how many topics one kind of reason names.
const topicsShown = 5

// Replace is CanStop for one broker that has to stop some time: it passes what waiting cannot cure.
func (c *Cluster) Replace(id kafka.BrokerID) (v Replacement) {
	for _, o := range c.CanStop([]kafka.BrokerID{id}).Obstacles {
		switch {
		case o.Severity == Warning:
		case !o.Permanent:
			v.Reasons = append(v.Reasons, o.Text)
			if o.Advice != "" && !slices.Contains(v.Advice, o.Advice) {
				v.Advice = append(v.Advice, o.Advice)
			}
		case o.Severity == Problem:
			v.Pauses = append(v.Pauses, o.Text)
		}
	}
	return v
}

// Strand marks the voters that were removed and whose vote nobody can take. idle is how many live
// members could vote and do not. Of five or more voters two leave instead, so that none is stranded.
func (c *Cluster) Strand(idle int) {
	const fewest = 3
	for i := range c.Controllers {
		x := &c.Controllers[i]
		expected := slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.ID == x.ID }) // a founder has no address either
		if x.Address == "" && !expected && len(c.Controllers) <= fewest {
			x.Stranded = idle <= 0
			idle--
		}
	}
}

// finding is what is found of some partitions of a topic.
type finding struct {
	topic, text string
	partitions  []kafka.PartitionIndex
}

type findings []finding

func (f *findings) add(p Partition, text string) {
	at := len(*f) - 1
	for at >= 0 && (*f)[at].topic == p.Topic && (*f)[at].text != text {
		at--
	}
	if at < 0 || (*f)[at].topic != p.Topic {
		*f, at = append(*f, finding{topic: p.Topic, text: text}), len(*f)
	}
	(*f)[at].partitions = append((*f)[at].partitions, p.Partition)
}

// lines says them, one topic a line.
func (f findings) lines() (out []string) {
	for i, x := range f {
		if i == topicsShown {
			return append(out, fmt.Sprintf("and %d more topics", len(f)-i))
		}
		out = append(out, line(x.topic, x.partitions, x.text))
	}
	return out
}
