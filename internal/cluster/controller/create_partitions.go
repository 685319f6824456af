package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

func (c CreatePartitions) decide(d *decision) (Reply, error) {
	asked := map[string]int{}
	for _, m := range c.Topics {
		asked[m.Topic]++
	}
	var reply Reply
	for i := range c.Topics {
		m := &c.Topics[i]
		result := TopicResult{Name: m.Topic}
		err := d.addPartitions(m, asked[m.Topic], &result)
		if err != nil {
			result.Code, result.Message = err.Code, err.Message
		}
		reply.Topics = append(reply.Topics, result)
	}
	d.purgeToMakeRoom()
	if c.ValidateOnly {
		d.records = nil
	}
	return reply, nil
}

func (d *decision) addPartitions(m *MorePartitions, asked int, result *TopicResult) *Error {
	t := d.image.Served().TopicByName(m.Topic)
	if asked > 1 {
		return refuse(kafka.ErrInvalidRequest, "topic %s is listed twice", clip(m.Topic))
	}
	if t == nil {
		return refuse(kafka.ErrUnknownTopicOrPartition, "there is no topic %s", clip(m.Topic))
	}
	if kafka.IsInternalTopic(t.Name) {
		return refuse(kafka.ErrInvalidRequest, "the number of partitions of %s decides which broker coordinates what: it cannot change",
			t.Name)
	}
	if t.Mirror.IsCopying() {
		return refuseForMirror(t, "its partitions")
	}
	if t.Mirror.IsFailingBack() {
		return refuseForFailback(t)
	}
	return d.growTopic(t, m, result)
}

func (d *decision) growTopic(t *meta.Topic, m *MorePartitions, result *TopicResult) *Error {
	first := t.Partitions[0]
	factor := len(first.Replicas) - len(first.Removing)
	if err := d.checkMore(t, m, factor); err != nil {
		return err
	}
	if err := d.checkOpenFiles(t.Name, m.Count-len(t.Partitions), factor); err != nil {
		return err
	}
	minISR := first.MinISR
	if settings, err := d.topicSettings(t); err == nil {
		minISR = settings.EffectiveMinISR(factor)
		result.Warning = d.replicationWarning(settings, factor)
	}
	if t.FirstAdded == 0 {
		d.emit(&meta.AddedPartitions{ID: t.ID, First: kafka.PartitionIndex(len(t.Partitions))})
	}
	for index := len(t.Partitions); index < m.Count; index++ {
		var chosen []kafka.BrokerID
		if m.Assignments != nil {
			chosen = m.Assignments[index-len(t.Partitions)]
		}
		p := placer{t.ID, factor, minISR, config.LeaderRacks(t.Configs)}.partition(d, index, chosen)
		if first.Regrow > factor { // The topic still lacks replicas after `cluster recover`, and the partition gets them too.
			p.Regrow, p.MinISR = first.Regrow, first.MinISR
		}
		d.emit(p)
	}
	d.added += m.Count - len(t.Partitions)
	result.ID, result.Partitions, result.ReplicationFactor = t.ID, m.Count, factor
	return nil
}

func (d *decision) checkMore(t *meta.Topic, m *MorePartitions, factor int) *Error {
	have := len(t.Partitions)
	switch {
	case m.Count == have:
		return refuse(kafka.ErrInvalidPartitions, "topic %s already has %s", t.Name, units.Plural(have, "partition"))
	case m.Count < have:
		return refuse(kafka.ErrInvalidPartitions, "topic %s has %s; their number cannot be lowered to %d",
			t.Name, units.Plural(have, "partition"), m.Count)
	case m.Count > config.PartitionsMax:
		return refuse(kafka.ErrInvalidPartitions, "%d partitions, at most %d", m.Count, config.PartitionsMax)
	}
	if err := d.checkCount(m.Count - have); err != nil {
		return err
	}
	if m.Assignments == nil {
		if usable := d.placement().usable(); factor > usable {
			return refuse(kafka.ErrInvalidReplicationFactor, "the topic has %d replicas, more than there are brokers, %d", factor, usable)
		}
		return nil
	}
	if len(m.Assignments) != m.Count-have {
		return refuse(kafka.ErrInvalidReplicaAssignment, "%s for %s",
			units.Plural(len(m.Assignments), "assignment"), units.Plural(m.Count-have, "new partition"))
	}
	for _, replicas := range m.Assignments {
		if err := d.checkAssignment(replicas); err != nil {
			return err
		}
		if len(replicas) != factor {
			return refuse(kafka.ErrInvalidReplicaAssignment, "an assignment of %s in a topic of %d",
				units.Plural(len(replicas), "replica"), factor)
		}
	}
	return nil
}
