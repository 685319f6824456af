package controller_test

import (
	"maps"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

var migrate = controller.FinalizeLevel{Level: meta.MinServingLevel}

// oldWorld returns a cluster of two brokers that was written at an old level, with topics of one partition.
func oldWorld(t *testing.T, level meta.FeatureLevel, topics ...string) *world {
	w := &world{t: t, image: meta.Empty(), config: defaults}
	records := controller.Found(kafka.ClusterID{1}, level)
	for id := range kafka.BrokerID(2) {
		records = append(records, &meta.Broker{ID: id + 1, Epoch: meta.EpochOfEntry, Features: level})
	}
	for i, name := range topics {
		id, replicas := kafka.TopicID{byte(i + 1)}, []kafka.BrokerID{1}
		records = append(records, &meta.TopicRecord{ID: id, Name: name}, &meta.PartitionRecord{TopicID: id, Replicas: replicas,
			Directories: []kafka.DirectoryID{directory(1)}, ISR: replicas, Leader: 1, MinISR: 1, LowestMinISR: 1, TargetReplicas: 1})
	}
	w.apply(records)
	return w
}

func (w *world) migrate() {
	w.t.Helper()
	w.mustDo(controller.JoinMigration{Broker: 1})
	w.mustDo(controller.JoinMigration{Broker: 2})
	w.mustDo(migrate)
}

func TestMigration_WaitsForAllBrokersAndGoesNoFurther(t *testing.T) {
	for level := meta.LevelRoles; level < meta.MinServingLevel; level++ {
		w := oldWorld(t, level)
		epoch := w.epoch(1)
		w.mustDo(controller.JoinMigration{Broker: 1})
		w.mustRefuse(migrate, "broker 2 has not joined the migration")
		w.mustDo(controller.JoinMigration{Broker: 2})
		for _, other := range []controller.Command{registration(1, 2), create(topic("a", 1, 1)), controller.FollowUp{},
			controller.FinalizeLevel{Level: meta.FeatureLevelMax}, controller.FinalizeLevel{Level: migrate.Level, ValidateOnly: true}} {
			w.mustRefuse(other, "is being migrated")
		}
		w.mustDo(migrate)
		done := w.image.Offset()
		w.migrate()
		if w.image.FeatureLevel() != meta.MinServingLevel || w.image.Offset() != done || w.epoch(1) != epoch {
			t.Errorf("from level %d, after a repeated migration:\n%s", level, w.image)
		}
	}
}

func TestMigration_RefusesAClientsTopicWithAnInternalName(t *testing.T) {
	for name, since := range map[string]meta.FeatureLevel{kafka.TransactionsTopic: meta.LevelTransactions,
		kafka.SchemasTopic: meta.LevelSchemas, strings.ReplaceAll(kafka.TransactionsTopic, "n_s", "n.s"): meta.LevelTransactions} {
		w := oldWorld(t, since-1, name)
		w.mustRefuse(controller.JoinMigration{Broker: 1}, "release 0.7.0")
		w.mustRefuse(migrate, "holdfast topic delete "+name)
	}
	oldWorld(t, meta.LevelSchemas, kafka.SchemasTopic, kafka.TransactionsTopic).migrate()
}

func TestMigration_StartsNothingThatDeletesOrMoves(t *testing.T) {
	file := func(key, value string) *config.Broker {
		b, _, err := config.Load(config.Sources{File: []config.Setting{{Key: key, Value: value}}})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	const paused, replace, kept = config.DeletionPausedKey, config.ReplaceAfterKey, config.DeletedKeptForKey
	compacts := file("log.cleanup.policy", "compact")
	for name, x := range map[string]struct {
		level meta.FeatureLevel
		topic string
		file  *config.Broker
		want  map[string]string
	}{
		"another file may compact":    {7, "a", defaults, map[string]string{replace: "-1", kept: "0", paused: "true"}},
		"compaction would start":      {7, "a", compacts, map[string]string{replace: "-1", kept: "0", paused: "true"}},
		"compaction runs already":     {8, "a", compacts, map[string]string{replace: "-1", kept: "0"}},
		"the file keeps topics":       {10, "a", file(kept, "5000"), map[string]string{replace: "-1"}},
		"brokers were being replaced": {11, "a", defaults, map[string]string{kept: "0"}},
		"more offsets would expire":   {18, kafka.OffsetsTopic, defaults, map[string]string{paused: "true"}},
		"they expire already":         {19, kafka.OffsetsTopic, defaults, nil},
	} {
		w := oldWorld(t, x.level, x.topic)
		w.config = x.file
		w.migrate()
		if got := w.image.Config(meta.ClusterResource()); !maps.Equal(got, x.want) {
			t.Errorf("%s: the cluster's settings are %v, want %v", name, got, x.want)
		}
	}
}
