package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// ReturnTopics takes promoted topics one step on their way back to the source, all of them or none.
type ReturnTopics struct {
	Link   string
	To     meta.ReturnPhase
	Topics []ReturnedTopic
	// Producer is the source's producer id for the topics that are closed for the first time.
	Producer kafka.ProducerID
	// Force opens topics that have gone back.
	Force bool
}

// ReturnedTopic names the attempt that its sender has seen; 0: none. Ends are those of meta.Return, as far as they are known.
type ReturnedTopic struct {
	ID      kafka.TopicID
	Attempt int64
	Ends    []kafka.Offset
}

func (c ReturnTopics) decide(d *decision) (Reply, error) {
	if err := d.needLevel(meta.LevelCutover, "a way back"); err != nil {
		return Reply{}, err
	}
	if c.To < meta.Returning || c.To > meta.Reopened || c.Producer < 0 {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "phase %d with producer id %d is no step of a way back", c.To, c.Producer)
	}
	var reply Reply
	seen := map[kafka.TopicID]bool{}
	for _, asked := range c.Topics {
		t := d.image.Served().TopicByID(asked.ID)
		if t == nil || t.Mirror == nil || t.Mirror.Link != c.Link || c.Link == "" || t.Mirror.IsCopying() || seen[asked.ID] {
			return Reply{}, refuse(kafka.ErrUnknownTopicID, "topic %s is no promoted topic of link %s, or is listed twice", asked.ID,
				clip(c.Link))
		}
		seen[asked.ID] = true
		if err := c.step(d, t, asked); err != nil {
			return Reply{}, err
		}
		reply.Topics = append(reply.Topics, TopicResult{Name: t.Name, ID: t.ID, Partitions: len(t.Partitions)})
	}
	return reply, nil
}

func (c ReturnTopics) step(d *decision, t *meta.Topic, asked ReturnedTopic) *Error {
	back := meta.Return{Phase: meta.Reopened, Producer: c.Producer}
	if t.Mirror.Return != nil {
		back = *t.Mirror.Return
	}
	switch {
	case len(asked.Ends) > len(t.Partitions), len(asked.Ends) > 0 && slices.Min(asked.Ends) < kafka.NoOffset:
		return refuse(kafka.ErrInvalidRequest, "the ends of topic %s do not fit its partitions", t.Name)
	case c.To == meta.Returning && t.Mirror.IsClosed(), c.To == meta.Reopened && t.Mirror.Return == nil:
		return nil
	case asked.Attempt != back.Attempt, c.To == meta.Returned && back.Phase == meta.Reopened:
		return refuse(kafka.ErrPolicyViolation, "topic %s was opened or closed by another command meanwhile; see `%s`", t.Name,
			shell.Holdfast("mirror status", c.Link))
	case c.To == meta.Reopened && back.Phase == meta.Returned && !c.Force:
		return refuse(kafka.ErrPolicyViolation, "topic %s has gone back, and its clients may be writing at the source; copy it anew, "+
			"or add --force if the source is lost", t.Name)
	case c.To == meta.Returning:
		back.Attempt++
	}
	m := *t.Mirror
	back.Phase, back.Ends = c.To, highest(back.Ends, asked.Ends)
	m.Return = &back
	d.emit(&m)
	if m.IsClosed() != t.Mirror.IsClosed() { // a leader that tells the new epoch has heard of it
		d.beginEpochs(t, 0)
	}
	return nil
}

// highest has the higher offset of each partition.
func highest(a, b []kafka.Offset) []kafka.Offset {
	if len(a) < len(b) {
		a, b = b, a
	}
	all := slices.Clone(a)
	for i, end := range b {
		all[i] = max(all[i], end)
	}
	return all
}

// refuseForReturn is for a change that would spoil a way back that is under way.
func refuseForReturn(t *meta.Topic) *Error {
	command := shell.Holdfast("mirror move-back", t.Mirror.Link)
	return refuse(kafka.ErrPolicyViolation, "topic %s is on its way back, and the source may still lack records of it; finish that with "+
		"`%s`, or end it with --give-up", t.Name, command)
}
