package brokers_test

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
)

// The groups have consumed broker 2's records from offset 20 on. A second forced recovery brings back broker 3's
// different records at offsets 20 to 39, so the groups must be rewound.
func TestSkips_ASecondRecoveryBringsTheOldTailBack(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		y.forceTruncation()
		l, h := y.lineToGroups(), y.joinConsumer("worker")
		wantRefusal(y.t, "a commit", l.commit(commitAt(8, "g", "jobs", 25)), kafka.ErrNone)
		h.gets(100, "0-49x1")
		h.acks(sharepartition.Accept, 0, 49, kafka.ErrNone)
		h.close()
		y.gaps.must(y.boxes[1].stop())
		y.gaps.must(y.boxes[2].start(y.t.Context()))
		y.force("jobs", 3)
		<-time.After(5 * time.Second)
		at, code := l.offset("g", "jobs", false)
		if at < 0 || at > 20 || code != kafka.ErrNone {
			y.t.Errorf("the group stands at %d (%v), want 20 at most", at, code)
		}
		if got := y.joinConsumer("next").fetch(100); got != fmt.Sprintf("%d-39x1", min(at, 20)) {
			y.t.Errorf("the next worker gets %q, want all from %d on", got, min(at, 20))
		}
		q := kmsg.NewPtrOffsetForLeaderEpochRequest()
		q.Version, q.Topics = 4, []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "jobs",
			Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: 2}}}}
		toLeader := y.stranger(y.boxes[2])
		defer toLeader.close()
		if p := ask[*kmsg.OffsetForLeaderEpochResponse](toLeader, q).Topics[0].Partitions[0]; p.ErrorCode != 0 || p.EndOffset != at {
			y.t.Errorf("a client that validates its position is told %+v", p)
		}
	})
}

// swap deletes the topics "jobs" and "v1", and undeletes "v1" under the name "jobs".
func (y shareRig) swap() {
	y.t.Helper()
	must := gapRig{flock: y.flock}.must
	topics, err := y.adm.ListTopics(y.t.Context(), "v1")
	must(err)
	_, err = y.adm.DeleteTopics(y.t.Context(), "v1", "jobs")
	must(err)
	conn := &ops.Conn{Client: y.admin, Clock: y.world.Clock}
	answer, err := ops.Undeletion{ID: kafka.UUID(topics["v1"].ID).String(), Name: "jobs"}.Send(y.t.Context(), conn)
	must(err)
	wantRefusal(y.t, "the undelete", kafka.ErrorCode(answer.ErrorCode), kafka.ErrNone)
}

func TestSkips_ATopicComesBackUnderTheNameOfAnother(t *testing.T) {
	for _, isSwept := range []bool{false, true} {
		withShareRig(t, 1, []string{"offsets.retention.check.interval.ms", "60000"}, func(y shareRig) {
			y.createOn(y.admin, "v1", 1, "1", 1)
			l, gaps := y.lineToGroups(), gapRig{y.flock, y.admin, y.adm}
			member := l.joinSubscribed("member", "jobs")
			for topic, at := range map[string]int64{"v1": 2, "jobs": 21} {
				for _, q := range []*kmsg.OffsetCommitRequest{commitAsMember("member", topic, at, member),
					commitAt(8, "alone", topic, at), commitAt(8, "restarted", topic, at)} {
					q.Topics[0].Partitions[0].LeaderEpoch = 0
					wantRefusal(y.t, "a commit", l.commit(q), kafka.ErrNone)
				}
			}
			y.swap()
			l.wantFetchedOffset("restarted", 2)
			if isSwept {
				<-time.After(90 * time.Second)
			}
			kept := commitAsMember("member", "jobs", 31, member)
			kept.Topics[0].Partitions[0].LeaderEpoch = 1 // the consumer's leader epoch validation found no truncation
			if code := l.commit(kept); isSwept {
				gaps.wantMissed("member", "offsets-reused 2 to 30, skipped 2 to 30")
			} else {
				wantRefusal(y.t, "a position that was kept", code, kafka.ErrUnknownMemberID)
				member = l.joinSubscribed("member", "jobs")
				l.wantFetchedOffset("member", 2)
				wantRefusal(y.t, "a commit", l.commit(commitAsMember("member", "jobs", 31, member)), kafka.ErrNone)
				gaps.wantMissed("member", "")
			}
			for group, want := range map[string]string{"alone": "offsets-reused 2 to 30, skipped 2 to 30", "restarted": ""} {
				wantRefusal(y.t, "a commit", l.commit(commitAt(8, group, "jobs", 31)), kafka.ErrNone)
				wantRefusal(y.t, "a commit", l.commit(commitAt(8, group, "jobs", 40)), kafka.ErrNone)
				gaps.wantMissed(group, want)
			}
		})
	}
}

