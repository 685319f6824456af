package quorum

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

// pullSimulator simulates an observer's pulls, to test which node `sources` chooses.
type pullSimulator struct {
	sources
	now time.Time
}

// ask simulates `times` pulls and returns the chosen nodes. A node replies after half a second with its entry in
// `results`, or with success if it has none. A failed pull takes the full timeout.
func (a *pullSimulator) ask(times int, nodes []kafka.BrokerID, results map[kafka.BrokerID]pullResult) (asked []kafka.BrokerID) {
	for range times {
		node, took := a.next(sight{nodes: nodes})
		if results[node] != pullFailed {
			took = pullTicks * tickInterval
		}
		a.takes(node, results[node], took)
		asked = append(asked, node)
	}
	return asked
}

func (a *pullSimulator) takes(node kafka.BrokerID, result pullResult, took time.Duration) {
	a.now = a.now.Add(took)
	a.noteResult(node, result, a.now.Add(-took), a.now)
}

func TestSources_WhoIsAsked(t *testing.T) {
	type (
		ids     = []kafka.BrokerID
		results = map[kafka.BrokerID]pullResult
	)
	type step struct {
		nodes   ids
		results results
		want    ids
	}
	for name, steps := range map[string][]step{
		"not who has failed, whoever leads": {
			{ids{1, 2, 3}, results{1: pullFailed}, ids{1, 2, 2}},
			{ids{3, 1, 2}, results{1: pullFailed}, ids{3, 3}},
		},
		"not who has just failed, although all have failed once": {
			{ids{1, 2, 3}, results{1: pullFailed}, ids{1, 2}},
			{ids{2, 1, 3}, results{2: pullFailed}, ids{2, 3}},
			{ids{3, 1, 2}, results{3: pullFailed}, ids{3, 1, 1}},
		},
		"not who knows no leader": {{ids{1, 2, 3}, results{1: pullLeaderless}, ids{1, 2, 2}}},
		"during an election those that answer": {
			{ids{1, 2, 3}, results{1: pullFailed, 2: pullLeaderless, 3: pullLeaderless}, ids{1, 2, 3, 2, 3}},
		},
		"all in turn while all fail, however long that takes": {
			{ids{1, 2, 3}, results{1: pullFailed, 2: pullFailed, 3: pullFailed}, slices.Repeat(ids{1, 2, 3}, 6)},
		},
		"the leader again after a while": {
			{ids{1, 2, 3}, results{1: pullFailed}, slices.Concat(ids{1}, slices.Repeat(ids{2}, 13))},
			{ids{1, 2, 3}, nil, ids{1, 1}},
		},
	} {
		var a pullSimulator
		for i, s := range steps {
			if got := a.ask(len(s.want), s.nodes, s.results); !slices.Equal(got, s.want) {
				t.Errorf("%s, step %d: it asks %v, want %v", name, i, got, s.want)
			}
		}
	}
}

func TestSources_ASlowAnswerGetsThrough(t *testing.T) {
	const takes = 9 * time.Second
	var a pullSimulator
	three := sight{nodes: []kafka.BrokerID{1, 2, 3}}
	for tries := 0; ; tries++ {
		node, timeout := a.next(three)
		if timeout > takes {
			a.takes(node, pullServed, takes)
			break
		}
		if a.takes(node, pullFailed, timeout); tries > 10 {
			t.Fatalf("it still waits for only %v", timeout)
		}
	}
	node, timeout := a.next(three)
	a.takes(node, pullServed, time.Millisecond)
	if _, then := a.next(three); timeout < takes || then != pullTimeout {
		t.Errorf("it waits for %v after a slow answer, and for %v after a quick one", timeout, then)
	}
	for _, v := range []sight{{nodes: three.nodes[:1]}, {nodes: three.nodes, empty: true}} {
		if _, timeout := a.next(v); timeout < takes {
			t.Errorf("%+v: it waits for only %v", v, timeout)
		}
	}
}

func TestSources_FailuresFarApartDoNotAddUp(t *testing.T) {
	var a pullSimulator
	three := sight{nodes: []kafka.BrokerID{1, 2, 3}}
	for _, node := range slices.Repeat(three.nodes, 2) {
		a.takes(node, pullServed, time.Millisecond)
		a.takes(node, pullFailed, pullTimeout)
		if _, timeout := a.next(three); timeout != pullTimeout {
			t.Fatalf("after a failure of %d it waits for %v", node, timeout)
		}
	}
}
