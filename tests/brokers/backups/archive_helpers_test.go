package backups_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/fixture"
)

func wantFailure(v fixture.ArchiveCluster, call archivecall.Call, cause objects.Cause, text string) {
	v.T.Helper()
	if _, err := v.Try(call); objects.CauseOf(err) != cause || !strings.Contains(err.Error(), text) {
		v.T.Fatalf("%s should fail as %s with %q: %s, %v", call.Kind, cause, text, objects.CauseOf(err), err)
	}
}

func awaitTrouble[C ~string](v fixture.ArchiveCluster, cause C, severity finding.Severity) {
	v.T.Helper()
	v.Await(fmt.Sprintf("there is the %s %s", severity, cause), func() bool {
		return slices.ContainsFunc(archivestatus.Findings(v.State()), func(t finding.Finding) bool {
			return t.Cause == string(cause) && t.Severity == severity
		})
	})
}

func awaitNoTrouble(v fixture.ArchiveCluster) {
	v.T.Helper()
	v.Await("all troubles end", func() bool {
		s := v.State()
		return s.Watch != nil && len(archivestatus.Findings(s)) == 0
	})
}

func setForAll(v fixture.ArchiveCluster, key, value string) {
	v.T.Helper()
	answers, err := kadm.NewClient(v.Admin).AlterBrokerConfigs(v.T.Context(), []kadm.AlterConfig{{Name: key, Value: &value}})
	if err != nil || answers[0].Err != nil {
		v.T.Fatal(err, answers)
	}
}

// damageOf verifies a restore point and returns the errors found.
func damageOf(v fixture.ArchiveCluster, point string) (notes []archivecall.PartitionError) {
	v.T.Helper()
	for call := (archivecall.Call{Kind: archivecall.Verify, Choice: archivecall.Choice{Point: point}}); ; {
		answer, err := v.Try(call)
		if call.Ticket = answer.Ticket; call.Ticket != (archivecall.Ticket{}) { // The broker is still reading.
			continue
		}
		if err != nil {
			v.T.Fatal(err)
		}
		x := answer.Verified
		if notes, call.Position = append(notes, x.Damaged...), x.Next; x.Done {
			return notes
		}
	}
}
