package controller_test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// worldBelow returns a cluster of three current brokers whose finalized feature level is `level`.
func worldBelow(t testing.TB, level meta.FeatureLevel) *world {
	w := &world{t: t, image: meta.Empty(), config: defaults}
	w.apply(controller.Found(kafka.ClusterID{1}, level))
	for id := range 3 {
		r := registration(id+1, 1)
		r.Features = meta.FeatureLevelMax
		w.join(r)
	}
	return w
}

// changesOf builds an AlterConfigs command in which KEY=VALUE sets a key and a bare KEY deletes it.
func changesOf(r meta.Resource, words ...string) controller.AlterConfigs {
	change := controller.ResourceChange{Resource: r}
	for _, word := range words {
		c := controller.ConfigChange{Key: word, Op: controller.ConfigDelete}
		if key, value, set := strings.Cut(word, "="); set {
			c = controller.ConfigChange{Key: key, Value: &value}
		}
		change.Changes = append(change.Changes, c)
	}
	return controller.AlterConfigs{Resources: []controller.ResourceChange{change}}
}

func (w *world) wantChange(want kafka.ErrorCode, r meta.Resource, words ...string) {
	w.t.Helper()
	reply, err := w.do(changesOf(r, words...))
	if err != nil || reply.Configs[0].Code != want {
		w.t.Errorf("%s %v: %+v, %v; want %s", r, words, reply.Configs, err, want)
	}
}

func (w *world) plainTopic(name string) meta.Resource {
	w.mustDo(controller.CreateTopics{Topics: []controller.NewTopic{{Name: name, Partitions: 1, ReplicationFactor: 3}}})
	return meta.TopicResource(name)
}

// widened has a value of each setting that the releases up to meta.LevelBrokerTLS accept in a narrower range.
var widened = map[string]string{
	"retention.bytes": "-2", "log.retention.bytes": "-2", "log.retention.ms": "-2", "log.flush.interval.ms": "-1",
	"segment.index.bytes": "4", "log.index.size.max.bytes": "11", "num.partitions": "100001",
	"max.connections": "0", "max.connections.per.ip": "0",
	"max.decompressed.message.bytes": "1", "remote.copy.lag.bytes": "0", "remote.copy.lag.ms": "-1",
}

// The testdata file lists the settings that the release at feature level 3 accepts through the API. Every newer
// setting must require a feature level.
func TestSettings_NewOnesWaitForTheirLevel(t *testing.T) {
	text, err := os.ReadFile("testdata/settings-level3.txt")
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(string(text), "\n")
	w := worldBelow(t, meta.LevelReleased)
	topic := w.plainTopic("t")
	try := func(kind string, r meta.Resource, k config.Key) {
		value := cmp.Or(k.Default, "1")
		if strings.HasSuffix(k.Name, "cleanup.policy") {
			value = ""
		}
		if k.Name == config.RemoteStorageKey {
			value = "true"
		}
		if k.Most > 0 {
			value = fmt.Sprint(k.Most + 1)
		}
		value = cmp.Or(widened[k.Name], value)
		if !slices.Contains(released, strings.TrimSpace(fmt.Sprintln(kind, k.Name, k.Type, k.Rule.Text))) {
			w.wantChange(kafka.ErrUnsupportedVersion, r, k.Name+"="+value)
		}
	}
	for _, k := range config.TopicKeys() {
		try("T", topic, k)
	}
	for _, k := range config.BrokerKeys() {
		if k.Dynamic {
			try("B", meta.ClusterResource(), k)
		}
	}
	w.wantChange(kafka.ErrUnsupportedVersion, meta.BrokerResource(2), "log.cleaner.enable=false")
	w.mustDo(controller.FinalizeLevel{Level: meta.LevelCompaction})
	w.wantChange(kafka.ErrNone, meta.ClusterResource(), "log.cleaner.enable=false")
	w.wantChange(kafka.ErrUnsupportedVersion, meta.ClusterResource(), "deletion.paused=true")
	w.wantChange(kafka.ErrUnsupportedVersion, topic, "cleanup.policy= , ")
	empty := controller.NewTopic{Name: "e", Partitions: 1, ReplicationFactor: 1,
		Configs: []controller.Setting{{Key: "cleanup.policy", Value: new("")}}}
	reply, err := w.do(controller.CreateTopics{Topics: []controller.NewTopic{empty}})
	if err != nil || reply.Topics[0].Code != kafka.ErrUnsupportedVersion {
		t.Errorf("a new topic with an empty policy: %+v", reply.Topics)
	}
	w.mustDo(controller.FinalizeLevel{Level: meta.LevelDeletion})
	w.mustDo(controller.CreateTopics{Topics: []controller.NewTopic{empty}})
	w.wantChange(kafka.ErrNone, topic, "cleanup.policy=")
	w.wantChange(kafka.ErrNone, meta.ClusterResource(), "deletion.paused=true")
	w.wantChange(kafka.ErrInvalidConfig, meta.BrokerResource(2), "deletion.paused=true")
}

