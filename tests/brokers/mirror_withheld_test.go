package brokers_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/record"
)

// withholding returns a switch that, while on, strips the batches from the source's fetch responses. It must be
// called before the mirroring cluster connects.
func (s sites) withholding() *atomic.Bool {
	var on atomic.Bool
	version := request[*kmsg.FetchResponse](s.t, s.there.admin, kmsg.NewPtrFetchRequest()).Version
	s.here.world.Network.SetLink(s.there.boxes[0].host, s.here.boxes[0].host, vnet.Link{Relay: func(sent []byte) []byte {
		if on.Load() {
			return withoutBatches(sent, version)
		}
		return sent
	}})
	return &on
}

// withoutBatches removes the batches from `frame` if it is a complete fetch response, and returns any other data
// unchanged.
func withoutBatches(frame []byte, version int16) []byte {
	const head = 4 + 4 + 1 // size, correlation id, no tags
	answer, hadBatches := kmsg.FetchResponse{Version: version}, false
	if len(frame) < head || int(binary.BigEndian.Uint32(frame)) != len(frame)-4 || answer.ReadFrom(frame[head:]) != nil {
		return frame
	}
	for _, t := range answer.Topics {
		for i := range t.Partitions {
			_, err := record.ParseHeader(t.Partitions[i].RecordBatches)
			hadBatches = hadBatches || err == nil
			t.Partitions[i].RecordBatches = []byte{}
		}
	}
	if !hadBatches {
		return frame
	}
	emptied := answer.AppendTo(slices.Clone(frame[:head]))
	binary.BigEndian.PutUint32(emptied, uint32(len(emptied)-4))
	return emptied
}

// slowSites starts two single-broker clusters with enough network latency that a mirror does not spin on empty
// fetch responses.
func slowSites(t *testing.T, faults string, settings ...string) sites {
	s := newSites(t, 1, 1, settings...)
	s.here.faults = faults
	s.here.world.Network.SetLink(s.here.boxes[0].host, s.there.boxes[0].host, vnet.Link{Latency: 200 * time.Millisecond})
	s.there.begin()
	s.here.begin()
	return s
}

// withheldVerdicts returns an error for each check that considers a standby complete while its source withholds
// half of the records.
func withheldVerdicts(t *testing.T, faults string) error {
	s := slowSites(t, faults)
	withholds := s.withholding()
	s.topic("orders", 1)
	s.write("orders", 0, 5)
	s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
	s.awaitRounds()
	withholds.Store(true)
	s.write("orders", 5, 10)
	<-time.After(90 * time.Second)

	var wrong []error
	summary := mirrorstatus.Summarize(s.status())
	if summary.State != mirrorstatus.Copying || summary.Lag != 5 ||
		!slices.ContainsFunc(summary.Problems, func(x mirrorstatus.Problem) bool { return x.Cause == mirrorstatus.Withheld }) {
		wrong = append(wrong, fmt.Errorf("status: %s with the lag %d, and %v", summary.State, summary.Lag, summary.Problems))
	}
	if summary.Window < 90*time.Second {
		wrong = append(wrong, fmt.Errorf("round: the loss window is %v", summary.Window))
	}
	link := s.link()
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
	s.wantEqual("orders", 10)
	s.wantPromoted(planned)
	return errors.Join(wrong...)
}

func TestMirror_AnEmptyAnswerProvesNothing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		if err := withheldVerdicts(t, ""); err != nil {
			t.Error(err)
		}
	})
}

// The mirror has every record, but the source returns no batches. The comparison must be reported as unfinished,
// and not as equal or different.
func TestMirror_WhatTheSourceWithholdsIsNotCompared(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := slowSites(t, "")
		withholds := s.withholding()
		s.topic("orders", 1)
		s.write("orders", 0, 5)
		s.mirror("orders")
		s.awaitEnd("orders", 5)
		withholds.Store(true)
		if c := s.verify()[0]; c.Differences > 0 || c.Unfinished == nil || c.Unfinished.Cause != mirrorstatus.Withheld {
			t.Errorf("%+v", c)
		}
		s.here.stopAll()
		s.here.startAll()
		<-time.After(90 * time.Second)
		if p := s.mirrorOf("orders").Partitions[0]; p.State != mirrorcall.Checking || p.Withheld < time.Minute {
			t.Errorf("a check without the source's records: %+v", p)
		}
	})
}

// The source's log ends with a removed tombstone and an aborted transaction. The mirror must still reach the end
// offset.
func TestMirror_EndsWithoutRecordsAreReached(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := slowSites(t, "", "log.cleaner.backoff.ms", "500")
		s.topic("orders", 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "1000", "delete.retention.ms", "1000")
		p := s.there.producer("shop")
		p.put("kept=1", "gone=1", "gone")
		p.mustEnd(kgo.TryCommit)
		p.put("aborted=1")
		p.mustEnd(kgo.TryAbort)
		s.there.within(2*time.Minute, "the tombstone goes", func() bool { return len(s.there.records("orders")) == 1 })
		s.mirror("orders")
		for _, c := range s.verify() {
			if c.Differences > 0 || c.Unfinished != nil {
				t.Errorf("%+v", c)
			}
		}
		s.wantPromoted(planned)
		s.wantNextOffset("orders", 6)
	})
}
