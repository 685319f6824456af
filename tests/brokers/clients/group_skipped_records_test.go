package clients_test

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// The groups have consumed broker 2's records from offset 20 on. A second forced recovery brings back broker 3's
// different records at offsets 20 to 39, so the groups must be rewound.
func TestSkips_ASecondRecoveryBringsTheOldTailBack(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		y.forceTruncation()
		l, h := y.DialCoordinator(), y.JoinConsumer("worker")
		brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, "g", "jobs", 25)), kafka.ErrNone)
		h.Gets(100, "0-49x1")
		h.Acks(sharepartition.Accept, 0, 49, kafka.ErrNone)
		h.Close()
		y.gaps.Must(y.Brokers[1].Stop())
		y.gaps.Must(y.Brokers[2].Start(y.T.Context()))
		force(y.ShareCluster.TxnCluster, "jobs", 3)
		<-time.After(5 * time.Second)
		at, code := l.Offset("g", "jobs", false)
		if at < 0 || at > 20 || code != kafka.ErrNone {
			y.T.Errorf("the group stands at %d (%v), want 20 at most", at, code)
		}
		if got := y.JoinConsumer("next").Fetch(100); got != fmt.Sprintf("%d-39x1", min(at, 20)) {
			y.T.Errorf("the next worker gets %q, want all from %d on", got, min(at, 20))
		}
		q := kmsg.NewPtrOffsetForLeaderEpochRequest()
		q.Version, q.Topics = 4, []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "jobs",
			Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: 2}}}}
		toLeader := y.Dial(y.Brokers[2])
		defer toLeader.Close()
		if p := brokertest.RoundTrip[*kmsg.OffsetForLeaderEpochResponse](toLeader, q).Topics[0].Partitions[0]; p.ErrorCode != 0 ||
			p.EndOffset != at {
			y.T.Errorf("a client that validates its position is told %+v", p)
		}
	})
}

// swap deletes the topics "jobs" and "v1", and undeletes "v1" under the name "jobs".
func swap(y fixture.ShareCluster) {
	y.T.Helper()
	must := y.Must
	topics, err := y.Kadm.ListTopics(y.T.Context(), "v1")
	must(err)
	_, err = y.Kadm.DeleteTopics(y.T.Context(), "v1", "jobs")
	must(err)
	conn := &ops.Conn{Client: y.Admin, Clock: y.World.Clock}
	answer, err := ops.Undeletion{ID: kafka.UUID(topics["v1"].ID).String(), Name: "jobs"}.Send(y.T.Context(), conn)
	must(err)
	brokertest.WantCode(y.T, "the undelete", kafka.ErrorCode(answer.ErrorCode), kafka.ErrNone)
}

func TestSkips_ATopicComesBackUnderTheNameOfAnother(t *testing.T) {
	for _, isSwept := range []bool{false, true} {
		withShareRig(t, 1, []string{"offsets.retention.check.interval.ms", "60000"}, func(y fixture.ShareCluster) {
			y.CreateOn(y.Admin, "v1", 1, "1", 1)
			l, gaps := y.DialCoordinator(), fixture.GapClusterOf(y.Cluster, y.Admin)
			member := joinSubscribed(l, "member", "jobs")
			for topic, at := range map[string]int64{"v1": 2, "jobs": 21} {
				for _, q := range []*kmsg.OffsetCommitRequest{commitAsMember("member", topic, at, member),
					brokertest.CommitRequest(8, "alone", topic, at), brokertest.CommitRequest(8, "restarted", topic, at)} {
					q.Topics[0].Partitions[0].LeaderEpoch = 0
					brokertest.WantCode(y.T, "a commit", l.Commit(q), kafka.ErrNone)
				}
			}
			swap(y)
			wantFetchedOffset(l, "restarted", 2)
			if isSwept {
				<-time.After(90 * time.Second)
			}
			kept := commitAsMember("member", "jobs", 31, member)
			kept.Topics[0].Partitions[0].LeaderEpoch = 1 // the consumer's leader epoch validation found no truncation
			if code := l.Commit(kept); isSwept {
				gaps.WantMissed("member", "offsets-reused 2 to 30, skipped 2 to 30")
			} else {
				brokertest.WantCode(y.T, "a position that was kept", code, kafka.ErrUnknownMemberID)
				member = joinSubscribed(l, "member", "jobs")
				wantFetchedOffset(l, "member", 2)
				brokertest.WantCode(y.T, "a commit", l.Commit(commitAsMember("member", "jobs", 31, member)), kafka.ErrNone)
				gaps.WantMissed("member", "")
			}
			for group, want := range map[string]string{"alone": "offsets-reused 2 to 30, skipped 2 to 30", "restarted": ""} {
				brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, group, "jobs", 31)), kafka.ErrNone)
				brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, group, "jobs", 40)), kafka.ErrNone)
				gaps.WantMissed(group, want)
			}
		})
	}
}

