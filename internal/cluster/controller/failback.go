package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// AdvanceFailback is the command that atomically moves promoted topics to the next phase of their failback to the
// source cluster.
type AdvanceFailback struct {
	Link   string             `json:"Link"`
	To     meta.FailbackPhase `json:"To"`
	Topics []FailbackTopic    `json:"Topics"`
	// Producer is the producer id, issued by the source cluster, for topics whose first failback attempt begins
	// with this command.
	Producer kafka.ProducerID `json:"Producer"`
	// Force allows reopening topics for writes although their failback has completed.
	Force bool `json:"Force"`
	// Staying holds new values of meta.Mirror.GroupMarks for promoted topics that are not part of the failback.
	Staying []StayingTopic `json:"Staying"`
}

// StayingTopic holds the new meta.Mirror.GroupMarks for a promoted topic that is not failing back.
type StayingTopic struct {
	ID         kafka.TopicID `json:"ID"`
	GroupMarks []uint64      `json:"Even"`
}

// VerifyFailback is the command that records whether the source cluster still has the records that a failback wrote
// to it. Verdicts about another failback attempt are ignored.
type VerifyFailback struct {
	Verdicts []FailbackVerdict `json:"Verdicts"`
}

// FailbackVerdict is the new value of meta.FailbackEnd.IsLost for one partition.
type FailbackVerdict struct {
	ID      kafka.TopicIDPartition `json:"ID"`
	Attempt int64                  `json:"Attempt"`
	IsLost  bool                   `json:"IsLost"`
}

// FailbackTopic is one topic of a failback command. Attempt is the attempt number that the sender last saw, or 0 if
// none. Ends holds the known values for meta.Failback.Ends.
type FailbackTopic struct {
	ID      kafka.TopicID      `json:"ID"`
	Attempt int64              `json:"Attempt"`
	Ends    []meta.FailbackEnd `json:"Ends"`
	// IsLost starts another attempt although the failback has completed. With IsAllLost, that attempt uses the
	// command's new producer id, because a source cluster that lost all failed-back records may also have forgotten
	// issuing the old id.
	IsLost    bool `json:"IsLost"`
	IsAllLost bool `json:"IsAllLost"`
}

func (c AdvanceFailback) decide(d *decision) (Reply, error) {
	if c.To < meta.FailingBack || c.To > meta.Reopened || c.Producer < 0 {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "phase %d with producer id %d is no step of a failback", c.To, c.Producer)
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
	for _, x := range c.Staying {
		if len(x.GroupMarks) > meta.GroupMarksMax || seen[x.ID] {
			return Reply{}, refuse(kafka.ErrInvalidRequest, "topic %s has too many groups, or is listed twice", x.ID)
		}
		seen[x.ID] = true
		if t := d.image.TopicByID(x.ID); t != nil && t.Mirror != nil && t.Mirror.Link == c.Link &&
			!slices.Equal(t.Mirror.GroupMarks, x.GroupMarks) {
			m := *t.Mirror
			m.GroupMarks = x.GroupMarks
			d.emit(&m)
		}
	}
	return reply, nil
}

func (c AdvanceFailback) step(d *decision, t *meta.Topic, asked FailbackTopic) *Error {
	back := meta.Failback{Phase: meta.Reopened, Producer: c.Producer}
	if t.Mirror.Failback != nil {
		back = *t.Mirror.Failback
	}
	isAgain := asked.IsLost && back.Phase == meta.FailedBack && asked.Attempt == back.Attempt
	switch {
	case len(asked.Ends) > len(t.Partitions), slices.ContainsFunc(asked.Ends, isInvalidEnd):
		return refuse(kafka.ErrInvalidRequest, "the ends of topic %s do not fit its partitions", t.Name)
	case c.To == meta.FailingBack && t.Mirror.IsClosed() && !isAgain, c.To == meta.Reopened && t.Mirror.Failback == nil:
		return nil
	case asked.Attempt != back.Attempt, c.To == meta.FailedBack && back.Phase == meta.Reopened:
		return refuse(kafka.ErrPolicyViolation, "topic %s was opened or closed by another command meanwhile; see `%s`", t.Name,
			shell.Holdfast("mirror status", c.Link))
	case c.To == meta.Reopened && back.Phase == meta.FailedBack && !c.Force:
		return refuse(kafka.ErrPolicyViolation, "topic %s has gone back, and its clients may be writing at the source; copy it anew, "+
			"or add --force if the source is lost", t.Name)
	case c.To == meta.FailingBack:
		if back.Attempt++; asked.IsAllLost {
			back.Producer = c.Producer
		}
	}
	m := *t.Mirror
	back.Phase, back.Ends = c.To, furthestEnds(back.Ends, asked.Ends)
	m.Failback = &back
	d.emit(&m)
	// Bump the leader epochs, so that a leader that reports the new epoch is known to have seen this change.
	if m.IsClosed() != t.Mirror.IsClosed() {
		d.bumpLeaderEpochs(t, 0)
	}
	return nil
}

func isInvalidEnd(e meta.FailbackEnd) bool {
	return e.There < 0 || e.Here < 0 || e.Last < kafka.NoOffset || e.Last >= e.There
}

// furthestEnds merges two lists of failback end offsets. For each partition it keeps the entry with the higher
// local offset, or the newer entry if they are equal.
func furthestEnds(stored, newer []meta.FailbackEnd) []meta.FailbackEnd {
	all := slices.Clone(stored)
	for i, e := range newer {
		switch {
		case i >= len(all):
			all = append(all, e)
		case e.Here >= all[i].Here:
			all[i] = e
		}
	}
	return all
}

func (c VerifyFailback) decide(d *decision) (Reply, error) {
	var changed []*meta.Mirror
	byID := map[kafka.TopicID]*meta.Mirror{}
	for _, v := range c.Verdicts {
		t := d.image.TopicByID(v.ID.TopicID)
		if t == nil {
			continue
		}
		if e, isKnown := t.Mirror.FailbackEndOf(v.ID.Partition); !isKnown || e.IsLost == v.IsLost ||
			t.Mirror.Failback.Attempt != v.Attempt {
			continue
		}
		if byID[t.ID] == nil {
			m := *t.Mirror
			m.Failback = new(*m.Failback)
			m.Failback.Ends = slices.Clone(m.Failback.Ends)
			byID[t.ID], changed = &m, append(changed, &m)
		}
		byID[t.ID].Failback.Ends[v.ID.Partition].IsLost = v.IsLost
	}
	for _, m := range changed {
		d.emit(m)
	}
	return Reply{}, nil
}

// refuseForFailback returns the error for a change that would disrupt an unfinished failback of the topic.
func refuseForFailback(t *meta.Topic) *Error {
	command := shell.Holdfast("mirror move-back", t.Mirror.Link)
	if t.Mirror.IsLostAtSource() {
		return refuse(kafka.ErrPolicyViolation, "the source has lost records of topic %s since it went back, so this may be the only "+
			"copy; return them again with `%s`, or open the topic with --give-up --force", t.Name, command)
	}
	return refuse(kafka.ErrPolicyViolation, "topic %s is in a failback, and the source may still lack records of it; finish that with "+
		"`%s`, or end it with --give-up", t.Name, command)
}
