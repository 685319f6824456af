package brokertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/polling"
)

// StreamsMember is a member of a streams group that sends a heartbeat only when its test asks. Subtopology 0 reads
// Sources and writes to GROUP-repartition. Subtopology 1 reads that topic, and has the changelog GROUP-changelog.
type StreamsMember struct {
	T         testing.TB
	Client    *kgo.Client
	Group, ID string
	Sources   []string
	Epoch     int32
	// Says holds the last heartbeat's error or statuses, in the form "status 3: DETAIL".
	Says             string
	active, standbys []kmsg.TaskIDs
}

// NewStreamsMember returns a member that has not joined yet.
func NewStreamsMember(t testing.TB, c *kgo.Client, group, id string, sources ...string) *StreamsMember {
	return &StreamsMember{T: t, Client: c, Group: group, ID: id, Sources: sources}
}

func (m *StreamsMember) topology() *kmsg.StreamsGroupHeartbeatRequestTopology {
	repartition := m.Group + "-repartition"
	changelog := kmsg.TopicInfo{Topic: m.Group + "-changelog", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}
	return &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: m.Sources, RepartitionSinkTopics: []string{repartition}},
		{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: repartition}},
			StateChangelogTopics: []kmsg.TopicInfo{changelog}},
	}}
}

// Heartbeat joins the group or reports the member's tasks, and takes the assignment of the response. It does not join
// again after an error, so that a test notices a lost member.
func (m *StreamsMember) Heartbeat() kafka.ErrorCode {
	q := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	q.Group, q.MemberID, q.MemberEpoch = m.Group, m.ID, m.Epoch
	q.ActiveTasks, q.StandbyTasks = append([]kmsg.TaskIDs{}, m.active...), append([]kmsg.TaskIDs{}, m.standbys...)
	q.WarmupTasks = []kmsg.TaskIDs{}
	if m.Epoch == 0 {
		q.Topology, q.ProcessID, q.RebalanceTimeoutMillis = m.topology(), &m.ID, 300_000
	}
	coordinator := kmsg.NewPtrFindCoordinatorRequest()
	coordinator.CoordinatorKey = m.Group
	at, err := coordinator.RequestWith(m.T.Context(), m.Client)
	if err == nil {
		err = kerr.ErrorForCode(at.ErrorCode)
	}
	var got *kmsg.StreamsGroupHeartbeatResponse
	if err == nil {
		got, err = q.RequestWith(m.T.Context(), m.Client.Broker(int(at.NodeID)))
	}
	if err != nil {
		m.Says = err.Error()
		return kafka.ErrCoordinatorNotAvailable
	}
	m.take(got)
	return kafka.ErrorCode(got.ErrorCode)
}

func (m *StreamsMember) take(got *kmsg.StreamsGroupHeartbeatResponse) {
	if got.ErrorCode != 0 {
		m.Says = kerr.TypedErrorForCode(got.ErrorCode).Message
		if got.ErrorMessage != nil {
			m.Says += ": " + *got.ErrorMessage
		}
		return
	}
	m.Epoch, m.Says = got.MemberEpoch, ""
	for _, s := range got.Status {
		m.Says += fmt.Sprintf("status %d: %s\n", s.StatusCode, s.StatusDetail)
	}
	if got.ActiveTasks != nil {
		m.active, m.standbys = got.ActiveTasks, got.StandbyTasks
	}
}

// Tasks formats the member's tasks, such as "0_0 1_0 standby 1_1".
func (m *StreamsMember) Tasks() string {
	format := func(prefix string, tasks []kmsg.TaskIDs) (names []string) {
		for _, of := range tasks {
			for _, p := range of.Partitions {
				names = append(names, fmt.Sprintf("%s%s_%d", prefix, of.SubtopologyID, p))
			}
		}
		slices.Sort(names)
		return names
	}
	return strings.Join(slices.Concat(format("", m.active), format("standby ", m.standbys)), " ")
}

func (m *StreamsMember) until(what string, done func(kafka.ErrorCode) bool) {
	m.T.Helper()
	wait := polling.Within(time.Minute).Every(100 * time.Millisecond).Showing(func() any { return m.Tasks() + "; " + m.Says })
	wait.Until(m.T, "member "+m.ID+" "+what, func() bool { return done(m.Heartbeat()) })
}

// AwaitTasks sends heartbeats until the member has the given tasks, in the format of Tasks, and has reported them.
func (m *StreamsMember) AwaitTasks(want string) *StreamsMember {
	m.T.Helper()
	for range 2 {
		m.until("has the tasks "+want, func(code kafka.ErrorCode) bool { return code == kafka.ErrNone && m.Tasks() == want })
	}
	return m
}

// AwaitSays sends heartbeats until Says contains all the texts.
func (m *StreamsMember) AwaitSays(texts ...string) {
	m.T.Helper()
	m.until(fmt.Sprintf("is told %q", texts), func(kafka.ErrorCode) bool {
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(m.Says, text) })
	})
}

// Run sends a heartbeat every five seconds for the duration d.
func (m *StreamsMember) Run(d time.Duration) {
	m.T.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(5 * time.Second) {
		WantCode(m.T, "a heartbeat of "+m.ID, m.Heartbeat(), kafka.ErrNone)
	}
}

// Leave leaves the group. The next heartbeat joins it again.
func (m *StreamsMember) Leave() {
	m.T.Helper()
	m.Epoch = -1
	WantCode(m.T, m.ID+" leaves", m.Heartbeat(), kafka.ErrNone)
	m.Epoch, m.active, m.standbys = 0, nil, nil
}

// Commit commits an offset of a topic's partition 0 with the member's epoch.
func (m *StreamsMember) Commit(topic string, at int64) {
	m.T.Helper()
	q := CommitRequest(9, m.Group, topic, at)
	q.MemberID, q.Generation = m.ID, m.Epoch
	got, err := q.RequestWith(m.T.Context(), m.Client)
	if err != nil {
		m.T.Fatalf("commit in %s: %v", topic, err)
	}
	WantCode(m.T, "a commit in "+topic, kafka.ErrorCode(got.Topics[0].Partitions[0].ErrorCode), kafka.ErrNone)
}
