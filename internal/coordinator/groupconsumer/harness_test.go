package groupconsumer

import (
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// planted is the deliberate fault currently injected. It is global, so this package's tests do not run in parallel.
var planted fault

// Plants shadows the method of the embedded plant.None, to enable fault injection in this package's tests.
func (*Group) Plants(f fault) bool { return f == planted }

// topics is fake metadata that maps topic names to partition counts. A topic's ID is its name, padded with zeros.
type topics map[string]int

func idOf(name string) (id kafka.TopicID) {
	copy(id[:], name)
	return id
}

func nameOf(id kafka.TopicID) string { return strings.TrimRight(string(id[:]), "\x00") }

func (t topics) Topic(name string) (kafka.TopicID, int)    { return idOf(name), t[name] }
func (t topics) Names() iter.Seq[string]                   { return slices.Values(slices.Sorted(maps.Keys(t))) }
func (t topics) Undeletion(string) (bool, kafka.Timestamp) { return false, 0 }
func (t topics) Racks(string) [][]string                   { return nil }

func (t topics) Name(id kafka.TopicID) string {
	if t[nameOf(id)] == 0 {
		return ""
	}
	return nameOf(id)
}

func (t topics) MayDescribe(who Caller, topic string) bool {
	return who.Principal == "User:ann" && topic != "t-secret"
}

var ann = Caller{ClientID: "client", Host: "/127.0.0.1", Principal: "User:ann"}

const (
	session  = 45_000
	interval = 5000
	room     = 256 << 10
)

// shard is a minimal coordinator with one group.
type shard struct {
	settings          Settings
	streams           StreamsSettings
	topics            topics
	now               kafka.Timestamp
	current, writable bool
	freeMemory        int64
	g                 *Group
	job               *Job
	batches           [][]effect.Record
}

func newShard(t topics) *shard {
	settings := Settings{MaxSize: math.MaxInt32, Assignors: []string{"uniform", "range"}, Upgrade: true}
	return &shard{settings: settings, streams: StreamsSettings{Session: session, Interval: interval, StoresRun: true}, topics: t,
		now: 1_000_000, current: true, writable: true, freeMemory: 1 << 40, g: New("g", 0)}
}

func (c *shard) do(call func(s *Step)) {
	s := &Step{
		Settings: c.settings, Now: c.now, Wall: c.now, Session: session, Interval: interval, Metadata: c.topics, Streams: c.streams,
		Current: c.current, Writable: c.writable, Seq: effect.Seq(len(c.batches) + 1), Room: room, FreeMemory: c.freeMemory,
	}
	call(s)
	if len(s.Records) > 0 {
		c.batches = append(c.batches, s.Records)
	}
}

func (c *shard) tick() {
	if at, ok := c.g.Next(); ok && at <= c.now {
		c.do(func(s *Step) {
			if job := c.g.Tick(s); job != nil {
				c.job = job
			}
		})
	}
}

func (c *shard) finishJob() {
	if job := c.job; job != nil {
		c.job = nil
		c.do(func(s *Step) { c.g.Adopt(s, job.Run(c.topics)) })
	}
}

// pass advances time, and computes the target assignment if one is due.
func (c *shard) pass(ms kafka.Timestamp) {
	c.now += ms
	c.tick()
	c.finishJob()
}

func (c *shard) heartbeat(q *wire.ConsumerGroupHeartbeatRequest) (p *wire.ConsumerGroupHeartbeatResponse, after effect.Seq, no *Refusal) {
	r, no := NewRequest(q, 1, ann, nil)
	if no == nil {
		c.do(func(s *Step) { p, after, no = c.g.Heartbeat(s, r) })
	}
	return p, after, no
}

// replayed returns the group that results from replaying the records.
func (c *shard) replayed(records []effect.Record, apply func(*Replay, effect.Record) error) (g *Group, err error) {
	var replay Replay
	for _, r := range records {
		if err := apply(&replay, r); err != nil {
			return nil, err
		}
	}
	if len(replay.Names()) == 0 {
		return New("g", 0), nil
	}
	c.do(func(s *Step) { g = replay.Load(s, replay.Names()[0]) })
	return g, nil
}

func applyRecord(p *Replay, r effect.Record) error {
	_, err := p.Apply(r, 1)
	return err
}

func (c *shard) reload(t testing.TB) {
	t.Helper()
	g, err := c.replayed(slices.Concat(c.batches...), applyRecord)
	if err != nil {
		t.Fatal(err)
	}
	c.g, c.job = g, nil
}

// dump formats the group state that must survive a replay of the log.
func dump(g *Group) string {
	var b strings.Builder
	fmt.Fprintln(&b, g.epoch)
	if g.streams != nil {
		fmt.Fprintln(&b, g.streams.isShutDown, g.streams.storedRun, g.streams.topology.Subtopologies)
	}
	for _, m := range g.ordered() {
		h := m.currentAssignment
		if h.leftForRestart {
			h.previous = 0
		}
		fmt.Fprintln(&b, m.id, m.profile, h.epoch, h.previous, h.leftForRestart, h.ownedRevoking)
		for _, held := range slices.Concat(h.assigned, []grant{{}}, h.revoking) {
			fmt.Fprint(&b, nameOf(held.TopicID), int(held.Partition), held.epoch, ";")
		}
	}
	return b.String()
}

func joining(id string, topics ...string) *wire.ConsumerGroupHeartbeatRequest {
	return &wire.ConsumerGroupHeartbeatRequest{
		Group: "g", MemberID: id, RebalanceTimeoutMillis: 300_000, SubscribedTopicNames: append([]string{}, topics...), Topics: listed(nil),
	}
}

func beating(id string, epoch int32) *wire.ConsumerGroupHeartbeatRequest {
	return &wire.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: id, MemberEpoch: epoch, RebalanceTimeoutMillis: -1}
}

