package brokers_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
)

// waitsFor fetches until the share consumer gets records, checks them against `want`, and returns how long that
// took.
func (h *shareConsumer) waitsFor(want string) time.Duration {
	h.shareRig.t.Helper()
	began, got := time.Now(), ""
	for got == "" && time.Since(began) < time.Hour {
		got = h.fetch(100)
	}
	if got != want {
		h.shareRig.t.Fatalf("%s gets %q after %v, want %q", h.id, got, time.Since(began), want)
	}
	return time.Since(began)
}

func TestPauses_GrowUpToTheirLimit(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setGroup(config.ShareBackoffKey, "10000")
		y.setGroup(config.ShareBackoffMaxKey, "30000")
		y.fill(1)
		a := y.joinConsumer("a")
		a.gets(1, "0-0x1")
		for i, pause := range []time.Duration{10 * time.Second, 20 * time.Second, 30 * time.Second, 30 * time.Second} {
			a.acks(sharepartition.Release, 0, 0, kafka.ErrNone)
			if took := a.waitsFor("0-0x" + string(rune('2'+i))); took < pause-100*time.Millisecond || took > pause+time.Second {
				y.t.Errorf("pause %d takes %v, want %v", i+1, took, pause)
			}
		}
	})
}

func TestPauses_OtherJobsGoOnUpToTheLimitOfLocks(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setGroup(config.ShareBackoffKey, "60000")
		y.setGroup(config.ShareInFlightKey, "100")
		y.fill(500)
		a := y.joinConsumer("a")
		a.gets(60, "0-59x1")
		a.acks(sharepartition.Release, 0, 59, kafka.ErrNone)
		a.gets(60, "60-99x1")
		a.accepts(60, 99)
		a.gets(60, "100-139x1")
		a.crash()
		a.gets(60, "")
		y.setGroup(config.ShareBackoffKey, "0") // an operator ends the backoff early
		a.gets(60, "0-59x2")
	})
}

func TestPauses_NoneEndsEarlyOrNeverWhenLeadersAndWorkersChange(t *testing.T) {
	const pause = 5 * time.Minute
	withShareRig(t, 3, nil, func(y shareRig) {
		y.setGroup(config.ShareBackoffKey, "300000")
		y.fill(1)
		a := y.joinConsumer("a")
		a.gets(1, "0-0x1")
		began := time.Now()
		a.acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		for _, replicas := range [][]int32{{2, 3}, {3, 1}} {
			<-time.After(time.Minute)
			y.move(y.adm, "jobs", replicas...)
			<-time.After(3 * time.Second)
			a.connect()
			a.gets(1, "")
		}
		// each disconnect unloads the share-partition
		for got := ""; got == "" && time.Since(began) < 2*pause; got = a.fetch(1) {
			a.crash()
		}
		if took := time.Since(began); took < pause || took > pause+75*time.Second {
			y.t.Errorf("the pause has taken %v", took)
		}
	})
}

// dualConsumer is a share consumer with sessions at the leaders of two partitions.
type dualConsumer struct{ here, there *shareConsumer }

// withTwoLeaders runs `test` with partitions 0 and 1 of "jobs" led by different brokers, one record in partition 0,
// and a delivery limit of 2.
func withTwoLeaders(t *testing.T, test func(y shareRig, hire func(id string) dualConsumer)) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.setGroup(config.ShareDeliveryLimitKey, "2")
		y.addPartition(0)
		if y.leader(y.admin, "jobs", 0) == y.leader(y.admin, "jobs", 1) {
			y.t.Fatal("one broker leads both partitions")
		}
		y.fill(1)
		test(y, func(id string) dualConsumer {
			w := dualConsumer{y.joinConsumer(id), y.joinConsumer(id)}
			w.there.partition = 1
			w.there.connect()
			return w
		})
	})
}

func (w dualConsumer) dies() {
	w.here.close()
	w.there.close()
	<-time.After(time.Second)
}

// closeSession ends the share session as franz-go does, releasing the records that the application has not seen.
func (h *shareConsumer) closeSession(first, last int64) {
	batches := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
		{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{sharepartition.Release}}}
	ask[*kmsg.ShareAcknowledgeResponse](h.line, &kmsg.ShareAcknowledgeRequest{Version: 2, GroupID: new("work"), MemberID: &h.id,
		ShareSessionEpoch: -1, Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: h.topic,
			Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{Partition: h.partition, AcknowledgementBatches: batches}}}}})
}

