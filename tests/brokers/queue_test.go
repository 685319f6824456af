package brokers_test

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func TestQueue_AConfirmedAcceptanceOutlivesAPowerCutOfAll(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.fill(10)
		a, b := y.joinConsumer("a"), y.joinConsumer("b")
		a.gets(4, "0-3x1")
		b.gets(4, "4-7x1")
		b.acks(sharepartition.Accept, 3, 4, kafka.ErrInvalidRecordState)
		a.acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		y.wantFigures("start 0, waiting 3, in flight 7")
		b.accepts(4, 6)
		for i, box := range y.boxes {
			box.powerCut(uint64(i))
		}
		y.startAll()
		y.wantFigures("start 0, waiting 7, accepted 3")
		a.connect()
		// The brokers do not lose power at the same instant. The consumer's connection may end before the last
		// broker fails, which uses up a delivery attempt.
		if got := a.fetch(100); !regexp.MustCompile(`^(0-0x2 1-3x1|0-3x2) (7-9x1|7-7x2 8-9x1)$`).MatchString(got) {
			y.t.Errorf("a gets %q", got)
		}
	})
}

func TestQueue_LocksOutliveTheCoordinatorButNotTheLeader(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.fill(6)
		a := y.joinConsumer("a")
		a.gets(4, "0-3x1")
		for _, replicas := range [][]int32{{2, 3}, {3, 1}} {
			y.move(y.adm, kafka.OffsetsTopic, replicas...)
			<-time.After(3 * time.Second)
		}
		a.accepts(0, 1)
		y.move(y.adm, "jobs", 2, 3)
		<-time.After(3 * time.Second)
		a.acks(sharepartition.Accept, 2, 3, kafka.ErrNotLeaderOrFollower)
		a.connect()
		a.gets(10, "2-5x1")
	})
}

func TestQueue_ALockEndsUnlessItIsRenewed(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.fill(2)
		a, b := y.joinConsumer("a"), y.joinConsumer("b")
		a.gets(2, "0-1x1")
		<-time.After(20 * time.Second)
		a.acks(sharepartition.Renew, 1, 1, kafka.ErrNone)
		b.gets(2, "")
		<-time.After(7 * time.Second)
		b.gets(2, "0-0x2") // the lock expires while this fetch waits
		a.acks(sharepartition.Accept, 0, 1, kafka.ErrInvalidRecordState)
		a.accepts(1, 1)
	})
}

func TestQueue_ARecordThatCrashesItsWorkerGoesAlone(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.createDLQ(2, 3)
		y.setGroup(config.DeadLetterTopicKey, "dlq.work")
		y.fill(8)
		a := y.joinConsumer("a")
		for _, want := range []string{"0-7x1", "0-7x2", "0-3x3"} {
			a.gets(500, want)
			a.crash()
		}
		a.gets(500, "0-0x4")
		a.gets(500, "") // no other record is delivered together with it
		a.accepts(0, 0)
		for _, want := range []string{"1-1x4", "1-1x5"} {
			a.gets(500, want)
			a.crash()
		}
		y.wantFigures("start 2, waiting 6, accepted 1, letters 1")
		letter := y.readAll("dlq.work", 0, 1)[0]
		got := string(letter.Key) + " " + string(letter.Value)
		for _, h := range letter.Headers {
			got += fmt.Sprintf(", %s=%s", strings.TrimPrefix(h.Key, "__dlq.errors."), h.Value)
		}
		want := "k1 1, trace=t, topic=jobs, partition=0, offset=1, group=work, delivery.count=5, " +
			"message=Offset delivery count exceeded the threshold., topic.id=" + kafka.TopicID(a.topic).String() +
			fmt.Sprint(", timestamp=", y.readAll("jobs", 0, 2)[1].Timestamp.UnixMilli())
		if got != want {
			y.t.Errorf("the dead letter is %q", got)
		}
	})
}

