package controller_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

const tieringOn, tieringOff = config.RemoteStorageKey + "=true", config.RemoteStorageKey + "=false"

var ordersSettings = meta.TopicResource("orders")

// tieredWorld has the tiered topic orders, whose manifest has the offsets 0 to 9. Nothing is evictable yet.
type tieredWorld struct {
	*world
	id kafka.TopicIDPartition
}

func newTieredWorld(t *testing.T) tieredWorld {
	w := tieredWorld{world: archiving(t)}
	w.id = w.nextManifest().ID
	w.wantChange(kafka.ErrNone, ordersSettings, tieringOn)
	w.mustDo(controller.RaiseStarts{Partitions: w.startAt(0)})
	w.offers(func(m *meta.Manifest) { m.Whole = m.Version })
	return w
}

func (w tieredWorld) startAt(start kafka.Offset) []controller.RaisedStart {
	return []controller.RaisedStart{{ID: w.id, Epoch: w.first("orders").LeaderEpoch, Start: start}}
}

// offers reports whether the controller accepts the next manifest, after `change` has altered it.
func (w tieredWorld) offers(change func(*meta.Manifest)) bool {
	m := w.nextManifest()
	if m.OldestAge = 1; w.image.Manifest(w.id) != nil {
		m.Whole, m.DamageCount = w.image.Manifest(w.id).Whole, w.image.Manifest(w.id).DamageCount
	}
	change(&m)
	return w.accepts(m)
}

// readPoint adds a point with the present manifest, reads it back, and returns the command that would follow.
func (w tieredWorld) readPoint() controller.RaiseEvictable {
	m := w.image.Manifest(w.id)
	return controller.RaiseEvictable{Claim: firstClaim, Point: w.addPoint(1000),
		Partitions: []controller.VerifiedOffsets{{ID: w.id, Version: m.Version, From: m.Start, To: m.End}}}
}

func (w tieredWorld) blocker() string {
	return controller.EvictionBlocker(w.image, w.config.InForce(w.image.Config(meta.ClusterResource()), nil), w.id).Text
}

// repairChunk has a chunk fail, be replaced, and become readable again.
func (w tieredWorld) repairChunk() {
	f := damagedChunk(*w.image.Manifest(w.id), "a", meta.PointID{})
	w.noteDamage(f)
	w.offers(func(*meta.Manifest) {})
	w.mustDo(controller.SettleDamage{Claim: firstClaim, Healed: []meta.DamageKey{f.DamageKey}})
}

func (w *world) wantSettingRefused(text string, r meta.Resource, words ...string) {
	w.t.Helper()
	reply, err := w.do(changesOf(r, words...))
	if err != nil || reply.Configs[0].Code == kafka.ErrNone || !strings.Contains(reply.Configs[0].Message, text) {
		w.t.Errorf("%s %v: %+v, %v; want a refusal with %q", r, words, reply.Configs, err, text)
	}
}

func TestRaiseEvictable_OnlyForObjectsThatWereReadBack(t *testing.T) {
	for blocker, between := range map[string]func(tieredWorld){
		"":                func(w tieredWorld) { w.offers(func(m *meta.Manifest) { m.End = 20 }) },
		"newly uploaded":  func(w tieredWorld) { w.repairChunk() },
		"wait for the":    func(w tieredWorld) { w.offers(func(m *meta.Manifest) { m.Whole = m.Version }) },
		"damaged":         func(w tieredWorld) { w.noteDamage(damagedChunk(*w.image.Manifest(w.id), "a", meta.PointID{})) },
		"switched off":    func(w tieredWorld) { w.wantChange(kafka.ErrNone, ordersSettings, tieringOff) },
		"copy.disable":    func(w tieredWorld) { w.wantChange(kafka.ErrNone, ordersSettings, "remote.log.copy.disable=true") },
		"deletion.paused": func(w tieredWorld) { w.wantChange(kafka.ErrNone, meta.ClusterResource(), "deletion.paused=true") },
		"lacks the ages":  func(w tieredWorld) { w.offers(func(m *meta.Manifest) { m.OldestAge = 0 }) },
		"8 TiB":           func(w tieredWorld) { w.offers(func(m *meta.Manifest) { m.Bytes = controller.TierBytesMax }) },
		"500,000":         func(w tieredWorld) { w.offers(func(m *meta.Manifest) { m.Chunks = controller.TierChunksMax }) },
		"forced recovery": func(w tieredWorld) {
			p := w.first("orders") // The test is the image's only user, so it may change the record in place.
			p.LeaderEpoch++
			p.Forced = &meta.ForcedRecovery{LeaderEpoch: p.LeaderEpoch}
		},
		"read back": func(w tieredWorld) { // The point's manifest was unreadable, so its chunks were not read.
			old := *w.image.Manifest(w.id)
			w.offers(func(*meta.Manifest) {})
			f := damagedChunk(old, "a.manifest", w.image.Point(1).ID)
			f.To, f.Blocks = 0, 0
			w.noteDamage(f)
		},
	} {
		w := newTieredWorld(t)
		raise := w.readPoint()
		between(w)
		w.mustDo(raise)
		got := w.blocker()
		if isRaised := w.image.Tier(w.id).Evictable == 10; isRaised != (blocker == "") || isRaised != (got == "") ||
			!strings.Contains(got, blocker) {
			t.Errorf("%q: the record is %+v, and the blocker is %q", blocker, w.image.Tier(w.id), got)
		}
	}
}

