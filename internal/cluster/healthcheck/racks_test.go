package healthcheck_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/protocol/kafka"
)

func TestHealth_NamesTheRackOfDeadBrokers(t *testing.T) {
	// Each letter is the rack of one broker, which is down if the letter is a capital.
	for racks, want := range map[string]string{
		"AbcAbc": "rack a is down: none of its brokers (1, 4) is available",
		"ABcAbc": "rack a is down: none of its brokers (1, 4) is available",
		"AAabbb": "the brokers that are down are all in rack a: 2 of its 3 (1, 2)",
		"AAaBbb": "", "ABcabc": "", "Abc": "", "AAa": "",
	} {
		var c healthcheck.Cluster
		for i, letter := range racks {
			c.Brokers = append(c.Brokers,
				healthcheck.Broker{ID: kafka.BrokerID(i + 1), Address: "b:1", Rack: strings.ToLower(string(letter)), Fenced: letter < 'a'})
		}
		if f := c.Health().Findings[0]; (f.Kind == finding.RackDown) != (want != "") || !strings.HasPrefix(f.Text, want) {
			t.Errorf("%s: got %q, want %q", racks, f.Text, want)
		}
	}
}
