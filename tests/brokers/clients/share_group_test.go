package clients_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

func TestQueue_AConfirmedAcceptanceOutlivesAPowerCutOfAll(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.Fill(10)
		a, b := y.JoinConsumer("a"), y.JoinConsumer("b")
		a.Gets(4, "0-3x1")
		b.Gets(4, "4-7x1")
		b.Acks(sharepartition.Accept, 3, 4, kafka.ErrInvalidRecordState)
		a.Acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		y.WantFigures("start 0, waiting 3, in flight 7")
		b.Accepts(4, 6)
		for i, box := range y.Brokers {
			box.PowerCut(uint64(i))
		}
		y.StartAll()
		y.WantFigures("start 0, waiting 7, accepted 3")
		a.Connect()
		// The brokers do not lose power at the same instant. The consumer's connection may end before the last
		// broker fails, which uses up a delivery attempt.
		if got := a.Fetch(100); !regexp.MustCompile(`^(0-0x2 1-3x1|0-3x2) (7-9x1|7-7x2 8-9x1)$`).MatchString(got) {
			y.T.Errorf("a gets %q", got)
		}
	})
}

func TestQueue_LocksOutliveTheCoordinatorButNotTheLeader(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.Fill(6)
		a := y.JoinConsumer("a")
		a.Gets(4, "0-3x1")
		for _, replicas := range [][]int32{{2, 3}, {3, 1}} {
			y.Reassign(y.Kadm, kafka.OffsetsTopic, replicas...)
			<-time.After(3 * time.Second)
		}
		a.Accepts(0, 1)
		y.Reassign(y.Kadm, "jobs", 2, 3)
		<-time.After(3 * time.Second)
		a.Acks(sharepartition.Accept, 2, 3, kafka.ErrNotLeaderOrFollower)
		a.Connect()
		a.Gets(10, "2-5x1")
	})
}

func TestQueue_ALockEndsUnlessItIsRenewed(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(2)
		a, b := y.JoinConsumer("a"), y.JoinConsumer("b")
		a.Gets(2, "0-1x1")
		<-time.After(20 * time.Second)
		a.Acks(sharepartition.Renew, 1, 1, kafka.ErrNone)
		b.Gets(2, "")
		<-time.After(7 * time.Second)
		b.Gets(2, "0-0x2") // the lock expires while this fetch waits
		a.Acks(sharepartition.Accept, 0, 1, kafka.ErrInvalidRecordState)
		a.Accepts(1, 1)
	})
}

func TestQueue_ARecordThatCrashesItsWorkerGoesAlone(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.CreateDLQ(2, 3)
		y.SetGroup(config.DeadLetterTopicKey, "dlq.work")
		y.Fill(8)
		a := y.JoinConsumer("a")
		for _, want := range []string{"0-7x1", "0-7x2", "0-3x3"} {
			a.Gets(500, want)
			crash(a)
		}
		a.Gets(500, "0-0x4")
		a.Gets(500, "") // no other record is delivered together with it
		a.Accepts(0, 0)
		for _, want := range []string{"1-1x4", "1-1x5"} {
			a.Gets(500, want)
			crash(a)
		}
		y.WantFigures("start 2, waiting 6, accepted 1, letters 1")
		letter := y.ReadAll("dlq.work", 0, 1)[0]
		got := string(letter.Key) + " " + string(letter.Value)
		for _, h := range letter.Headers {
			got += fmt.Sprintf(", %s=%s", strings.TrimPrefix(h.Key, "__dlq.errors."), h.Value)
		}
		want := "k1 1, trace=t, topic=jobs, partition=0, offset=1, group=work, delivery.count=5, " +
			"message=Offset delivery count exceeded the threshold., topic.id=" + kafka.TopicID(a.Topic).String() +
			fmt.Sprint(", timestamp=", y.ReadAll("jobs", 0, 2)[1].Timestamp.UnixMilli())
		if got != want {
			y.T.Errorf("the dead letter is %q", got)
		}
	})
}

