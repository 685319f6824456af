package clients_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// truncationRig is a cluster of five brokers with the topic "jobs" on brokers 2 and 3, and the coordinators on
// broker 1. Broker 2 is down, and has only 20 of the 40 records.
type truncationRig struct {
	fixture.ShareCluster
	gaps fixture.GapCluster
}

func withTruncationRig(t *testing.T, test func(y truncationRig)) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 5, "group.initial.rebalance.delay.ms", "0", "group.consumer.session.timeout.ms", "60000")
		f.Start()
		y := truncationRig{ShareCluster: fixture.ShareClusterOf(f)}
		y.gaps = fixture.GapClusterOf(f.Cluster, f.Admin)
		y.CreateOn(y.Admin, "jobs", 1, "1", 3, 2)
		y.CreateOn(y.Admin, "a", 1, "1", 3, 2)
		y.Coordinator(y.Admin, "g")
		newOffsetWriter(y.ShareCluster.TxnCluster)
		for _, topic := range []string{kafka.OffsetsTopic, kafka.TransactionsTopic} {
			var moves kadm.AlterPartitionAssignmentsReq
			moves.Assign(topic, 0, []int32{1, 4, 5})
			_, err := y.Kadm.AlterPartitionAssignments(t.Context(), moves)
			y.gaps.Must(err)
		}
		y.SetGroup("share.auto.offset.reset", "earliest")
		<-time.After(10 * time.Second)
		y.produceBoth(0, 20)
		y.Brokers[1].Kill(1)
		y.AwaitISR(y.Admin, "jobs", 0, 1)
		y.produceBoth(20, 40)
		test(y)
	})
}

func (y truncationRig) produceBoth(from, to int) {
	y.Produce(y.Admin, "jobs", 0, from, to)
	y.Produce(y.Admin, "a", 0, from, to)
}

// forceTruncation stops broker 3, forces the election of broker 2's shorter replicas, and writes 30 new records at
// offsets 20 to 49.
func (y truncationRig) forceTruncation() {
	y.T.Helper()
	y.gaps.Must(y.Brokers[2].Stop())
	y.gaps.Must(y.Brokers[1].Start(y.T.Context()))
	force(y.ShareCluster.TxnCluster, "jobs", 2)
	force(y.ShareCluster.TxnCluster, "a", 2)
	c := y.Client()
	defer c.Close()
	y.Produce(c, "jobs", 0, 100, 130)
	y.Produce(c, "a", 0, 100, 130)
}

func force(f *fixture.TxnCluster, topic string, broker int32) {
	f.T.Helper()
	polling.Within(time.Minute).Until(f.T, "the recovery is accepted", func() bool {
		q := kmsg.NewPtrElectLeadersRequest()
		q.ElectionType, q.TimeoutMillis = wire.ElectionForced, 10_000
		q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
		q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: broker, Reason: "the disk is gone"}.Append(nil))
		p, err := q.RequestWith(f.T.Context(), f.Admin)
		return err == nil && len(p.Topics) == 1 && p.Topics[0].Partitions[0].ErrorCode == 0
	})
}

// joinSubscribed creates a classic group with one member that subscribes to `topic`.
func joinSubscribed(l *brokertest.Conn, group, topic string) *kmsg.JoinGroupResponse {
	l.T.Helper()
	q := brokertest.JoinRequest(group, "")
	q.SessionTimeoutMillis, q.Protocols[0].Metadata = 600_000, (&kmsg.ConsumerMemberMetadata{Topics: []string{topic}}).AppendTo(nil)
	j := brokertest.RoundTrip[*kmsg.JoinGroupResponse](l, q)
	brokertest.WantCode(l.T, "the sync",
		kafka.ErrorCode(brokertest.RoundTrip[*kmsg.SyncGroupResponse](l, brokertest.SyncRequest(group, j)).ErrorCode), kafka.ErrNone)
	return j
}

func commitAsMember(group, topic string, at int64, j *kmsg.JoinGroupResponse) *kmsg.OffsetCommitRequest {
	q := brokertest.CommitRequest(8, group, topic, at)
	q.MemberID, q.Generation = j.MemberID, j.Generation
	return q
}