func TestAttempts_ALastOneBesideAnotherJobIsNotUsedUp(t *testing.T) {
	for name, ends := range map[string]func(w dualConsumer){
		"the worker dies":   dualConsumer.dies,
		"it closes":         func(w dualConsumer) { w.here.closeSession(0, 0) },
		"the locks run out": func(dualConsumer) { <-time.After(31 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			withTwoLeaders(t, func(y shareRig, hire func(string) dualConsumer) {
				y.produce(y.admin, "jobs", 1, 0, 1)
				w := hire("a")
				w.here.gets(1, "0-0x1")
				w.here.acks(sharepartition.Release, 0, 0, kafka.ErrNone)
				w.there.gets(1, "0-0x1")
				w.here.gets(1, "0-0x2")
				ends(w)
				y.wantFigures("start 0, waiting 1")
				hire("b").here.gets(1, "0-0x2")
			})
		})
	}
}

func TestAttempts_ASuspectWaitsUntilItsWorkerHoldsNothingAnywhere(t *testing.T) {
	withTwoLeaders(t, func(y shareRig, hire func(string) dualConsumer) {
		w := hire("a")
		w.here.gets(1, "0-0x1")
		w.dies()
		y.produce(y.admin, "jobs", 1, 0, 3)
		w = hire("b")
		w.there.gets(1, "0-0x1")
		w.here.gets(1, "")
		w.there.accepts(0, 0)
		w.there.gets(1, "")
		w.here.gets(1, "0-0x2")
		<-time.After(20 * time.Second)
		w.there.gets(1, "")
		other := hire("c")
		other.there.gets(1, "1-1x1")
		w.dies()
		y.wantFigures("start 1, given up 1")
		hire("b").there.gets(1, "2-2x1")
	})
}

func TestAttempts_AWorkerThatIsBusyForLongHoldsUpNoSuspect(t *testing.T) {
	withTwoLeaders(t, func(y shareRig, hire func(string) dualConsumer) {
		w := hire("a")
		w.here.gets(1, "0-0x1")
		w.dies()
		y.produce(y.admin, "jobs", 1, 0, 2)
		busy, free := hire("b"), hire("c")
		busy.there.gets(1, "0-0x1")
		busy.here.gets(1, "")
		free.here.gets(1, "0-0x2")
		free.here.accepts(0, 0)
		busy.there.gets(1, "1-1x1")
	})
}

func TestAttempts_AWorkerThatHangsInAnotherJobProvesNothing(t *testing.T) {
	withTwoLeaders(t, func(y shareRig, hire func(string) dualConsumer) {
		w := hire("a")
		w.here.gets(1, "0-0x1")
		w.dies()
		y.produce(y.admin, "jobs", 1, 0, 1)
		w = hire("b")
		w.there.gets(1, "0-0x1")
		w.here.waitsFor("0-0x2") // the consumer keeps fetching meanwhile
		<-time.After(31 * time.Second)
		y.wantFigures("start 0, waiting 1")
	})
}

// During an upgrade, an older broker cannot report which records a share consumer holds there, and the stored state
// cannot mark a record as suspected of crashing consumers.
func TestAttempts_DuringAnUpgrade(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 3)
		old, must := f.boxes[2], gapRig{flock: f.flock}.must
		old.level = meta.LevelPauses - 1
		f.begin()
		y := shareRigOf(f)
		y.createOn(y.admin, "jobs", 1, "1", 1)
		y.setGroup(config.ShareResetKey, "earliest")
		y.setGroup(config.ShareDeliveryLimitKey, "2")
		y.fill(1)
		a := y.joinConsumer("a")
		for _, want := range []string{"0-0x1", "0-0x2", "0-0x2"} {
			a.gets(1, want)
			a.crash()
		}
		must(old.stop())
		old.level = 0
		must(old.start(t.Context()))
		<-time.After(10 * time.Second)
		a.gets(1, "0-0x2")
		a.crash()
		y.wantFigures("start 1, given up 1")
		if level := y.finalized(y.admin); level >= meta.LevelPauses {
			t.Errorf("the cluster is at level %d", level)
		}
	})
}

// getsUnbounded is like gets, but fetches in batch-optimized mode, in which `records` is not a strict limit.
func (h *shareConsumer) getsUnbounded(records int32, want string) {
	h.shareRig.t.Helper()
	q := h.fetchRequest(records)
	q.ShareAcquireMode = 0
	if got := acquired(ask[*kmsg.ShareFetchResponse](h.line, q)); got != want {
		h.shareRig.t.Fatalf("%s gets %q, want %q", h.id, got, want)
	}
}

