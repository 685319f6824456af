package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// A data directory of feature level 12 must open with a deleted topic, a new topic of the same name, an undeleted
// topic, and a draining broker. testdata/level12/make.sh created the directory.
func TestLevel12_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3612, 1)
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level12/level12.tar.gz")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		<-time.After(5 * time.Second)
		wantValues(t, f.readAll("orders", 0, 2), numbers(10, 12))
		wantValues(t, f.readAll("final", 0, 5), numbers(0, 5))
		if m, err := metadata(c); err != nil || len(m.Topics) != 2 {
			t.Errorf("topics %v, %v", m.Topics.Names(), err)
		}
		brokers := reportAs[reassignment.Status](t, c, 1, admin.MovesRoute).Brokers
		if len(brokers) != 2 || brokers[0].Stage != "staying" || brokers[1].Stage != "draining" {
			t.Errorf("brokers %+v", brokers)
		}
		deleted := reportAs[reassignment.Deletions](t, c, 1, admin.DeletedRoute).Topics
		if len(deleted) != 1 || deleted[0].Topic != "orders" || !deleted[0].Reused {
			t.Fatalf("deleted topics %+v", deleted)
		}
		id, err := kafka.ParseUUID(deleted[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		undeleteAs(t, c, id, "before")
		wantValues(t, f.readAll("before", 0, 3), numbers(0, 3))
		if check := checkOf(t, c, 1, "directories"); check.Reason != "" {
			t.Error(check.Reason)
		}
	})
}
