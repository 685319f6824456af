package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func (w *world) useSetting(key, value string) {
	w.t.Helper()
	var err error
	if w.config, _, err = config.Load(config.Sources{File: []config.Setting{{Key: key, Value: value}}}); err != nil {
		w.t.Fatal(err)
	}
}

func TestInternalTopics_AreSyncedWhateverTheDefault(t *testing.T) {
	w, offsets := newWorld(t, 1), meta.TopicResource(kafka.OffsetsTopic)
	wantSynced := func(when string) {
		if got := w.image.Config(offsets)[config.DurabilityKey]; got != "fsync" {
			t.Errorf("%s its durability is %q", when, got)
		}
	}
	w.useSetting(config.DurabilityKey, "page-cache")
	w.mustDo(controller.CreateOffsetsTopic(w.config))
	wantSynced("at first")
	w.mustDo(change(offsets, controller.ConfigDelete, config.DurabilityKey, ""))
	wantSynced("after the setting was deleted")
	// no durability setting, as when an older version creates the topic
	w.apply([]meta.Record{&meta.Config{Resource: offsets, Key: config.DurabilityKey}})
	w.join(registration(1, 2))
	wantSynced("after an upgrade")
}

func TestInternalTopics_AHigherMinISRCounts(t *testing.T) {
	const key = "transaction.state.log.min.isr"
	for _, c := range []struct {
		value         string
		brokers, want int
	}{{"1", 3, 2}, {"3", 3, 3}, {"5", 3, 3}, {"2", 1, 1}} {
		fresh, old := newWorld(t, c.brokers), newWorld(t, c.brokers)
		fresh.useSetting(key, c.value)
		fresh.mustDo(ownTopic)
		old.mustDo(ownTopic)
		old.useSetting(key, c.value)
		old.mustDo(controller.EnsureReplication{})
		if a, b := fresh.first(kafka.TransactionsTopic).MinISR, old.first(kafka.TransactionsTopic).MinISR; a != c.want || b != c.want {
			t.Errorf("%+v: a new topic has %d, an old one %d", c, a, b)
		}
		old.mustDo(change(meta.TopicResource(kafka.TransactionsTopic), controller.ConfigSet, config.MinISRKey, "1"))
		if old.mustDo(controller.EnsureReplication{}); old.first(kafka.TransactionsTopic).MinISR != 1 {
			t.Errorf("%+v: the operator's value is gone", c)
		}
	}
}

func TestInternalTopics_HaveThreeReplicasUnlessTheirFactorIsSet(t *testing.T) {
	const single, singleOffsets = "default.replication.factor=1", "offsets.topic.replication.factor=1"
	for _, c := range []struct {
		file                           []string
		brokers, offsets, transactions int
	}{
		{[]string{single}, 2, 1, 1},
		{[]string{single}, 4, 3, 3},
		{[]string{"default.replication.factor=4"}, 4, 4, 4},
		{[]string{single, singleOffsets}, 3, 1, 3},
		{[]string{"default.replication.factor=3", singleOffsets}, 1, 1, 1},
		{[]string{singleOffsets, "transaction.state.log.replication.factor=1"}, 3, 1, 1},
	} {
		w := newWorld(t, c.brokers)
		w.config = fileOf(t, c.file...)
		w.mustDo(controller.CreateOffsetsTopic(w.config))
		w.mustDo(ownTopic)
		offsets, transactions := w.first(kafka.OffsetsTopic).Replicas, w.first(kafka.TransactionsTopic).Replicas
		if len(offsets) != c.offsets || len(transactions) != c.transactions {
			t.Errorf("%+v: offsets are on %v, transactions on %v", c, offsets, transactions)
		}
	}
}
