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
	// Pauses are what waits while the broker is away, at whatever moment that is.
	Pauses []string
}

// topicsShown is how many topics one kind of reason names.
const topicsShown = 5

// Replace judges one broker, under the condition that the others stay as they are.
func (c *Cluster) Replace(id kafka.BrokerID) (v Replacement) {
	v.quorum(id, c.Controllers)
	v.Reasons = append(v.Reasons, c.Unanswered...)
	for _, b := range c.Brokers {
		if b.ID != id && !b.Fenced && b.Silent != "" && (!b.Older || b.isAway()) { // the metadata may still count on it
			v.Reasons = append(v.Reasons, fmt.Sprintf("%s has not said how it is: %s", b.name(), b.Silent))
		}
	}
	var reasons, pauses findings
	for _, p := range c.Partitions {
		if !slices.Contains(p.Replicas, id) {
			continue
		}
		left := len(p.ISR)
		if slices.Contains(p.ISR, id) {
			left--
		}
		switch {
		case p.Leader == kafka.NoBroker:
			reasons.add(p, "no replica leads")
		case p.MinISR == 0:
			reasons.add(p, "min.insync.replicas could not be asked")
		case left >= p.MinISR || left == len(p.ISR): // enough are left, or it is not one of them
		case len(p.Replicas) == 1:
			pauses.add(p, "the only copy is there: writes and reads wait")
		case len(p.ISR) == len(p.Replicas):
			pauses.add(p, fmt.Sprintf("writes wait: %d of %d replicas would be in sync, min.insync.replicas is %d", left,
				len(p.Replicas), p.MinISR))
		default:
			reasons.add(p, fmt.Sprintf("writes would wait: %d of %d replicas would be in sync, min.insync.replicas is %d", left,
				len(p.Replicas), p.MinISR))
		}
	}
	v.Reasons = append(v.Reasons, reasons.lines()...)
	v.Pauses = append(v.Pauses, pauses.lines()...)
	return v
}

func (v *Replacement) quorum(id kafka.BrokerID, controllers []Controller) {
	up, stranded, votes := 0, 0, false
	for _, c := range controllers {
		votes = votes || c.ID == id
		switch {
		case c.ID == id:
		case c.Stranded: // for some seconds after its last fetch it still looks up
			stranded++
		case c.Up && !c.Behind:
			up++
		}
	}
	need := len(controllers)/2 + 1
	switch {
	case len(controllers) == 0:
		v.Reasons = append(v.Reasons, "no controller leads, or the cluster does not say which ones vote")
	case !votes || up >= need:
	case up+stranded == len(controllers)-1: // nobody else is to come
		v.Pauses = append(v.Pauses, fmt.Sprintf("writes and commits stop, and topics, settings and leaders cannot change: %d of %d "+
			"controllers would run, %d are needed", up, len(controllers), need))
	default:
		v.Reasons = append(v.Reasons, fmt.Sprintf("%d of %d controllers would run, %d are needed", up, len(controllers), need))
	}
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
