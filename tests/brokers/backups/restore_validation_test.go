package backups_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// The topic's record is older than its validation, and has no schema id.
func TestRestore_ValidatesNoSchemaIDs_AndWarnsOfANewName(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, _ := fixture.StartSchemaArchive(t)
		_, err := kadm.NewClient(v.Admin).AlterTopicConfigs(t.Context(),
			brokertest.SetConfigs("confluent.value.schema.validation", "true"), "orders")
		v.Must(err)
		plan := v.Call(fixture.RestoreAs("orders", "copy", v.Point().Point)).Plan
		if !strings.Contains(strings.Join(plan.Warnings, "\n"), "the subject copy-value") {
			t.Errorf("the warnings are %q", plan.Warnings)
		}
		if r := v.AwaitRestore(plan.Number); r.Phase != "restored" || len(v.Records("copy")) != 1 {
			t.Errorf("the restore is %s, with %q", r.Phase, v.Records("copy"))
		}
	})
}