func TestSettings_WhatIsStoredCanBeRemovedAndBlocksNothing(t *testing.T) {
	w := worldBelow(t, meta.LevelReleased)
	topic, cluster := w.plainTopic("t"), meta.ClusterResource()
	w.wantChange(kafka.ErrNone, topic, "min.insync.replicas=3")
	w.apply([]meta.Record{&meta.Config{Resource: cluster, Key: "log.cleaner.enable", Value: new("false")},
		&meta.Config{Resource: cluster, Key: "unheard.of", Value: new("1")},
		&meta.Config{Resource: topic, Key: "min.insync.replicas", Value: new("all")}})
	w.wantChange(kafka.ErrNone, cluster, "log.retention.ms=-1")
	w.wantChange(kafka.ErrNone, cluster, "log.cleaner.enable")
	w.wantChange(kafka.ErrNone, topic, "retention.ms=-1")
	w.join(func() controller.RegisterBroker { r := registration(2, 2); r.Features = meta.FeatureLevelMax; return r }())
	if got := w.first("t").MinISR; got != 3 {
		t.Errorf("an invalid min ISR gave way to %d", got)
	}
}

func TestSettings_NoContradictionWhileAnOlderReleaseMayReturn(t *testing.T) {
	w := worldBelow(t, meta.LevelCompaction)
	topic, other, cluster := w.plainTopic("t"), w.plainTopic("u"), meta.ClusterResource()
	w.wantChange(kafka.ErrNone, topic, "min.compaction.lag.ms=100")
	w.wantChange(kafka.ErrInvalidConfig, cluster, "log.cleaner.max.compaction.lag.ms=50")
	w.wantChange(kafka.ErrInvalidConfig, meta.BrokerResource(2), "log.cleaner.max.compaction.lag.ms=50")
	w.wantChange(kafka.ErrNone, meta.BrokerResource(2), "log.cleaner.max.compaction.lag.ms=200")
	w.wantChange(kafka.ErrInvalidConfig, other, "min.compaction.lag.ms=300")
	w.wantChange(kafka.ErrInvalidConfig, cluster, "log.cleaner.min.compaction.lag.ms=300")
	w.mustDo(controller.FinalizeLevel{Level: meta.LevelDeletion})
	w.wantChange(kafka.ErrNone, cluster, "log.cleaner.max.compaction.lag.ms=50")
	w.wantChange(kafka.ErrNone, topic, "retention.ms=-1")
	w.wantChange(kafka.ErrInvalidConfig, other, "min.compaction.lag.ms=300")
}

// Release 0.4.0 does not know these settings, and would pause retention for a topic that had one.
func TestSettings_KafkasNewestDefaultsAreStoredOnlyAfterTheUpgrade(t *testing.T) {
	w, r := worldBelow(t, meta.LevelBrokerTLS), meta.TopicResource("t")
	w.mustDo(create(topic("t", 1, 1, "remote.copy.lag.ms", "0")))
	created := w.image.Config(r)["remote.copy.lag.ms"]
	w.wantChange(kafka.ErrNone, r, "remote.copy.lag.bytes=-1")
	if altered := w.image.Config(r)["remote.copy.lag.bytes"]; created != "" || altered != "" {
		t.Errorf("stored %q at the creation and %q at the change", created, altered)
	}
	w.mustDo(controller.FinalizeLevel{Level: meta.LevelRemovedSettings})
	w.wantChange(kafka.ErrNone, r, "remote.copy.lag.bytes=-1")
	if stored := w.image.Config(r); stored["remote.copy.lag.bytes"] != "-1" {
		t.Errorf("stored %v after the upgrade", stored)
	}
}

func TestSettings_WiderRangesWaitForTheUpgrade(t *testing.T) {
	w := worldBelow(t, meta.LevelBrokerTLS)
	topic := w.plainTopic("t")
	for name, value := range widened {
		r := meta.ClusterResource()
		if _, isTopic := config.TopicKey(name); isTopic {
			r = topic
		}
		w.wantChange(kafka.ErrUnsupportedVersion, r, name+"="+value)
	}
	w.wantChange(kafka.ErrUnsupportedVersion, meta.BrokerResource(1), "num.recovery.threads.per.data.dir=4")
	w.wantChange(kafka.ErrUnsupportedVersion, meta.GroupResource("g"), "consumer.assignment.interval.ms=0")
	w.wantChange(kafka.ErrNone, topic, "retention.bytes=-1", "segment.index.bytes=12")
	if got := config.MirrorSettings(widened, false)["retention.bytes"]; got != "-1" {
		t.Errorf("a mirror stores retention.bytes=%s", got)
	}
}

func TestSettings_NoChangeKeepsAllClientsOut(t *testing.T) {
	w, cluster := worldBelow(t, meta.FeatureLevelMax), meta.ClusterResource()
	w.wantChange(kafka.ErrInvalidConfig, cluster, "max.connections=0")
	w.wantChange(kafka.ErrInvalidConfig, cluster, "max.connections.per.ip=0")
	w.wantChange(kafka.ErrInvalidConfig, meta.BrokerResource(2), "max.connections.per.ip=0", config.AddressLimitsKey+"=a.example:5")
	w.wantChange(kafka.ErrNone, cluster, "max.connections.per.ip=0", config.AddressLimitsKey+"=10.0.0.7:5")
	w.wantChange(kafka.ErrInvalidConfig, cluster, config.AddressLimitsKey)
	w.wantChange(kafka.ErrNone, cluster, "max.connections.per.ip", config.AddressLimitsKey)
}

func TestSettings_AddressLimitsAreChecked(t *testing.T) {
	w := newWorld(t, 1)
	w.wantChange(kafka.ErrNone, meta.ClusterResource(), "max.connections.per.ip.overrides=10.0.0.7:0")
	w.wantChange(kafka.ErrInvalidConfig, meta.ClusterResource(), "max.connections.per.ip.overrides=a.example:0")
}