func TestReusedOffsets_GroupsThatWereAwayReadTheNewRecords(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		l, withEpoch := y.DialCoordinator(), brokertest.CommitRequest(8, "epoch", "jobs", 40)
		withEpoch.Topics[0].Partitions[0].LeaderEpoch = 0
		for _, q := range []*kmsg.OffsetCommitRequest{brokertest.CommitRequest(2, "plain", "jobs", 40), withEpoch,
			brokertest.CommitRequest(8, "behind", "jobs", 7)} {
			brokertest.WantCode(y.T, "a commit", l.Commit(q), kafka.ErrNone)
		}
		pending := newOffsetWriter(y.ShareCluster.TxnCluster)
		pending.write(40)
		y.forceTruncation()
		<-time.After(2 * time.Second)
		pending.end(true)
		wantOffset(y.ShareCluster.TxnCluster, true, 20, kafka.ErrNone)
		for group, want := range map[string]int64{"plain": 20, "epoch": 20, "behind": 7} {
			l.WantOffset(group, "jobs", want)
			brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, group, "jobs", 50)), kafka.ErrNone)
			l.WantOffset(group, "jobs", 50)
			y.gaps.WantMissed(group, "")
		}
	})
}

func TestReusedOffsets_RunningConsumersJoinAgainOrLeaveAGap(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		l := y.DialCoordinator()
		classic, modern := joinSubscribed(l, "classic", "jobs"), &rawMember{line: l, id: "modern-member-0123456789"}
		brokertest.WantCode(y.T, "the first heartbeat", modern.heartbeat(subscribing("jobs")), kafka.ErrNone)
		modern.wantPartitions(1)
		late := joinSubscribed(l, "late", "jobs")
		own := brokertest.CommitRequest(9, "g", "jobs", 40)
		own.MemberID, own.Generation = modern.id, modern.epoch
		alone := brokertest.CommitRequest(8, "alone", "jobs", 18)
		for _, q := range []*kmsg.OffsetCommitRequest{commitAsMember("classic", "jobs", 40, classic), own, alone} {
			brokertest.WantCode(y.T, "a commit", l.Commit(q), kafka.ErrNone)
		}
		y.forceTruncation()
		<-time.After(2 * time.Second)
		beat := brokertest.RoundTrip[*kmsg.HeartbeatResponse](l, brokertest.HeartbeatRequest("classic", classic))
		brokertest.WantCode(y.T, "a heartbeat before any commit", kafka.ErrorCode(beat.ErrorCode), kafka.ErrUnknownMemberID)
		brokertest.WantCode(y.T, "a commit beyond the cut", l.Commit(commitAsMember("classic", "jobs", 50, classic)),
			kafka.ErrUnknownMemberID)
		brokertest.WantCode(y.T, "a commit beyond the cut", l.Commit(own), kafka.ErrUnknownMemberID)
		l.WantOffset("classic", "jobs", 20)
		l.WantOffset("g", "jobs", 20)
		brokertest.WantCode(y.T, "a first commit", l.Commit(commitAsMember("late", "jobs", 50, late)), kafka.ErrNone)
		l.WantOffset("late", "jobs", 20)
		brokertest.WantCode(y.T, "a commit without a member", l.Commit(brokertest.CommitRequest(8, "alone", "jobs", 50)), kafka.ErrNone)
		g := y.gaps.WantMissed("alone", "offsets-reused 20 to 49, skipped 20 to 49")
		if seeks := g.Missed[0].Seeks(); len(seeks) != 1 {
			y.T.Errorf("the ways back: %q", seeks)
		}
	})
}

func TestReusedOffsets_AQueueDeliversTheNewJobs(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		h := y.JoinConsumer("worker")
		h.Gets(100, "0-39x1")
		h.Acks(sharepartition.Accept, 0, 39, kafka.ErrNone)
		h.Close()
		y.forceTruncation()
		y.JoinConsumer("next").Gets(100, "20-49x1")
	})
}

// A power cut removes unsynced records from the only replica, which continues as leader. The group's committed
// offset was fsynced, and must be rewound to the new log end.
func TestReusedOffsets_AfterAPowerCutInPageCacheMode(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetTopic("jobs", "durability", "page-cache")
		y.Produce(y.Admin, "jobs", 0, 0, 40)
		brokertest.WantCode(y.T, "a commit", y.DialCoordinator().Commit(brokertest.CommitRequest(8, "g", "jobs", 40)), kafka.ErrNone)
		next := *y.Brokers[0].Env
		next.Disk = next.Disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})
		next.FS = next.Disk
		y.Brokers[0].End(&next)
		if err := y.Brokers[0].Start(y.T.Context()); err != nil {
			y.T.Fatal(err)
		}
		<-time.After(5 * time.Second)
		_, left := y.Ends("jobs")
		if left == 40 {
			y.T.Fatal("the power cut has taken no record")
		}
		c := y.Client()
		defer c.Close()
		y.Produce(c, "jobs", 0, 100, 150)
		y.DialCoordinator().WantOffset("g", "jobs", left)
	})
}