func TestRaiseEvictable_NeedsAReadPointAndTheOwner(t *testing.T) {
	w := newTieredWorld(t)
	raise := w.readPoint()
	unread := raise
	unread.Point = w.addUnread(2000)
	w.refusesWith("not been read back", unread)
	w.mustDo(controller.ReleaseArchive{Claim: firstClaim})
	w.refusesWith("does not own", raise)
}

func TestRaiseEvictable_BringsNoDeletedRecordBack(t *testing.T) {
	w := newTieredWorld(t)
	raise := w.readPoint()
	raise.Partitions[0].From = 4
	w.mustDo(raise)
	if tier := w.image.Tier(w.id); tier.Start != 4 || tier.Evictable != 10 {
		t.Errorf("the record is %+v", tier)
	}
}

func TestEvictionBlocker_WaitsUntilARepairWasReadBack(t *testing.T) {
	w := newTieredWorld(t)
	early := w.readPoint()
	w.mustDo(early)
	w.repairChunk()
	if w.mustDo(early); w.blocker() == "" {
		t.Error("a point from before the repair lets eviction continue")
	}
	if w.mustDo(w.readPoint()); w.blocker() != "" {
		t.Error(w.blocker())
	}
}

// A crash of all brokers is enough to leave a tail-set-aside entry. The disks would fill if eviction waited for an operator.
func TestEvictionBlocker_IgnoresTailsThatACrashExplains(t *testing.T) {
	w := newTieredWorld(t)
	report := func(restored bool) {
		w.mustDo(controller.ReportTails{Broker: 1, Epoch: w.epoch(1),
			Tails: []controller.Tail{{ID: w.id, Span: controller.Span{From: 10, To: 12}, Restored: restored}}})
	}
	report(false)
	if w.mustDo(w.readPoint()); w.blocker() != "" || w.image.Tier(w.id).Evictable != 10 {
		t.Errorf("after a crash, the record is %+v, and the blocker is %q", w.image.Tier(w.id), w.blocker())
	}
	w.refusesWith("a loss is open", controller.ExpirePoints{Claim: firstClaim, Horizon: 1, At: 9999})
	if report(true); !strings.Contains(w.blocker(), "a loss is open") {
		t.Errorf("after records were lost, the blocker is %q", w.blocker())
	}
}

func TestOfferManifests_KeepsEvictedOffsets(t *testing.T) {
	w := newTieredWorld(t)
	w.mustDo(w.readPoint())
	w.mustDo(controller.RaiseStarts{Partitions: w.startAt(3)})
	for name, change := range map[string]func(*meta.Manifest){
		"starts too late":       func(m *meta.Manifest) { m.Start = 4 },
		"ends too early":        func(m *meta.Manifest) { m.End = 9 },
		"is excluded":           func(m *meta.Manifest) { m.State = meta.Excluded },
		"replaces all its data": func(m *meta.Manifest) { m.Whole = m.Version },
	} {
		if w.offers(change) {
			t.Errorf("a manifest that %s is accepted", name)
		}
	}
	if !w.offers(func(m *meta.Manifest) { m.Start = 3 }) {
		t.Error("a manifest that follows the log start is refused")
	}
}

func TestEndTiers(t *testing.T) {
	w := newTieredWorld(t)
	ends := func(items []controller.RaisedStart) bool {
		w.mustDo(controller.EndTiers{Partitions: items})
		return w.image.Tier(w.id) == nil
	}
	if ends(w.startAt(0)) {
		t.Fatal("the record ends while tiering is on")
	}
	w.mustDo(w.readPoint())
	w.wantChange(kafka.ErrNone, ordersSettings, tieringOff)
	w.wantSettingRefused("only copy", ordersSettings, "archive.enable=false")
	if ends(w.startAt(10)) {
		t.Fatal("the record ends while records may be evicted")
	}
	w.mustDo(controller.RaiseStarts{Partitions: w.startAt(10)})
	deposed := w.startAt(10)
	if deposed[0].Epoch--; ends(deposed) || ends(w.startAt(9)) || !ends(w.startAt(10)) {
		t.Fatal("the record should end in the leader's epoch, once all logs start at 10")
	}
	w.wantChange(kafka.ErrNone, ordersSettings, "archive.enable=false")
}

