package lag

import (
	"cmp"
	"context"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
)

// These constants limit how many topics and partitions a group's members may name that are not known to exist:
// unverifiedPerCall for all groups together, but at least unverifiedMin for each group. Brokers store subscriptions
// and assignments without validation, and a partition that takes four bytes there takes hundreds as a PartitionLag.
// For the same reason, both are parsed in place.
const unverifiedPerCall, unverifiedMin = 4096, 16

// unverifiedPerGroup returns how many topics or partitions that are not known to exist each group may name, if
// `groups` groups are described together.
func unverifiedPerGroup(groups int) int { return max(unverifiedMin, unverifiedPerCall/max(groups, 1)) }

// groupDescription is one group from a DescribeGroups response, with its members sorted.
type groupDescription struct {
	kmsg.DescribeGroupsResponseGroup
	coordinator int32
	err         error
}

// describe sends DescribeGroups and returns the descriptions by group name. `failed` is the first error of a
// request, which explains missing groups.
func (s Source) describe(ctx context.Context, names []string) (found map[string]groupDescription, failed error) {
	if len(names) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	q := kmsg.NewPtrDescribeGroupsRequest()
	q.Groups, found = names, map[string]groupDescription{}
	for _, shard := range s.Conn.Client.RequestSharded(ctx, q) {
		answer, ok := shard.Resp.(*kmsg.DescribeGroupsResponse)
		if !ok || shard.Err != nil {
			failed = cmp.Or(failed, shard.Err)
			continue
		}
		for _, g := range answer.Groups {
			err := kerr.ErrorForCode(g.ErrorCode)
			if IsDenied(err) {
				err = &kadm.AuthError{Err: err}
			}
			slices.SortFunc(g.Members, staticFirst)
			found[g.Group] = groupDescription{g, shard.Meta.NodeID, err}
		}
	}
	return found, failed
}

func staticFirst(x, y kmsg.DescribeGroupsResponseGroupMember) int {
	switch {
	case x.InstanceID != nil && y.InstanceID != nil:
		return strings.Compare(*x.InstanceID, *y.InstanceID)
	case x.InstanceID != nil:
		return -1
	case y.InstanceID != nil:
		return 1
	}
	return strings.Compare(x.MemberID, y.MemberID)
}

// subscribed iterates over the topics in an encoded consumer subscription, and stops at malformed data. The strings
// point into `subscription`.
func subscribed(subscription []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		r := kbin.Reader{Src: subscription}
		r.Int16() // Skip the version: every version continues with the topics.
		for range r.ArrayLen() {
			if topic := r.UnsafeString(); !r.Ok() || !yield(topic) {
				return
			}
		}
	}
}

// assigned iterates over the partitions in an encoded consumer assignment, and stops at malformed data. The topic
// names point into `assignment`.
func assigned(assignment []byte) iter.Seq[TopicPartition] {
	return func(yield func(TopicPartition) bool) {
		r := kbin.Reader{Src: assignment}
		r.Int16()
		for range r.ArrayLen() {
			topic := r.UnsafeString()
			for numbers := r.Span(4 * int(max(0, r.ArrayLen()))); len(numbers) > 0; numbers = numbers[4:] {
				if !yield(TopicPartition{topic, int32(binary.BigEndian.Uint32(numbers))}) {
					return
				}
			}
		}
	}
}

// usesConsumerFormat reports whether the group's protocol type is "consumer", so that its subscriptions and
// assignments can be parsed.
func (d groupDescription) usesConsumerFormat() bool { return d.ProtocolType == "consumer" }

// topics iterates over the topics that the members are assigned or subscribe to. A topic may appear many times.
func (d groupDescription) topics(yield func(string) bool) {
	if !d.usesConsumerFormat() {
		return
	}
	for _, m := range d.Members {
		for at := range assigned(m.MemberAssignment) {
			if !yield(at.Topic) {
				return
			}
		}
		for topic := range subscribed(m.ProtocolMetadata) {
			if !yield(topic) {
				return
			}
		}
	}
}

// topicSelection collects the topics for which metadata and offsets will be requested.
type topicSelection struct {
	s      Source
	each   int // each is how many topics one group may add before their existence is checked.
	chosen map[string]bool
	// existing holds all topics that the user may describe. It is nil until a group names more than `each` topics.
	existing map[string]bool
}

func (s Source) newTopicSelection(groups int) *topicSelection {
	return &topicSelection{s: s, each: unverifiedPerGroup(groups), chosen: map[string]bool{}}
}

// addNamed adds the topics that the members of one group name. After the first c.each topics, it adds only topics
// that exist.
func (c *topicSelection) addNamed(ctx context.Context, topics iter.Seq[string]) {
	added := 0
	for topic := range topics {
		if !c.chosen[topic] && (added < c.each || c.exists(ctx, topic)) {
			c.chosen[strings.Clone(topic)] = true
			added++
		}
	}
}

// exists reports whether a topic exists, and fetches the list of all topics on the first call. If that request
// fails, exists returns false, and the partitions of the topic make the group's lag unknown.
func (c *topicSelection) exists(ctx context.Context, topic string) bool {
	if c.existing != nil {
		return c.existing[topic]
	}
	c.existing = map[string]bool{}
	ctx, cancel := context.WithTimeout(ctx, c.s.Timeout)
	defer cancel()
	answer, err := c.s.Conn.Client.RequestCachedMetadata(ctx, kmsg.NewPtrMetadataRequest(), time.Nanosecond)
	if err != nil {
		return false
	}
	for _, t := range answer.Topics {
		c.existing[display.Deref(t.Topic)] = true
	}
	return c.existing[topic]
}

func (c *topicSelection) sorted() []string { return slices.Sorted(maps.Keys(c.chosen)) }
