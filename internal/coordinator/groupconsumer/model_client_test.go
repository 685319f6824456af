package groupconsumer

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// client is a consumer in the model. Like the Java client, it sends a heartbeat field only when it changes, and all
// fields after an error.
type client struct {
	w            *world
	id, instance string
	classic      bool
	topics       []string
	pattern      string
	process      string // set for a thread of a streams application; see model_streams_test.go

	epoch    int32
	reads    map[partition]int // partitions being consumed, each with its world.tenures number
	told     []partition
	reported []partition
	said     []string // the subscribed topics last sent
	repeat   bool
	applying *[]partition // the assignment that a streams thread has begun to apply
}

// stop resets the client, as when its process exits or it loses its membership.
func (c *client) stop() {
	clear(c.reads)
	c.epoch, c.told, c.reported, c.applying = 0, nil, nil, nil
}

func (c *client) holds() []partition {
	return sorted(slices.AppendSeq(slices.Clone(c.told), maps.Keys(c.reads)))
}

func (c *client) request() *wire.ConsumerGroupHeartbeatRequest {
	q := beating(c.id, c.epoch)
	all := c.epoch == 0 || c.repeat
	if all {
		q.InstanceID, q.RebalanceTimeoutMillis, q.SubscribedTopicRegex = nullable(c.instance), 3_000_000, &c.pattern
	}
	if all || !slices.Equal(c.said, c.topics) {
		q.SubscribedTopicNames = c.topics
	}
	if all || !slices.Equal(c.reported, c.holds()) {
		q.Topics = listed(c.holds())
	}
	return q
}

// beat sends a heartbeat. If `lost` is true, the response is dropped.
func (c *client) beat(lost bool) error {
	if c.classic {
		return c.beatClassic(lost)
	}
	if c.process != "" {
		return c.beatStreams(lost)
	}
	p, after, no := c.w.heartbeat(c.request())
	c.said, c.reported, c.repeat = c.topics, c.holds(), lost || no != nil
	switch {
	case lost:
	case no != nil:
		return c.refused(no.Code)
	// that mutant must be caught by a stale commit instead
	case c.epoch == 0 && p.MemberEpoch <= c.w.settings.EpochFloor && planted != mutantNoFloor:
		return errors.New("a member joins below the floor")
	default:
		c.w.committed = max(c.w.committed, int(after))
		if c.epoch = p.MemberEpoch; p.Assignment != nil {
			c.told = assignmentOf(p)
		}
	}
	return nil
}

func (c *client) refused(code kafka.ErrorCode) error {
	switch code {
	case kafka.ErrCoordinatorNotAvailable, kafka.ErrCoordinatorLoadInProgress, kafka.ErrUnreleasedInstanceID:
	case kafka.ErrFencedMemberEpoch, kafka.ErrUnknownMemberID, kafka.ErrIllegalGeneration, kafka.ErrFencedInstanceID:
		c.w.committed = len(c.w.batches)
		c.stop()
	default:
		return fmt.Errorf("%s gets %w", c.id, code)
	}
	return nil
}

// classicMetadata encodes the JoinGroup subscription of a classic cooperative-sticky consumer.
func classicMetadata(topics []string, owned []partition) []wire.JoinGroupRequestProtocol {
	dst := bin.AppendCount(bin.AppendInt16(nil, 1), len(topics), false)
	for _, topic := range topics {
		dst = bin.AppendString(dst, topic, false)
	}
	dst = bin.AppendCount(bin.AppendNullableBytes(dst, nil, false), len(owned), false)
	for _, p := range owned {
		dst = appendNumberList(bin.AppendString(dst, nameOf(p.TopicID), false), []int32{int32(p.Partition)}, false)
	}
	return []wire.JoinGroupRequestProtocol{{Name: "cooperative-sticky", Metadata: dst}}
}