func TestQueue_ARejectWaitsForItsDeadLetter(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetGroup(config.DeadLetterTopicKey, "dlq.work")
		y.Fill(3)
		a := y.JoinConsumer("a")
		a.Gets(3, "0-2x1")
		a.Acks(sharepartition.Reject, 0, 0, kafka.ErrRequestTimedOut)
		a.Accepts(1, 1)
		wantWhy := func(why string) {
			y.WantFigures("start 0, in flight 1, archiving 1, accepted 1")
			if f := y.Figures(0); wire.QueueProblem(f.Trouble) != wire.DeadLettersRefused || !strings.Contains(f.Why, why) {
				y.T.Fatalf("the trouble is %d, %q; want %q", f.Trouble, f.Why, why)
			}
		}
		wantWhy("does not exist")
		y.CreateOn(y.Admin, "dlq.work", 1, "1", 1)
		y.SetTopic("dlq.work", "cleanup.policy", "compact")
		wantWhy(config.DeadLettersKey)
		y.SetTopic("dlq.work", config.DeadLettersKey, "true")
		wantWhy("compacted")
		y.SetTopic("dlq.work", "cleanup.policy", "delete")
		y.WantFigures("start 2, in flight 1, accepted 1, letters 1")
		a.Acks(sharepartition.Reject, 2, 2, kafka.ErrNone)
		y.Brokers[0].PowerCut(1)
		y.StartAll()
		brokertest.WantValues(y.T, y.ReadAll("dlq.work", 0, 2), []string{"0", "2"})
		y.WantFigures("start 3, accepted 1, letters 2")
	})
}

func TestQueue_SlowDisksRepeatNoLetter(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.CreateDLQ(2, 3)
		y.SetGroup(config.DeadLetterTopicKey, "dlq.work")
		y.Fill(3)
		a := y.JoinConsumer("a")
		a.Gets(3, "0-2x1")
		for _, b := range y.Brokers {
			b.Env.Disk.SetLatency(y.World.Clock, flushesTake(400*time.Millisecond))
		}
		a.Acks(sharepartition.Reject, 0, 2, kafka.ErrNone)
		if _, high := y.Ends("dlq.work"); high != 3 {
			y.T.Errorf("three rejects have left %d letters", high)
		}
	})
}

func TestQueue_WithoutADeadLetterTopicARejectIsCountedAndLogged(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(5)
		a := y.JoinConsumer("a")
		a.Gets(5, "0-4x1")
		a.Acks(sharepartition.Reject, 1, 3, kafka.ErrNone)
		y.WantFigures("start 0, in flight 2, given up 3")
		if said := y.Brokers[0].Log.String(); !strings.Contains(said, "offsets=1-3") {
			y.T.Errorf("the log has no line about them:\n%s", said)
		}
	})
}

func TestQueue_AResetReachesALeaderWithNothingToDeliver(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.Fill(4)
		a := y.JoinConsumer("a")
		a.Gets(4, "0-3x1")
		a.Accepts(0, 3)
		if code := y.ResetStart(1); code != kafka.ErrNonEmptyGroup {
			y.T.Fatalf("a reset with a member: %v", code)
		}
		a.Heartbeat(-1) // leaves the group, but the share session keeps the share-partition loaded
		if code := y.ResetStart(1); code != kafka.ErrNone {
			y.T.Fatal(code)
		}
		y.WantFigures("start 1, waiting 3, accepted 4")
		y.JoinConsumer("b").Gets(4, "1-3x1")
	})
}

func TestQueue_LatestIsDecidedOnceAndNewPartitionsAreReadWhole(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetGroup("share.auto.offset.reset", "latest")
		y.Fill(3)
		a := y.JoinConsumer("a")
		a.Gets(10, "")
		y.Fill(2)
		a.Gets(10, "3-4x1")
		y.Brokers[0].PowerCut(1)
		y.StartAll()
		y.AddPartition(2)
		b := y.JoinConsumer("b")
		b.Gets(10, "3-4x1")
		b.Partition = 1
		b.Gets(10, "0-1x1")
	})
}

func TestQueue_AResetBeyondTheEndSkipsNoLaterJob(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.Fill(5)
		if code := y.ResetStart(20); code != kafka.ErrNone {
			y.T.Fatal(code)
		}
		y.Fill(5)
		y.JoinConsumer("a").Gets(10, "5-9x1")
	})
}

func TestQueue_BeginsWithoutAFetch(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.SetGroup("share.auto.offset.reset", "latest")
		y.Fill(3)
		y.JoinConsumer("a").Heartbeat(-1)
		<-time.After(200 * time.Millisecond)
		y.Fill(2)
		y.WantFigures("start 3, waiting 2")
		y.AddPartition(4)
		if f := y.Figures(1); f.Waiting != 4 {
			y.T.Errorf("a new partition has %+v", f)
		}
	})
}

func TestQueue_ByDurationBeginsAtThatAge(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetGroup("share.auto.offset.reset", "by_duration:PT30S")
		y.Fill(3)
		<-time.After(time.Minute)
		y.Fill(2)
		y.JoinConsumer("a").Gets(10, "3-4x1")
	})
}

