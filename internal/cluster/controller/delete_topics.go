package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func (c DeleteTopics) decide(d *decision) (Reply, error) {
	var reply Reply
	asked := map[kafka.TopicID]int{}
	for _, ref := range c.Topics {
		if t := d.find(ref); t != nil {
			asked[t.ID]++
		}
	}
	var deleted []*meta.Topic
	for _, ref := range c.Topics {
		result := TopicResult{Name: ref.Name, ID: ref.ID}
		if t, err := d.deletable(ref, asked); err != nil {
			result.Code, result.Message = err.Code, err.Message
		} else {
			deleted = append(deleted, t)
			result = TopicResult{Name: t.Name, ID: t.ID}
		}
		reply.Topics = append(reply.Topics, result)
	}
	for _, t := range deleted {
		if d.keepsDeleted() && !c.Now && t.Name != kafka.MetadataTopic { // an older version let that one be made, and it has no log
			d.softDelete(t, c)
		} else {
			d.removeTopic(t)
		}
	}
	d.raiseEpochs(deleted)
	return reply, nil
}

// raiseEpochs has new partitions begin above the leader epochs of topics that go.
func (d *decision) raiseEpochs(topics []*meta.Topic) {
	next := d.image.FirstLeaderEpoch()
	for _, t := range topics {
		for _, p := range t.Partitions {
			next = max(next, p.LeaderEpoch+1)
		}
	}
	if next > d.image.FirstLeaderEpoch() {
		d.emit(&meta.LeaderEpochs{Next: next})
	}
}

func (d *decision) find(ref TopicRef) *meta.Topic {
	if ref.Name != "" {
		return d.image.Served().TopicByName(ref.Name)
	}
	return d.image.Served().TopicByID(ref.ID)
}

func (d *decision) deletable(ref TopicRef, asked map[kafka.TopicID]int) (*meta.Topic, *Error) {
	switch {
	case ref.Name != "" && !ref.ID.IsZero():
		return nil, refuse(kafka.ErrInvalidRequest, "give either the name or the id of a topic")
	case ref.Name == "" && ref.ID.IsZero():
		return nil, refuse(kafka.ErrInvalidRequest, "the name or id of the topic is missing")
	}
	t := d.find(ref)
	switch {
	case t == nil && ref.Name != "":
		return nil, refuse(kafka.ErrUnknownTopicOrPartition, "there is no topic %s", clip(ref.Name))
	case t == nil:
		return nil, refuse(kafka.ErrUnknownTopicID, "there is no topic with id %s", ref.ID)
	case asked[t.ID] > 1:
		return nil, refuse(kafka.ErrInvalidRequest, "topic %s is listed twice", t.Name)
	case t.Name == offsetsTopic, reserved[t.Name] != "":
		return nil, refuse(kafka.ErrPolicyViolation, "%s contains %s, and cannot be deleted", t.Name, contentOf(t.Name))
	case t.Mirror.IsFailingBack():
		return nil, refuseForFailback(t)
	case !d.settings().DeleteTopics:
		return nil, refuse(kafka.ErrTopicDeletionDisabled, "the deletion of topics is disabled (delete.topic.enable)")
	}
	return t, nil
}
