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

// Clients write subscriptions and assignments, and brokers store them unread. Four bytes name a partition, and its Position takes
// hundreds. So both are read where they lie, and a group gets only so many rows and questions for what is not known to exist.
const doubtfulPerCall, doubtfulLeast = 4096, 16

// doubtfulEach is that number for each of so many groups.
func doubtfulEach(groups int) int { return max(doubtfulLeast, doubtfulPerCall/max(groups, 1)) }

// described is a group as DescribeGroups has it, with its members sorted.
type described struct {
	kmsg.DescribeGroupsResponseGroup
	coordinator int32
	err         error
}

// describe returns the groups that have been described, and why others have not.
func (s Source) describe(ctx context.Context, names []string) (found map[string]described, failed error) {
	if len(names) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Patience)
	defer cancel()
	q := kmsg.NewPtrDescribeGroupsRequest()
	q.Groups, found = names, map[string]described{}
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
			found[g.Group] = described{g, shard.Meta.NodeID, err}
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

// subscribed yields the topics of a consumer's subscription, as far as it can be read. They share its memory.
func subscribed(subscription []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		r := kbin.Reader{Src: subscription}
		r.Int16() // every version begins with the topics
		for range r.ArrayLen() {
			if topic := r.UnsafeString(); !r.Ok() || !yield(topic) {
				return
			}
		}
	}
}

// assigned yields the partitions of a consumer's assignment in the same way.
func assigned(assignment []byte) iter.Seq[Place] {
	return func(yield func(Place) bool) {
		r := kbin.Reader{Src: assignment}
		r.Int16()
		for range r.ArrayLen() {
			topic := r.UnsafeString()
			for numbers := r.Span(4 * int(max(0, r.ArrayLen()))); len(numbers) > 0; numbers = numbers[4:] {
				if !yield(Place{topic, int32(binary.BigEndian.Uint32(numbers))}) {
					return
				}
			}
		}
	}
}

// isOfConsumers reports whether subscriptions and assignments have the form that these read.
func (d described) isOfConsumers() bool { return d.ProtocolType == "consumer" }

// topics yields those that the members have or want, some of them many times.
func (d described) topics(yield func(string) bool) {
	if !d.isOfConsumers() {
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

// topicChoice collects the topics that the cluster is asked about.
type topicChoice struct {
	s      Source
	each   int // how many a group may name without a look at existing
	chosen map[string]bool
	// existing are the topics that the user sees; nil until a group names more.
	existing map[string]bool
}

func (s Source) newTopicChoice(groups int) *topicChoice {
	return &topicChoice{s: s, each: doubtfulEach(groups), chosen: map[string]bool{}}
}

// addNamed adds the first topics that the members of one group name, and of the others those that exist.
func (c *topicChoice) addNamed(ctx context.Context, topics iter.Seq[string]) {
	added := 0
	for topic := range topics {
		if !c.chosen[topic] && (added < c.each || c.exists(ctx, topic)) {
			c.chosen[strings.Clone(topic)] = true
			added++
		}
	}
}

// exists is false without an answer, too. The group's partitions of such a topic then make its lag unknown.
func (c *topicChoice) exists(ctx context.Context, topic string) bool {
	if c.existing != nil {
		return c.existing[topic]
	}
	c.existing = map[string]bool{}
	ctx, cancel := context.WithTimeout(ctx, c.s.Patience)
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

func (c *topicChoice) sorted() []string { return slices.Sorted(maps.Keys(c.chosen)) }