func TestQueue_MarkersAndAbortedRecordsAreFinishedUnseen(t *testing.T) {
	for level, want := range map[string]string{"read_committed": "0-0x1 4-4x1", "read_uncommitted": "0-0x1 2-2x1 4-4x1 6-6x1"} {
		withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
			y.SetGroup("share.isolation.level", level)
			p := y.Producer("shop")
			p.Commit("a", "jobs")
			p.Open("b", "jobs")
			p.MustEnd(kgo.TryAbort)
			p.Commit("c", "jobs")
			p.Open("d", "jobs")
			a := y.JoinConsumer("a")
			a.Gets(10, want)
			if level == "read_committed" {
				a.Accepts(0, 0)
				a.Accepts(4, 4)
				p.MustEnd(kgo.TryAbort)
				a.Gets(10, "")
				y.WantFigures("start 8, accepted 2")
			}
		})
	}
}

func tryTrimJobs(y fixture.ShareCluster, before int64) error {
	var offsets kadm.Offsets
	offsets.AddOffset("jobs", 0, before, -1)
	got, err := y.Kadm.DeleteRecords(y.T.Context(), offsets)
	if err != nil {
		return err
	}
	return got.Error()
}

func TestQueue_WhatIsDeletedUnfinishedCountsAsExpired(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(10)
		a := y.JoinConsumer("a")
		a.Gets(4, "0-3x1")
		a.Acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		if err := tryTrimJobs(y, 6); err != nil {
			y.T.Fatal(err)
		}
		y.WantFigures("start 1, waiting 4, in flight 3, expired 3")
		a.Accepts(1, 2)
		a.Close()
		y.WantFigures("start 6, waiting 4, accepted 2, expired 4")
		if err := tryTrimJobs(y, 9); err != nil { // while the share-partition is not loaded
			y.T.Fatal(err)
		}
		y.WantFigures("start 9, waiting 1, accepted 2, expired 7")
		a.Heartbeat(-1)
		if code := y.ResetStart(0); code != kafka.ErrNone {
			y.T.Fatal(code)
		}
		y.WantFigures("start 9, waiting 1, accepted 2, expired 7")
	})
}

func TestQueue_RetentionWaitsForANamedGroup(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetGroup("share.auto.offset.reset", "latest")
		y.SetTopic("jobs", config.GroupsKey, "work")
		y.SetTopic("jobs", "retention.ms", "1000")
		for range 3 {
			y.Fill(5)
			<-time.After(3 * time.Second)
		}
		a := y.JoinConsumer("a")
		a.Gets(15, "0-14x1")
		a.Accepts(0, 6)
		a.Accepts(8, 14)
		<-time.After(5 * time.Second)
		starts, err := y.Kadm.ListStartOffsets(y.T.Context(), "jobs")
		if got, _ := starts.Lookup("jobs", 0); err != nil || got.Offset != 5 || tryTrimJobs(y, 8) == nil {
			y.T.Fatalf("with 7 unfinished the log starts at %d, or can be trimmed: %v", got.Offset, err)
		}
	})
}

func TestQueue_AnOutageUsesUpNoAttempt(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(4)
		a := y.JoinConsumer("a")
		a.Gets(2, "0-1x1")
		y.Brokers[0].LeaveFree(8)
		<-time.After(2 * time.Second)
		a.Acks(sharepartition.Accept, 0, 0, kafka.ErrRequestTimedOut)
		a.Gets(2, "")
		<-time.After(40 * time.Second)
		if f := y.Figures(0); wire.QueueProblem(f.Trouble) != wire.StateUnavailable {
			y.T.Errorf("%+v", f)
		}
		y.Brokers[0].Env.Disk.SetCapacity(4 << 30)
		<-time.After(5 * time.Second)
		a.Gets(5, "1-3x1")
	})
}

func TestQueue_AStopOfTheBrokerUsesUpNoAttempt(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(2)
		a := y.JoinConsumer("a")
		a.Gets(2, "0-1x1")
		y.StopAll()
		y.StartAll()
		a.Connect()
		a.Gets(2, "0-1x1")
	})
}

func TestQueue_OneWorkerCannotHoldAll(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetGroup("share.partition.max.record.locks", "100")
		a, b := y.JoinConsumer("a"), y.JoinConsumer("b")
		b.Gets(1, "")
		y.Fill(1000)
		a.Gets(500, "0-49x1")
		a.Gets(500, "")
		for first := int64(50); first < 300; first += 50 { // far more than 100 offsets past the start offset
			b.Gets(500, fmt.Sprintf("%d-%dx1", first, first+49))
			b.Accepts(first, first+49)
		}
	})
}

