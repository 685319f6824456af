package brokers_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// wantMetrics checks the first series of each given holdfast_queue_* metric on broker b. A value of -1 means that
// the metric must be absent.
func (y shareRig) wantMetrics(b *box, want map[string]float64) {
	y.t.Helper()
	all := (&rig{t: y.t, world: y.world}).familiesAt(b.door())
	for name, value := range want {
		got := -1.0
		if series := all["holdfast_queue_"+name].GetMetric(); len(series) > 0 {
			got = valueOf(series[0])
		}
		if got != value {
			y.t.Errorf("%s is %v, want %v", name, got, value)
		}
	}
}

func TestFigures_ExpiredLocksAreCountedAndLoggedOnceAMinute(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setGroup(config.ShareLockKey, "15000")
		y.fill(2)
		a := y.joinConsumer("a")
		a.gets(1, "0-0x1")
		<-time.After(16 * time.Second)
		a.gets(1, "0-0x2")
		y.setGroup(config.ShareBackoffKey, "60000")
		<-time.After(16 * time.Second)
		y.wantMetrics(y.boxes[0], map[string]float64{"expired_locks_total": 2, "redeliveries_total": 1, "paused_records": 1})
		if said := y.boxes[0].said.String(); strings.Count(said, "have expired before their worker answered") != 1 {
			y.t.Errorf("the log has not one line about them:\n%s", said)
		}
		a.close()
		<-time.After(time.Second)
		if f := y.figures(0); !f.HasAttempts || f.ExpiredLocks != 2 || f.Redeliveries != 1 || f.Paused != 1 {
			y.t.Errorf("without a worker the queue has %+v", f)
		}
	})
}

func TestFigures_AttemptsAreUnknownBelowTheirLevel(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 1)
		f.boxes[0].level, f.doors = meta.LevelPauses-1, true
		f.begin()
		y := shareRigOf(f)
		y.createOn(y.admin, "jobs", 1, "1", 1)
		y.setGroup(config.ShareResetKey, "earliest")
		y.fill(1)
		a := y.joinConsumer("a")
		a.gets(1, "0-0x1")
		a.acks(sharepartition.Release, 0, 0, kafka.ErrNone)
		y.wantMetrics(y.boxes[0], map[string]float64{"waiting_records": 1, "expired_locks_total": -1, "paused_records": -1})
	})
}

// withTransactions runs `test` with a share group that has never had a member. The topic has an aborted record at
// offset 0, a committed record at 2 and an aborted record at 4, each followed by its marker.
func withTransactions(t *testing.T, level string, test func(y shareRig, jobWritten time.Time)) {
	withShareRig(t, 1, nil, func(y shareRig) { test(y, y.transact(level)) })
}

func (y shareRig) transact(level string) (jobWritten time.Time) {
	y.setGroup(config.ShareIsolationKey, level)
	y.mustSeek(0)
	p := y.producer("shop")
	p.open("a", "jobs")
	p.mustEnd(kgo.TryAbort)
	<-time.After(time.Minute)
	jobWritten = time.Now()
	p.commit("b", "jobs")
	p.open("c", "jobs")
	p.mustEnd(kgo.TryAbort)
	<-time.After(time.Second)
	return jobWritten
}

func (y shareRig) mustSeek(to int64) {
	y.t.Helper()
	y.within(20*time.Second, "the seek succeeds", func() bool { return y.seek(to) == kafka.ErrNone })
}

func (y shareRig) restartOnly() {
	y.boxes[0].kill(1)
	gapRig{flock: y.flock}.must(y.boxes[0].start(y.t.Context()))
	<-time.After(10 * time.Second)
}

func (y shareRig) mustTrim(before int64) { gapRig{flock: y.flock}.must(y.trim(before)) }

func TestFigures_MarkersAndAbortedRecordsNeitherWaitNorExpire(t *testing.T) {
	withTransactions(t, "read_committed", func(y shareRig, written time.Time) {
		y.wantFigures("start 0, waiting 1")
		if f := y.figures(0); f.Oldest < written.UnixMilli() {
			y.t.Errorf("the oldest job is from %d, before %d", f.Oldest, written.UnixMilli())
		}
		y.mustTrim(2)
		y.wantFigures("start 2, waiting 1")
		y.mustTrim(6)
		y.wantFigures("start 6, expired 1")
		<-time.After(time.Second)
		y.restartOnly()
		y.wantFigures("start 6, expired 1")
	})
	withTransactions(t, "read_uncommitted", func(y shareRig, _ time.Time) {
		y.wantFigures("start 0, waiting 3")
		y.mustTrim(4)
		y.joinConsumer("a").gets(5, "4-4x1")
		y.wantFigures("start 4, in flight 1, expired 2")
	})
}

func TestFigures_ANewLeaderCountsNoMarkerAsExpired(t *testing.T) {
	withShareRig(t, 3, nil, func(y shareRig) {
		y.transact("read_committed")
		y.mustTrim(6)
		y.move(y.adm, "jobs", 2, 3)
		<-time.After(3 * time.Second)
		y.wantFigures("start 6, expired 1")
	})
}

