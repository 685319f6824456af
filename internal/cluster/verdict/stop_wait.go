package verdict

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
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
}

// WaitBeforeStop says what the broker gains by waiting. unfit are brokers that the metadata takes for live, and
// that do not answer, are stopping too, or cannot store anything.
func WaitBeforeStop(image *meta.Image, self kafka.BrokerID, unfit []kafka.BrokerID) (w StopWait) {
	if !image.Broker(self).IsLive() {
		return w
	}
	stays := func(id kafka.BrokerID) bool {
		return id != self && image.Broker(id).IsLive() && !slices.Contains(unfit, id)
	}
	for t, p := range image.Unsettled() {
		if t.Deleted != nil || p.Leader == kafka.NoBroker || !slices.Contains(p.ISR, self) {
			continue
		}
		later := those(p.Replicas, stays)
		if !slices.ContainsFunc(p.Target(), func(id kafka.BrokerID) bool { return id != self && !stays(id) }) {
			later = those(p.Target(), stays) // a move ends when these are in sync, and takes the others away
		}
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
	return w
}

// String says why the broker waits.
func (w StopWait) String() string {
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
