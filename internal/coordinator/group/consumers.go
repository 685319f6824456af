package group

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Surroundings gives consumer-protocol groups the information that they need about the broker and the cluster.
// Classic groups use only the Moment method.
type Surroundings interface {
	// Moment returns the time and the log's writability for the call that is in progress.
	Moment() effect.Moment
	Metadata() groupconsumer.Metadata
	// Timing returns the session timeout and the heartbeat interval of a group.
	Timing(group string) (session, interval time.Duration)
	// Streams returns the settings that a group has if it is a streams group.
	Streams(group string) groupconsumer.StreamsSettings
}

// Consumers is the part of a Machine that handles groups of the consumer protocol (KIP-848) and streams groups
// (KIP-1071). Package groupconsumer manages their members. Offsets, expiry and deletion work as for classic groups.
type Consumers struct {
	m      *Machine
	replay groupconsumer.Replay
	jobs   []*groupconsumer.Job
}

// Consumers returns the part of the machine that handles groups of the consumer protocol.
func (m *Machine) Consumers() *Consumers { return &m.consumers }

// step builds the input for one call into package groupconsumer for the named group.
func (c *Consumers) step(name string, now kafka.Timestamp) *groupconsumer.Step {
	m := c.m
	s := &groupconsumer.Step{Settings: m.settings.Consumer, Now: now, Seq: m.seq + 1,
		FreeMemory: m.limitFor(name).Members - m.weight.Members}
	s.EpochFloor = m.settings.GenerationFloor
	if around := m.settings.Surroundings; around != nil {
		session, interval := around.Timing(name)
		moment := around.Moment()
		s.Session, s.Interval, s.Streams = millis(session), millis(interval), around.Streams(name)
		s.Metadata, s.Current, s.Writable = around.Metadata(), moment.Current, moment.Room == effect.HasRoom
	}
	return s
}

// consumerCall is one call into package groupconsumer for one group, made as part of an operation.
type consumerCall struct {
	o    *operation
	g    *group
	step *groupconsumer.Step
}

func (o *operation) beginConsumerCall(g *group) consumerCall {
	s := o.consumers.step(g.name, o.now)
	s.Wall, s.Room = o.wall, o.settings.MaxBatchBytes-o.bytes
	return consumerCall{o, g, s}
}

// end adds the records that package groupconsumer has produced to the operation. It also updates the group's memory
// use, phase and timer, which the machine keeps for groups of every protocol.
func (d consumerCall) end() {
	o, g := d.o, d.g
	for _, r := range d.step.Records {
		o.record(r.Key, r.Value)
	}
	for _, e := range d.step.Events {
		o.note(g.name, e)
	}
	if d.step.HitMemoryLimit {
		o.crowded++
	}
	g.weighMembers(int(g.consumer.Weight()) - g.held)
	g.protocolType, g.since, g.phase = consumerProtocol, g.consumer.EmptySince(), delegated
	if at, ok := g.consumer.Next(); ok {
		o.timers.set(&g.deadline, at)
		if len(d.step.Records) > 0 {
			o.noteSubscription(g)
		}
		return
	}
	g.phase = empty
	o.timers.cancel(&g.deadline)
}

// Heartbeat handles a ConsumerGroupHeartbeat or StreamsGroupHeartbeat request. It creates the group if necessary, or
// converts it to the request's protocol.
func (c *Consumers) Heartbeat(now kafka.Timestamp, call CallID, r *groupconsumer.Request) Effects {
	o := c.m.begin(now)
	if o.shares.owns(r.Group()) {
		o.refuseHeartbeat(call, nil, r, &groupconsumer.Refusal{Code: kafka.ErrGroupIDNotFound, Why: notConsumer(r.Group())})
		return o.finish()
	}
	g := o.groups[r.Group()]
	if g == nil {
		g = o.newGroup(r.Group())
	}
	response, after, no := o.beginConsumerCall(g).heartbeat(r)
	if no != nil {
		o.refuseHeartbeat(call, g.consumer, r, no)
		e := o.finish()
		// Send this error at once. It depends on no record, and the log may be stalled.
		if no.Code == kafka.ErrCoordinatorNotAvailable {
			e.Replies[0].After = 0
		}
		return e
	}
	o.reply(call, response)
	e := o.finish()
	if e.Seq == 0 {
		e.Replies[0].After = after
	}
	return e
}

func (o *operation) refuseHeartbeat(call CallID, g *groupconsumer.Group, r *groupconsumer.Request, no *groupconsumer.Refusal) {
	if r.Joins() {
		o.noteRefusal(r.Group(), r.RefusalEvent(g, o.settings.Consumer, no))
	}
	if r.IsStreams() {
		o.reply(call, no)
	} else {
		o.reply(call, RefusedHeartbeat(no))
	}
}

// RefusedHeartbeat returns the ConsumerGroupHeartbeat error response for the refusal `no`.
func RefusedHeartbeat(no *groupconsumer.Refusal) *wire.ConsumerGroupHeartbeatResponse {
	return &wire.ConsumerGroupHeartbeatResponse{ErrorCode: int16(no.Code), ErrorMessage: &no.Why}
}

func (d consumerCall) heartbeat(r *groupconsumer.Request) (response any, after Seq, no *groupconsumer.Refusal) {
	// A change of the protocol makes a new group, which replaces the old one only if the new member joins successfully.
	next := d.g.consumer
	if next == nil {
		next, no = d.upgraded(r)
	}
	if no == nil {
		next, no = next.For(d.step, r)
	}
	switch {
	case no != nil:
	case r.IsStreams():
		response, after, no = next.StreamsHeartbeat(d.step, r)
	default:
		response, after, no = next.Heartbeat(d.step, r)
	}
	if no != nil && (next == nil || next != d.g.consumer) {
		if d.step.HitMemoryLimit {
			d.o.crowded++
		}
		return nil, 0, no
	}
	if d.g.consumer == nil {
		d.endClassic()
		d.o.groups[d.g.name] = d.g
	}
	d.g.consumer = next
	d.end()
	return response, after, no
}

