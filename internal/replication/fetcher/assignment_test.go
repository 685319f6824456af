package fetcher

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

// idleDriver drives no lane.
type idleDriver struct{}

func (idleDriver) Drive(*Lane) func() { return func() {} }
func (idleDriver) Begin(func())       {}

func TestSessions_ShareALeadersPartitionsEvenly(t *testing.T) {
	inBubble(t, 12, func(r *rig) {
		sessions := 4
		f := New(Options{Clock: r.follower.ground.Clock, Log: r.fetcher.o.Log, Driver: idleDriver{},
			Sessions: func() int { return sessions }})
		defer f.Close()
		for _, p := range r.follower.partitions {
			f.Follow(p, leads)
		}
		for _, sessions = range []int{4, 1, 6, 3} {
			f.redistribute()
			if got := f.Describe(); !slices.Equal(got, slices.Repeat([]Following{{Leader: leads, Partitions: 12 / sessions}}, sessions)) {
				r.t.Errorf("with %d sessions: %+v", sessions, got)
			}
		}
	})
}

func TestSessions_StayWithinTheBudgetWithAHundredBrokers(t *testing.T) {
	const leaders, each = 99, 4
	inBubble(t, leaders*each, func(r *rig) {
		f := New(Options{Clock: r.follower.ground.Clock, Driver: idleDriver{}, Sessions: func() int { return 16 }})
		defer f.Close()
		for i, p := range r.follower.partitions {
			f.Follow(p, kafka.BrokerID(i/each))
		}
		if n := len(f.Describe()); n > leaders+sessionsPlenty || 2*n*f.budget.baseShare() > budgetDefault/2 {
			r.t.Errorf("%d sessions may each ask for %d bytes without a loan", n, 2*f.budget.baseShare())
		}
	})
}

func TestSizes_BusyPartitionsLeaveRoomForOthers(t *testing.T) {
	list := []wanted{{n: &follower{}}}
	for busy := 1; busy <= 9; busy++ {
		list = append(list, wanted{n: &follower{busy: true}})
		limits := new(Options).partitionBytes(list, responseBytesDefault)
		if asked := busy*limits.busy + limits.of(list[0].n); asked > responseBytesDefault || asked < responseBytesDefault-busy {
			t.Errorf("%d busy partitions and one other are asked for %d bytes", busy, asked)
		}
	}
}

func TestSizes_TheWindowFollowsTheLink(t *testing.T) {
	window := windowFirst
	for _, link := range []struct{ rate, want int }{
		{100 << 20, 10 << 20}, {6 << 20, 5 << 20}, {1 << 20, windowFirst}, {100 << 10, 512 << 10}, {6 << 20, 4 << 20},
	} {
		for range 5 {
			if took := time.Duration(window) * time.Second / time.Duration(link.rate); took > callMax {
				window = windowAfterFailure(window, callMax)
			} else {
				window = min(nextWindow(window, window, took), responseBytesDefault)
			}
		}
		if window != link.want {
			t.Errorf("at %d bytes a second, the window is %d, want %d", link.rate, window, link.want)
		}
	}
}