func listed(list []partition) []wire.ConsumerGroupHeartbeatRequestTopic {
	topics := []wire.ConsumerGroupHeartbeatRequestTopic{}
	for id, numbers := range byTopic(list) {
		topics = append(topics, wire.ConsumerGroupHeartbeatRequestTopic{TopicID: id, Partitions: numbers})
	}
	return topics
}

func assignmentOf(p *wire.ConsumerGroupHeartbeatResponse) (list []partition) {
	for _, t := range p.Assignment.Topics {
		list = appendNumbers(list, t.TopicID, t.Partitions)
	}
	return list
}

// promptMember is a group member that applies and acknowledges each assignment immediately.
type promptMember struct {
	id    string
	epoch int32
	holds []partition
	next  kafka.Timestamp // time of the next heartbeat
	taken int             // total number of partitions newly assigned to the member
}

func (c *shard) enter(t testing.TB, q *wire.ConsumerGroupHeartbeatRequest) *promptMember {
	t.Helper()
	m := &promptMember{id: q.MemberID}
	c.send(t, m, q)
	return m
}

func (c *shard) send(t testing.TB, m *promptMember, q *wire.ConsumerGroupHeartbeatRequest) {
	t.Helper()
	p, _, no := c.heartbeat(q)
	if no != nil {
		t.Fatalf("%s: %v", m.id, no)
	}
	m.epoch, m.next = p.MemberEpoch, c.now+kafka.Timestamp(p.HeartbeatIntervalMillis)
	if p.Assignment == nil {
		return
	}
	told := assignmentOf(p)
	m.taken += len(slices.DeleteFunc(slices.Clone(told), func(p partition) bool { return has(m.holds, p) }))
	m.holds = told
	ack := beating(m.id, m.epoch)
	ack.Topics = listed(told)
	c.send(t, m, ack)
}

// settle sends each member's heartbeats when they are due, until the group is stable.
func (c *shard) settle(t testing.TB, members ...*promptMember) {
	t.Helper()
	for end := c.now + 60_000; c.now < end; {
		c.pass(50)
		for _, m := range members {
			if m.next <= c.now {
				c.send(t, m, beating(m.id, m.epoch))
			}
		}
		if c.g.State() == Stable {
			return
		}
	}
	t.Fatalf("the group stays %s:\n%s", c.g.State(), dump(c.g))
}

func (c *shard) commit(id string, epoch int32, p partition) kafka.ErrorCode {
	return c.g.CheckCommit(Commit{MemberID: id, Epoch: epoch, Partitions: slices.Values([]partition{p}), Metadata: c.topics})
}
