package risk_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/cluster/risk"
)

func TestAssess_CountsLinks(t *testing.T) {
	for _, x := range []struct {
		replicas ids
		broken   reach.Broken
		toStop   int
		finding  string
	}{
		{ids{1, 2, 3}, reach.Broken{{Low: 1, High: 2}}, 1, "writes stop if broker 3 goes down: brokers 1 and 2 do not reach each other"},
		{ids{3, 4, 5}, reach.Broken{{Low: 1, High: 2}}, 1, "writes stop if broker 3 goes down: brokers 1 and 2"},
		{ids{3, 4, 5}, reach.Broken{{Low: 3, High: 5}}, 1, "writes stop if broker 4 goes down: brokers 3 and 5"},
		{ids{4, 5}, reach.Broken{{Low: 4, High: 5}}, 0, "writes are stopped: brokers 4 and 5"},
		{ids{1, 2, 3}, reach.Broken{{Low: 3, High: 4}}, 2, ""},
	} {
		c := with(cluster("a", "b", "c", "d", "e"), x.replicas)
		c.Broken = x.broken
		r, said := risk.Assess(c), ""
		for _, f := range r.Summary() {
			if f.Kind == finding.BrokenLink {
				said += fmt.Sprintln(f.Text+":", f.Why)
			}
		}
		if r.ToStop != x.toStop || !strings.Contains(said, x.finding) || x.finding == "" && said != "" {
			t.Errorf("replicas %v without %v: %d stops halt writes, and the findings are %q", x.replicas, x.broken, r.ToStop, said)
		}
	}
}