func TestReusedOffsets_AnElectionWithoutALossMovesNobody(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.SetTopic("jobs", "durability", "page-cache")
		l := y.DialCoordinator()
		other := y.Coordinator(y.Admin, "g").ID%3 + 1
		member := joinSubscribed(l, "g", "jobs")
		y.Fill(40)
		brokertest.WantCode(y.T, "a commit", l.Commit(commitAsMember("g", "jobs", 40, member)), kafka.ErrNone)
		for _, leader := range []kafka.BrokerID{other, other%3 + 1} {
			var moves kadm.AlterPartitionAssignmentsReq
			moves.Assign("jobs", 0, []int32{int32(leader), int32(leader%3 + 1)})
			if _, err := y.Kadm.AlterPartitionAssignments(y.T.Context(), moves); err != nil {
				y.T.Fatal(err)
			}
			<-time.After(5 * time.Second)
			y.Fill(10)
		}
		l.WantOffset("g", "jobs", 40)
		brokertest.WantCode(y.T, "a commit", l.Commit(commitAsMember("g", "jobs", 60, member)), kafka.ErrNone)
		l.WantOffset("g", "jobs", 60)
		fixture.GapClusterOf(y.Cluster, y.Admin).WantMissed("g", "")
	})
}

// The broker from which the cluster is recovered has the group's committed offset, but not the records below it.
func TestReusedOffsets_AfterTheClusterIsRecovered(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3)
		f.Start()
		f.CreateOn(f.Admin, "jobs", 1, "1", 2)
		f.Produce(f.Admin, "jobs", 0, 0, 40)
		brokertest.WantCode(t, "a commit", f.DialCoordinator().Commit(brokertest.CommitRequest(8, "g", "jobs", 40)), kafka.ErrNone)
		<-time.After(2 * time.Second)
		for i, b := range f.Brokers {
			b.PowerCut(uint64(i))
		}
		left, must := f.Brokers[0], f.Must
		d, err := left.OpenDirectory()
		must(err)
		plan, err := d.Plan(nil, true)
		must(err)
		must(d.Found(plan))
		d.Close()
		must(left.Start(t.Context()))
		c := f.Client()
		defer c.Close()
		f.Produce(c, "jobs", 0, 100, 150)
		l := f.DialCoordinator()
		l.WantOffset("g", "jobs", 0)
		wantNoIDBeforeAHighEpoch(l)
	})
}

// wantNoIDBeforeAHighEpoch joins a consumer group and a share group, and checks that a member id chosen by the
// client is not echoed. librdkafka would read the first byte of a high member epoch as part of the id.
func wantNoIDBeforeAHighEpoch(l *brokertest.Conn) {
	l.T.Helper()
	for version, wantsID := range map[int16]bool{0: true, 1: false} {
		q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		q.Version, q.Group, q.RebalanceTimeoutMillis, q.SubscribedTopicNames = version, "g", 60_000, []string{"jobs"}
		q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		if !wantsID {
			q.MemberID = "its-own"
		}
		p := brokertest.RoundTrip[*kmsg.ConsumerGroupHeartbeatResponse](l, q)
		if p.ErrorCode != 0 || p.MemberEpoch < 1<<24 || wantsID != (p.MemberID != nil) {
			l.T.Errorf("a consumer of version %d is told %+v", version, p)
		}
	}
	q := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "work", MemberID: "its-own", SubscribedTopicNames: []string{"jobs"}}
	if p := brokertest.RoundTrip[*kmsg.ShareGroupHeartbeatResponse](l, q); p.ErrorCode != 0 || p.MemberEpoch < 1<<24 || p.MemberID != nil {
		l.T.Errorf("a worker is told %+v", p)
	}
}

