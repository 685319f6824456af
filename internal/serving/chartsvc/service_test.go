package chartsvc

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/chart"
)

func TestLag_IsSampledOnlyAfterActivity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var samples atomic.Int64
		var isLeaderSilent, isIsolated atomic.Bool
		s := New(Options{Clock: clock.Real{}, Image: meta.Empty, IsIsolated: isIsolated.Load,
			EachGroup: func(visit func(string, []group.Position)) { visit("g", []group.Position{{Offset: 3}}) },
			ShareLags: func(context.Context) []ShareLag { return nil },
			HighWatermarks: func(_ context.Context, ids []kafka.TopicIDPartition) map[kafka.TopicIDPartition]kafka.Offset {
				if samples.Add(1); isLeaderSilent.Load() {
					return nil
				}
				return map[kafka.TopicIDPartition]kafka.Offset{ids[0]: 10}
			}})
		go s.Run(t.Context())
		// run lets ten minutes pass, and checks the number of samples and the newest lag.
		run := func(what string, counts []chart.Count, least, most int64, lag float32) {
			t.Helper()
			samples.Store(0)
			for range 10 * chart.Step / (5 * time.Second) {
				time.Sleep(5 * time.Second)
				s.AddTraffic(counts)
				synctest.Wait()
			}
			part, err := s.part(chart.Query{IsGroup: true, Name: "g"})
			if n, got := samples.Load(), part.Lag[0].Values[chart.Steps-1]; err != nil || n < least || n > most || got != lag {
				t.Errorf("%s: %d samples and the lag %v (%v), want %d to %d and %v", what, n, got, err, least, most, lag)
			}
		}
		run("after the start", nil, 1, 3, 7)
		run("idle", nil, 0, 0, 7)
		run("with consumers only", []chart.Count{{BytesOut: 1}}, 0, 0, 7)
		if !s.pace.announced.IsZero() {
			t.Error("a broker without appends has announced some")
		}
		if _, err := s.Serve(appendedRoute); err != nil {
			t.Fatal(err)
		}
		run("after an announcement", nil, 1, 2, 7)
		run("with producers", []chart.Count{{BytesIn: 1}}, 10, 10, 7)
		isLeaderSilent.Store(true)
		run("while a leader is silent", nil, 10, 10, chart.Unknown)
		isLeaderSilent.Store(false)
		run("when the leader is back", nil, 1, 1, 7)
		isIsolated.Store(true)
		run("isolated", nil, 0, 0, -2)
	})
}

func TestLag_IsALowerBoundWithoutAnOffsetInAWrittenPartition(t *testing.T) {
	behind, caughtUp, empty := group.Position{Offset: 3}, group.Position{Offset: 5}, group.Position{}
	caughtUp.Partition, empty.Partition = 1, 2
	s := New(Options{Clock: clock.Real{}, Image: meta.Empty, ShareLags: func(context.Context) []ShareLag { return nil },
		EachGroup: func(visit func(string, []group.Position)) {
			visit("all", []group.Position{behind, caughtUp, empty})
			visit("all written", []group.Position{behind, caughtUp})
			visit("some", []group.Position{behind, empty})
		},
		HighWatermarks: func(context.Context, []kafka.TopicIDPartition) highWatermarks {
			return highWatermarks{{}: 10, {Partition: 1}: 5, {Partition: 2}: 0}
		}})
	now := s.now()
	s.sample(t.Context(), now)
	s.lag.EndSample(now)
	for name, omits := range map[string]bool{"all": false, "all written": false, "some": true} {
		report := chart.MergeLag(now, map[kafka.BrokerID]chart.Part{1: s.lag.Part(now, name)}, func(kafka.TopicID) bool { return true })
		if got := report.Points[chart.Steps-1]; got.Lag != 7 || got.OmitsPartitions != omits {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
