package controller_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func worldWithOrders(t *testing.T, settings ...string) *world {
	w := newWorld(t, 1)
	w.mustDo(controller.StateDefaults{Broker: 1, Epoch: w.epoch(1)})
	w.mustDo(create(topic("orders", 1, 1)))
	w.alterOrders(0, settings...)
	return w
}

func (w *world) alterOrders(at kafka.Timestamp, words ...string) {
	w.t.Helper()
	c := changesOf(meta.TopicResource("orders"), words...)
	c.At = at
	w.mustDo(c)
}

func (w *world) ordersInForce() config.Topic {
	w.t.Helper()
	settings, invalid := policy.InForce(policy.Settings(w.config, 1, w.image), w.image.TopicByName("orders"))
	if len(invalid) > 0 {
		w.t.Errorf("invalid settings: %v", invalid)
	}
	return settings
}

func (w *world) wantRemoved(want ...string) {
	w.t.Helper()
	var got []string
	for _, s := range w.image.TopicByName("orders").Removed {
		got = append(got, s.Key)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the removed settings in force are %v, want %v", got, want)
	}
}

// A tool removes the settings in two requests, split in every way. The topic never deletes more than it did before,
// nor more than its description says.
func TestRemovedSettings_NeverDeleteMore(t *testing.T) {
	for _, byDefault := range []string{"delete", "compact"} {
		for _, cleanup := range []string{"", "delete", "compact", "compact,delete"} {
			settings := []string{"cleanup.policy=" + cleanup, "retention.ms=-1", "retention.bytes=9000", "retention.groups=billing",
				"min.compaction.lag.ms=5000", "delete.retention.ms=999999999"}
			start := worldWithOrders(t, settings...)
			start.mustDo(changesOf(meta.ClusterResource(), "log.cleanup.policy="+byDefault, "log.retention.bytes=100"))
			was, broker := start.ordersInForce(), policy.Settings(start.config, 1, start.image)
			if was.RetentionBytes != 9000 {
				t.Fatalf("deletion is paused: %s", broker.DeletionPauseReason())
			}
			for split := range 1 << len(settings) {
				w := *start
				var requests [2][]string
				for i, setting := range settings {
					key, _, _ := strings.Cut(setting, "=")
					requests[split>>i&1] = append(requests[split>>i&1], key)
				}
				for _, keys := range requests {
					w.alterOrders(0, keys...)
					described, _ := broker.TopicInForce(w.image.TopicConfig("orders"))
					is := w.ordersInForce()
					if more := append(policy.DeletesMore(was, is), policy.DeletesMore(described, is)...); len(more) > 0 {
						t.Fatalf("policy %q, default %q, removals %v: %v", cleanup, byDefault, requests, more)
					}
				}
			}
		}
	}
}

func TestRemovedSettings_OnlyThoseThatKeepRecords(t *testing.T) {
	w := worldWithOrders(t, "retention.ms=1000", "segment.ms=5000", "cleanup.policy=delete", "min.compaction.lag.ms=9")
	w.alterOrders(0, "retention.ms", "segment.ms", "cleanup.policy", "min.compaction.lag.ms")
	w.wantRemoved()

	w = worldWithOrders(t, "cleanup.policy=compact", "min.compaction.lag.ms=9000", "segment.ms=5000")
	replace := changesOf(meta.TopicResource("orders"), "max.compaction.lag.ms=1000")
	replace.Replace = true
	w.mustDo(replace)
	w.wantRemoved("cleanup.policy", "min.compaction.lag.ms")
	if s := w.ordersInForce(); s.Compact || s.Delete {
		t.Errorf("the policy in force is %q", policy.CleanupOf(s))
	}

	w = worldWithOrders(t, "retention.ms=9999999999")
	w.alterOrders(0, "retention.ms")
	w.mustDo(changesOf(meta.ClusterResource(), "log.retention.ms=-1"))
	if ms := w.ordersInForce().RetentionMs; ms != -1 {
		t.Errorf("the default is unlimited, but retention.ms is %d", ms)
	}

	w = worldWithOrders(t, "retention.ms=-1")
	w.mustDo(changesOf(meta.ClusterResource(), config.DeletedKeptForKey+"=0"))
	w.alterOrders(0, "retention.ms")
	w.wantRemoved()
}

