//go:build unix

package cli_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/brokertest"
)

// A tool that removes undeclared settings is done after one round, and health has one more finding, whose command
// undoes the removal.
func TestRemovedSettings_AToolConvergesAndRaisesOneFinding(t *testing.T) {
	t.Parallel()
	c := brokertest.StartLoopback(t, brokertest.LoopbackOptions{Brokers: 1})
	b := txnBroker{t, c.Addresses[0]}
	adm := c.Admin
	undeclared := func() (changes []kadm.AlterConfig) {
		described, err := adm.DescribeTopicConfigs(t.Context(), "orders")
		c.Must(err)
		for _, x := range described[0].Configs {
			if x.Source == kmsg.ConfigSourceDynamicTopicConfig {
				changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: x.Key})
			}
		}
		return changes
	}
	awaitFindings := func(want ...string) {
		t.Helper()
		c.Await("health has only the findings "+strings.Join(want, ", "), func() bool {
			var health struct {
				Findings []struct {
					Code string `json:"code"`
				} `json:"findings"`
			}
			c.Must(json.Unmarshal([]byte(b.run("", "cluster health -O json").out), &health))
			codes := map[string]bool{}
			for _, f := range health.Findings {
				codes[f.Code] = true
			}
			delete(codes, "temporary-directory") // The test's data directory is one.
			return slices.Equal(slices.Sorted(maps.Keys(codes)), want)
		})
	}
	b.run("", "cluster config set log.retention.ms=1").want(t, 0)
	b.run("", "topic create orders -p 1 --set retention.ms=-1 --set retention.groups=billing --set segment.ms=1h").want(t, 0)
	b.run("a\nb\nc\n", "produce orders").want(t, 0)
	brokertest.CommitOrders(t, c.Client, "billing", 1)
	awaitFindings()

	_, err := adm.AlterTopicConfigs(t.Context(), undeclared(), "orders")
	c.Must(err)
	if left := undeclared(); len(left) > 0 {
		t.Errorf("the tool would remove %v again", left)
	}
	awaitFindings("removed-settings")
	const restore = "topic alter orders --set retention.groups=billing --set retention.ms=-1"
	b.run("", "cluster health").want(t, 0, "`holdfast "+restore+"`")
	b.run("", "topic describe orders").want(t, 0, "holdfast.removed.retention.ms", "Retention waits for")
	b.run("", restore).want(t, 0, "retention.ms: removed -> -1")
	awaitFindings()

	// A script needs --yes even if no record would be deleted yet.
	b.run("", "topic create empty --set retention.ms=-1").want(t, 0)
	for range 2 {
		b.run("", "topic alter empty --delete retention.ms").want(t, 0, "Without --yes")
		b.run("", "topic describe empty").want(t, 0, "holdfast.removed.retention.ms", "removed, still in force")
	}
	b.run("", "topic alter empty --delete retention.ms --yes").want(t, 0)
	awaitFindings()

	b.run("", "topic alter orders --delete retention.ms").want(t, 0, "Without --yes")
	awaitFindings("removed-settings")
	b.run("", "topic alter orders --delete retention.ms --delete retention.groups --yes").want(t, 0, "2 unread by group billing")
	if out := b.run("", "topic describe orders").want(t, 0).out; strings.Contains(out, "holdfast.removed") {
		t.Errorf("after the confirmation:\n%s", out)
	}
}
