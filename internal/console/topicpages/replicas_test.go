package topicpages

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/partitionstate"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// scene is the reported state of a partition that broker 1 leads in epoch 4, with 100 records on all three brokers.
type scene struct {
	m    kmsg.MetadataResponseTopicPartition
	told brokerResults[report.PartitionStatuses]
}

func newScene() *scene {
	s := &scene{told: newBrokerResults[report.PartitionStatuses](),
		m: kmsg.MetadataResponseTopicPartition{Leader: 1, LeaderEpoch: 4, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}}}
	for _, id := range s.m.Replicas {
		s.told.byBroker[id] = report.PartitionStatuses{Partitions: []report.PartitionStatus{
			{Leader: 1, LeaderEpoch: 4, Leading: id == 1, MinISR: 2, HighWatermark: 100, Durable: 100, LogEnd: 100}}}
	}
	s.own(1).ISR = ops.BrokerIDs(s.m.ISR)
	s.own(1).Followers = []report.FollowerStatus{
		{Broker: 2, FetchEnd: 100, Durable: 100, InSync: true}, {Broker: 3, FetchEnd: 100, Durable: 100, InSync: true}}
	return s
}

func (s *scene) partition() partition {
	return newPartition("", s.m, partitionstate.NewReports(s.told.byBroker, s.told.failed))
}

// shrink removes the brokers above `last` from the leader's ISR.
func (s *scene) shrink(last int32) {
	s.own(1).ISR = s.own(1).ISR[:last]
	for id := last + 1; id <= 3; id++ {
		s.follower(id).InSync = false
	}
}

func (s *scene) own(id int32) *report.PartitionStatus { return &s.told.byBroker[id].Partitions[0] }

func (s *scene) follower(id int32) *report.FollowerStatus { return &s.own(1).Followers[id-2] }

func (s *scene) silence(id int32, why error) {
	delete(s.told.byBroker, id)
	s.told.failed[id] = why
}

func (s *scene) fill(id int32) {
	s.told.byBroker[id] = report.PartitionStatuses{Partitions: s.told.byBroker[id].Partitions, DiskFull: true}
}

// write adds five durable records on the leader and on broker 2.
func (s *scene) write() {
	s.own(1).LogEnd, s.own(1).Durable = 105, 105
	s.follower(2).FetchEnd, s.follower(2).Durable = 105, 105
}

func TestWrites(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*scene)
		tone   tone
		want   string
	}{
		{"at rest", func(*scene) {}, good, "once it is on disk at brokers 1, 2 and 3"},
		{"page cache", func(s *scene) { s.own(1).PageCache = true }, good, "in the memory of brokers 1, 2 and 3"},
		{"page cache, which only a follower reports", func(s *scene) { s.own(2).PageCache = true }, good, "in the memory of"},
		{"not copied", (*scene).write, busy, "offset 100 waits for broker 3 to copy it"},
		{"not synced", func(s *scene) { s.write(); s.own(1).Durable, s.follower(3).FetchEnd = 100, 105 }, busy,
			"offset 100 waits for brokers 1 and 3 to write it to disk"},
		{"no disk is waited for in page-cache mode", func(s *scene) { s.write(); s.own(1).Durable, s.own(1).PageCache = 0, true }, busy,
			"offset 100 waits for broker 3 to copy it"},
		{"a follower is frozen", func(s *scene) { s.write(); s.silence(3, healthcheck.ErrNoAnswer) }, warning,
			"offset 100 waits for broker 3, which did not"},
		{"frozen at rest", func(s *scene) { s.silence(3, healthcheck.ErrNoAnswer) }, warning, "the next write waits for broker 3"},
		{"one that refuses is not gone", func(s *scene) { s.silence(3, errors.New("it refuses")) }, good, "brokers 1, 2 and 3"},
		{"nobody waits for who is out", func(s *scene) { s.shrink(2) }, good, "on disk at brokers 1 and 2"},
		{"but for who joins", func(s *scene) { s.write(); s.shrink(2); s.follower(3).Joining = true }, busy,
			"broker 3 to copy"},
		{"too few", func(s *scene) { s.shrink(1) }, bad,
			"1 in sync, min.insync.replicas is 2"},
		{"a full disk", func(s *scene) {
			s.own(1).Refused = "NOT_ENOUGH_REPLICAS"
			s.told.byBroker[1] = report.PartitionStatuses{Partitions: s.told.byBroker[1].Partitions, DiskFull: true}
		}, bad, "broker 1 has a full disk"},
		{"a full follower", func(s *scene) { s.fill(3) }, warning, "broker 3 cannot store"},
		{"two full followers", func(s *scene) { s.fill(2); s.fill(3) }, bad, "not acknowledged"},
		{"a silent leader", func(s *scene) { s.silence(1, healthcheck.ErrNoAnswer) }, bad, "broker 1 is unresponsive"},
		{"a slow leader", func(s *scene) { s.silence(1, ops.ErrLate) }, warning, "broker 1 is the leader, but"},
		{"a deposed leader", func(s *scene) { s.m.Leader, s.m.LeaderEpoch = 2, 5 }, warning,
			"broker 2 is the leader, but it has not begun"},
		{"no leader", func(s *scene) { s.silence(1, healthcheck.ErrNoAnswer); s.m.Leader, s.m.ISR = -1, []int32{1} }, bad,
			"wait for broker 1"},
	} {
		s := newScene()
		c.change(s)
		p := s.partition()
		if got := p.Writes(); got.Tone != c.tone || !strings.Contains(got.Text, c.want) {
			t.Errorf("%s: %+v, want %q and %q", c.name, got, c.tone, c.want)
		}
	}
}

