package verdict

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/protocol/kafka"
)

// Stopping is the name of the check that fails while a broker waits to stop.
const Stopping = "stopping"

// StopWait is what a broker that was told to stop gains by waiting. The zero value: nothing.
type StopWait struct {
	// Partitions would refuse writes if it stopped now, and take them without it once others have caught up.
	Partitions int
	First      kafka.TopicPartition
	// Awaited are the brokers that catch up. CountedOn are those, and the others that must stay for it.
	Awaited, CountedOn []kafka.BrokerID
	// Links are broken, and the others need them for a majority or for min ISR.
	Links reach.Broken
	// Holding are partitions in which it has acknowledged records that broken links keep from being committed.
	Holding []kafka.TopicPartition
}

// Helps reports whether there is something to wait for.
func (w StopWait) Helps() bool { return w.Partitions > 0 || len(w.Links) > 0 || len(w.Holding) > 0 }

// Stopper is a broker that was told to stop, and what it knows besides the metadata.
type Stopper struct {
	Self kafka.BrokerID
	// Unfit are brokers that the metadata takes for live, and that do not answer, are stopping too, or cannot store anything.
	Unfit  []kafka.BrokerID
	Voters []kafka.BrokerID
	Broken reach.Broken
}

// Wait says what the broker gains by waiting.
func (s Stopper) Wait(image *meta.Image) (w StopWait) {
	if !image.Broker(s.Self).IsLive() {
		return w
	}
	stays := func(id kafka.BrokerID) bool {
		return id != s.Self && image.Broker(id).IsLive() && !slices.Contains(s.Unfit, id)
	}
	for t, p := range image.Unsettled() {
		if t.Deleted != nil || p.Leader == kafka.NoBroker || !slices.Contains(p.ISR, s.Self) {
			continue
		}
		later := those(p.Replicas, stays)
		if !slices.ContainsFunc(p.Target(), func(id kafka.BrokerID) bool { return id != s.Self && !stays(id) }) {
			later = those(p.Target(), stays) // a move ends when these are in sync, and takes the others away
		}
		later = s.Broken.Reached(p.Leader, later) // the others do not catch up
		need := p.MinISR
		if slices.ContainsFunc(later, image.IsDemoted) { // slowness must not cost the second copy
			need = max(need, min(2, len(later)))
		}
		if outlookOf(those(p.ISR, stays), later, need) != haltsForNow {
			continue
		}
		if w.Partitions++; w.Partitions == 1 {
			w.First = kafka.TopicPartition{Topic: t.Name, Partition: p.Index}
		}
		w.CountedOn = union(w.CountedOn, later)
		w.Awaited = union(w.Awaited, those(later, func(id kafka.BrokerID) bool { return !slices.Contains(p.ISR, id) }))
	}
	w.Links = s.missedLinks(image, stays)
	return w
}

// missedLinks are the broken links that the others would need without this broker.
func (s Stopper) missedLinks(image *meta.Image, stays func(kafka.BrokerID) bool) (missed reach.Broken) {
	if len(s.Broken) == 0 {
		return nil
	}
	judge := func(members []kafka.BrokerID, need int) {
		left := those(members, stays)
		if !slices.Contains(members, s.Self) || len(left) < need || len(s.Broken.Connected(left)) >= need {
			return
		}
		if len(s.Broken.Reached(s.Self, left))+1 >= need { // else nothing goes on with it, either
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

// String says why the broker waits.
func (w StopWait) String() string {
	if len(w.Holding) > 0 {
		return fmt.Sprintf("without this broker, records are lost that it has acknowledged with acks=1 in %d partition(s), such as %s-%d: "+
			"its links to their other replicas are broken", len(w.Holding), w.Holding[0].Topic, w.Holding[0].Partition)
	}
	if w.Partitions == 0 && len(w.Links) > 0 {
		return fmt.Sprintf("without this broker, writes would stop until the link between %s works again", w.Links[0])
	}
	which := fmt.Sprintf("%s-%d", w.First.Topic, w.First.Partition)
	if w.Partitions > 1 {
		which += fmt.Sprintf(" and %d more partition(s)", w.Partitions-1)
	}
	return fmt.Sprintf("without this broker, %s would refuse writes until broker %s has caught up", which, joined(w.Awaited, " and "))
}

// those are the ids of which something is true.
func those(ids []kafka.BrokerID, is func(kafka.BrokerID) bool) []kafka.BrokerID {
	return slices.DeleteFunc(slices.Clone(ids), func(id kafka.BrokerID) bool { return !is(id) })
}

// union has each id once, in order.
func union(a, b []kafka.BrokerID) []kafka.BrokerID {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
