package api

import (
	"encoding/json"
	"math"
	"strings"
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func TestArchivePermission_OfTheLargestTrim(t *testing.T) {
	trim := archivecall.Trim{Topic: strings.Repeat("t", 249), Starts: map[kafka.PartitionIndex]kafka.Offset{}}
	for i := range kafka.PartitionIndex(archivecall.TrimStartsMax) {
		trim.Starts[math.MaxInt32-i] = math.MaxInt64
	}
	for kind, want := range map[archivecall.Kind]kafka.APIKey{
		archivecall.PreviewTrim: wire.KeyDeleteRecords, archivecall.Restore: wire.KeyDescribeCluster} {
		text, err := json.Marshal(archivecall.Call{Kind: kind, Trim: trim})
		key, _, topic := archivePermission(text)
		if err != nil || key != want || (topic == trim.Topic) != (kind == archivecall.PreviewTrim) {
			t.Errorf("%s needs the permission of request %d on %q (%v), want that of %d", kind, key, topic, err, want)
		}
	}
}
