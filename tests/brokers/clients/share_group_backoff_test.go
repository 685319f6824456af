package clients_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestPauses_GrowUpToTheirLimit(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetGroup(config.ShareBackoffKey, "10000")
		y.SetGroup(config.ShareBackoffMaxKey, "30000")
		y.Fill(1)
		a := y.JoinConsumer("a")
		a.Gets(1, "0-0x1")
		for i, pause := range []time.Duration{10 * time.Second, 20 * time.Second, 30 * time.Second, 30 * time.Second} {
			a.Acks(sharepartition.Release, 0, 0, kafka.ErrNone)
			if took := a.WaitsFor("0-0x" + string(rune('2'+i))); took < pause-100*time.Millisecond || took > pause+time.Second {
				y.T.Errorf("pause %d takes %v, want %v", i+1, took, pause)
			}
		}
	})
}

func TestPauses_OtherJobsGoOnUpToTheLimitOfLocks(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetGroup(config.ShareBackoffKey, "60000")
		y.SetGroup(config.ShareInFlightKey, "100")
		y.Fill(500)
		a := y.JoinConsumer("a")
		a.Gets(60, "0-59x1")
		a.Acks(sharepartition.Release, 0, 59, kafka.ErrNone)
		a.Gets(60, "60-99x1")
		a.Accepts(60, 99)
		a.Gets(60, "100-139x1")
		crash(a)
		a.Gets(60, "")
		y.SetGroup(config.ShareBackoffKey, "0") // an operator ends the backoff early
		a.Gets(60, "0-59x2")
	})
}

func TestPauses_NoneEndsEarlyOrNeverWhenLeadersAndWorkersChange(t *testing.T) {
	const pause = 5 * time.Minute
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.SetGroup(config.ShareBackoffKey, "300000")
		y.Fill(1)
		a := y.JoinConsumer("a")
		a.Gets(1, "0-0x1")
		began := time.Now()
		a.Acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		for _, replicas := range [][]int32{{2, 3}, {3, 1}} {
			<-time.After(time.Minute)
			y.Reassign(y.Kadm, "jobs", replicas...)
			<-time.After(3 * time.Second)
			a.Connect()
			a.Gets(1, "")
		}
		// each disconnect unloads the share-partition
		for got := ""; got == "" && time.Since(began) < 2*pause; got = a.Fetch(1) {
			crash(a)
		}
		if took := time.Since(began); took < pause || took > pause+75*time.Second {
			y.T.Errorf("the pause has taken %v", took)
		}
	})
}

// dualConsumer is a share consumer with sessions at the leaders of two partitions.
type dualConsumer struct{ here, there *fixture.ShareConsumer }

// withTwoLeaders runs `test` with partitions 0 and 1 of "jobs" led by different brokers, one record in partition 0,
// and a delivery limit of 2.
func withTwoLeaders(t *testing.T, test func(y fixture.ShareCluster, hire func(id string) dualConsumer)) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.SetGroup(config.ShareDeliveryLimitKey, "2")
		y.AddPartition(0)
		if y.Leader(y.Admin, "jobs", 0) == y.Leader(y.Admin, "jobs", 1) {
			y.T.Fatal("one broker leads both partitions")
		}
		y.Fill(1)
		test(y, func(id string) dualConsumer {
			w := dualConsumer{y.JoinConsumer(id), y.JoinConsumer(id)}
			w.there.Partition = 1
			w.there.Connect()
			return w
		})
	})
}

func (w dualConsumer) dies() {
	w.here.Close()
	w.there.Close()
	<-time.After(time.Second)
}

// closeSession ends the share session as franz-go does, releasing the records that the application has not seen.
func closeSession(h *fixture.ShareConsumer, first, last int64) {
	batches := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
		{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{sharepartition.Release}}}
	brokertest.RoundTrip[*kmsg.ShareAcknowledgeResponse](h.Conn, &kmsg.ShareAcknowledgeRequest{Version: 2, GroupID: new("work"),
		MemberID:          &h.ID,
		ShareSessionEpoch: -1, Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: h.Topic,
			Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{Partition: h.Partition, AcknowledgementBatches: batches}}}}})
}

