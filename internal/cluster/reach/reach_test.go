package reach_test

import (
	"encoding/json"
	"math/bits"
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
)

// watcher is the Tracker of broker 1 on a fake clock. Its probes complete immediately, with the results set in
// `faults`.
type watcher struct {
	reach.Tracker
	now    time.Time
	faults map[kafka.BrokerID]reach.State
	theirs map[kafka.BrokerID]reach.State
	probes map[kafka.BrokerID]int
}

func members(brokers int, fenced ...kafka.BrokerID) (list []reach.Member) {
	for id := range kafka.BrokerID(brokers - 1) {
		list = append(list, reach.Member{ID: id + 2, Fenced: slices.Contains(fenced, id+2)})
	}
	return list
}

func newWatcher(brokers int) *watcher {
	w := &watcher{Tracker: reach.NewTracker(1), now: time.Unix(1e9, 0), faults: map[kafka.BrokerID]reach.State{},
		theirs: map[kafka.BrokerID]reach.State{}, probes: map[kafka.BrokerID]int{}}
	w.SetMembers(members(brokers))
	w.pass(2)
	clear(w.probes)
	return w
}

func (w *watcher) pass(seconds int) {
	for range seconds {
		w.now = w.now.Add(time.Second)
		for _, p := range w.Due(w.now) {
			w.probes[p.ID]++
			w.RecordResult(p, reach.Result{Link: reach.Link{From: 1, To: p.ID, State: w.faults[p.ID]},
				Theirs: reach.Link{From: p.ID, To: 1, State: w.theirs[p.ID]}}, w.now)
		}
	}
}

func (w *watcher) want(t *testing.T, links ...reach.Link) {
	t.Helper()
	if got := w.Links(w.now); !slices.Equal(got, links) {
		t.Fatalf("links %v, want %v", got, links)
	}
}

func TestTracker_ProbesOneLinkASecond(t *testing.T) {
	for _, brokers := range []int{2, 3, 100} {
		w := newWatcher(brokers)
		w.pass(3 * (brokers - 1))
		for _, m := range members(brokers) {
			if w.probes[m.ID] != 3 {
				t.Fatalf("of %d brokers, %d was probed %d times in three turns", brokers, m.ID, w.probes[m.ID])
			}
		}
		w.want(t)
	}
}

func TestTracker_ASuspicionIsFollowedUp(t *testing.T) {
	w := newWatcher(100)
	w.faults[70] = reach.LosesLargePackets
	w.Suspect(70, w.now)
	w.pass(3)
	w.want(t, reach.Link{From: 1, To: 70, State: reach.Unverified})
	w.pass(1)
	w.want(t, reach.Link{From: 1, To: 70, State: reach.LosesLargePackets})
	clear(w.faults)
	w.pass(7)
	w.want(t)
}

func TestTracker_ALinkThatLosesMostIsBroken(t *testing.T) {
	for lostOfFive, want := range []bool{false, false, true, true} {
		w := newWatcher(2)
		for second := range 100 {
			clear(w.faults)
			if second%5 < lostOfFive {
				w.faults[2] = reach.LosesLargePackets
			}
			w.pass(1)
			if is := len(reach.BrokenOf(w.Links(w.now))) > 0; is != want && second > 10 {
				t.Fatalf("%d of five probes are lost, and after %d s it is broken: %v", lostOfFive, second, is)
			}
		}
	}
}

func TestTracker_TwoFailuresMakeItLookAtAll(t *testing.T) {
	w := newWatcher(30)
	for _, m := range members(30) {
		w.faults[m.ID] = reach.LosesLargePackets
	}
	w.pass(7)
	if got := reach.BrokenOf(w.Links(w.now)); len(got) != 29 {
		t.Errorf("%d of 29 links are known to be broken", len(got))
	}
}

// A broker that was frozen sees one failed probe and a large time jump. That must not mark the peer link as broken.
func TestTracker_OneFailureBreaksNothing(t *testing.T) {
	w := newWatcher(2)
	w.now = w.now.Add(time.Second)
	p := w.Due(w.now)[0]
	w.now = w.now.Add(time.Hour)
	w.RecordResult(p, reach.Result{Link: reach.Link{From: 1, To: 2, State: reach.NoConnection}}, w.now)
	w.want(t, reach.Link{From: 1, To: 2, State: reach.Unverified})
}

