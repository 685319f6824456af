package healthcheck_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/reach"
)

func TestHealth_NamesAnOutdatedDNSAnswerInPlaceOfRecoveryAndFirewall(t *testing.T) {
	const evidence = "broker 2 connects from 10.0.0.9, but its name pod-2 resolves to 10.0.0.5"
	wrong := regexp.MustCompile("cluster recover|firewall|is down|running")
	bare := reach.Link{From: 1, To: 2, State: reach.NoConnection}
	explained := bare
	explained.StaleDNS = evidence
	for name, brokers := range map[string][]healthcheck.Broker{
		"fenced": {{ID: 1, NoController: true, Voters: 3, Facts: brokerfacts.Facts{BrokerLinks: []reach.Link{explained}}},
			{ID: 2, Address: "pod-2:9092", Fenced: true, Silent: errors.New("no answer")}},
		"admitted": {{ID: 2, Facts: brokerfacts.Facts{BrokerLinks: []reach.Link{bare}}},
			{ID: 1, Facts: brokerfacts.Facts{BrokerLinks: []reach.Link{explained}}}},
	} {
		c := healthcheck.Cluster{Brokers: brokers}
		got := fmt.Sprint(c.Health().Findings)
		if strings.Count(got, evidence) != 1 || wrong.MatchString(got) {
			t.Errorf("%s: %s", name, got)
		}
	}
}
