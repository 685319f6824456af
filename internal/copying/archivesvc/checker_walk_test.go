package archivesvc

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// A migrated cluster may have a long history that was never read back. The newest point must not wait for it.
func TestNextUnread_TakesTheNewestOfAnUnreadHistoryFirst(t *testing.T) {
	read := map[int64]kafka.Timestamp{}
	image := func() *meta.Image {
		records := []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax},
			&meta.Archive{ID: "00000000000000a1", Generation: 1, Ownership: meta.Owner, NextPoint: 4}}
		for n := int64(1); n < 4; n++ {
			records = append(records, &meta.Point{ID: meta.PointID{Generation: 1, Number: n}, Began: 1000, Stored: 1000, Read: read[n]})
		}
		image, _, err := meta.Empty().Apply(meta.Empty().Offset()+1, records)
		if err != nil {
			t.Fatal(err)
		}
		return image
	}
	var c checkerState
	var order []int64
	for p := c.nextUnread(image()); p != nil && len(order) < 10; p = c.nextUnread(image()) {
		order, read[p.ID.Number] = append(order, p.ID.Number), 2000
	}
	if want := []int64{3, 2, 1}; !slices.Equal(order, want) {
		t.Errorf("the points are read in the order %v, want %v", order, want)
	}
}
