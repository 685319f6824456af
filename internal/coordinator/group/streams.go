package group

import (
	"fmt"

	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
)

// DescribeStreams handles one group of a StreamsGroupDescribe request.
func (c *Consumers) DescribeStreams(name string) Read[groupconsumer.StreamsDescription] {
	read := Read[groupconsumer.StreamsDescription]{After: c.m.seq}
	g, why := c.m.groups[name], "Group %s is not a streams group."
	switch {
	case g != nil && g.isStreams():
		read.Value = g.consumer.DescribeStreams()
		return read
	case g == nil && !c.m.shares.owns(name):
		why = "Group %s not found."
	}
	answer := &read.Value.Group
	answer.Group, answer.ErrorCode, answer.ErrorMessage = name, int16(kafka.ErrGroupIDNotFound), new(fmt.Sprintf(why, name))
	return read
}

func (g *group) isStreams() bool { return g.consumer != nil && g.consumer.IsStreams() }

// acceptsAsOutsider reports whether a commit without an epoch may pass because the group is empty. A streams member that
// was fenced also commits without an epoch, but with its member id.
func (g *group) acceptsAsOutsider(r *CommitRequest) bool {
	return g.phase == empty && r.Generation < 0 && (r.MemberID == "" || !g.isStreams())
}

// noteReset ends the wait of an empty streams group for its deleted topics, after a tool has set its offsets.
func (o *operation) noteReset(g *group) {
	if g.isStreams() && g.phase == empty {
		d := o.beginConsumerCall(g)
		g.consumer.EndWait(d.step)
		d.end()
	}
}

// WhyNotReady returns the status of a streams group that is not ready, and the topics that it may name.
func (m *Machine) WhyNotReady(name string) (detail string, topics []string) {
	if g := m.groups[name]; g != nil && g.consumer != nil {
		return g.consumer.WhyNotReady()
	}
	return "", nil
}
