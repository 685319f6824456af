package backups_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/archivecall"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

const resetKey = "share.auto.offset.reset"

// groupSetting returns the effective value of a group's setting.
func groupSetting(v fixture.ArchiveCluster, group, key string) string {
	v.T.Helper()
	q := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group, ConfigNames: []string{key}}}}
	return *brokertest.Request[*kmsg.DescribeConfigsResponse](v.T, v.Admin, q).Resources[0].Configs[0].Value
}

// A share group that is restored without its settings would skip its backlog, or drop records.
func TestRestore_QueuesComeWithTheirSettings(t *testing.T) {
	calls := map[string]archivecall.Call{"all": {Restore: archivecall.RestoreOptions{All: true}}, "topic": {Topics: []string{"jobs"}}}
	for name, call := range calls {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1)
				v.Topic("jobs", 1)
				v.Topic("other", 1)
				old := fixture.ShareClusterOf(v.TxnCluster)
				old.WorkSome()
				old.SetGroup("share.delivery.count.limit", "7")
				old.Alter(kmsg.ConfigResourceTypeGroupConfig, "unbegun", resetKey, "earliest")
				old.Alter(kmsg.ConfigResourceTypeGroupConfig, "elsewhere", resetKey, "earliest")
				v.SeekGroup("elsewhere", "other", 0)
				v.Point()
				v.StopAll()

				w := v.Another(1)
				fixture.ShareClusterOf(w.TxnCluster).SetGroup("share.delivery.count.limit", "3")
				w.AwaitRestore(w.BeginRestore(call))
				for _, x := range []struct{ group, key, want string }{
					{"work", resetKey, "earliest"},
					{"work", "share.delivery.count.limit", "3"},
					{"unbegun", resetKey, "earliest"},
					{"elsewhere", resetKey, "earliest"}, // this group may subscribe to "jobs" later
				} {
					if got := groupSetting(w, x.group, x.key); got != x.want {
						t.Errorf("group %s has %s=%s, want %s", x.group, x.key, got, x.want)
					}
				}
			})
		})
	}
}

func TestRestore_ATopicOfTheOwnClusterBringsNoRemovedSettingBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("jobs", 1)
		fixture.ShareClusterOf(v.TxnCluster).WorkSome()
		point := v.Point()
		removal := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "work",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: resetKey, Op: kmsg.IncrementalAlterConfigOpDelete}}}
		brokertest.Request[*kmsg.IncrementalAlterConfigsResponse](t, v.Admin,
			&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{removal}})
		plan := v.Call(fixture.RestoreAs("jobs", "before", point.Point)).Plan
		if !strings.Contains(fmt.Sprint(plan.Warnings), "group config set work "+resetKey+"=earliest") {
			t.Errorf("the plan does not name the setting: %q", plan.Warnings)
		}
		v.AwaitRestore(plan.Number)
		if got := groupSetting(v, "work", resetKey); got != "latest" {
			t.Errorf("the group has %s=%s again", resetKey, got)
		}
	})
}