// tick runs when the group's timer fires. It removes timed-out members and queues an assignment job if one is due.
func (d consumerCall) tick() {
	if job := d.g.consumer.Tick(d.step); job != nil {
		d.o.consumers.jobs = append(d.o.consumers.jobs, job)
	}
	d.end()
}

// TakeJobs removes and returns the queued jobs that compute target assignments. The caller runs each job without
// holding the shard's lock, and passes the result to Adopt.
func (c *Consumers) TakeJobs() []*groupconsumer.Job {
	jobs := c.jobs
	c.jobs = nil
	return jobs
}

// Adopt installs the target assignment that a job has computed.
func (c *Consumers) Adopt(now kafka.Timestamp, result *groupconsumer.Result) Effects {
	o := c.m.begin(now)
	if g := o.groups[result.Group()]; g != nil && g.consumer != nil {
		d := o.beginConsumerCall(g)
		g.consumer.Adopt(d.step, result)
		d.end()
		o.noteSubscription(g)
		d.downgrade()
	}
	return o.finish()
}

// MetadataChanged notifies all consumer-protocol groups of a metadata change. `topics` lists the topics that were
// created, deleted or given more partitions. A nil list means that ACLs have changed.
func (c *Consumers) MetadataChanged(now kafka.Timestamp, topics []string) Effects {
	o := c.m.begin(now)
	var names []string
	for name, g := range o.groups {
		if g.phase == delegated || g.isStreams() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		d := o.beginConsumerCall(o.groups[name])
		d.g.consumer.MetadataChanged(d.step, topics)
		d.end()
	}
	return o.finish()
}

// Describe handles one group of a ConsumerGroupDescribe request.
func (c *Consumers) Describe(now kafka.Timestamp, name string) Read[wire.ConsumerGroupDescribeResponseGroup] {
	answer := wire.ConsumerGroupDescribeResponseGroup{Group: name, ErrorCode: int16(kafka.ErrGroupIDNotFound)}
	switch g := c.m.groups[name]; {
	case g == nil && !c.m.shares.owns(name):
		answer.ErrorMessage = new(fmt.Sprintf("Group %s not found.", name))
	case g == nil, g.consumer == nil:
		answer.ErrorMessage = new(notConsumer(name))
	default:
		answer = g.consumer.Describe(c.step(name, now))
	}
	return Read[wire.ConsumerGroupDescribeResponseGroup]{After: c.m.seq, Value: answer}
}

func notConsumer(name string) string { return fmt.Sprintf("Group %s is not a consumer group.", name) }

// apply replays one record of a consumer-protocol group.
func (c *Consumers) apply(record Record, written kafka.Timestamp) error {
	known, err := c.replay.Apply(record, written)
	if err != nil {
		return &CorruptionError{What: "record of the consumer protocol", Cause: err}
	}
	if !known {
		c.m.skipped++
	}
	return nil
}

// load builds the consumer-protocol groups from the replayed records. A classic group with the same id can exist
// only if the log has lost records. The members of that classic group are then discarded.
func (c *Consumers) load(o *operation) {
	for _, name := range c.replay.Names() {
		d := o.beginConsumerCall(o.make(name))
		for d.g.first != nil {
			d.g.drop(d.g.first)
		}
		d.g.consumer, d.g.leaderless = c.replay.Load(d.step, name), false
		d.end()
	}
	c.replay = groupconsumer.Replay{}
}

// checkSender is checkCommit with the checks that a request needs only once.
func (o *operation) checkSender(g *group, r *CommitRequest, topics ...wire.OffsetCommitRequestTopic) kafka.ErrorCode {
	if g.isStreams() {
		if code := g.consumer.CheckTopics(o.consumers.step(g.name, o.now)); code != kafka.ErrNone {
			return code
		}
	}
	return o.consumers.checkCommit(g, r, topics...)
}

// checkCommit returns ErrNone if the sender of an OffsetCommit or TxnOffsetCommit is a member that may commit
// offsets for the partitions in `topics`.
func (c *Consumers) checkCommit(g *group, r *CommitRequest, topics ...wire.OffsetCommitRequestTopic) kafka.ErrorCode {
	commit := groupconsumer.Commit{MemberID: r.MemberID, Instance: r.InstanceID, Epoch: r.Generation, Partitions: PartitionsOf(topics)}
	if g.isStreams() {
		commit.Metadata = c.m.settings.Surroundings.Metadata()
	}
	code := g.consumer.CheckCommit(commit)
	if code == kafka.ErrStaleMemberEpoch && !r.knowsConsumerErrors() {
		return kafka.ErrIllegalGeneration
	}
	return code
}

// checkPartition runs checkCommit for a single partition. Partitions are checked one by one because an application
// may keep committing a partition that has moved to another member, together with its own partitions.
func (c *Consumers) checkPartition(g *group, r *CommitRequest, topic kafka.TopicID, partition int32) kafka.ErrorCode {
	if g.consumer == nil || g.phase == empty || r.Generation < 0 && r.MemberID == "" && r.InstanceID == nil {
		return kafka.ErrNone // the commit does not come from a member of a consumer-protocol group
	}
	one := []wire.OffsetCommitRequestTopicPartition{{Partition: partition}}
	return c.checkCommit(g, r, wire.OffsetCommitRequestTopic{TopicID: topic, Partitions: one})
}