func TestRemovedSettings_Releases(t *testing.T) {
	const groups, age = "retention.groups", "retention.ms"
	orders := meta.TopicResource("orders")
	start := worldWithOrders(t, age+"=-1", groups+"=billing")
	start.alterOrders(1*hour, age)
	start.alterOrders(5*hour, age, groups)
	confirmed := changesOf(orders, age)
	confirmed.Resources[0].RemoveNow = true
	for name, c := range map[string]struct {
		command controller.Command
		left    []string
	}{
		"too early":         {controller.ReleaseSettings{At: 25*hour - 1}, []string{groups, age}},
		"first deadline":    {controller.ReleaseSettings{At: 25 * hour}, []string{groups}},
		"second deadline":   {controller.ReleaseSettings{At: 29 * hour}, nil},
		"full disk":         {controller.ReleaseSettings{Full: []kafka.BrokerID{1}}, nil},
		"another full disk": {controller.ReleaseSettings{Full: []kafka.BrokerID{2}}, []string{groups, age}},
		"set again":         {changesOf(orders, age+"=5"), []string{groups}},
		"confirmed":         {confirmed, []string{groups}},
	} {
		t.Run(name, func(t *testing.T) {
			w := *start
			w.t = t
			w.mustDo(c.command)
			w.wantRemoved(c.left...)
		})
	}
	start.mustDo(change(orders, controller.ConfigAppend, groups, "audit"))
	start.wantRemoved(age)
	if got := start.ordersInForce().Groups; got != "audit,billing" {
		t.Errorf("after an append, the groups are %q", got)
	}
}

func TestRemovedSettings_OutlastAPauseAndADeletion(t *testing.T) {
	w := worldWithOrders(t, "retention.ms=-1", "retention.groups=billing")
	release := controller.ReleaseSettings{At: 30 * hour, Full: []kafka.BrokerID{1}}
	w.mustDo(changesOf(meta.ClusterResource(), "deletion.paused=true"))
	w.alterOrders(hour, "retention.ms")
	w.mustDo(release)
	w.mustDo(changesOf(meta.ClusterResource(), "deletion.paused"))
	w.wantRemoved("retention.ms")

	id := w.image.TopicByName("orders").ID
	w.mustDo(controller.DeleteTopics{Topics: []controller.TopicRef{{ID: id}}, At: 20 * hour})
	w.mustDo(release)
	w.mustDo(controller.UndeleteTopic{ID: id, Name: "orders", At: 30 * hour})
	w.mustDo(controller.ReleaseSettings{At: 35*hour - 1})
	w.alterOrders(31*hour, "retention.groups")
	w.wantRemoved("retention.groups", "retention.ms")
	if !w.image.TopicByName("orders").IsHeld() {
		t.Error("a removal has resumed retention after the undelete")
	}
}

// The loss ledger compares a new value with the removed one, because the default was never in force.
func TestRemovedSettings_RestoringIsNoDestructiveChange(t *testing.T) {
	w := worldWithOrders(t, "cleanup.policy=compact", "retention.ms=-1")
	w.alterOrders(0, "cleanup.policy", "retention.ms")
	entries := len(w.image.Incidents())
	w.alterOrders(0, "cleanup.policy=compact", "retention.ms=-1")
	if added := w.image.Incidents()[entries:]; len(added) > 0 {
		t.Errorf("restoring the settings added %+v", added)
	}

	w = worldWithOrders(t, "retention.ms=-1")
	w.alterOrders(0, "retention.ms")
	entries = len(w.image.Incidents())
	w.alterOrders(0, "retention.ms=999999999999")
	if added := w.image.Incidents()[entries:]; len(added) != 1 || !strings.Contains(added[0].Reason, "from -1 to 999999999999") {
		t.Errorf("a value below the removed one added %+v", added)
	}
}

func TestRemovedSettings_AToolCannotEndTheExclusionFromBackups(t *testing.T) {
	w := newWorld(t, 3)
	cards := w.plainTopic("cards")
	w.wantChange(kafka.ErrNone, cards, "archive.enable=FALSE", "segment.ms=1000")
	result := w.mustDo(changesOf(cards, "archive.enable", "segment.ms")).Configs[0]
	if left := w.image.Config(cards); len(left) != 1 || result.Code != kafka.ErrNone || !strings.Contains(result.Warning, "was kept") {
		t.Errorf("settings = %v after the result %+v, want only archive.enable, with success and a warning", left, result)
	}
	confirmed := changesOf(cards, "archive.enable")
	confirmed.Resources[0].RemoveNow = true
	w.mustDo(confirmed)
	if left := w.image.Config(cards); len(left) != 0 {
		t.Errorf("settings after a confirmed removal = %v, want none", left)
	}
	w.wantChange(kafka.ErrNone, cards, "archive.enable=true")
	w.mustDo(changesOf(cards, "archive.enable"))
	if left := w.image.Config(cards); len(left) != 0 {
		t.Errorf("settings after the removal of archive.enable=true = %v, want none", left)
	}
}
