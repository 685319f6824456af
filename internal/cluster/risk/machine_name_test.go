package risk_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
)

func TestAssess_MachineNamesShowWhichContainersShareAHost(t *testing.T) {
	for _, c := range []struct {
		hosts, machines string
		level           finding.Severity
		says            string
	}{
		{"a,b,c", "n1,n1,n1", finding.CanLose, "lost if host n1 is lost"},
		{"a,b,c", "n1,n1,n2", finding.CanLose, "host n1"},
		{"a,b,c,d", "n1,n1,n2,n3", finding.CanLose, "--to 1,3,4"},
		{"a,b,c", "n1,n2,n3", finding.Safe, "different values of machine.name"},
		{"a,b,c", ",,", finding.Safe, "in containers, set machine.name"},
		{"a,b,c", "n1,n2,", finding.Unknown, "machine.name is not known of broker 3"},
		{"a,a,a", "n1,n2,n3", finding.CanLose, "lost if host a is lost"},
	} {
		facts := cluster(strings.Split(c.hosts, ",")...)
		for i, name := range strings.Split(c.machines, ",") {
			facts.Members[i].Machine = name
		}
		r := risk.Assess(with(facts, ids{1, 2, 3}))
		if text := fmt.Sprintf("%+v", r); r.Level != c.level || !strings.Contains(text, c.says) {
			t.Errorf("hosts %s on machines %s: want %v and %q, got %s", c.hosts, c.machines, c.level, c.says, text)
		}
	}
}