// beatClassic sends a classic Heartbeat, followed by JoinGroup and SyncGroup if a rebalance is needed.
func (c *client) beatClassic(lost bool) error {
	w, code := c.w, kafka.ErrRebalanceInProgress
	if c.epoch > 0 && !c.repeat && slices.Equal(c.said, c.topics) {
		w.do(func(s *Step) {
			code = w.g.ClassicHeartbeat(s, &wire.HeartbeatRequest{MemberID: c.id, Generation: c.epoch})
		})
	}
	if code == kafka.ErrNone {
		return nil
	}
	if code != kafka.ErrRebalanceInProgress {
		return c.refused(code)
	}
	fresh := c.epoch == 0
	if fresh {
		c.id += "'"
	}
	m := ClassicMember{
		ID: c.id, Instance: nullable(c.instance), Caller: ann, SessionTimeout: session, RebalanceTimeout: 3_000_000,
		Protocols: classicMetadata(c.topics, c.holds()),
	}
	var generation int32
	w.do(func(s *Step) { generation, code = w.g.Join(s, m, fresh) })
	if c.repeat = true; lost {
		return nil
	}
	if code != kafka.ErrNone {
		return c.refused(code)
	}
	w.committed, c.epoch, c.said = len(w.batches), generation, c.topics
	var synced *wire.SyncGroupResponse
	w.do(func(s *Step) { synced, code = w.g.Sync(s, &wire.SyncGroupRequest{MemberID: c.id, Generation: c.epoch}) })
	if code == kafka.ErrNone {
		c.told, _ = readAssignment(synced.MemberAssignment, w.truth)
		c.repeat = false
	}
	return nil
}

// follow makes the client consume its latest assignment, and checks that no other client consumes those partitions.
func (c *client) follow() error {
	w, told := c.w, c.told
	if c.process != "" {
		if c.applying == nil {
			return nil
		}
		told, c.applying = *c.applying, nil
	}
	maps.DeleteFunc(c.reads, func(p partition, _ int) bool { return !has(told, p) })
	for _, p := range told {
		if nameOf(p.TopicID) == "t-secret" {
			return fmt.Errorf("%s is given a topic that it may not describe", c.id)
		}
		if c.reads[p] != 0 {
			continue
		}
		if slices.ContainsFunc(w.clients, func(other *client) bool { return other.reads[p] != 0 }) {
			return errors.New("two clients read one partition")
		}
		if c.process != "" && c.processHasOtherRole(p) {
			return errors.New("a process has a task twice")
		}
		w.tenures++
		c.reads[p], w.latest[p] = w.tenures, w.tenures
	}
	return nil
}

// commit queues an offset commit that may arrive at any later time. The commit must be rejected once a client has
// started consuming the partition anew.
func (c *client) commit() error {
	w, reads := c.w, sorted(slices.Collect(maps.Keys(c.reads)))
	if len(reads) == 0 {
		return nil
	}
	p := reads[w.random.IntN(len(reads))]
	id, epoch, tenure, real := c.id, c.epoch, c.reads[p], p
	if c.process != "" {
		if isStandby(p) {
			return nil
		}
		real.TopicID = idOf(sources[taskOf(p).Subtopology])
	}
	w.late = append(w.late, func() error {
		if w.topics.Name(real.TopicID) == "" && c.process != "" { // The broker refuses a commit to an unknown topic.
			return nil
		}
		if w.commit(id, epoch, real) == kafka.ErrNone && w.latest[p] > tenure {
			return errors.New("an old commit takes the group back")
		}
		return nil
	})
	return nil
}

func (c *client) fetch() error {
	if c.epoch == 0 || c.w.g.members[c.id] == nil {
		return nil
	}
	if code := c.w.g.CheckFetch(&c.id, c.epoch); code != kafka.ErrNone {
		return fmt.Errorf("a member is not told its offsets: %w", code)
	}
	return nil
}

func (c *client) resubscribe() error {
	if c.process != "" {
		c.w.streams.Standbys = c.w.random.IntN(3)
		return nil
	}
	c.topics = [][]string{{"t-a"}, {"t-b"}, {"t-a", "t-b"}}[c.w.random.IntN(3)]
	return nil
}

// leave ends the client's membership. A static member returns under a new member ID.
func (c *client) leave() error {
	c.stop()
	if c.process != "" {
		c.leaveStreams()
		return nil
	}
	q := beating(c.id, epochLeave)
	if c.classic {
		c.w.do(func(s *Step) { _ = c.w.g.Leave(s, c.id, nil) }) // the client leaves regardless of the response
		return nil
	}
	if c.instance != "" {
		q.MemberEpoch, q.InstanceID = epochStaticLeave, &c.instance
		c.id += "'"
	}
	if _, after, no := c.w.heartbeat(q); no == nil {
		c.w.committed = max(c.w.committed, int(after))
	}
	return nil
}

// joinLate delivers a delayed duplicate of the client's first heartbeat, and discards the response.
func (c *client) joinLate() error {
	if c.classic || c.epoch == 0 {
		return nil
	}
	first := *c
	first.epoch, first.reads, first.told = 0, nil, nil
	var no *Refusal
	if c.process != "" {
		_, _, no = c.w.streamsHeartbeat(first.streamsRequest())
	} else {
		_, _, no = c.w.heartbeat(first.request())
	}
	if no != nil && no.Code != kafka.ErrCoordinatorNotAvailable {
		return no
	}
	return nil
}
