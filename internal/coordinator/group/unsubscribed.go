package group

import "holdfast/internal/protocol/kafka"

// Without the code in this file, an active group would keep its offsets forever in a topic from which it has
// unsubscribed, and would keep being reported as missing records there. The first expiry sweep that finds such an
// offset stores the current time with the offset, and the offset expires one full retention period later. A new
// commit or subscription clears the stored time.

// noteSubscription records, for each topic in which the group has offsets, whether any member subscribes to the
// topic. While the group is empty or preparing a rebalance, the previous values are kept.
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
			return named || topics == nil // a subscription that cannot be decoded counts as all topics
		}
	}
	for topic, t := range g.offsets {
		wasLeft := t.isLeft
		t.isLeft = !subscribes(topic)
		if wasLeft && !t.isLeft {
			o.unmarkUnsubscribed(g, topic)
		}
	}
}

func (o *operation) unmarkUnsubscribed(g *group, topic string) {
	for p := range g.offsets[topic].partitions {
		o.markUnsubscribed(g, kafka.TopicPartition{Topic: topic, Partition: p}, false)
	}
}

// markUnsubscribed stores with a committed offset the time at which the group was found not to subscribe to the
// topic. If isLeft is false, it clears that time.
func (o *operation) markUnsubscribed(g *group, tp kafka.TopicPartition, isLeft bool) {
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

// expiredUnsubscribed reports whether the offset c has expired because the group has not subscribed to the topic
// for a full retention period. It returns false while a rebalance is being prepared or patterns are being matched,
// because a member may be about to subscribe again.
func (o *operation) expiredUnsubscribed(g *group, topic string, c committed) bool {
	if !c.leftAt.isSet() || g.phase == preparing || g.phase == delegated && g.consumer.Subscribes(topic) {
		return false
	}
	return o.expiry >= c.expires && o.expiry-kafka.Timestamp(c.leftAt.value()) >= millis(o.settings.OffsetRetention)
}
