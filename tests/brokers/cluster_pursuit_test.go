package brokers_test

import (
	"testing"
	"time"
)

// TestCluster_ControllersAreCaughtUp: DescribeQuorum says when each voter had everything, on
// which operators base whether a controller may be stopped.
func TestCluster_ControllersAreCaughtUp(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 61, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.awaitVoters(c, 3, f.boxes[0].node.Identity().DirectoryID)
		<-time.After(10 * time.Second)
		for _, v := range f.voters(c) {
			if age := time.Since(time.UnixMilli(v.LastCaughtUpTimestamp)); age < -time.Second || age > 2*time.Second {
				t.Errorf("controller %d was caught up %v ago (%d)", v.ReplicaID, age, v.LastCaughtUpTimestamp)
			}
		}
	})
}
