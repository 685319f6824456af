package meta_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func emptySamples() map[string]meta.Record {
	deletion := meta.Deletion{At: 1234567890123, Until: 1234654290123, By: "User:alice", Reused: true, Incident: 300, Empty: true}
	return map[string]meta.Record{
		"topic-deleted": &meta.TopicLifecycle{ID: topicID(3), Name: meta.WithID("reply", topicID(3)),
			Lifecycle: meta.Lifecycle{Deleted: &deletion}},
		"incident": &meta.Incident{Number: 300, Cause: meta.TopicDeleted, Partitions: 3, Empty: true,
			Attribution: meta.Attribution{At: 1234567890123, By: "User:alice"}, Ranges: []meta.Range{meta.WholeTopic("reply")}},
		"empty-incident": &meta.EmptyIncident{Number: 300},
	}
}

func TestEmptyTopics_Golden(t *testing.T) { golden(t, "empty", emptySamples()) }

func TestEmptyTopics_InDoubtATopicIsNotEmpty(t *testing.T) {
	id := kafka.TopicIDPartition{TopicID: topicID(3), Partition: 1}
	name := meta.WithID("reply", id.TopicID)
	type topic struct {
		second *meta.PartitionRecord
		fate   *meta.TopicLifecycle
		more   []meta.Record
	}
	for doubt, change := range map[string]func(*topic){
		"":                     func(*topic) {},
		"not deleted":          func(x *topic) { x.fate.Name, x.fate.Deleted = "reply", nil },
		"undeleted before":     func(x *topic) { x.fate.Restored = true },
		"no leader":            func(x *topic) { x.second.Leader = kafka.NoBroker },
		"a replica has left":   func(x *topic) { x.second.ISR, x.second.PartitionEpoch = x.second.ISR[:1], 1 },
		"a forced recovery":    func(x *topic) { x.second.Forced = &meta.ForcedRecovery{} },
		"a recovered cluster":  func(x *topic) { x.second.Regrow = 3 },
		"a mirror":             func(x *topic) { x.more = []meta.Record{&meta.Mirror{ID: id.TopicID, Phase: meta.Promoted}} },
		"records were evicted": func(x *topic) { x.more = []meta.Record{&meta.Tier{ID: id, Evictable: 5}} },
		"records in a backup":  func(x *topic) { x.more = []meta.Record{&meta.Archive{ID: "a"}, &meta.Manifest{ID: id, End: 5}} },
	} {
		both := []kafka.BrokerID{1, 2}
		first := meta.PartitionRecord{TopicID: id.TopicID, Replicas: both, Directories: make([]kafka.DirectoryID, 2), ISR: both, Leader: 1,
			MinISR: 1, LowestMinISR: 1, TargetReplicas: 2}
		x := topic{second: new(first),
			fate: &meta.TopicLifecycle{ID: id.TopicID, Name: name, Lifecycle: meta.Lifecycle{Deleted: &meta.Deletion{}}}}
		x.second.Index = 1
		change(&x)
		records := []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.MinServingLevel},
			&meta.TopicRecord{ID: id.TopicID, Name: "reply"}, &first, x.second, x.fate}
		image, _ := mustApply(t, meta.Empty(), 0, append(records, x.more...)...)
		if got, want := image.MayMarkEmpty(image.TopicByID(id.TopicID)), doubt == ""; got != want {
			t.Errorf("with the doubt %q, MayMarkEmpty = %t, want %t", doubt, got, want)
		}
	}
}
