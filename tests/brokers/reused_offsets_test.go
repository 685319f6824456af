package brokers_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// truncationRig is a cluster of five brokers with the topic "jobs" on brokers 2 and 3, and the coordinators on
// broker 1. Broker 2 is down, and has only 20 of the 40 records.
type truncationRig struct {
	shareRig
	gaps gapRig
}

func withTruncationRig(t *testing.T, test func(y truncationRig)) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 5, "group.initial.rebalance.delay.ms", "0", "group.consumer.session.timeout.ms", "60000")
		f.begin()
		y := truncationRig{shareRig: shareRigOf(f)}
		y.gaps = gapRig{f.flock, f.admin, y.adm}
		y.createOn(y.admin, "jobs", 1, "1", 3, 2)
		y.createOn(y.admin, "a", 1, "1", 3, 2)
		y.flock.coordinator(y.admin, "g")
		y.offsetWriter()
		for _, topic := range []string{kafka.OffsetsTopic, kafka.TransactionsTopic} {
			var moves kadm.AlterPartitionAssignmentsReq
			moves.Assign(topic, 0, []int32{1, 4, 5})
			_, err := y.adm.AlterPartitionAssignments(t.Context(), moves)
			y.gaps.must(err)
		}
		y.setGroup("share.auto.offset.reset", "earliest")
		<-time.After(10 * time.Second)
		y.produceBoth(0, 20)
		y.boxes[1].kill(1)
		y.awaitISR(y.admin, "jobs", 0, 1)
		y.produceBoth(20, 40)
		test(y)
	})
}

func (y truncationRig) produceBoth(from, to int) {
	y.produce(y.admin, "jobs", 0, from, to)
	y.produce(y.admin, "a", 0, from, to)
}

// forceTruncation stops broker 3, forces the election of broker 2's shorter replicas, and writes 30 new records at
// offsets 20 to 49.
func (y truncationRig) forceTruncation() {
	y.t.Helper()
	y.gaps.must(y.boxes[2].stop())
	y.gaps.must(y.boxes[1].start(y.t.Context()))
	y.force("jobs", 2)
	y.force("a", 2)
	c := y.client()
	defer c.Close()
	y.produce(c, "jobs", 0, 100, 130)
	y.produce(c, "a", 0, 100, 130)
}

func (f *txnFlock) force(topic string, broker int32) {
	f.t.Helper()
	f.within(time.Minute, "the recovery is accepted", func() bool {
		q := kmsg.NewPtrElectLeadersRequest()
		q.ElectionType, q.TimeoutMillis = wire.ElectionForced, 10_000
		q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
		q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: broker, Reason: "the disk is gone"}.Append(nil))
		p, err := q.RequestWith(f.t.Context(), f.admin)
		return err == nil && len(p.Topics) == 1 && p.Topics[0].Partitions[0].ErrorCode == 0
	})
}

func (f *txnFlock) lineToGroups() *line {
	l := f.stranger(f.flock.coordinator(f.admin, "g"))
	f.t.Cleanup(l.close)
	f.within(time.Minute, "the groups are loaded", func() bool {
		_, code := l.offset("g", "", true)
		return code == kafka.ErrNone
	})
	return l
}

// joinSubscribed creates a classic group with one member that subscribes to `topic`.
func (l *line) joinSubscribed(group, topic string) *kmsg.JoinGroupResponse {
	l.t.Helper()
	q := joinAs(group, "")
	q.SessionTimeoutMillis, q.Protocols[0].Metadata = 600_000, (&kmsg.ConsumerMemberMetadata{Topics: []string{topic}}).AppendTo(nil)
	j := ask[*kmsg.JoinGroupResponse](l, q)
	wantRefusal(l.t, "the sync", kafka.ErrorCode(ask[*kmsg.SyncGroupResponse](l, syncAs(group, j)).ErrorCode), kafka.ErrNone)
	return j
}

func commitAsMember(group, topic string, at int64, j *kmsg.JoinGroupResponse) *kmsg.OffsetCommitRequest {
	q := commitAt(8, group, topic, at)
	q.MemberID, q.Generation = j.MemberID, j.Generation
	return q
}