func TestSkips_NeitherALookAtTheOffsetNorASeekHidesAKeptPosition(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		l, gaps := y.DialCoordinator(), fixture.GapClusterOf(y.Cluster, y.Admin)
		member := joinSubscribed(l, "member", "jobs")
		for _, q := range []*kmsg.OffsetCommitRequest{commitAsMember("member", "jobs", 10, member),
			brokertest.CommitRequest(8, "running", "jobs", 10), brokertest.CommitRequest(8, "restarted", "jobs", 10)} {
			brokertest.WantCode(y.T, "a commit", l.Commit(q), kafka.ErrNone)
		}
		_, err := y.Kadm.DeleteTopic(y.T.Context(), "jobs")
		gaps.Must(err)
		<-time.After(2 * time.Second)
		y.CreateOn(y.Admin, "jobs", 1, "1", 1)
		y.Fill(30)
		wantFetchedOffset(l, "member", 0)
		brokertest.WantCode(y.T, "a position that was kept", l.Commit(commitAsMember("member", "jobs", 30, member)),
			kafka.ErrUnknownMemberID)
		tool := y.DialCoordinator()
		for _, group := range []string{"running", "restarted"} {
			brokertest.WantCode(y.T, "a seek", tool.Commit(brokertest.CommitRequest(8, group, "jobs", 0)), kafka.ErrNone)
		}
		wantFetchedOffset(l, "restarted", 0)
		for group, want := range map[string]string{"running": "offsets-reused 0 to 19, skipped 0 to 19", "restarted": ""} {
			brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, group, "jobs", 20)), kafka.ErrNone)
			brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, group, "jobs", 30)), kafka.ErrNone)
			gaps.WantMissed(group, want)
		}
	})
}

func TestSkips_AnOffsetExpiresOnlyWithItsGap(t *testing.T) {
	withShareRig(t, 3, []string{"offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "5000"},
		func(y fixture.ShareCluster) {
			l, gaps := y.DialCoordinator(), fixture.GapClusterOf(y.Cluster, y.Admin)
			leader := y.Brokers[y.Coordinator(y.Admin, "g").ID%3]
			y.CreateOn(y.Admin, "a", 1, "1", int32(leader.ID))
			y.Produce(y.Admin, "a", 0, 0, 20)
			brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, "g", "a", 10)), kafka.ErrNone)
			gaps.Must(leader.Stop())
			<-time.After(3 * time.Minute)
			l.WantOffset("g", "a", 10)
			gaps.Must(leader.Start(y.T.Context()))
			<-time.After(30 * time.Second)
			y.DialCoordinator().WantOffset("g", "a", -1)
			gaps.WantMissed("g", "offsets-expired 10 to 19")
		})
}

// withLostSegment runs `test` with three segments of three records in "jobs". `lose` deletes the segment with the
// given base offset, and records its offsets as lost.
func withLostSegment(t *testing.T, test func(y fixture.ShareCluster, lose func(base int))) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetTopic("jobs", "segment.bytes", "1048576")
		plain := y.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer plain.Close()
		for range 9 {
			y.Must(brokertest.ProduceOne(plain, "jobs", strings.Repeat(" ", 300<<10)))
		}
		test(y, func(base int) {
			must, b := y.Must, y.Brokers[0]
			must(b.Stop())
			must(b.Env.Disk.Remove(path.Join(brokertest.DataDir, "jobs-0", fmt.Sprintf("%020d.log", base))))
			must(b.Start(y.T.Context()))
			<-time.After(5 * time.Second)
			c := y.Client()
			defer c.Close()
			if text := brokertest.RecoverTopic(y.T, c, "jobs", 1, "the file is gone"); !strings.HasPrefix(text, "0 offsets") {
				y.T.Fatalf("it does not go on: %s", text)
			}
			<-time.After(5 * time.Second)
		})
	})
}

func TestSkips_TheOldestRecordsAreGivenUp(t *testing.T) {
	withLostSegment(t, func(y fixture.ShareCluster, lose func(int)) {
		brokertest.WantCode(y.T, "a commit", y.DialCoordinator().Commit(brokertest.CommitRequest(8, "g", "jobs", 1)), kafka.ErrNone)
		lose(0)
		l := y.DialCoordinator()
		l.WantOffset("g", "jobs", 3)
		brokertest.WantCode(y.T, "the commit of a consumer that has jumped", l.Commit(brokertest.CommitRequest(8, "g", "jobs", 9)),
			kafka.ErrNone)
		fixture.GapClusterOf(y.Cluster, y.Admin).WantMissed("g", "records-given-up 1 to 2, skipped 3 to 8")
	})
}

func TestSkips_RecordsBetweenOthersAreGivenUp(t *testing.T) {
	withLostSegment(t, func(y fixture.ShareCluster, lose func(int)) {
		brokertest.WantCode(y.T, "a commit", y.DialCoordinator().Commit(brokertest.CommitRequest(8, "g", "jobs", 1)), kafka.ErrNone)
		lose(3)
		l := y.DialCoordinator()
		l.WantOffset("g", "jobs", 1)
		brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, "g", "jobs", 9)), kafka.ErrNone)
		fixture.GapClusterOf(y.Cluster, y.Admin).WantMissed("g", "records-given-up 3 to 5")
		h := y.JoinConsumer("worker")
		for range 9 {
			if y.Figures(0).InFlight < 6 {
				h.Fetch(100)
			}
		}
		y.WantFigures("start 0, in flight 6, expired 3")
	})
}