func TestQueue_ARejectWaitsForItsDeadLetter(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setGroup(config.DeadLetterTopicKey, "dlq.work")
		y.fill(3)
		a := y.joinConsumer("a")
		a.gets(3, "0-2x1")
		a.acks(sharepartition.Reject, 0, 0, kafka.ErrRequestTimedOut)
		a.accepts(1, 1)
		wantWhy := func(why string) {
			y.wantFigures("start 0, in flight 1, archiving 1, accepted 1")
			if f := y.figures(0); wire.QueueProblem(f.Trouble) != wire.DeadLettersRefused || !strings.Contains(f.Why, why) {
				y.t.Fatalf("the trouble is %d, %q; want %q", f.Trouble, f.Why, why)
			}
		}
		wantWhy("does not exist")
		y.createOn(y.admin, "dlq.work", 1, "1", 1)
		y.setTopic("dlq.work", "cleanup.policy", "compact")
		wantWhy(config.DeadLettersKey)
		y.setTopic("dlq.work", config.DeadLettersKey, "true")
		wantWhy("compacted")
		y.setTopic("dlq.work", "cleanup.policy", "delete")
		y.wantFigures("start 2, in flight 1, accepted 1, letters 1")
		a.acks(sharepartition.Reject, 2, 2, kafka.ErrNone)
		y.boxes[0].powerCut(1)
		y.startAll()
		wantValues(y.t, y.readAll("dlq.work", 0, 2), []string{"0", "2"})
		y.wantFigures("start 3, accepted 1, letters 2")
	})
}

func TestQueue_SlowDisksRepeatNoLetter(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.createDLQ(2, 3)
		y.setGroup(config.DeadLetterTopicKey, "dlq.work")
		y.fill(3)
		a := y.joinConsumer("a")
		a.gets(3, "0-2x1")
		for _, b := range y.boxes {
			b.ground.Disk.SetLatency(y.world.Clock, flushesTake(400*time.Millisecond))
		}
		a.acks(sharepartition.Reject, 0, 2, kafka.ErrNone)
		if _, high := y.ends("dlq.work"); high != 3 {
			y.t.Errorf("three rejects have left %d letters", high)
		}
	})
}

func TestQueue_WithoutADeadLetterTopicARejectIsCountedAndLogged(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.fill(5)
		a := y.joinConsumer("a")
		a.gets(5, "0-4x1")
		a.acks(sharepartition.Reject, 1, 3, kafka.ErrNone)
		y.wantFigures("start 0, in flight 2, given up 3")
		if said := y.boxes[0].said.String(); !strings.Contains(said, "offsets=1-3") {
			y.t.Errorf("the log has no line about them:\n%s", said)
		}
	})
}

func TestQueue_AResetReachesALeaderWithNothingToDeliver(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.fill(4)
		a := y.joinConsumer("a")
		a.gets(4, "0-3x1")
		a.accepts(0, 3)
		if code := y.seek(1); code != kafka.ErrNonEmptyGroup {
			y.t.Fatalf("a reset with a member: %v", code)
		}
		a.heartbeat(-1) // leaves the group, but the share session keeps the share-partition loaded
		if code := y.seek(1); code != kafka.ErrNone {
			y.t.Fatal(code)
		}
		y.wantFigures("start 1, waiting 3, accepted 4")
		y.joinConsumer("b").gets(4, "1-3x1")
	})
}

func TestQueue_LatestIsDecidedOnceAndNewPartitionsAreReadWhole(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setGroup("share.auto.offset.reset", "latest")
		y.fill(3)
		a := y.joinConsumer("a")
		a.gets(10, "")
		y.fill(2)
		a.gets(10, "3-4x1")
		y.boxes[0].powerCut(1)
		y.startAll()
		y.addPartition(2)
		b := y.joinConsumer("b")
		b.gets(10, "3-4x1")
		b.partition = 1
		b.gets(10, "0-1x1")
	})
}

func TestQueue_AResetBeyondTheEndSkipsNoLaterJob(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.fill(5)
		if code := y.seek(20); code != kafka.ErrNone {
			y.t.Fatal(code)
		}
		y.fill(5)
		y.joinConsumer("a").gets(10, "5-9x1")
	})
}

func TestQueue_BeginsWithoutAFetch(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.setGroup("share.auto.offset.reset", "latest")
		y.fill(3)
		y.joinConsumer("a").heartbeat(-1)
		<-time.After(200 * time.Millisecond)
		y.fill(2)
		y.wantFigures("start 3, waiting 2")
		y.addPartition(4)
		if f := y.figures(1); f.Waiting != 4 {
			y.t.Errorf("a new partition has %+v", f)
		}
	})
}

func TestQueue_ByDurationBeginsAtThatAge(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setGroup("share.auto.offset.reset", "by_duration:PT30S")
		y.fill(3)
		<-time.After(time.Minute)
		y.fill(2)
		y.joinConsumer("a").gets(10, "3-4x1")
	})
}