// A follower's report may be older than the leader's. The follower must not appear to lack committed records.
func TestPartition_IsOfTheLeadersMoment(t *testing.T) {
	s := newScene()
	s.own(2).Durable, s.own(2).LogEnd = 90, 90
	s.silence(3, healthcheck.ErrNoAnswer)
	for _, x := range s.partition().Rows {
		if x.Durable != 100 {
			t.Errorf("broker %d has the durable end %d", x.Broker, x.Durable)
		}
	}
}

// Without the leader's report the high watermark is unknown, but offsets that a follower knows to be committed are
// still drawn as committed.
func TestPicture_WithoutTheLeader(t *testing.T) {
	s := newScene()
	s.silence(1, healthcheck.ErrNoAnswer)
	s.own(2).HighWatermark, s.own(3).Durable, s.own(3).LogEnd = 98, 102, 102
	p := s.partition()
	v := p.Chart()
	if p.HighWatermark != unknown || v.Mark != "" || v.Lanes[0].Durable != unknown || v.Lanes[0].Committed != "0.00%" {
		t.Errorf("the leader is drawn as %+v", v)
	}
	if second, third := v.Lanes[1], v.Lanes[2]; second.Committed != second.OnDisk || third.Committed != second.Committed {
		t.Errorf("100 records are committed, and the followers are drawn as %+v and %+v", second, third)
	}
}

// Every replica's end offset lies inside the diagram, with at least one box to its left unless the diagram starts
// at offset 0.
func TestPicture_HasEveryEnd(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	some := func() kafka.Offset { return kafka.Offset(random.Int64N(1 << random.IntN(50))) }
	for range 2000 {
		s, high := newScene(), some()
		end := high + some()
		s.own(1).HighWatermark, s.own(1).Durable, s.own(1).LogEnd = high, end, end
		s.follower(2).Durable, s.follower(2).FetchEnd = high, end
		s.follower(3).Durable, s.follower(3).FetchEnd = max(0, high-some()), high
		p := s.partition()
		v := p.Chart()
		if low := int64(s.follower(3).Durable); v.From > 0 && low < v.From+v.Unit || int64(end) >= v.To {
			t.Fatalf("the ends from %d to %d are drawn from %d to %d", low, end, v.From, v.To)
		}
		l := v.Lanes[0]
		if l.Committed != v.Mark || percentOf(t, l.InMemory) > 100 || percentOf(t, l.OnDisk) < percentOf(t, l.Committed) {
			t.Fatalf("the leader's lane is %+v, the high watermark at %s", l, v.Mark)
		}
	}
}

func percentOf(t *testing.T, width string) float64 {
	t.Helper()
	n, err := strconv.ParseFloat(strings.TrimSuffix(width, "%"), 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Weak-acks reports are filtered by topic. Batches of clients that a broker does not name are counted as others.
func TestWeakWriters_AreAddedUp(t *testing.T) {
	told := newBrokerResults[report.WeakAckStatus]()
	told.byBroker[1] = report.WeakAckStatus{Topics: map[string]report.WeakAcks{"t": {One: 5, Zero: 4}, "secret": {One: 9}},
		Clients: []report.WeakClient{{Topic: "t", ClientID: "a", Acks: 1, Batches: 5},
			{Topic: "secret", ClientID: "b", Acks: 1, Batches: 9}}}
	told.byBroker[2] = report.WeakAckStatus{Topics: map[string]report.WeakAcks{"t": {One: 2}},
		Clients: []report.WeakClient{{Topic: "t", ClientID: "a", Acks: 1, Batches: 2}}}
	told.failed[3] = healthcheck.ErrNoAnswer
	w := newWeakWriters("t", "allow", told)
	if len(w.Rows) != 1 || w.Rows[0].Batches != 7 || w.Rows[0].Outcome.Tone != bad || w.Others != 4 || len(w.Missing) != 1 {
		t.Errorf("got %+v", w)
	}
}

func TestALateAnswerIsNoSilence(t *testing.T) {
	for want, err := range map[string]error{"slow": context.DeadlineExceeded, "unresponsive": io.EOF} {
		why := failureReason(err)
		x, m := replica{}, member{Silent: why}
		x.Silent, x.BrokerState = why, healthcheck.StateWithoutProbe(false, why)
		if x.State().Word != want || m.State().Word != want || x.BrokerState.IsOut() != (want == "unresponsive") {
			t.Errorf("after %v the replica is %v, and the broker %v", err, x.State(), m.State())
		}
	}
}

func TestState_GoesByTheBrokersAnswers(t *testing.T) {
	for want, third := range map[string]member{
		"in sync":     {ID: 3, Status: &report.BrokerStatus{}},
		"not in sync": {ID: 3, Status: &report.BrokerStatus{Checks: []report.CheckStatus{{Code: finding.DiskFull.Code}}}},
		"unknown":     {ID: 3, Silent: ops.ErrLate},
	} {
		x := topic{partitions: []kmsg.MetadataResponseTopicPartition{newScene().m}, liveness: livenessOf([]member{third})}
		if got := x.state().Word; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestWrites_NoneIsPromisedToAMirror(t *testing.T) {
	s := newScene()
	p := s.partition()
	p.isMirror = true
	if got := p.Writes(); !strings.Contains(got.Text, "producers are refused") {
		t.Errorf("%+v", got)
	}
}