func TestAttempts_ALastOneBesideAnotherJobIsNotUsedUp(t *testing.T) {
	for name, ends := range map[string]func(w dualConsumer){
		"the worker dies":   dualConsumer.dies,
		"it closes":         func(w dualConsumer) { closeSession(w.here, 0, 0) },
		"the locks run out": func(dualConsumer) { <-time.After(31 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			withTwoLeaders(t, func(y fixture.ShareCluster, hire func(string) dualConsumer) {
				y.Produce(y.Admin, "jobs", 1, 0, 1)
				w := hire("a")
				w.here.Gets(1, "0-0x1")
				w.here.Acks(sharepartition.Release, 0, 0, kafka.ErrNone)
				w.there.Gets(1, "0-0x1")
				w.here.Gets(1, "0-0x2")
				ends(w)
				y.WantFigures("start 0, waiting 1")
				hire("b").here.Gets(1, "0-0x2")
			})
		})
	}
}

func TestAttempts_ASuspectWaitsUntilItsWorkerHoldsNothingAnywhere(t *testing.T) {
	withTwoLeaders(t, func(y fixture.ShareCluster, hire func(string) dualConsumer) {
		w := hire("a")
		w.here.Gets(1, "0-0x1")
		w.dies()
		y.Produce(y.Admin, "jobs", 1, 0, 3)
		w = hire("b")
		w.there.Gets(1, "0-0x1")
		w.here.Gets(1, "")
		w.there.Accepts(0, 0)
		w.there.Gets(1, "")
		w.here.Gets(1, "0-0x2")
		<-time.After(20 * time.Second)
		w.there.Gets(1, "")
		other := hire("c")
		other.there.Gets(1, "1-1x1")
		w.dies()
		y.WantFigures("start 1, given up 1")
		hire("b").there.Gets(1, "2-2x1")
	})
}

func TestAttempts_AWorkerThatIsBusyForLongHoldsUpNoSuspect(t *testing.T) {
	withTwoLeaders(t, func(y fixture.ShareCluster, hire func(string) dualConsumer) {
		w := hire("a")
		w.here.Gets(1, "0-0x1")
		w.dies()
		y.Produce(y.Admin, "jobs", 1, 0, 2)
		busy, free := hire("b"), hire("c")
		busy.there.Gets(1, "0-0x1")
		busy.here.Gets(1, "")
		free.here.Gets(1, "0-0x2")
		free.here.Accepts(0, 0)
		busy.there.Gets(1, "1-1x1")
	})
}

func TestAttempts_AWorkerThatHangsInAnotherJobProvesNothing(t *testing.T) {
	withTwoLeaders(t, func(y fixture.ShareCluster, hire func(string) dualConsumer) {
		w := hire("a")
		w.here.Gets(1, "0-0x1")
		w.dies()
		y.Produce(y.Admin, "jobs", 1, 0, 1)
		w = hire("b")
		w.there.Gets(1, "0-0x1")
		w.here.WaitsFor("0-0x2") // the consumer keeps fetching meanwhile
		<-time.After(31 * time.Second)
		y.WantFigures("start 0, waiting 1")
	})
}

// getsUnbounded is like gets, but fetches in batch-optimized mode, in which `records` is not a strict limit.
func getsUnbounded(h *fixture.ShareConsumer, records int32, want string) {
	h.ShareCluster.T.Helper()
	q := h.FetchRequest(records)
	q.ShareAcquireMode = 0
	if got := fixture.Acquired(brokertest.RoundTrip[*kmsg.ShareFetchResponse](h.Conn, q)); got != want {
		h.ShareCluster.T.Fatalf("%s gets %q, want %q", h.ID, got, want)
	}
}

func TestPace_AQuickWorkerEarnsThreeTimesWhatItAsksFor(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(200)
		a := y.JoinConsumer("a")
		getsUnbounded(a, 5, "0-4x1")
		<-time.After(9 * time.Second)
		a.Accepts(0, 4)
		getsUnbounded(a, 5, "5-12x1")
		a.Accepts(5, 12)
		getsUnbounded(a, 5, "13-27x1")
	})
}