func TestFigures_UnusedOffsetsOfAMirrorDoNotWait(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("jobs", 1)
		shareRigOf(s.there).transact("read_committed")
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs"})
		s.awaitRounds()
		here := shareRigOf(s.here)
		here.wantFigures("start 0, waiting 1")
		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		here.restartOnly()
		here.wantFigures("start 0, waiting 1")
		here.wantBounds(0, 0)
		here.mustTrim(6)
		// an empty offset may also be a record that the source deleted before it was copied
		here.wantFigures("start 6, expired 6")
		here.wantBounds(0, 1)
	})
}

// wantBounds checks whether the waiting and expired counts are reported as upper bounds (1) or as exact (0).
func (y shareRig) wantBounds(waiting, expired float64) {
	y.t.Helper()
	f, bit := y.figures(0), map[bool]float64{false: 1}
	if bit[f.IsWaitingExact] != waiting || bit[f.IsExpiredExact] != expired {
		y.t.Fatalf("%+v", f)
	}
}

func TestFigures_WhatNoBrokerCanKnowIsAnUpperBound(t *testing.T) {
	withTransactions(t, "read_committed", func(y shareRig, _ time.Time) {
		y.mustTrim(6)
		y.restartOnly()
		y.wantFigures("start 6, expired 6")
		y.wantBounds(0, 1)
		y.producer("late").open("d", "jobs")
		y.wantFigures("start 6, waiting 1, expired 6")
		y.wantBounds(1, 1)
		y.wantMetrics(y.boxes[0], map[string]float64{"upper_bound": 1})
	})
}

func TestFigures_ALossOfPlainRecordsIsExact(t *testing.T) {
	for _, hasTransactions := range []bool{false, true} {
		withShareRig(t, 1, nil, func(y shareRig) {
			y.mustSeek(0)
			y.fill(5)
			if hasTransactions {
				y.createOn(y.admin, "other", 1, "1", 1)
				y.producer("shop").commit("a", "other")
			}
			y.mustTrim(3)
			y.wantFigures("start 3, waiting 2, expired 3")
			y.wantBounds(0, 0)
			y.restartOnly()
			y.wantBounds(0, map[bool]float64{true: 1}[hasTransactions])
		})
	}
}

func TestFigures_UnusedOffsetsOfARestoredTopicDoNotWait(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("jobs", 1)
		shareRigOf(v.txnFlock).transact("read_committed")
		v.point()
		v.stopAll()
		w := v.another(1)
		w.awaitRestore(w.beginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
		shareRigOf(w.txnFlock).wantFigures("start 0, waiting 1")
		shareRigOf(w.txnFlock).wantBounds(0, 0)
	})
}

func TestFigures_WhatCompactionHasRemovedDoesNotWait(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		y.setTopic("jobs", "segment.ms", "1000")
		y.mustSeek(0)
		for _, n := range []int{6, 3, 1} {
			y.fill(n)
			<-time.After(2 * time.Second)
		}
		y.setTopic("jobs", "cleanup.policy", "compact")
		<-time.After(2 * time.Minute)
		y.wantFigures("start 0, waiting 6")
		y.wantBounds(0, 0)
		y.mustSeek(1) // inside a batch whose first three records are gone
		y.wantFigures("start 1, waiting 6")
		y.wantBounds(1, 0)
	})
}

func TestFigures_ASeekCountsNoMarkerAsExpired(t *testing.T) {
	withTransactions(t, "read_committed", func(y shareRig, _ time.Time) {
		y.mustTrim(6)
		if code := y.seek(6); code != kafka.ErrNone {
			y.t.Fatal(code)
		}
		y.wantFigures("start 6, expired 1")
	})
}

func TestFigures_APartitionThatHasNotBegunIsNamedWithItsCause(t *testing.T) {
	withStaleRig(t, "", func(y staleRig) {
		y.fill(3)
		defer y.withoutControllers()()
		a := y.joinAtOnce()
		<-time.After(15 * time.Second)
		answer := ask[*kmsg.DescribeShareGroupOffsetsResponse](a.line, &kmsg.DescribeShareGroupOffsetsRequest{Version: 1,
			Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "work"}}})
		var ours wire.DescribeShareGroupOffsetsResponse
		if err := ours.Decode(answer.AppendTo(nil), 1); err != nil || len(ours.Groups[0].Topics) != 1 {
			y.t.Fatalf("%+v: %v", ours, err)
		}
		p := ours.Groups[0].Topics[0].Partitions[0]
		if p.StartOffset != -1 || p.Lag != -1 || p.Queue.Known || wire.QueueProblem(p.Queue.Trouble) != wire.SettingsUnconfirmed {
			y.t.Errorf("%+v", p)
		}
		y.wantMetrics(y.late, map[string]float64{"unknown_partitions": 1, "stuck_partitions": 1, "waiting_records": -1})
	})
}
