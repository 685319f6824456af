package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/leaders"
)

// group describes a group of either the classic or the consumer protocol (KIP-848), always in the form of the
// latter.
func (c *groupsCall) group(ctx context.Context, name string) (g kadm.DescribedConsumerGroup, _ error) {
	err := c.retry(ctx, func(ctx context.Context) error {
		classic, err := c.adm.DescribeGroups(ctx, name)
		g = fromClassic(classic[name])
		if err = cmp.Or(err, g.Err); !errors.Is(err, kerr.GroupIDNotFound) && g.State != "Dead" {
			return err
		}
		newer, err := c.adm.DescribeConsumerGroups(ctx, name)
		g = newer[name]
		return cmp.Or(err, g.Err)
	})
	if errors.Is(err, kerr.GroupIDNotFound) {
		err = kafkaError{err, fmt.Sprintf("Group %s not found.", name)}
	}
	return g, err
}

func fromClassic(old kadm.DescribedGroup) kadm.DescribedConsumerGroup {
	g := kadm.DescribedConsumerGroup{Group: old.Group, Coordinator: old.Coordinator, State: old.State, AssignorName: old.Protocol,
		Err: old.Err}
	for _, m := range old.Members {
		member := kadm.ConsumerGroupMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost}
		if assigned, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range assigned.Topics {
				member.Assignment.Add(t.Topic, t.Partitions...)
			}
		}
		g.Members = append(g.Members, member)
	}
	return g
}

func (c *groupsCall) committed(ctx context.Context, group string) (map[topicPartition]int64, error) {
	found := map[topicPartition]int64{}
	return found, c.retry(ctx, func(ctx context.Context) error {
		all, err := c.adm.FetchOffsets(ctx, group)
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		all.Each(func(o kadm.OffsetResponse) {
			if o.Err == nil && o.At >= 0 {
				found[topicPartition{o.Topic, o.Partition}] = o.At
			}
		})
		return cmp.Or(err, all.Error())
	})
}

func (c *groupsCall) describe(ctx context.Context) error {
	names, err := c.chosen(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		g, err := c.group(ctx, name)
		if err != nil {
			return err
		}
		if g.State == "Empty" {
			c.Talk("Consumer group '%s' has no active members.", display.Clean(name))
		} else if g.State != "Stable" {
			c.Talk("Warning: Consumer group '%s' is rebalancing.", display.Clean(name))
		}
		switch {
		case c.line.Has("state"):
			c.showState(g)
		case c.line.Has("members"):
			c.showMembers(g)
		default:
			if err := c.showOffsets(ctx, g); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *groupsCall) showState(g kadm.DescribedConsumerGroup) {
	t := table{headings: []heading{{"GROUP", nameWidth}, {"COORDINATOR (ID)", 25}, {"ASSIGNMENT-STRATEGY", 20}, {"STATE", 20},
		{"#MEMBERS", 0}}}
	at := g.Coordinator
	t.add(g.Group, fmt.Sprintf("%s:%d  (%d)", at.Host, at.Port, at.NodeID), g.AssignorName, g.State, len(g.Members))
	fmt.Fprint(&c.out, "\n", &t)
}

func (c *groupsCall) showMembers(g kadm.DescribedConsumerGroup) {
	t := table{headings: []heading{{"GROUP", nameWidth}, {"CONSUMER-ID", nameWidth}, {"HOST", nameWidth}, {"CLIENT-ID", nameWidth},
		{"#PARTITIONS", nameWidth + 1}}}
	hasStatic := slices.ContainsFunc(g.Members, func(m kadm.ConsumerGroupMember) bool { return m.InstanceID != nil })
	if hasStatic {
		t.headings = slices.Insert(t.headings, 2, heading{"GROUP-INSTANCE-ID", 17})
	}
	for _, m := range g.Members {
		row, partitions := []any{g.Group, m.MemberID}, 0
		if hasStatic {
			row = append(row, display.Deref(m.InstanceID))
		}
		m.Assignment.Each(func(string, int32) { partitions++ })
		t.add(append(row, m.ClientHost, m.ClientID, partitions)...)
	}
	fmt.Fprint(&c.out, "\n", &t)
}

func (c *groupsCall) showOffsets(ctx context.Context, g kadm.DescribedConsumerGroup) error {
	committed, err := c.committed(ctx, g.Group)
	if err != nil {
		return err
	}
	owners := map[topicPartition]kadm.ConsumerGroupMember{}
	for p := range committed {
		owners[p] = kadm.ConsumerGroupMember{}
	}
	for _, m := range g.Members {
		m.Assignment.Each(func(topic string, index int32) { owners[topicPartition{topic, index}] = m })
	}
	led, err := c.partitionsWhere(ctx, func(t kmsg.MetadataResponseTopic, p kmsg.MetadataResponseTopicPartition) bool {
		_, isRead := owners[topicPartition{nameOf(t), p.Partition}]
		return isRead && p.Leader >= 0
	})
	if err != nil || len(owners) == 0 {
		return err
	}
	ends, err := c.offsetsAt(ctx, led, leaders.End)
	if err != nil {
		return err
	}
	t := table{headings: []heading{{"GROUP", nameWidth}, {"TOPIC", nameWidth}, {"PARTITION", 10}, {"CURRENT-OFFSET", nameWidth},
		{"LOG-END-OFFSET", nameWidth}, {"LAG", nameWidth}, {"CONSUMER-ID", nameWidth}, {"HOST", nameWidth}, {"CLIENT-ID", 0}}}
	for _, p := range slices.SortedFunc(maps.Keys(owners), topicPartition.compare) {
		at, hasOffset := committed[p]
		end, hasEnd := ends[p]
		t.add(g.Group, p.topic, p.index, ifKnown(at, hasOffset), ifKnown(end, hasEnd), ifKnown(end-at, hasOffset && hasEnd),
			owners[p].MemberID, owners[p].ClientHost, owners[p].ClientID)
	}
	fmt.Fprint(&c.out, "\n", &t)
	return nil
}

func ifKnown(n int64, isKnown bool) string {
	if !isKnown {
		return ""
	}
	return fmt.Sprint(n)
}
