package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/serving/report"
)

func TestACLReport_SpeaksForNoBrokerThatItHasNotHeard(t *testing.T) {
	t.Parallel()
	fenced, foreign := newPair(report.Member{Broker: true, Fenced: true}), newPair(report.Member{Broker: true})
	foreign.statuses[0].ClusterID = "another"
	for why, p := range map[string]*pair{"broker 7: it is down": fenced, "broker 0: a broker of another cluster": foreign} {
		p.modes = map[int32]string{0: "enforce", 7: "enforce"}
		if r := hf(t, "", "acl", "report", "-b", p.start(t)).want(t, 1, why); strings.Contains(r.out, "are enforced") {
			t.Errorf("%s: %s", why, r.out)
		}
	}
}
