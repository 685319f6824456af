package archivestatus

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archivecall"
)

func TestFindings_NameTheUploadLimitEvenIfTheBacklogIsSmall(t *testing.T) {
	work := &archivecall.TierWork{}
	s := archivecall.Status{Brokers: []archivecall.BrokerStatus{{UploadLimit: 3000, Tier: work}}}
	for _, want := range []finding.Severity{finding.Passing, finding.Warning} {
		if all := backlogFindings(s); len(all) != 1 || all[0].Severity != want || !strings.Contains(all[0].Text, uploadRateKey+"=3000") {
			t.Errorf("with %d stuck partition(s): %+v", len(work.Stuck), all)
		}
		work.Stuck = []archivecall.PartitionError{{Topic: "orders"}}
	}
}