func TestPace_AQuickWorkerEarnsThreeTimesWhatItAsksFor(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.fill(200)
		a := y.joinConsumer("a")
		a.getsUnbounded(5, "0-4x1")
		<-time.After(9 * time.Second)
		a.accepts(0, 4)
		a.getsUnbounded(5, "5-12x1")
		a.accepts(5, 12)
		a.getsUnbounded(5, "13-27x1")
	})
}

func TestPace_AWorkerWhoseLocksExpireGetsLess(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.fill(200)
		a := y.joinConsumer("a")
		a.gets(10, "0-9x1")
		<-time.After(40 * time.Second)
		a.acks(sharepartition.Accept, 0, 9, kafka.ErrInvalidRecordState)
		a.gets(10, "0-4x2")
		a.gets(10, "") // the consumer may not prefetch either
		<-time.After(18 * time.Second)
		a.accepts(0, 4)
		a.gets(10, "5-9x2")
		a.accepts(5, 9)
		a.gets(10, "10-19x1")
	})
}

func TestPace_AWorkerThatRenewsStarvesNoPartition(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.fill(4)
		y.addPartition(4)
		a := y.joinConsumer("a")
		a.partition = 1
		a.gets(0, "")
		a.partition = 0
		a.gets(0, "")
		<-time.After(time.Second) // until both share-partitions are loaded
		var served [2]int
		for range 4 {
			q := a.fetchRequest(1)
			q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: 1})
			for _, p := range ask[*kmsg.ShareFetchResponse](a.line, q).Topics[0].Partitions {
				served[p.Partition] += len(p.AcquiredRecords)
			}
			renewal := a.fetchRequest(0)
			renewal.IsRenewAck, renewal.MaxWaitMillis, renewal.MinBytes, renewal.MaxBytes = true, 0, 0, 0
			ask[*kmsg.ShareFetchResponse](a.line, renewal)
		}
		if served != [2]int{2, 2} {
			y.t.Errorf("the partitions were served %v times", served)
		}
	})
}

func TestQueue_ALockMayLastAnHour(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setGroup(config.ShareLockKey, "3600000")
		y.fill(1)
		a := y.joinConsumer("a")
		a.gets(1, "0-0x1")
		for range 12 {
			a.gets(1, "")
			<-time.After(4 * time.Minute)
		}
		a.accepts(0, 0)
	})
}

// A share consumer that has begun to close must not get a record that is suspected of crashing consumers. It first
// releases the record that made it fail, so it only appears to hold none.
func TestAttempts_AWorkerThatHasBegunToCloseGetsNoSuspect(t *testing.T) {
	withTwoLeaders(t, func(y shareRig, hire func(string) dualConsumer) {
		w := hire("a")
		w.here.gets(1, "0-0x1")
		w.dies()
		y.produce(y.admin, "jobs", 1, 0, 1)
		w = hire("b")
		w.there.gets(1, "0-0x1")
		w.there.closeSession(0, 0)
		w.here.gets(1, "")
	})
}

// A good record was in flight when its consumer crashed on a poison record. The good record must keep enough
// delivery attempts to survive an outage of the application's database.
func TestAttempts_ASuspectOutlastsAnOutage(t *testing.T) {
	for crashes, seconds := range []time.Duration{150, 150, 140, 120, 80} {
		withShareRig(t, 1, nil, func(y shareRig) {
			y.setGroup(config.ShareBackoffKey, "10000")
			y.fill(1)
			a := y.joinConsumer("a")
			for i := range crashes {
				a.waitsFor(fmt.Sprint("0-0x", i+1))
				a.crash()
			}
			a.waitsFor(fmt.Sprint("0-0x", crashes+1))
			began := time.Now()
			for got := "it"; time.Since(began) < seconds*time.Second || got == ""; got = a.fetch(1) {
				if got != "" {
					a.acks(sharepartition.Release, 0, 0, kafka.ErrNone)
				}
				if time.Since(began) > 5*time.Minute {
					y.t.Fatalf("after %d crashes the job has not outlasted the outage", crashes)
				}
			}
			a.acks(sharepartition.Release, 0, 0, kafka.ErrNone) // the delivery limit still applies
			y.wantFigures("start 1, given up 1")
		})
	}
}
