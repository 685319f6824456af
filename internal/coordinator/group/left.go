package group

import "holdfast/internal/protocol/kafka"

// A group that runs on would keep its offsets in a topic that it has left for ever, and miss records there for ever. The first sweep
// that finds such an offset stores the time with it, and it expires a whole retention later. A commit or a subscription takes that
// time away.

// noteSubscription looks which of the group's topics its members subscribe to. A group without members keeps what was noted last.
func (o *operation) noteSubscription(g *group) {
	if len(g.offsets) == 0 || o.logs() == nil {
		return
	}
	var subscribes func(topic string) bool
	switch g.phase {
	case empty, preparing:
		return
	case delegated:
		subscribes = g.consumer.IsKnownToSubscribe
	case completing, stable:
		topics := g.subscription()
		subscribes = func(topic string) bool {
			_, named := topics[topic]
			return named || topics == nil // what cannot be read counts as all topics
		}
	}
	for topic, t := range g.offsets {
		wasLeft := t.isLeft
		t.isLeft = !subscribes(topic)
		if wasLeft && !t.isLeft {
			o.unmarkLeft(g, topic)
		}
	}
}

func (o *operation) unmarkLeft(g *group, topic string) {
	for p := range g.offsets[topic].partitions {
		o.markLeft(g, kafka.TopicPartition{Topic: topic, Partition: p}, false)
	}
}

// markLeft begins or ends the time for which the topic of an offset is left.
func (o *operation) markLeft(g *group, tp kafka.TopicPartition, isLeft bool) {
	c := g.offsets[tp.Topic].partitions[tp.Partition]
	if c.leftAt.isSet() == isLeft {
		return
	}
	c.leftAt = 0
	if isLeft {
		c.leftAt = some(o.wall)
	}
	o.amend(g, tp, c)
}

// expiredAsLeft waits while members gather, or patterns are being matched: the topic may be wanted again.
func (o *operation) expiredAsLeft(g *group, topic string, c committed) bool {
	if !c.leftAt.isSet() || g.phase == preparing || g.phase == delegated && g.consumer.Subscribes(topic) {
		return false
	}
	return o.expiry >= c.expires && o.expiry-kafka.Timestamp(c.leftAt.value()) >= millis(o.settings.OffsetRetention)
}