func TestTiering_Refusals(t *testing.T) {
	bare := newWorld(t, 3)
	bare.wantSettingRefused("archive init", bare.plainTopic("orders"), tieringOn)

	w := archiving(t)
	w.mustDo(controller.CreateTopics{Own: true, Topics: []controller.NewTopic{{Name: kafka.OffsetsTopic, Partitions: 1,
		ReplicationFactor: 3,
		Configs:           []controller.Setting{{Key: "cleanup.policy", Value: new("compact")}}}}})
	w.wantSettingRefused("must read while the store is down", meta.TopicResource(kafka.OffsetsTopic), tieringOn)
	conflicts := []string{"cleanup.policy=compact,delete", "archive.enable=false", "durability=page-cache"}
	for _, conflict := range conflicts {
		w.wantSettingRefused("cannot be tiered with "+conflict, ordersSettings, tieringOn, conflict)
	}
	w.wantSettingRefused("retention.ms=604800000", ordersSettings, tieringOn, "local.retention.ms=-1")
	w.wantSettingRefused("retention.bytes=5", ordersSettings, tieringOn, "local.retention.bytes=6", "retention.bytes=5")
	w.wantChange(kafka.ErrNone, ordersSettings, tieringOn, "local.retention.ms=10")
	for _, conflict := range conflicts {
		w.wantSettingRefused("is tiered and cannot have "+conflict, ordersSettings, conflict)
	}
	w.wantSettingRefused("local.retention.ms", ordersSettings, "retention.ms=9")
	w.mustDo(controller.ReleaseArchive{Claim: firstClaim})
	w.wantSettingRefused("does not own", w.plainTopic("other"), tieringOn)
	w.wantChange(kafka.ErrNone, ordersSettings, "retention.ms=-1")
}

func TestTiering_OutlastsDefaultsAndTheOldAlterConfigs(t *testing.T) {
	w := newTieredWorld(t)
	w.wantChange(kafka.ErrNone, ordersSettings, "retention.ms=-1", "local.retention.ms=10")
	w.wantChange(kafka.ErrNone, meta.ClusterResource(), "log.cleanup.policy=compact", "durability=page-cache")
	w.wantChange(kafka.ErrNone, ordersSettings, "cleanup.policy", "durability")
	replace := changesOf(ordersSettings, "segment.ms=5000")
	replace.Replace = true
	w.mustDo(replace)
	for id := range 3 {
		w.state(id + 1)
	}
	got := w.policyOf("orders")
	if got.Compact || got.Durability != config.DurabilityFsync || got.RetentionMs != -1 || !got.Tiering.Enabled || got.Tiering.LocalMs !=
		10 {
		t.Errorf("the settings are %+v", got)
	}
	if w.wantChange(kafka.ErrNone, meta.ClusterResource(), "deletion.paused=true"); w.policyOf("orders").Tiering.LocalMs >= 0 {
		t.Error("records are evicted while deletion is paused")
	}
}

func TestTiering_NeverFailsACopy(t *testing.T) {
	bare := newWorld(t, 3)
	reply := bare.mustDo(controller.BeginRestore{Last: true,
		Topics: []controller.RestoredTopic{{Name: "orders", Partitions: 1, Replicas: 3,
			Settings: map[string]string{config.RemoteStorageKey: "true"}}}})
	if restored := bare.image.TopicByName("orders"); restored == nil || !config.TieringSwitches(restored.Configs).Enabled {
		t.Errorf("without an archive: %+v", reply.Topics)
	}
	w := newTieredWorld(t)
	mirror := *w.image.TopicByName("orders")
	if got := controller.WithSourceSettings(w.image, &mirror,
		map[string]string{"cleanup.policy": "compact,delete"}); controller.Compacts(got) {
		t.Errorf("a tiered mirror takes compaction from its source: %v", got)
	}
}

func TestStateDefaults_LocalRetentionCountsOnceAllBrokersAgree(t *testing.T) {
	w := newWorld(t, 3)
	w.plainTopic("orders")
	file := fileOf(t, "log.local.retention.ms=1000")
	report := func(id int, want int64) {
		t.Helper()
		w.mustDo(controller.StateDefaults{Broker: kafka.BrokerID(id), Epoch: w.epoch(id), Values: file.StaticPolicy()})
		if got := w.policyOf("orders").Tiering.LocalMs; got != want || policy.MustReportFile(file, kafka.BrokerID(id), w.image) {
			t.Errorf("after the report of broker %d, the local retention is %d, want %d", id, got, want)
		}
	}
	w.state(1)
	w.state(2)
	w.state(3)
	report(1, config.FollowsRetention)
	report(2, config.FollowsRetention)
	report(3, 1000)
}
