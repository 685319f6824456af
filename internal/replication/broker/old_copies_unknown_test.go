package broker_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

// The metadata can be older than the data directory, for example after a forced recovery of the cluster. An old copy
// of a topic that the metadata does not know must then be kept and reported, and must not crash the broker.
func TestOldCopy_OfAnUnknownTopicIsKept(t *testing.T) {
	inBubble(t, func(r *rig) {
		unknown := kafka.TopicID{9}
		dir := fmt.Sprintf("/data/%s-0.%s-damaged", unknown, kafka.NewUUID(r.ground.Env.Rand))
		if err := r.ground.Env.FS.MkdirAll(dir); err != nil {
			t.Fatal(err)
		}
		r.close()
		r.open() // A start scans the data directory.
		<-time.After(20 * time.Minute)
		if _, err := r.ground.Env.FS.Stat(dir); err != nil {
			t.Errorf("the old copy is gone: %v", err)
		}
		if copies := r.OldCopies(); len(copies) != 1 || copies[0].ID.TopicID != unknown {
			t.Errorf("the broker reports the old copies %+v, want that of topic %s", copies, unknown)
		}
	})
}
