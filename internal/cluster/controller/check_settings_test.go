package controller_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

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

func TestSettings_AnEmptyPolicyAndAPauseOfTheWholeCluster(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(create(topic("e", 1, 1, "cleanup.policy", "")))
	w.wantChange(kafka.ErrNone, w.plainTopic("t"), "cleanup.policy=")
	w.wantChange(kafka.ErrNone, meta.ClusterResource(), "log.cleaner.enable=false")
	w.wantChange(kafka.ErrNone, meta.ClusterResource(), "deletion.paused=true")
	w.wantChange(kafka.ErrInvalidConfig, meta.BrokerResource(2), "deletion.paused=true")
}

func TestSettings_KafkasNewestDefaultsAreStored(t *testing.T) {
	w := newWorld(t, 3)
	r := w.plainTopic("t")
	w.wantChange(kafka.ErrNone, r, "remote.copy.lag.bytes=-1")
	if stored := w.image.Config(r); stored["remote.copy.lag.bytes"] != "-1" {
		t.Errorf("stored %v", stored)
	}
}

func TestSettings_WhatIsStoredCanBeRemovedAndBlocksNothing(t *testing.T) {
	w := newWorld(t, 3)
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

func TestSettings_NoContradictionOfCompactionLags(t *testing.T) {
	w := newWorld(t, 3)
	topic, other, cluster := w.plainTopic("t"), w.plainTopic("u"), meta.ClusterResource()
	w.wantChange(kafka.ErrNone, topic, "min.compaction.lag.ms=100")
	w.wantChange(kafka.ErrNone, meta.BrokerResource(2), "log.cleaner.max.compaction.lag.ms=200")
	w.wantChange(kafka.ErrInvalidConfig, cluster, "log.cleaner.min.compaction.lag.ms=300")
	w.wantChange(kafka.ErrNone, cluster, "log.cleaner.max.compaction.lag.ms=50")
	w.wantChange(kafka.ErrNone, topic, "retention.ms=-1")
	w.wantChange(kafka.ErrInvalidConfig, other, "min.compaction.lag.ms=300")
}

func TestSettings_NoChangeKeepsAllClientsOut(t *testing.T) {
	w, cluster := newWorld(t, 3), meta.ClusterResource()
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