func TestQueue_AMutedWorkerKeepsItsLocks(t *testing.T) {
	withShareRig(t, 1, []string{"group.share.min.record.lock.duration.ms", "1000"}, func(y fixture.ShareCluster) {
		y.SetGroup("share.record.lock.duration.ms", "1000")
		y.Fill(500)
		quota := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("line")}},
			Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 200}}}
		if _, err := y.Kadm.AlterClientQuotas(y.T.Context(), []kadm.AlterClientQuotaEntry{quota}); err != nil {
			y.T.Fatal(err)
		}
		a := y.JoinConsumer("a")
		a.Gets(500, "0-499x1")
		began := time.Now()
		if a.Accepts(0, 499); time.Since(began) < 2*time.Second {
			y.T.Errorf("it was muted for only %v", time.Since(began))
		}
	})
}

func TestQueue_StateFollowsItsTopic(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(4)
		a := y.JoinConsumer("a")
		a.Gets(3, "0-2x1")
		a.Accepts(0, 0)
		if _, err := y.Kadm.DeleteTopic(y.T.Context(), "jobs"); err != nil {
			y.T.Fatal(err)
		}
		a.Gets(3, kafka.ErrUnknownTopicID.Error())
		undelete := &kmsg.CreateTopicsRequest{TimeoutMillis: 10_000,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "jobs", NumPartitions: -1, ReplicationFactor: -1}}}
		undelete.Topics[0].UnknownTags.Set(wire.UndeleteTag, a.Topic[:])
		if r := brokertest.Request[*kmsg.CreateTopicsResponse](y.T, y.Admin, undelete).Topics[0]; r.ErrorCode != 0 {
			y.T.Fatalf("undelete: %+v", r)
		}
		a.Gets(5, "1-3x1")
	})
}

// Twenty franz-go share consumers wait for records that arrive one by one, so each record must wake a consumer.
func TestQueue_RealWorkersGetEveryJobOnce(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		ctx, cancel := context.WithCancel(y.T.Context())
		done := make(chan int)
		for range 20 {
			c := y.Client(kgo.ShareGroup("work"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(20*time.Second))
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
			y.Produce(y.Admin, "jobs", 0, i, i+1)
			select {
			case n := <-done:
				got, want = append(got, n), append(want, i)
			case <-time.After(100 * time.Millisecond):
				y.T.Fatalf("job %d has woken nobody", i)
			}
		}
		if !slices.Equal(got, want) {
			y.T.Errorf("the workers got %v", got)
		}
		polling.Within(time.Minute).Until(y.T, "all is accepted", func() bool { return y.Figures(0).Accepted == 60 })
	})
}

func TestQueue_DamagedRecordsWaitForTheirRepair(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.SetTopic("jobs", "segment.ms", "1000")
		y.Fill(50)
		<-time.After(2 * time.Second)
		y.Fill(1)
		<-time.After(brokertest.Checkpointed)
		a := y.JoinConsumer("a")
		a.Gets(1, "0-0x1") // the log treats this batch as verified from here on
		if err := y.Brokers[0].Env.Disk.FlipBit(path.Join(brokertest.DataDir, "jobs-0", fmt.Sprintf("%020d.log", 0)), 100); err != nil {
			y.T.Fatal(err)
		}
		a.Gets(49, kafka.ErrKafkaStorageError.Error())
		<-time.After(20 * time.Second)
		a.Connect()
		a.Gets(50, "0-0x2 1-49x1")
	})
}

func TestQueue_WhatCompactionRemovesIsFinishedUnseen(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetTopic("jobs", "segment.ms", "1000")
		y.Fill(6)
		a := y.JoinConsumer("a")
		a.Gets(3, "0-2x1")
		a.Acks(sharepartition.Release, 0, 2, kafka.ErrNone)
		for _, key := range []string{"k1", "k4", "end"} {
			<-time.After(2 * time.Second)
			newer := &kgo.Record{Topic: "jobs", Key: []byte(key), Value: []byte("new")}
			if err := y.Admin.ProduceSync(y.T.Context(), newer).FirstErr(); err != nil {
				y.T.Fatal(err)
			}
		}
		y.SetTopic("jobs", "cleanup.policy", "compact")
		<-time.After(2 * time.Minute)
		a.Gets(20, "0-0x2 2-2x2 3-3x1 5-8x1")
		y.WantFigures("start 0, in flight 7")
	})
}