func TestReusedOffsets_GroupsThatWereAwayReadTheNewRecords(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		l, withEpoch := y.lineToGroups(), commitAt(8, "epoch", "jobs", 40)
		withEpoch.Topics[0].Partitions[0].LeaderEpoch = 0
		for _, q := range []*kmsg.OffsetCommitRequest{commitAt(2, "plain", "jobs", 40), withEpoch, commitAt(8, "behind", "jobs", 7)} {
			wantRefusal(y.t, "a commit", l.commit(q), kafka.ErrNone)
		}
		pending := y.offsetWriter()
		pending.write(40)
		y.forceTruncation()
		<-time.After(2 * time.Second)
		pending.end(true)
		y.wantOffset(true, 20, kafka.ErrNone)
		for group, want := range map[string]int64{"plain": 20, "epoch": 20, "behind": 7} {
			l.wantOffset(group, "jobs", want)
			wantRefusal(y.t, "a commit", l.commit(commitAt(8, group, "jobs", 50)), kafka.ErrNone)
			l.wantOffset(group, "jobs", 50)
			y.gaps.wantMissed(group, "")
		}
	})
}

func TestReusedOffsets_RunningConsumersJoinAgainOrLeaveAGap(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		l := y.lineToGroups()
		classic, modern := l.joinSubscribed("classic", "jobs"), &rawMember{line: l, id: "modern-member-0123456789"}
		wantRefusal(y.t, "the first heartbeat", modern.heartbeat(subscribing("jobs")), kafka.ErrNone)
		modern.wantPartitions(1)
		late := l.joinSubscribed("late", "jobs")
		own := commitAt(9, "g", "jobs", 40)
		own.MemberID, own.Generation = modern.id, modern.epoch
		alone := commitAt(8, "alone", "jobs", 18)
		for _, q := range []*kmsg.OffsetCommitRequest{commitAsMember("classic", "jobs", 40, classic), own, alone} {
			wantRefusal(y.t, "a commit", l.commit(q), kafka.ErrNone)
		}
		y.forceTruncation()
		<-time.After(2 * time.Second)
		beat := ask[*kmsg.HeartbeatResponse](l, beatAs("classic", classic))
		wantRefusal(y.t, "a heartbeat before any commit", kafka.ErrorCode(beat.ErrorCode), kafka.ErrUnknownMemberID)
		wantRefusal(y.t, "a commit beyond the cut", l.commit(commitAsMember("classic", "jobs", 50, classic)), kafka.ErrUnknownMemberID)
		wantRefusal(y.t, "a commit beyond the cut", l.commit(own), kafka.ErrUnknownMemberID)
		l.wantOffset("classic", "jobs", 20)
		l.wantOffset("g", "jobs", 20)
		wantRefusal(y.t, "a first commit", l.commit(commitAsMember("late", "jobs", 50, late)), kafka.ErrNone)
		l.wantOffset("late", "jobs", 20)
		wantRefusal(y.t, "a commit without a member", l.commit(commitAt(8, "alone", "jobs", 50)), kafka.ErrNone)
		g := y.gaps.wantMissed("alone", "offsets-reused 20 to 49, skipped 20 to 49")
		if seeks := g.Missed[0].Seeks(); len(seeks) != 1 {
			y.t.Errorf("the ways back: %q", seeks)
		}
	})
}

func TestReusedOffsets_AQueueDeliversTheNewJobs(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		h := y.joinConsumer("worker")
		h.gets(100, "0-39x1")
		h.acks(sharepartition.Accept, 0, 39, kafka.ErrNone)
		h.close()
		y.forceTruncation()
		y.joinConsumer("next").gets(100, "20-49x1")
	})
}

// A power cut removes unsynced records from the only replica, which continues as leader. The group's committed
// offset was fsynced, and must be rewound to the new log end.
func TestReusedOffsets_AfterAPowerCutInPageCacheMode(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setTopic("jobs", "durability", "page-cache")
		y.produce(y.admin, "jobs", 0, 0, 40)
		wantRefusal(y.t, "a commit", y.lineToGroups().commit(commitAt(8, "g", "jobs", 40)), kafka.ErrNone)
		next := *y.boxes[0].ground
		next.Disk = next.Disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})
		next.FS = next.Disk
		y.boxes[0].end(&next)
		if err := y.boxes[0].start(y.t.Context()); err != nil {
			y.t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		_, left := y.ends("jobs")
		if left == 40 {
			y.t.Fatal("the power cut has taken no record")
		}
		c := y.client()
		defer c.Close()
		y.produce(c, "jobs", 0, 100, 150)
		y.lineToGroups().wantOffset("g", "jobs", left)
	})
}

