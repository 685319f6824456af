package restoresvc

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
)

// Records that an operator has given up in the middle of a log leave the backup with the next full upload. A restore
// plan looks for an earlier point only if the chosen point has that upload.
func TestVersionAfterLoss_FindsTheUploadThatLacksGivenUpRecords(t *testing.T) {
	const (
		archiveID  = "00000000000000a1"
		whole      = meta.VersionsPerGeneration + 4
		uploadedAt = 1000
	)
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}
	for _, c := range []struct {
		name, lostIn  string
		lostAt        kafka.Timestamp
		version, want int64
	}{
		{"the point has the upload after the loss", "orders", uploadedAt - 1, whole, whole},
		{"the point is older than that upload", "orders", uploadedAt - 1, whole - 1, 0},
		{"the backup still has the records", "orders", uploadedAt + 1, whole, 0},
		{"another topic has lost records", "other", uploadedAt - 1, whole, 0},
	} {
		replicas := []kafka.BrokerID{1}
		records := append(controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax), &meta.TopicRecord{ID: id.TopicID, Name: "orders"},
			&meta.PartitionRecord{TopicID: id.TopicID, Replicas: replicas, ISR: replicas, Directories: make([]kafka.DirectoryID, 1),
				Leader: 1, MinISR: 1, LowestMinISR: 1, TargetReplicas: 1},
			&meta.Archive{ID: archiveID, Generation: 1, Claim: 1, Ownership: meta.Conflicted, NextPoint: 1},
			&meta.Manifest{ID: id, Version: whole, Size: 1, State: meta.Following, End: 10, Whole: whole, WholeAt: uploadedAt},
			&meta.Incident{Cause: meta.RecordsDeclaredLost, Attribution: meta.Attribution{At: c.lostAt}, Partitions: 1,
				Ranges: []meta.Range{{Topic: c.lostIn, From: 3, To: 5}}})
		image, _, err := meta.Empty().Apply(meta.Empty().Offset()+1, records)
		if err != nil {
			t.Fatal(err)
		}
		p := &restorePlanner{image: image}
		p.Archive = archiveID
		topic := &archive.Topic{Name: "orders", Partitions: []archive.Partition{{}}}
		topic.Partitions[0].Version = c.version
		if got := p.versionAfterLoss(topic, id); got != c.want {
			t.Errorf("%s: got version %d, want %d", c.name, got, c.want)
		}
	}
}
