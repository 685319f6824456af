package backups_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// shortRetention makes the records of a topic without settings expire at once.
var shortRetention = []string{"log.retention.ms", "1000", "log.retention.check.interval.ms", "1000"}

func removeFromOrders(t *testing.T, c *kgo.Client, key string) {
	t.Helper()
	answers, err := kadm.NewClient(c).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: key}}, "orders")
	if err != nil || answers[0].Err != nil {
		t.Fatalf("remove %s: %+v, %v", key, answers, err)
	}
}

func wantStartAfter(t *testing.T, c *kgo.Client, wait time.Duration, want int64) {
	t.Helper()
	<-time.After(wait)
	if start, _ := brokertest.LogBounds(t, c, "orders"); start != want {
		t.Fatalf("orders starts at %d, want %d", start, want)
	}
}

func wantUnlimited(t *testing.T, c *kgo.Client, topic string) {
	t.Helper()
	if got := ops.TopicSettings(t.Context(), c, []string{topic}, "retention.ms")[0].Configs; len(got) != 1 || got[0].MaybeValue() != "-1" {
		t.Errorf("retention.ms of %s is not -1: %+v", topic, got)
	}
}

func TestRemovedSettings_KeepRecordsUntilTheDeadline(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 3, append(shortRetention, config.DeletedKeptForKey, "120000")...)
		v.Topic("orders", 1, config.GroupsKey, "g")
		v.Produce(v.Admin, "orders", 0, 0, 5)
		removeFromOrders(t, v.Admin, config.GroupsKey)
		v.StopAll()
		v.StartAll()
		wantStartAfter(t, v.Admin, time.Minute, 0)
		if v.Trim("orders", 5) == nil {
			t.Error("a trim has deleted the group's unread records")
		}
		if at, code := v.DialCoordinator().Offset("g", "orders", false); at != 0 {
			t.Errorf("the group would begin at %d (%s), and not at the log start", at, code)
		}
		wantStartAfter(t, v.Admin, 2*time.Minute, 5)
	})
}

func TestRemovedSettings_ReachARestoreAndYieldToAFullDisk(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, shortRetention...)
		v.Topic("orders", 1, "retention.ms", "-1")
		v.Produce(v.Admin, "orders", 0, 0, 5)
		removeFromOrders(t, v.Admin, "retention.ms")
		wantUnlimited(t, v.Admin, "orders")
		v.Point()
		v.AwaitRestore(v.BeginRestore(fixture.RestoreAs("orders", "copy", "")))
		wantUnlimited(t, v.Admin, "copy")
		wantStartAfter(t, v.Admin, 20*time.Second, 0)
		v.Brokers[0].LeaveFree(17) // The disk is 87 % full.
		wantStartAfter(t, v.Admin, time.Minute, 5)
	})
}

func mirrorThenRemoveRetention(t *testing.T) fixture.Sites {
	s := fixture.StartSites(t, 1, 1, shortRetention...)
	s.Topic("orders", 1, "retention.ms", "-1")
	s.Write("orders", 0, 5)
	s.Mirror("orders")
	s.AwaitEnd("orders", 5)
	removeFromOrders(t, s.Source.Admin, "retention.ms")
	return s
}

func TestRemovedSettings_ReachAMirror(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := mirrorThenRemoveRetention(t)
		wantStartAfter(t, s.Target.Admin, 2*time.Minute, 0)
		s.PromoteOnly("orders")
		wantUnlimited(t, s.Target.Admin, "orders")
	})
}

func TestRemovedSettings_KeepEvictedRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startTieredRig(t, 1)
		tieredTopic(v, "orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 5)
		v.MakeEvictable("orders", 0, 5)
		v.SetTopic("orders", config.RemoteDeleteKey, "true")
		removeFromOrders(t, v.Admin, config.RemoteStorageKey)
		wantStartAfter(t, v.Admin, 6*time.Minute, 0)
		v.SetTopic("orders", config.RemoteStorageKey, "false")
		wantStartAfter(t, v.Admin, 6*time.Minute, 5)
	})
}

// Kafbat UI clones and recreates a topic with all of its described entries. Other tools write them all back.
func TestRemovedSettings_AToolCopiesAllDescribedEntries(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := mirrorThenRemoveRetention(t)
		for entry, c := range map[string]*kgo.Client{"holdfast.removed.retention.ms": s.Source.Admin, "holdfast.copying": s.Target.Admin} {
			admin := kadm.NewClient(c)
			described, err := admin.DescribeTopicConfigs(t.Context(), "orders")
			if err != nil {
				t.Fatal(err)
			}
			values := map[string]*string{}
			var changes []kadm.AlterConfig
			for _, x := range described[0].Configs {
				values[x.Key], changes = x.Value, append(changes, kadm.AlterConfig{Name: x.Key, Value: x.Value})
			}
			if created, err := admin.CreateTopic(t.Context(), 1, 1, values, "clone"); err != nil {
				t.Errorf("clone a topic with %s: %v: %s", entry, err, created.ErrMessage)
			}
			answers, err := admin.AlterTopicConfigsState(t.Context(), changes, "orders")
			if err != nil || !strings.Contains(answers[0].ErrMessage, entry+" is read-only") {
				t.Errorf("write back %s: %+v, %v", entry, answers, err)
			}
			wantStartAfter(t, c, 20*time.Second, 0)
		}
	})
}
