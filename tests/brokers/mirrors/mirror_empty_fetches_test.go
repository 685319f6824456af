package mirrors_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// slowSites starts two single-broker clusters with enough network latency that a mirror does not spin on empty
// fetch responses.
func slowSites(t *testing.T, faults string, settings ...string) fixture.Sites {
	s := fixture.NewSites(t, 1, 1, settings...)
	s.Target.Faults = faults
	s.Target.World.Network.SetLink(s.Target.Brokers[0].Host, s.Source.Brokers[0].Host, vnet.Link{Latency: 200 * time.Millisecond})
	s.Source.Start()
	s.Target.Start()
	return s
}

// withheldVerdicts returns an error for each check that considers a standby complete while its source withholds
// half of the records.
func withheldVerdicts(t *testing.T, faults string) error {
	s := slowSites(t, faults)
	withholds := s.Withholding()
	s.Topic("orders", 1)
	s.Write("orders", 0, 5)
	s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
	s.AwaitRounds()
	withholds.Store(true)
	s.Write("orders", 5, 10)
	<-time.After(90 * time.Second)

	var wrong []error
	summary := mirrorstatus.Summarize(s.Status())
	if summary.State != mirrorstatus.Copying || summary.Lag != 5 ||
		!slices.ContainsFunc(summary.Problems, func(x finding.Finding) bool { return x.Kind == finding.SourceWithholds }) {
		wrong = append(wrong, fmt.Errorf("status: %s with the lag %d, and %v", summary.State, summary.Lag, summary.Problems))
	}
	if summary.Window < 90*time.Second {
		wrong = append(wrong, fmt.Errorf("round: the loss window is %v", summary.Window))
	}
	link := s.Link()
	link.Wait = 15 * time.Second
	v, err := link.Verify(t.Context(), cutover.TopicSelector{})
	plan, unplanned := link.PlanPromotion(t.Context(), cutover.Promotion{})
	if err := errors.Join(err, unplanned); err != nil {
		t.Fatal(err)
	}
	if c := v.Partitions[0]; c.Differences > 0 || c.Unfinished == nil || c.Unfinished.Cause != mirrorstatus.Withheld {
		wrong = append(wrong, fmt.Errorf("verify: %+v", c))
	}
	if !slices.ContainsFunc(plan.Obstacles, func(o cutover.Obstacle) bool { return o.Cause == mirrorstatus.Withheld }) {
		wrong = append(wrong, fmt.Errorf("promotion: its obstacles are %v", plan.Obstacles))
	}

	withholds.Store(false)
	wantEqual(s, "orders", 10)
	s.WantPromoted(fixture.Planned)
	return errors.Join(wrong...)
}

func TestMirror_AnEmptyAnswerProvesNothing(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		if err := withheldVerdicts(t, ""); err != nil {
			t.Error(err)
		}
	})
}

// The mirror has every record, but the source returns no batches. The comparison must be reported as unfinished,
// and not as equal or different.
func TestMirror_WhatTheSourceWithholdsIsNotCompared(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := slowSites(t, "")
		withholds := s.Withholding()
		s.Topic("orders", 1)
		s.Write("orders", 0, 5)
		s.Mirror("orders")
		s.AwaitEnd("orders", 5)
		withholds.Store(true)
		if c := s.Verify()[0]; c.Differences > 0 || c.Unfinished == nil || c.Unfinished.Cause != mirrorstatus.Withheld {
			t.Errorf("%+v", c)
		}
		s.Target.StopAll()
		s.Target.StartAll()
		<-time.After(90 * time.Second)
		if p := s.MirrorOf("orders").Partitions[0]; p.State != mirrorcall.Checking || p.Withheld < time.Minute {
			t.Errorf("a check without the source's records: %+v", p)
		}
	})
}

// The source's log ends with a removed tombstone and an aborted transaction. The mirror must still reach the end
// offset.
func TestMirror_EndsWithoutRecordsAreReached(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := slowSites(t, "", "log.cleaner.backoff.ms", "500")
		s.Topic("orders", 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "1000", "delete.retention.ms", "1000")
		p := s.Source.Producer("shop")
		p.Put("kept=1", "gone=1", "gone")
		p.MustEnd(kgo.TryCommit)
		p.Put("aborted=1")
		p.MustEnd(kgo.TryAbort)
		polling.Within(2*time.Minute).Until(s.T, "the tombstone goes", func() bool { return len(s.Source.Records("orders")) == 1 })
		s.Mirror("orders")
		for _, c := range s.Verify() {
			if c.Differences > 0 || c.Unfinished != nil {
				t.Errorf("%+v", c)
			}
		}
		s.WantPromoted(fixture.Planned)
		wantNextOffset(s, "orders", 6)
	})
}
