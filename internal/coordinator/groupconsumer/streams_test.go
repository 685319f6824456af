package groupconsumer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// The tests' topology has a subtopology for each source topic, and the first of them has a store.
var sources = []string{"t-a", "t-b"}

const changelog = "t-log"

func streamsBeat(id string, epoch int32) *wire.StreamsGroupHeartbeatRequest {
	return &wire.StreamsGroupHeartbeatRequest{Group: "g", MemberID: id, MemberEpoch: epoch, RebalanceTimeoutMillis: -1}
}

func streamsJoin(id, process string) *wire.StreamsGroupHeartbeatRequest {
	q := streamsBeat(id, epochJoin)
	q.RebalanceTimeoutMillis, q.ProcessID = 3_000_000, &process
	q.UserEndpoint = &wire.StreamsGroupHeartbeatRequestUserEndpoint{Host: process, Port: 50_000}
	q.Topology = &wire.StreamsGroupHeartbeatRequestTopology{Subtopologies: []wire.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: sources[:1], StateChangelogTopics: []wire.TopicInfo{{Topic: changelog}}},
		{SubtopologyID: "1", SourceTopics: sources[1:]},
	}}
	report(q, nil)
	return q
}

func report(q *wire.StreamsGroupHeartbeatRequest, tasks []partition) {
	q.ActiveTasks, q.StandbyTasks, q.WarmupTasks = []wire.TaskIDs{}, []wire.TaskIDs{}, []wire.TaskIDs{}
	for _, p := range tasks {
		list := &q.ActiveTasks
		if isStandby(p) {
			list = &q.StandbyTasks
		}
		*list = append(*list, wire.TaskIDs{SubtopologyID: fmt.Sprint(taskOf(p).Subtopology), Partitions: []int32{int32(p.Partition)}})
	}
}

func tasksIn(p *wire.StreamsGroupHeartbeatResponse, process string) (list []partition) {
	for r, lists := range map[role][]wire.TaskIDs{{}: p.ActiveTasks, standbyIn(process): p.StandbyTasks} {
		for _, tasks := range lists {
			index, _ := strconv.Atoi(tasks.SubtopologyID)
			list = appendNumbers(list, taskAs(groupassignor.Task{Subtopology: int32(index)}, r).TopicID, tasks.Partitions)
		}
	}
	return sorted(list)
}

func (c *shard) streamsHeartbeat(q *wire.StreamsGroupHeartbeatRequest) (reply *StreamsReply, after effect.Seq, no *Refusal) {
	r, no := NewStreamsRequest(q, ann)
	if no != nil {
		return nil, 0, no
	}
	c.do(func(s *Step) {
		var next *Group
		if next, no = c.g.For(s, r); no == nil {
			reply, after, no = next.StreamsHeartbeat(s, r)
		}
		if no == nil {
			c.g = next
		} else if next != c.g {
			s.Records = nil
		}
	})
	return reply, after, no
}

// thread is a streams member that applies and reports each assignment at once.
type thread struct {
	id, process string
	last        *StreamsReply
	tasks       []partition
	endpoints   string
	changes     int // of its tasks
}

// application is a shard with the threads of one streams group.
type application struct {
	*shard
	t       *testing.T
	threads []*thread
}

func newApplication(t *testing.T) *application {
	a := &application{shard: newShard(topics{"t-a": 2, "t-b": 2, changelog: 2}), t: t}
	a.streams.Standbys = 1
	return a
}

func (a *application) start(q *wire.StreamsGroupHeartbeatRequest) *thread {
	a.t.Helper()
	x := &thread{id: q.MemberID, process: *q.ProcessID}
	a.threads = append(a.threads, x)
	a.send(x, q)
	return x
}

func (x *thread) beat() *wire.StreamsGroupHeartbeatRequest {
	q := streamsBeat(x.id, x.last.Response.MemberEpoch)
	q.EndpointInformationEpoch = x.last.Response.EndpointInformationEpoch
	return q
}