func TestQueue_MarkersAndAbortedRecordsAreFinishedUnseen(t *testing.T) {
	for level, want := range map[string]string{"read_committed": "0-0x1 4-4x1", "read_uncommitted": "0-0x1 2-2x1 4-4x1 6-6x1"} {
		withShareRig(t, 1, nil, func(y shareRig) {
			y.setGroup("share.isolation.level", level)
			p := y.producer("shop")
			p.commit("a", "jobs")
			p.open("b", "jobs")
			p.mustEnd(kgo.TryAbort)
			p.commit("c", "jobs")
			p.open("d", "jobs")
			a := y.joinConsumer("a")
			a.gets(10, want)
			if level == "read_committed" {
				a.accepts(0, 0)
				a.accepts(4, 4)
				p.mustEnd(kgo.TryAbort)
				a.gets(10, "")
				y.wantFigures("start 8, accepted 2")
			}
		})
	}
}

func (y shareRig) trim(before int64) error {
	var offsets kadm.Offsets
	offsets.AddOffset("jobs", 0, before, -1)
	got, err := y.adm.DeleteRecords(y.t.Context(), offsets)
	if err != nil {
		return err
	}
	return got.Error()
}

func TestQueue_WhatIsDeletedUnfinishedCountsAsExpired(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.fill(10)
		a := y.joinConsumer("a")
		a.gets(4, "0-3x1")
		a.acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		if err := y.trim(6); err != nil {
			y.t.Fatal(err)
		}
		y.wantFigures("start 1, waiting 4, in flight 3, expired 3")
		a.accepts(1, 2)
		a.close()
		y.wantFigures("start 6, waiting 4, accepted 2, expired 4")
		if err := y.trim(9); err != nil { // while the share-partition is not loaded
			y.t.Fatal(err)
		}
		y.wantFigures("start 9, waiting 1, accepted 2, expired 7")
		a.heartbeat(-1)
		if code := y.seek(0); code != kafka.ErrNone {
			y.t.Fatal(code)
		}
		y.wantFigures("start 9, waiting 1, accepted 2, expired 7")
	})
}

func TestQueue_RetentionWaitsForANamedGroup(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setGroup("share.auto.offset.reset", "latest")
		y.setTopic("jobs", config.GroupsKey, "work")
		y.setTopic("jobs", "retention.ms", "1000")
		for range 3 {
			y.fill(5)
			<-time.After(3 * time.Second)
		}
		a := y.joinConsumer("a")
		a.gets(15, "0-14x1")
		a.accepts(0, 6)
		a.accepts(8, 14)
		<-time.After(5 * time.Second)
		starts, err := y.adm.ListStartOffsets(y.t.Context(), "jobs")
		if got, _ := starts.Lookup("jobs", 0); err != nil || got.Offset != 5 || y.trim(8) == nil {
			y.t.Fatalf("with 7 unfinished the log starts at %d, or can be trimmed: %v", got.Offset, err)
		}
	})
}

func TestQueue_AnOutageUsesUpNoAttempt(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.fill(4)
		a := y.joinConsumer("a")
		a.gets(2, "0-1x1")
		y.boxes[0].leaveFree(8)
		<-time.After(2 * time.Second)
		a.acks(sharepartition.Accept, 0, 0, kafka.ErrRequestTimedOut)
		a.gets(2, "")
		<-time.After(40 * time.Second)
		if f := y.figures(0); wire.QueueProblem(f.Trouble) != wire.StateUnavailable {
			y.t.Errorf("%+v", f)
		}
		y.boxes[0].ground.Disk.SetCapacity(4 << 30)
		<-time.After(5 * time.Second)
		a.gets(5, "1-3x1")
	})
}

func TestQueue_AStopOfTheBrokerUsesUpNoAttempt(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.fill(2)
		a := y.joinConsumer("a")
		a.gets(2, "0-1x1")
		y.stopAll()
		y.startAll()
		a.connect()
		a.gets(2, "0-1x1")
	})
}

func TestQueue_OneWorkerCannotHoldAll(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setGroup("share.partition.max.record.locks", "100")
		a, b := y.joinConsumer("a"), y.joinConsumer("b")
		b.gets(1, "")
		y.fill(1000)
		a.gets(500, "0-49x1")
		a.gets(500, "")
		for first := int64(50); first < 300; first += 50 { // far more than 100 offsets past the start offset
			b.gets(500, fmt.Sprintf("%d-%dx1", first, first+49))
			b.accepts(first, first+49)
		}
	})
}