func TestReusedOffsets_AnElectionWithoutALossMovesNobody(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.setTopic("jobs", "durability", "page-cache")
		l := y.lineToGroups()
		other := y.flock.coordinator(y.admin, "g").id%3 + 1
		member := l.joinSubscribed("g", "jobs")
		y.fill(40)
		wantRefusal(y.t, "a commit", l.commit(commitAsMember("g", "jobs", 40, member)), kafka.ErrNone)
		for _, leader := range []kafka.BrokerID{other, other%3 + 1} {
			var moves kadm.AlterPartitionAssignmentsReq
			moves.Assign("jobs", 0, []int32{int32(leader), int32(leader%3 + 1)})
			if _, err := y.adm.AlterPartitionAssignments(y.t.Context(), moves); err != nil {
				y.t.Fatal(err)
			}
			<-time.After(5 * time.Second)
			y.fill(10)
		}
		l.wantOffset("g", "jobs", 40)
		wantRefusal(y.t, "a commit", l.commit(commitAsMember("g", "jobs", 60, member)), kafka.ErrNone)
		l.wantOffset("g", "jobs", 60)
		gapRig{y.flock, y.admin, y.adm}.wantMissed("g", "")
	})
}

// The broker from which the cluster is recovered has the group's committed offset, but not the records below it.
func TestReusedOffsets_AfterTheClusterIsRecovered(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 3)
		f.begin()
		f.createOn(f.admin, "jobs", 1, "1", 2)
		f.produce(f.admin, "jobs", 0, 0, 40)
		wantRefusal(t, "a commit", f.lineToGroups().commit(commitAt(8, "g", "jobs", 40)), kafka.ErrNone)
		<-time.After(2 * time.Second)
		for i, b := range f.boxes {
			b.powerCut(uint64(i))
		}
		left, must := f.boxes[0], gapRig{flock: f.flock}.must
		d, err := left.open()
		must(err)
		plan, err := d.Plan(nil, true)
		must(err)
		must(d.Found(plan))
		d.Close()
		must(left.start(t.Context()))
		c := f.client()
		defer c.Close()
		f.produce(c, "jobs", 0, 100, 150)
		l := f.lineToGroups()
		l.wantOffset("g", "jobs", 0)
		l.wantNoIDBeforeAHighEpoch()
	})
}

// wantNoIDBeforeAHighEpoch joins a consumer group and a share group, and checks that a member id chosen by the
// client is not echoed. librdkafka would read the first byte of a high member epoch as part of the id.
func (l *line) wantNoIDBeforeAHighEpoch() {
	l.t.Helper()
	for version, wantsID := range map[int16]bool{0: true, 1: false} {
		q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		q.Version, q.Group, q.RebalanceTimeoutMillis, q.SubscribedTopicNames = version, "g", 60_000, []string{"jobs"}
		q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		if !wantsID {
			q.MemberID = "its-own"
		}
		p := ask[*kmsg.ConsumerGroupHeartbeatResponse](l, q)
		if p.ErrorCode != 0 || p.MemberEpoch < 1<<24 || wantsID != (p.MemberID != nil) {
			l.t.Errorf("a consumer of version %d is told %+v", version, p)
		}
	}
	q := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "work", MemberID: "its-own", SubscribedTopicNames: []string{"jobs"}}
	if p := ask[*kmsg.ShareGroupHeartbeatResponse](l, q); p.ErrorCode != 0 || p.MemberEpoch < 1<<24 || p.MemberID != nil {
		l.t.Errorf("a worker is told %+v", p)
	}
}

