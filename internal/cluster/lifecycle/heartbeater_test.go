package lifecycle_test

import (
	"errors"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
)

var errSilent = errors.New("no answer")

// After a failed heartbeat, the broker probes that controller before sending it the next one. It probes no other
// node, and never itself.
func TestPulse_AsksWhoWasSilent(t *testing.T) {
	p := lifecycle.NewHeartbeater(1)
	for i, step := range []struct {
		leader kafka.BrokerID
		asks   bool
		err    error
	}{{2, false, nil}, {2, false, errSilent}, {2, true, errSilent}, {3, false, errSilent}, {2, false, nil}, {3, false, nil},
		{1, false, errSilent}, {1, false, nil}, {kafka.NoBroker, false, nil}} {
		if to, asks := p.Target(step.leader); to != step.leader || asks != step.asks {
			t.Errorf("step %d: to %d, asks first: %v", i, to, asks)
		}
		p.RecordResult(step.leader, step.err)
	}
}

// A heartbeat follows at most one leader hint, so two nodes that name each other cannot cause an endless loop.
func TestRound_FollowsOneHint(t *testing.T) {
	r := lifecycle.HeartbeatRoute{To: 1}
	if r.Follow(kafka.NoBroker) || r.Follow(1) || r.To != 1 {
		t.Errorf("it goes on to %d without a hint", r.To)
	}
	if !r.Follow(2) || r.To != 2 {
		t.Errorf("it goes to %d and not where it was sent", r.To)
	}
	if !r.Follow(1) || r.To != kafka.NoBroker {
		t.Errorf("it goes to %d after a second hint", r.To)
	}
}

func TestMajorityHeard(t *testing.T) {
	now := time.Unix(1000, 0)
	ago := map[kafka.BrokerID]time.Duration{2: 7 * time.Second, 3: 3 * time.Second, 4: time.Hour, 5: time.Hour}
	heard := func(id kafka.BrokerID) time.Time { return now.Add(-ago[id]) }
	for voters, want := range map[int]time.Duration{0: 0, 1: 0, 2: 7 * time.Second, 3: 3 * time.Second, 5: 7 * time.Second} {
		var list []quorum.Replica
		for id := range voters {
			list = append(list, quorum.Replica{Node: kafka.BrokerID(id + 1)})
		}
		if got := now.Sub(lifecycle.LastMajorityContact(1, list, heard, now)); got != want {
			t.Errorf("%d voters: a majority was heard %s ago, want %s", voters, got, want)
		}
	}
}

// A stopping broker requests controlled shutdown until it is granted or rejected, or until no other broker can take
// over.
func TestFarewell(t *testing.T) {
	start := time.Unix(1000, 0)
	yes := controller.HeartbeatResult{MayShutDown: true}
	type answer struct {
		after, majority time.Duration // time since the start, and since the last contact with a majority
		result          controller.HeartbeatResult
		err             error
	}
	for name, c := range map[string]struct {
		answers []answer
		over    bool
		why     bool
	}{
		"it may":                {[]answer{{after: time.Second}, {after: time.Minute, result: yes}}, true, false},
		"it may not yet":        {[]answer{{after: time.Second}, {after: time.Minute}}, false, false},
		"silence for a moment":  {[]answer{{after: time.Second, err: errSilent}, {after: 2 * time.Second}, {after: 3 * time.Second, err: errSilent}}, false, false},
		"silence for long":      {[]answer{{after: time.Second}, {after: 2 * time.Second, err: errSilent}, {after: 3 * time.Second, err: errSilent}}, true, true},
		"silence after answers": {[]answer{{after: time.Second}, {after: 2 * time.Second, err: errSilent}}, false, false},
		"another incarnation":   {[]answer{{err: kafka.ErrStaleBrokerEpoch}}, true, true},
		"it leads nobody":       {[]answer{{after: time.Second, majority: 2 * time.Second}}, true, true},
	} {
		f := lifecycle.NewControlledShutdown(start)
		over, why := false, error(nil)
		for _, a := range c.answers {
			if over {
				break
			}
			now := start.Add(a.after)
			_, over, why = f.HandleReply(a.result, a.err, now, now.Add(-a.majority))
		}
		if over != c.over || (why != nil) != c.why {
			t.Errorf("%s: over %v, %v", name, over, why)
		}
	}
}