func TestReusedOffsets_InATopicThatWasMadeAnew(t *testing.T) {
	for _, kept := range []string{"0", "86400000"} {
		withShareRig(t, 1, []string{"topic.delete.retention.ms", kept}, func(y fixture.ShareCluster) {
			l, gaps := y.DialCoordinator(), fixture.GapClusterOf(y.Cluster, y.Admin)
			member := joinSubscribed(l, "member", "jobs")
			commits := []*kmsg.OffsetCommitRequest{commitAsMember("member", "jobs", 40, member),
				brokertest.CommitRequest(8, "alone", "jobs", 40), brokertest.CommitRequest(8, "restarted", "jobs", 40)}
			for _, q := range commits {
				brokertest.WantCode(y.T, "a commit", l.Commit(q), kafka.ErrNone)
			}
			_, err := y.Kadm.DeleteTopic(y.T.Context(), "jobs")
			gaps.Must(err)
			<-time.After(2 * time.Second)
			y.CreateOn(y.Admin, "jobs", 1, "1", 1)
			y.Fill(50)
			l.WantOffset("restarted", "jobs", -1)
			lagCheck := y.DialCoordinator() // a monitoring client on the same host as the consumers
			lagCheck.WantOffset("alone", "jobs", -1)
			wantFetchedOffset(lagCheck, "member", 0)
			for i, want := range []kafka.ErrorCode{kafka.ErrUnknownMemberID, kafka.ErrNone, kafka.ErrNone} {
				brokertest.WantCode(y.T, "a commit of "+commits[i].Group, l.Commit(commits[i]), want)
			}
			l.WantOffset("member", "jobs", 0)
			gaps.WantMissed("alone", "offsets-reused 0 to 39, skipped 0 to 39")
			gaps.WantMissed("restarted", "offsets-reused 0 to 39, skipped 0 to 39")
		})
	}
}

func TestReusedOffsets_ALagCheckOnTheSameHostHidesNoGap(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		l := y.DialCoordinator()
		brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, "alone", "jobs", 40)), kafka.ErrNone)
		y.forceTruncation()
		<-time.After(20 * time.Second)
		y.Admin.ForceMetadataRefresh() // so that the client does not pick the stopped broker
		<-time.After(10 * time.Second)
		y.DialCoordinator().WantOffset("alone", "jobs", 20)
		brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, "alone", "jobs", 50)), kafka.ErrNone)
		y.gaps.WantMissed("alone", "offsets-reused 20 to 49, skipped 20 to 49")
	})
}

// wantFetchedOffset checks the group's committed offset in jobs-0, requesting it by partition as a consumer does.
func wantFetchedOffset(l *brokertest.Conn, group string, want int64) {
	l.T.Helper()
	if at, code := l.Offset(group, "jobs", false); at != want || code != kafka.ErrNone {
		l.T.Errorf("group %s is told %d (%v), want %d", group, at, code, want)
	}
}

func trimJobs(y fixture.ShareCluster, before int64) {
	y.T.Helper()
	var at kadm.Offsets
	at.AddOffset("jobs", 0, before, -1)
	answers, err := y.Kadm.DeleteRecords(y.T.Context(), at)
	if err != nil || answers.Error() != nil {
		y.T.Fatal(err, answers.Error())
	}
}

func TestReusedOffsets_ATopicThatWasMadeAnewAndTrimmed(t *testing.T) {
	for _, kept := range []string{"0", "86400000"} {
		withShareRig(t, 1, []string{"topic.delete.retention.ms", kept}, func(y fixture.ShareCluster) {
			l, gaps := y.DialCoordinator(), fixture.GapClusterOf(y.Cluster, y.Admin)
			running := commitAsMember("member", "jobs", 40, joinSubscribed(l, "member", "jobs"))
			brokertest.WantCode(y.T, "a commit", l.Commit(running), kafka.ErrNone)
			brokertest.WantCode(y.T, "a commit", l.Commit(brokertest.CommitRequest(8, "stopped", "jobs", 40)), kafka.ErrNone)
			_, err := y.Kadm.DeleteTopic(y.T.Context(), "jobs")
			gaps.Must(err)
			<-time.After(2 * time.Second)
			y.CreateOn(y.Admin, "jobs", 1, "1", 1)
			y.Fill(50)
			trimJobs(y, 10)
			<-time.After(2 * time.Second)
			brokertest.WantCode(y.T, "a position that was kept", l.Commit(running), kafka.ErrUnknownMemberID)
			joinSubscribed(l, "member", "jobs")
			joinSubscribed(l, "stopped", "jobs")
			for _, group := range []string{"member", "stopped", "stopped"} {
				wantFetchedOffset(l, group, 10)
				gaps.WantMissed(group, "trim 0 to 9")
			}
			l.WantOffset("new", "jobs", -1)
		})
	}
}