func TestPace_AWorkerWhoseLocksExpireGetsLess(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(200)
		a := y.JoinConsumer("a")
		a.Gets(10, "0-9x1")
		<-time.After(40 * time.Second)
		a.Acks(sharepartition.Accept, 0, 9, kafka.ErrInvalidRecordState)
		a.Gets(10, "0-4x2")
		a.Gets(10, "") // the consumer may not prefetch either
		<-time.After(18 * time.Second)
		a.Accepts(0, 4)
		a.Gets(10, "5-9x2")
		a.Accepts(5, 9)
		a.Gets(10, "10-19x1")
	})
}

func TestPace_AWorkerThatRenewsStarvesNoPartition(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(4)
		y.AddPartition(4)
		a := y.JoinConsumer("a")
		a.Partition = 1
		a.Gets(0, "")
		a.Partition = 0
		a.Gets(0, "")
		<-time.After(time.Second) // until both share-partitions are loaded
		var served [2]int
		for range 4 {
			q := a.FetchRequest(1)
			q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: 1})
			for _, p := range brokertest.RoundTrip[*kmsg.ShareFetchResponse](a.Conn, q).Topics[0].Partitions {
				served[p.Partition] += len(p.AcquiredRecords)
			}
			renewal := a.FetchRequest(0)
			renewal.IsRenewAck, renewal.MaxWaitMillis, renewal.MinBytes, renewal.MaxBytes = true, 0, 0, 0
			brokertest.RoundTrip[*kmsg.ShareFetchResponse](a.Conn, renewal)
		}
		if served != [2]int{2, 2} {
			y.T.Errorf("the partitions were served %v times", served)
		}
	})
}

func TestQueue_ALockMayLastAnHour(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.SetGroup(config.ShareLockKey, "3600000")
		y.Fill(1)
		a := y.JoinConsumer("a")
		a.Gets(1, "0-0x1")
		for range 12 {
			a.Gets(1, "")
			<-time.After(4 * time.Minute)
		}
		a.Accepts(0, 0)
	})
}

// A share consumer that has begun to close must not get a record that is suspected of crashing consumers. It first
// releases the record that made it fail, so it only appears to hold none.
func TestAttempts_AWorkerThatHasBegunToCloseGetsNoSuspect(t *testing.T) {
	withTwoLeaders(t, func(y fixture.ShareCluster, hire func(string) dualConsumer) {
		w := hire("a")
		w.here.Gets(1, "0-0x1")
		w.dies()
		y.Produce(y.Admin, "jobs", 1, 0, 1)
		w = hire("b")
		w.there.Gets(1, "0-0x1")
		closeSession(w.there, 0, 0)
		w.here.Gets(1, "")
	})
}

// A good record was in flight when its consumer crashed on a poison record. The good record must keep enough
// delivery attempts to survive an outage of the application's database.
func TestAttempts_ASuspectOutlastsAnOutage(t *testing.T) {
	for crashes, seconds := range []time.Duration{150, 150, 140, 120, 80} {
		withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
			y.SetGroup(config.ShareBackoffKey, "10000")
			y.Fill(1)
			a := y.JoinConsumer("a")
			for i := range crashes {
				a.WaitsFor(fmt.Sprint("0-0x", i+1))
				crash(a)
			}
			a.WaitsFor(fmt.Sprint("0-0x", crashes+1))
			began := time.Now()
			for got := "it"; time.Since(began) < seconds*time.Second || got == ""; got = a.Fetch(1) {
				if got != "" {
					a.Acks(sharepartition.Release, 0, 0, kafka.ErrNone)
				}
				if time.Since(began) > 5*time.Minute {
					y.T.Fatalf("after %d crashes the job has not outlasted the outage", crashes)
				}
			}
			a.Acks(sharepartition.Release, 0, 0, kafka.ErrNone) // the delivery limit still applies
			y.WantFigures("start 1, given up 1")
		})
	}
}
