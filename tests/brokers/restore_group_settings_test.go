package brokers_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/archivecall"
)

const resetKey = "share.auto.offset.reset"

// groupSetting returns the effective value of a group's setting.
func (v archiveRig) groupSetting(group, key string) string {
	v.t.Helper()
	q := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group, ConfigNames: []string{key}}}}
	return *request[*kmsg.DescribeConfigsResponse](v.t, v.admin, q).Resources[0].Configs[0].Value
}

// A share group that is restored without its settings would skip its backlog, or drop records.
func TestRestore_QueuesComeWithTheirSettings(t *testing.T) {
	calls := map[string]archivecall.Call{"all": {Restore: archivecall.RestoreOptions{All: true}}, "topic": {Topics: []string{"jobs"}}}
	for name, call := range calls {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1)
				v.topic("jobs", 1)
				v.topic("other", 1)
				old := shareRigOf(v.txnFlock)
				old.workSome()
				old.setGroup("share.delivery.count.limit", "7")
				old.alter(kmsg.ConfigResourceTypeGroupConfig, "unbegun", resetKey, "earliest")
				old.alter(kmsg.ConfigResourceTypeGroupConfig, "elsewhere", resetKey, "earliest")
				v.seek("elsewhere", "other", 0)
				v.point()
				v.stopAll()

				w := v.another(1)
				shareRigOf(w.txnFlock).setGroup("share.delivery.count.limit", "3")
				w.awaitRestore(w.beginRestore(call))
				for _, x := range []struct{ group, key, want string }{
					{"work", resetKey, "earliest"},
					{"work", "share.delivery.count.limit", "3"},
					{"unbegun", resetKey, "earliest"},
					{"elsewhere", resetKey, "earliest"}, // this group may subscribe to "jobs" later
				} {
					if got := w.groupSetting(x.group, x.key); got != x.want {
						t.Errorf("group %s has %s=%s, want %s", x.group, x.key, got, x.want)
					}
				}
			})
		})
	}
}

func TestRestore_ATopicOfTheOwnClusterBringsNoRemovedSettingBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("jobs", 1)
		shareRigOf(v.txnFlock).workSome()
		point := v.point()
		removal := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "work",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: resetKey, Op: kmsg.IncrementalAlterConfigOpDelete}}}
		request[*kmsg.IncrementalAlterConfigsResponse](t, v.admin,
			&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{removal}})
		plan := v.call(restoreAs("jobs", "before", point.Point)).Plan
		if !strings.Contains(fmt.Sprint(plan.Warnings), "group config set work "+resetKey+"=earliest") {
			t.Errorf("the plan does not name the setting: %q", plan.Warnings)
		}
		v.awaitRestore(plan.Number)
		if got := v.groupSetting("work", resetKey); got != "latest" {
			t.Errorf("the group has %s=%s again", resetKey, got)
		}
	})
}
