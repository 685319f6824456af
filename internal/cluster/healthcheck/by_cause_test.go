package healthcheck_test

import (
	"reflect"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/protocol/kafka"
)

func TestByCause_AnOutageTakesOneLine_AndIsNotBlamedForOtherProblems(t *testing.T) {
	checks := []finding.Finding{finding.ScrubLate.New("late")}
	c := healthcheck.Cluster{Brokers: []healthcheck.Broker{{ID: 1, Checks: checks}, {ID: 2, Checks: checks},
		{ID: 3, Address: "b:3", Fenced: true}}}
	alone := part(kafka.NoBroker, 3)
	alone.Replicas = []kafka.BrokerID{3}
	for i, p := range []healthcheck.Partition{part(1, 1, 2), part(2, 1, 2), part(1, 1), alone} {
		p.Topic = string(rune('a' + i))
		c.Partitions = append(c.Partitions, p)
	}
	h := c.Health()
	want := []healthcheck.Line{
		{Text: "broker 3 (b:3) is down: nothing answers there", Remedy: finding.BrokerDown.PlainRemedy(), Effects: []string{
			"2 partitions of 2 topics (a, b): a replica is not in sync; writes go on",
			"topic d, partition 0: no leader, writes and reads wait"}},
		// Broker 2 is up, so the outage of broker 3 does not explain this problem.
		{Text: "topic c, partition 0: writes are refused: 1 replica in sync, but min.insync.replicas is 2 (missing: broker 2, 3)"}}
	if got := h.ByCause(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q", got)
	}
	if got := h.WarningsByCause(); len(got) != 1 || got[0].Text != "brokers 1 and 2, scrub: late" {
		t.Errorf("the warnings are %q", got)
	}
}