func TestSkips_NeitherALookAtTheOffsetNorASeekHidesAKeptPosition(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		l, gaps := y.lineToGroups(), gapRig{y.flock, y.admin, y.adm}
		member := l.joinSubscribed("member", "jobs")
		for _, q := range []*kmsg.OffsetCommitRequest{commitAsMember("member", "jobs", 10, member),
			commitAt(8, "running", "jobs", 10), commitAt(8, "restarted", "jobs", 10)} {
			wantRefusal(y.t, "a commit", l.commit(q), kafka.ErrNone)
		}
		_, err := y.adm.DeleteTopic(y.t.Context(), "jobs")
		gaps.must(err)
		<-time.After(2 * time.Second)
		y.createOn(y.admin, "jobs", 1, "1", 1)
		y.fill(30)
		l.wantFetchedOffset("member", 0)
		wantRefusal(y.t, "a position that was kept", l.commit(commitAsMember("member", "jobs", 30, member)), kafka.ErrUnknownMemberID)
		tool := y.lineToGroups()
		for _, group := range []string{"running", "restarted"} {
			wantRefusal(y.t, "a seek", tool.commit(commitAt(8, group, "jobs", 0)), kafka.ErrNone)
		}
		l.wantFetchedOffset("restarted", 0)
		for group, want := range map[string]string{"running": "offsets-reused 0 to 19, skipped 0 to 19", "restarted": ""} {
			wantRefusal(y.t, "a commit", l.commit(commitAt(8, group, "jobs", 20)), kafka.ErrNone)
			wantRefusal(y.t, "a commit", l.commit(commitAt(8, group, "jobs", 30)), kafka.ErrNone)
			gaps.wantMissed(group, want)
		}
	})
}

func TestSkips_AnOffsetExpiresOnlyWithItsGap(t *testing.T) {
	withShareRig(t, 3, []string{"offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "5000"}, func(y shareRig) {
		l, gaps := y.lineToGroups(), gapRig{y.flock, y.admin, y.adm}
		leader := y.boxes[y.flock.coordinator(y.admin, "g").id%3]
		y.createOn(y.admin, "a", 1, "1", int32(leader.id))
		y.produce(y.admin, "a", 0, 0, 20)
		wantRefusal(y.t, "a commit", l.commit(commitAt(8, "g", "a", 10)), kafka.ErrNone)
		gaps.must(leader.stop())
		<-time.After(3 * time.Minute)
		l.wantOffset("g", "a", 10)
		gaps.must(leader.start(y.t.Context()))
		<-time.After(30 * time.Second)
		y.lineToGroups().wantOffset("g", "a", -1)
		gaps.wantMissed("g", "offsets-expired 10 to 19")
	})
}

// withLostSegment runs `test` with three segments of three records in "jobs". `lose` deletes the segment with the
// given base offset, and records its offsets as lost.
func withLostSegment(t *testing.T, test func(y shareRig, lose func(base int))) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setTopic("jobs", "segment.bytes", "1048576")
		plain := y.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer plain.Close()
		for range 9 {
			gapRig{flock: y.flock}.must(produceOne(plain, "jobs", strings.Repeat(" ", 300<<10)))
		}
		test(y, func(base int) {
			must, b := gapRig{flock: y.flock}.must, y.boxes[0]
			must(b.stop())
			must(b.ground.Disk.Remove(path.Join(dataDir, "jobs-0", fmt.Sprintf("%020d.log", base))))
			must(b.start(y.t.Context()))
			<-time.After(5 * time.Second)
			c := y.client()
			defer c.Close()
			if text := goOnWith(y.t, c, "jobs", 1, "the file is gone", true); !strings.HasPrefix(text, "0 offsets") {
				y.t.Fatalf("it does not go on: %s", text)
			}
			<-time.After(5 * time.Second)
		})
	})
}

func TestSkips_TheOldestRecordsAreGivenUp(t *testing.T) {
	withLostSegment(t, func(y shareRig, lose func(int)) {
		wantRefusal(y.t, "a commit", y.lineToGroups().commit(commitAt(8, "g", "jobs", 1)), kafka.ErrNone)
		lose(0)
		l := y.lineToGroups()
		l.wantOffset("g", "jobs", 3)
		wantRefusal(y.t, "the commit of a consumer that has jumped", l.commit(commitAt(8, "g", "jobs", 9)), kafka.ErrNone)
		gapRig{y.flock, y.admin, y.adm}.wantMissed("g", "records-given-up 1 to 2, skipped 3 to 8")
	})
}

func TestSkips_RecordsBetweenOthersAreGivenUp(t *testing.T) {
	withLostSegment(t, func(y shareRig, lose func(int)) {
		wantRefusal(y.t, "a commit", y.lineToGroups().commit(commitAt(8, "g", "jobs", 1)), kafka.ErrNone)
		lose(3)
		l := y.lineToGroups()
		l.wantOffset("g", "jobs", 1)
		wantRefusal(y.t, "a commit", l.commit(commitAt(8, "g", "jobs", 9)), kafka.ErrNone)
		gapRig{y.flock, y.admin, y.adm}.wantMissed("g", "records-given-up 3 to 5")
		h := y.joinConsumer("worker")
		for range 9 {
			if y.figures(0).InFlight < 6 {
				h.fetch(100)
			}
		}
		y.wantFigures("start 0, in flight 6, expired 3")
	})
}