func (a *application) send(x *thread, q *wire.StreamsGroupHeartbeatRequest) {
	a.t.Helper()
	reply, _, no := a.streamsHeartbeat(q)
	if no != nil {
		a.t.Fatalf("%s: %v", x.id, no)
	}
	if x.last = reply; reply.Response.PartitionsByUserEndpoint != nil {
		x.endpoints = fmt.Sprint(reply.Response.PartitionsByUserEndpoint)
	}
	if told := tasksIn(&reply.Response, x.process); reply.Response.ActiveTasks != nil && !slices.Equal(told, x.tasks) {
		x.tasks, x.changes = told, x.changes+1
		ack := x.beat()
		report(ack, told)
		a.send(x, ack)
	}
}

// run lets two seconds pass, in which every thread sends ten heartbeats.
func (a *application) run() {
	a.t.Helper()
	for range 10 {
		a.pass(200)
		for _, x := range a.threads {
			a.send(x, x.beat())
		}
	}
}

func (a *application) stop(x *thread, q *wire.StreamsGroupHeartbeatRequest) {
	a.t.Helper()
	a.threads = slices.DeleteFunc(a.threads, func(other *thread) bool { return other == x })
	a.send(x, q)
}

func (a *application) want(what string, got, want any) {
	a.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		a.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (x *thread) statuses() (codes []int8) {
	for _, s := range x.last.Response.Status {
		codes = append(codes, s.StatusCode)
	}
	return codes
}

func TestStreams_AGroupWaitsForMembersAndTopics(t *testing.T) {
	a := newApplication(t)
	a.streams.InitialDelay, a.topics = 3000, topics{"t-a": 2}
	x := a.start(streamsJoin("a", "P"))
	a.want("at the join", fmt.Sprint(x.statuses(), x.last.Response.HeartbeatIntervalMillis), "[5] 3100")
	a.run()
	a.want("during the delay", x.statuses(), "[5]")
	a.run()
	a.want("without a source topic", fmt.Sprint(x.statuses(), a.g.State(), x.last.Response.HeartbeatIntervalMillis), "[1]NotReady5000")

	create := func(topic string) {
		a.topics[topic] = 2
		a.do(func(s *Step) { a.g.MetadataChanged(s, []string{topic}) })
		a.pass(metadataPause)
		a.send(x, x.beat())
	}
	create("t-b")
	a.want("without the changelog", fmt.Sprint(x.statuses(), x.last.Create), "[3] [{t-log [] 2 -1}]")
	a.run()
	a.want("during the attempt", fmt.Sprint(x.statuses(), x.last.Create), "[3] []")
	a.pass(CreationMillis)
	a.send(x, x.beat())
	a.want("topics of the next attempt", len(x.last.Create), 1)
	create(changelog)
	a.want("with all topics", fmt.Sprint(x.statuses(), len(x.tasks), a.g.State(), x.last.Response.Status != nil), "[] 4Stabletrue")
}

func TestStreams_ACoordinatorWithOldMetadataStopsNobody(t *testing.T) {
	a := newApplication(t)
	x := a.start(streamsJoin("a", "P"))
	a.run()
	endpoints, truth := x.endpoints, a.topics
	a.current, a.topics = false, topics{}
	a.reload(t)
	a.run()
	a.want("statuses, tasks and endpoints", fmt.Sprint(x.statuses(), len(x.tasks), x.endpoints), "[] 4"+endpoints)
	a.want("subscribes", fmt.Sprint(a.g.Subscribes("t-b"), a.g.Subscribes(changelog)), "true false")
	a.current, a.topics = true, truth
	a.run()
	a.want("afterwards", fmt.Sprint(a.g.State(), x.changes, x.last.Response.PartitionsByUserEndpoint == nil), "Stable1 true")
}

func TestStreams_EndpointsAndDescriptionsHaveRealPartitions(t *testing.T) {
	a := newApplication(t)
	a.topics["t-b"] = 1
	x, y := a.start(streamsJoin("a", "P")), a.start(streamsJoin("b", "P"))
	a.run()
	a.want("one process", x.endpoints, "[{{P 50000} [{t-a [0 1]} {t-b [0]}] []}]")
	z := a.start(streamsJoin("c", "Q"))
	a.run()
	a.want("all threads know the same", []string{y.endpoints, z.endpoints}, []string{x.endpoints, x.endpoints})
	a.want("each store is in both processes", strings.Count(x.endpoints, "t-a"), 4)
	var read []string
	a.do(func(s *Step) {
		for _, m := range a.g.Describe(s).Members {
			a.want("the topics of "+m.MemberID, m.SubscribedTopics, sources)
			for _, topic := range m.Assignment.TopicPartitions {
				read = append(read, fmt.Sprint(topic.Topic, topic.Partitions))
			}
		}
	})
	slices.Sort(read)
	a.want("described partitions", read, "[t-a[0] t-a[1] t-b[0]]")
}

func TestStreams_OnlyTheActiveTaskCommits(t *testing.T) {
	a := newApplication(t)
	a.start(streamsJoin("a", "P"))
	a.start(streamsJoin("b", "Q"))
	a.run()
	for _, x := range a.threads {
		a.want("tasks of "+x.id, len(x.tasks), 3)
		for _, task := range x.tasks {
			p := partition{TopicID: idOf(sources[taskOf(task).Subtopology]), Partition: task.Partition}
			a.want("the commit is refused", a.commit(x.id, x.last.Response.MemberEpoch, p) == kafka.ErrStaleMemberEpoch, isStandby(task))
		}
	}
}

// A slow thread reports an older assignment while it is about to start the tasks that are being revoked. They go to another
// thread once it has started and released them, or after a session timeout if it never starts them.
func TestStreams_AReportFromBeforeTheRevocationReleasesNothing(t *testing.T) {
	for _, c := range []struct{ losesResponse, starts bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		a := newApplication(t)
		a.streams.Standbys = 0
		var epoch int32
		slow := func(q *wire.StreamsGroupHeartbeatRequest, tasks []partition) {
			if tasks != nil {
				report(q, tasks)
			}
			reply, _, _ := a.streamsHeartbeat(q)
			epoch = reply.Response.MemberEpoch
		}
		slow(streamsJoin("slow", "P"), nil)
		a.run()
		slow(streamsBeat("slow", epoch), nil)
		all, other := partitionsOf(a.g.members["slow"].assigned), a.start(streamsJoin("b", "Q"))
		a.run()
		kept := a.g.members["slow"].target
		if c.losesResponse {
			_, _, no := a.streamsHeartbeat(streamsBeat("slow", epoch))
			a.want("the heartbeat is accepted", no == nil, true)
		}
		slow(streamsBeat("slow", epoch), kept[:1])
		slow(streamsBeat("slow", epoch), nil)
		a.run()
		a.want("tasks after the old report", len(other.tasks), 0)
		if c.starts {
			slow(streamsBeat("slow", epoch), all)
			slow(streamsBeat("slow", epoch), kept)
		}
		for end := a.now + session; !c.starts && a.now <= end; a.run() {
			slow(streamsBeat("slow", epoch), nil)
		}
		a.run()
		a.want("tasks in the end", len(other.tasks), 2)
	}
}

func TestStreams_NoTaskMovesWhenStaticMembersRestart(t *testing.T) {
	for _, suffix := range []string{"", "-new"} { // A process without a state directory gets a new id.
		a := newApplication(t)
		join := func(id, instance, process string) *thread {
			q := streamsJoin(id, process)
			q.InstanceID = &instance
			return a.start(q)
		}
		old := []*thread{join("a", "a", "P"), join("b", "b", "P")}
		other := join("c", "c", "Q")
		a.run()
		changes := other.changes
		for _, x := range old {
			q := streamsBeat(x.id, epochStaticLeave)
			q.InstanceID = &x.id
			a.stop(x, q)
		}
		a.run()
		back := []*thread{join("a2", "a", "P"+suffix), join("b2", "b", "P"+suffix)}
		a.run()
		for i, x := range back {
			a.want("the tasks of "+x.id, byRole(x.tasks), byRole(old[i].tasks))
			a.want("its assignments", x.changes, 1)
		}
		a.want("the assignments of the other process", other.changes, changes)
	}
}

func TestStreams_AShutdownReachesAllMembersUntilTheGroupIsEmpty(t *testing.T) {
	a := newApplication(t)
	x, y := a.start(streamsJoin("a", "P")), a.start(streamsJoin("b", "Q"))
	a.run()
	q := streamsBeat(x.id, epochLeave)
	q.ShutdownApplication = true
	a.stop(x, q)
	a.reload(t)
	a.run()
	a.want("after a failover", y.statuses(), "[4]")
	a.stop(y, streamsBeat(y.id, epochLeave))
	z := a.start(streamsJoin("c", "P"))
	a.reload(t)
	a.run()
	a.want("in the next run", z.statuses(), "[]")
}

// A client that has heard of the shutdown stops without leaving, so a supervisor's restarts never let the group become empty.
func TestStreams_AShutdownEndsAfterASessionTimeout(t *testing.T) {
	a := newApplication(t)
	x := a.start(streamsJoin("a", "P"))
	a.run()
	q := x.beat()
	q.ShutdownApplication = true
	a.send(x, q)
	for range a.streams.Session/2000 - 1 {
		a.run()
	}
	a.want("within the session timeout", a.start(streamsJoin("b", "Q")).statuses(), "[4]")
	a.run()
	a.run()
	a.reload(t)
	a.want("after it", a.start(streamsJoin("c", "R")).statuses(), "[]")
}

func TestStreams_TheProcessWithTheStateGetsTheTask(t *testing.T) {
	for _, owner := range []int{0, 1} {
		a := newApplication(t)
		a.streams.Standbys = 0
		for i, process := range []string{"P", "Q"} {
			q := streamsJoin(process, process)
			q.TaskOffsets = []wire.TaskOffset{{SubtopologyID: "0", Partition: int32(i ^ owner), Offset: 70}, {SubtopologyID: "unknown"}}
			a.start(q)
		}
		a.run()
		a.want("the first task", byRole(a.threads[owner].tasks).Active[0], groupassignor.Task{})
	}
}

func TestStreams_RefusalsChangeNothing(t *testing.T) {
	for says, change := range map[string]func(q *wire.StreamsGroupHeartbeatRequest){
		"another topology":   func(q *wire.StreamsGroupHeartbeatRequest) { q.Topology.Subtopologies = q.Topology.Subtopologies[:1] },
		"have the topology":  func(q *wire.StreamsGroupHeartbeatRequest) { q.Topology = nil },
		"no later one":       func(q *wire.StreamsGroupHeartbeatRequest) { q.MemberEpoch = 1 },
		"or none of them":    func(q *wire.StreamsGroupHeartbeatRequest) { q.WarmupTasks = nil },
		"must be empty":      func(q *wire.StreamsGroupHeartbeatRequest) { q.StandbyTasks = []wire.TaskIDs{{}} },
		"32,767":             func(q *wire.StreamsGroupHeartbeatRequest) { q.ProcessID = new(strings.Repeat("p", 40_000)) },
		"regular expression": func(q *wire.StreamsGroupHeartbeatRequest) { q.Topology.Subtopologies[0].SourceTopicRegex = sources },
		"no such member":     func(q *wire.StreamsGroupHeartbeatRequest) { q.Topology, q.MemberEpoch = nil, 1 },
	} {
		a := newApplication(t)
		a.start(streamsJoin("a", "P"))
		before, q := fmt.Sprint(dump(a.g), len(a.batches)), streamsJoin("b", "Q")
		change(q)
		if _, _, no := a.streamsHeartbeat(q); no == nil || !strings.Contains(no.Why, says) {
			t.Errorf("want a refusal with %q: %v", says, no)
		}
		a.want(says, fmt.Sprint(dump(a.g), len(a.batches)), before)
	}
}

func TestStreams_AnAssignmentThatDoesNotFitWaitsForMemory(t *testing.T) {
	a := newApplication(t)
	a.topics = topics{"t-a": 2, changelog: 2}
	x := a.start(streamsJoin("a", "P"))
	a.run()
	a.want("without a source topic", x.statuses(), "[1]")
	a.topics["t-b"], a.freeMemory = 2, 0
	a.do(func(s *Step) { a.g.MetadataChanged(s, []string{"t-b"}) })
	a.run()
	a.want("without memory", fmt.Sprint(x.statuses(), len(x.tasks), a.g.State()), "[5] 0Assigning")
	a.want("the status names the cause", strings.Contains(fmt.Sprint(x.last.Response.Status), "memory"), true)
	a.freeMemory = 1 << 20
	a.run()
	a.want("with memory", fmt.Sprint(x.statuses(), len(x.tasks), a.g.State()), "[] 4Stable")
}
