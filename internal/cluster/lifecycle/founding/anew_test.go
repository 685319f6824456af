package founding_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/lifecycle/founding"
	"holdfast/internal/protocol/kafka"
)

// TestDecide_JoinsTheLastFounding: a lost broker may answer beside those that go on without
// it, and is none of the cluster any more.
func TestDecide_JoinsTheLastFounding(t *testing.T) {
	cluster := kafka.ClusterID{15: 7}
	member := func(id kafka.BrokerID, f kafka.Founding, proposal founding.Proposal) founding.State {
		return with(state(id), func(s *founding.State) {
			s.Phase, s.ClusterID, s.Founding, s.Proposal = founding.Founded, cluster, f, proposal
		})
	}
	first := kafka.Founding(0).Next(5)
	lost := member(2, 0, founding.Proposal{ClusterID: cluster, Proposer: 2, Voters: []founding.Voter{{Broker: 2, Directory: directory(2)}}})
	survivor := member(3, first, founding.Proposal{})
	for _, list := range [][]founding.Answer{answers(state(1), lost, survivor), answers(state(1), survivor, lost)} {
		if d := founding.Decide(state(1), list); d.Action != founding.Join || d.Founding != first {
			t.Errorf("%s founding %s, want to join %s", d.Action, d.Founding, first)
		}
	}
	twice := member(2, kafka.Founding(0).Next(6), founding.Proposal{})
	if d := founding.Decide(state(1), answers(state(1), twice, survivor)); d.Action != founding.Wait || !strings.Contains(d.Reason, "recovered twice") {
		t.Errorf("%s %q where two foundings have the same number", d.Action, d.Reason)
	}
}