func TestReusedOffsets_InATopicThatWasMadeAnew(t *testing.T) {
	for _, kept := range []string{"0", "86400000"} {
		withShareRig(t, 1, []string{"topic.delete.retention.ms", kept}, func(y shareRig) {
			l, gaps := y.lineToGroups(), gapRig{y.flock, y.admin, y.adm}
			member := l.joinSubscribed("member", "jobs")
			commits := []*kmsg.OffsetCommitRequest{commitAsMember("member", "jobs", 40, member),
				commitAt(8, "alone", "jobs", 40), commitAt(8, "restarted", "jobs", 40)}
			for _, q := range commits {
				wantRefusal(y.t, "a commit", l.commit(q), kafka.ErrNone)
			}
			_, err := y.adm.DeleteTopic(y.t.Context(), "jobs")
			gaps.must(err)
			<-time.After(2 * time.Second)
			y.createOn(y.admin, "jobs", 1, "1", 1)
			y.fill(50)
			l.wantOffset("restarted", "jobs", -1)
			lagCheck := y.lineToGroups() // a monitoring client on the same host as the consumers
			lagCheck.wantOffset("alone", "jobs", -1)
			lagCheck.wantFetchedOffset("member", 0)
			for i, want := range []kafka.ErrorCode{kafka.ErrUnknownMemberID, kafka.ErrNone, kafka.ErrNone} {
				wantRefusal(y.t, "a commit of "+commits[i].Group, l.commit(commits[i]), want)
			}
			l.wantOffset("member", "jobs", 0)
			gaps.wantMissed("alone", "offsets-reused 0 to 39, skipped 0 to 39")
			gaps.wantMissed("restarted", "offsets-reused 0 to 39, skipped 0 to 39")
		})
	}
}

func TestReusedOffsets_ALagCheckOnTheSameHostHidesNoGap(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		l := y.lineToGroups()
		wantRefusal(y.t, "a commit", l.commit(commitAt(8, "alone", "jobs", 40)), kafka.ErrNone)
		y.forceTruncation()
		<-time.After(20 * time.Second)
		y.admin.ForceMetadataRefresh() // so that the client does not pick the stopped broker
		<-time.After(10 * time.Second)
		y.lineToGroups().wantOffset("alone", "jobs", 20)
		wantRefusal(y.t, "a commit", l.commit(commitAt(8, "alone", "jobs", 50)), kafka.ErrNone)
		y.gaps.wantMissed("alone", "offsets-reused 20 to 49, skipped 20 to 49")
	})
}

// wantFetchedOffset checks the group's committed offset in jobs-0, requesting it by partition as a consumer does.
func (l *line) wantFetchedOffset(group string, want int64) {
	l.t.Helper()
	if at, code := l.offset(group, "jobs", false); at != want || code != kafka.ErrNone {
		l.t.Errorf("group %s is told %d (%v), want %d", group, at, code, want)
	}
}

func (y shareRig) trimJobs(before int64) {
	y.t.Helper()
	var at kadm.Offsets
	at.AddOffset("jobs", 0, before, -1)
	answers, err := y.adm.DeleteRecords(y.t.Context(), at)
	if err != nil || answers.Error() != nil {
		y.t.Fatal(err, answers.Error())
	}
}

func TestReusedOffsets_ATopicThatWasMadeAnewAndTrimmed(t *testing.T) {
	for _, kept := range []string{"0", "86400000"} {
		withShareRig(t, 1, []string{"topic.delete.retention.ms", kept}, func(y shareRig) {
			l, gaps := y.lineToGroups(), gapRig{y.flock, y.admin, y.adm}
			running := commitAsMember("member", "jobs", 40, l.joinSubscribed("member", "jobs"))
			wantRefusal(y.t, "a commit", l.commit(running), kafka.ErrNone)
			wantRefusal(y.t, "a commit", l.commit(commitAt(8, "stopped", "jobs", 40)), kafka.ErrNone)
			_, err := y.adm.DeleteTopic(y.t.Context(), "jobs")
			gaps.must(err)
			<-time.After(2 * time.Second)
			y.createOn(y.admin, "jobs", 1, "1", 1)
			y.fill(50)
			y.trimJobs(10)
			<-time.After(2 * time.Second)
			wantRefusal(y.t, "a position that was kept", l.commit(running), kafka.ErrUnknownMemberID)
			l.joinSubscribed("member", "jobs")
			l.joinSubscribed("stopped", "jobs")
			for _, group := range []string{"member", "stopped", "stopped"} {
				l.wantFetchedOffset(group, 10)
				gaps.wantMissed(group, "trim 0 to 9")
			}
			l.wantOffset("new", "jobs", -1)
		})
	}
}