func TestQueue_AMutedWorkerKeepsItsLocks(t *testing.T) {
	withShareRig(t, 1, []string{"group.share.min.record.lock.duration.ms", "1000"}, func(y shareRig) {
		y.setGroup("share.record.lock.duration.ms", "1000")
		y.fill(500)
		quota := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("line")}},
			Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 200}}}
		if _, err := y.adm.AlterClientQuotas(y.t.Context(), []kadm.AlterClientQuotaEntry{quota}); err != nil {
			y.t.Fatal(err)
		}
		a := y.joinConsumer("a")
		a.gets(500, "0-499x1")
		began := time.Now()
		if a.accepts(0, 499); time.Since(began) < 2*time.Second {
			y.t.Errorf("it was muted for only %v", time.Since(began))
		}
	})
}

func TestQueue_StateFollowsItsTopic(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.fill(4)
		a := y.joinConsumer("a")
		a.gets(3, "0-2x1")
		a.accepts(0, 0)
		if _, err := y.adm.DeleteTopic(y.t.Context(), "jobs"); err != nil {
			y.t.Fatal(err)
		}
		a.gets(3, kafka.ErrUnknownTopicID.Error())
		undelete := &kmsg.CreateTopicsRequest{TimeoutMillis: 10_000,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "jobs", NumPartitions: -1, ReplicationFactor: -1}}}
		undelete.Topics[0].UnknownTags.Set(wire.UndeleteTag, a.topic[:])
		if r := request[*kmsg.CreateTopicsResponse](y.t, y.admin, undelete).Topics[0]; r.ErrorCode != 0 {
			y.t.Fatalf("undelete: %+v", r)
		}
		a.gets(5, "1-3x1")
	})
}

// Twenty franz-go share consumers wait for records that arrive one by one, so each record must wake a consumer.
func TestQueue_RealWorkersGetEveryJobOnce(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		ctx, cancel := context.WithCancel(y.t.Context())
		done := make(chan int)
		for range 20 {
			c := y.client(kgo.ShareGroup("work"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(20*time.Second))
			defer c.Close()
			go func() {
				for ctx.Err() == nil {
					c.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
						r.Ack(kgo.AckAccept)
						n, _ := strconv.Atoi(string(r.Value))
						done <- n
					})
				}
			}()
		}
		defer cancel()
		<-time.After(5 * time.Second)
		var got, want []int
		for i := range 60 {
			y.produce(y.admin, "jobs", 0, i, i+1)
			select {
			case n := <-done:
				got, want = append(got, n), append(want, i)
			case <-time.After(100 * time.Millisecond):
				y.t.Fatalf("job %d has woken nobody", i)
			}
		}
		if !slices.Equal(got, want) {
			y.t.Errorf("the workers got %v", got)
		}
		y.within(time.Minute, "all is accepted", func() bool { return y.figures(0).Accepted == 60 })
	})
}

func TestQueue_DamagedRecordsWaitForTheirRepair(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.setTopic("jobs", "segment.ms", "1000")
		y.fill(50)
		<-time.After(2 * time.Second)
		y.fill(1)
		<-time.After(checkpointed)
		a := y.joinConsumer("a")
		a.gets(1, "0-0x1") // the log treats this batch as verified from here on
		if err := y.boxes[0].ground.Disk.FlipBit(path.Join(dataDir, "jobs-0", fmt.Sprintf("%020d.log", 0)), 100); err != nil {
			y.t.Fatal(err)
		}
		a.gets(49, kafka.ErrKafkaStorageError.Error())
		<-time.After(20 * time.Second)
		a.connect()
		a.gets(50, "0-0x2 1-49x1")
	})
}

func TestQueue_WhatCompactionRemovesIsFinishedUnseen(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setTopic("jobs", "segment.ms", "1000")
		y.fill(6)
		a := y.joinConsumer("a")
		a.gets(3, "0-2x1")
		a.acks(sharepartition.Release, 0, 2, kafka.ErrNone)
		for _, key := range []string{"k1", "k4", "end"} {
			<-time.After(2 * time.Second)
			newer := &kgo.Record{Topic: "jobs", Key: []byte(key), Value: []byte("new")}
			if err := y.admin.ProduceSync(y.t.Context(), newer).FirstErr(); err != nil {
				y.t.Fatal(err)
			}
		}
		y.setTopic("jobs", "cleanup.policy", "compact")
		<-time.After(2 * time.Minute)
		a.gets(20, "0-0x2 2-2x2 3-3x1 5-8x1")
		y.wantFigures("start 0, in flight 7")
	})
}