// A fault reported by the other end counts locally but is not reported back. Otherwise the two ends would keep the
// fault alive forever.
func TestTracker_TheOtherEndIsBelievedAndNotEchoed(t *testing.T) {
	w := newWatcher(2)
	w.theirs[2] = reach.NoConnection
	w.pass(1)
	w.want(t, reach.Link{From: 2, To: 1, State: reach.NoConnection})
	if own := w.Own(2, w.now); own.State != reach.Healthy {
		t.Errorf("it says of its own probes: %v", own)
	}
}

func TestTracker_AMemberThatIsGoneWaitsForItsTurn(t *testing.T) {
	w := newWatcher(100)
	w.faults[70] = reach.NoConnection
	w.SetMembers(members(100, 70))
	for range 30 {
		w.Suspect(70, w.now)
		w.pass(1)
	}
	if w.probes[70] > 5 {
		t.Errorf("it was probed %d times", w.probes[70])
	}
	clear(w.faults)
	w.SetMembers(members(100))
	w.pass(1)
	w.want(t)
}

func TestTracker_ANewIncarnationIsNotKnown(t *testing.T) {
	w := newWatcher(2)
	w.now = w.now.Add(time.Second)
	old := w.Due(w.now)[0]
	w.SetMembers([]reach.Member{{ID: 2, Epoch: 7}})
	w.RecordResult(old, reach.Result{}, w.now)
	w.want(t, reach.Link{From: 1, To: 2, State: reach.Unverified})
}

// For every set of broken peer links among five brokers, Connected returns a largest fully connected subset.
func TestBroken_ConnectedIsTheLargest(t *testing.T) {
	ids := []kafka.BrokerID{1, 2, 3, 4, 5}
	var pairs []reach.Pair
	for i, a := range ids {
		for _, b := range ids[:i] {
			pairs = append(pairs, reach.PairOf(a, b))
		}
	}
	for cuts := range uint(1) << len(pairs) {
		broken, largest := reach.Broken{}.With(some(pairs, cuts)...), 0
		for part := range uint(1) << len(ids) {
			if len(broken.Among(some(ids, part))) == 0 {
				largest = max(largest, bits.OnesCount(part))
			}
		}
		if got := broken.Connected(ids); len(got) != largest || len(broken.Among(got)) > 0 {
			t.Fatalf("without %v: %v are connected, and %d can be", broken, got, largest)
		}
	}
}

func some[T any](all []T, chosen uint) (list []T) {
	for i, x := range all {
		if chosen>>i&1 == 1 {
			list = append(list, x)
		}
	}
	return list
}

func TestBroken_CutOff(t *testing.T) {
	for _, x := range []struct {
		members int
		broken  reach.Broken
		want    []kafka.BrokerID
	}{
		{2, reach.Broken{{Low: 1, High: 2}}, nil},
		{3, reach.Broken{{Low: 1, High: 2}}, nil},
		{3, reach.Broken{{Low: 1, High: 2}, {Low: 2, High: 3}}, []kafka.BrokerID{2}},
		{3, reach.Broken{{Low: 1, High: 2}, {Low: 1, High: 3}, {Low: 2, High: 3}}, nil},
		{5, reach.Broken{{Low: 1, High: 2}, {Low: 1, High: 3}}, nil},
		{5, reach.Broken{{Low: 1, High: 2}, {Low: 1, High: 3}, {Low: 1, High: 4}}, []kafka.BrokerID{1}},
	} {
		if got := x.broken.CutOff([]kafka.BrokerID{1, 2, 3, 4, 5}[:x.members]); !slices.Equal(got, x.want) {
			t.Errorf("%d members without %v: %v are cut off, want %v", x.members, x.broken, got, x.want)
		}
	}
}

func TestState_OfANewerVersionIsBroken(t *testing.T) {
	var links []reach.Link
	if err := json.Unmarshal([]byte(`[{"state":"sound"},{"state":"doubtful"},{"state":"reorders"}]`), &links); err != nil {
		t.Fatal(err)
	}
	if links[0].State.IsBroken() || links[1].State.IsBroken() || !links[2].State.IsBroken() || reach.State(99).String() != "broken" {
		t.Errorf("%v", links)
	}
}
