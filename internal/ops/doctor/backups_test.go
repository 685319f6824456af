package doctor

import (
	"fmt"
	"testing"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/storage/objects"
)

func TestBackups_RulesOfTheStore(t *testing.T) {
	for _, c := range []struct {
		rules          objects.Rules
		isTiered       bool
		health, doctor string
	}{
		{objects.Rules{}, true, "", ""},
		{objects.Rules{Hazard: "rule 1 deletes"}, false, "warning", "backup-lifecycle-rule"},
		{objects.Rules{Hazard: "rule 1 deletes"}, true, "problem", "backup-lifecycle-rule"},
		{objects.Rules{Unversioned: true, Unchecked: "denied"}, false, "", ""},
		{objects.Rules{Unversioned: true}, true, "passing", "tier-unversioned"},
		{objects.Rules{Unchecked: "denied"}, true, "passing", "tier-rules-unchecked"},
		{objects.Rules{Fee: "rule 1 moves"}, false, "passing", "backup-retrieval-fees"},
		{objects.Rules{Expiry: "tomorrow"}, false, "warning", "backup-token-expires"},
	} {
		findings := archivestatus.Findings(archivecall.Status{
			Summary: archivecall.Summary{Archive: "a", Ownership: "owner", IsTiered: c.isTiered, Interval: 1e12, History: 1e13},
			Watch:   &archivecall.ControllerStatus{}, Brokers: []archivecall.BrokerStatus{{Broker: 1}, {Broker: 2, Rules: c.rules}}})
		var cluster risk.Cluster
		addBackups(&cluster, findings, nil)
		health, doctor := "", ""
		for _, f := range findings {
			health += fmt.Sprint(f.Severity)
		}
		for _, f := range cluster.BackupFindings {
			doctor += fmt.Sprint(f.Kind)
		}
		if health != c.health || doctor != c.doctor {
			t.Errorf("%+v: got the findings %v and %v", c, findings, cluster.BackupFindings)
		}
	}
}
