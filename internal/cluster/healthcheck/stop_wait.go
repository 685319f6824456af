package healthcheck

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// StopWait describes why a broker that was asked to shut down should wait first. The zero value means that waiting
// would not help.
type StopWait struct {
	// Partitions counts the partitions that would refuse writes if the broker stopped now, but not once other
	// replicas have caught up.
	Partitions int
	First      kafka.TopicPartition
	// Awaited lists the brokers that are catching up. CountedOn lists these and the other brokers that must stay up
	// for the wait to help.
	Awaited, CountedOn []kafka.BrokerID
	// Links lists the broken links that the other members would need for a quorum majority or for min ISR.
	Links reach.Broken
	// Uncommitted lists the partitions in which this broker has acknowledged records that cannot be committed
	// because of broken links.
	Uncommitted []kafka.TopicPartition
}

// Helps reports whether delaying the shutdown would help.
func (w StopWait) Helps() bool { return w.Partitions > 0 || len(w.Links) > 0 || len(w.Uncommitted) > 0 }

// StoppingBroker holds what a broker that was asked to shut down knows about the cluster in addition to the
// metadata.
type StoppingBroker struct {
	Self kafka.BrokerID
	// Unavailable lists the brokers that are live according to the metadata, but do not reply, are shutting down
	// too, or cannot store records.
	Unavailable []kafka.BrokerID
	// Diverged holds the diverged replicas that other brokers have reported. A replica that is not listed is waited for.
	Diverged map[kafka.BrokerID]brokerfacts.DivergedReplicas
	Voters   []kafka.BrokerID
	Broken   reach.Broken
}

// Wait works out whether, and for what, the broker should wait before it shuts down.
func (s StoppingBroker) Wait(image *meta.Image) (w StopWait) {
	if !image.Broker(s.Self).IsLive() {
		return w
	}
	stays := func(id kafka.BrokerID) bool {
		return id != s.Self && image.Broker(id).IsLive() && !slices.Contains(s.Unavailable, id)
	}
	for t, p := range image.Unsettled() {
		if t.Deleted != nil || p.Leader == kafka.NoBroker || !slices.Contains(p.ISR, s.Self) {
			continue
		}
		later := filterIDs(p.Replicas, stays)
		if !slices.ContainsFunc(p.Target(), func(id kafka.BrokerID) bool { return id != s.Self && !stays(id) }) {
			// A reassignment completes when its target replicas are in sync, and then removes the other replicas.
			later = filterIDs(p.Target(), stays)
		}
		later = s.Broken.Reached(p.Leader, later) // Replicas that cannot reach the leader will not catch up.
		tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Index}
		later = filterIDs(later, func(id kafka.BrokerID) bool { return !s.Diverged[id].Lists(tp) })
		need := p.MinISR
		// Wait for a demoted broker too, so that its slowness does not leave the partition with a single in-sync
		// replica.
		if slices.ContainsFunc(later, image.IsDemoted) {
			need = max(need, min(2, len(later)))
		}
		if risk.Suffices(filterIDs(p.ISR, stays), need) || !risk.Suffices(later, need) {
			continue
		}
		if w.Partitions++; w.Partitions == 1 {
			w.First = tp
		}
		w.CountedOn = union(w.CountedOn, later)
		w.Awaited = union(w.Awaited, filterIDs(later, func(id kafka.BrokerID) bool { return !slices.Contains(p.ISR, id) }))
	}
	w.Links = s.neededLinks(image, stays)
	return w
}

// neededLinks returns the broken links that the other members would need, for a quorum majority or for min ISR,
// once this broker has stopped.
func (s StoppingBroker) neededLinks(image *meta.Image, stays func(kafka.BrokerID) bool) (missed reach.Broken) {
	if len(s.Broken) == 0 {
		return nil
	}
	judge := func(members []kafka.BrokerID, need int) {
		left := filterIDs(members, stays)
		if !slices.Contains(members, s.Self) || !risk.Suffices(left, need) || risk.Suffices(s.Broken.Connected(left), need) {
			return
		}
		// Wait only if this broker and the members that it reaches are enough for the majority or min ISR. If they
		// are not, keeping this broker running would not help.
		if len(s.Broken.Reached(s.Self, left))+1 >= need {
			missed = missed.With(s.Broken.Among(left)...)
		}
	}
	judge(s.Voters, risk.Majority(len(s.Voters)))
	for t := range image.EachTopic() {
		for _, p := range t.Partitions {
			if t.Deleted == nil && p.InSync(s.Self) {
				judge(p.Replicas, p.MinISR)
			}
		}
	}
	return missed
}

// String explains why the broker delays its shutdown.
func (w StopWait) String() string {
	if len(w.Uncommitted) > 0 {
		return fmt.Sprintf("without this broker, records are lost that it has acknowledged with acks=1 in %s, such as %s-%d: "+
			"its links to their other replicas are broken",
			units.Plural(len(w.Uncommitted), "partition"), w.Uncommitted[0].Topic, w.Uncommitted[0].Partition)
	}
	if w.Partitions == 0 && len(w.Links) > 0 {
		return fmt.Sprintf("without this broker, writes would stop until the link between %s works again", w.Links[0])
	}
	which := fmt.Sprintf("%s-%d", w.First.Topic, w.First.Partition)
	if w.Partitions > 1 {
		which += " and " + units.Plural(w.Partitions-1, "more partition")
	}
	return fmt.Sprintf("without this broker, %s would refuse writes until broker %s has caught up", which, joined(w.Awaited, " and "))
}

// filterIDs returns a new slice with the ids for which `is` returns true.
func filterIDs(ids []kafka.BrokerID, is func(kafka.BrokerID) bool) []kafka.BrokerID {
	return slices.DeleteFunc(slices.Clone(ids), func(id kafka.BrokerID) bool { return !is(id) })
}

// union returns the ids of both lists, sorted and without duplicates.
func union(a, b []kafka.BrokerID) []kafka.BrokerID {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
