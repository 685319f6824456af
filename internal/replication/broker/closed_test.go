package broker_test

import (
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// TestClosed_WaitsForOlderBrokers: an older controller would refuse to hear of a log that may
// not be opened. It is told when there is none any more.
func TestClosed_WaitsForOlderBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := closedRigAt(t, meta.LevelReleased)
		r.registerAt(2, meta.LevelReleased)
		r.open()
		defer r.close()
		for _, name := range []string{"/data/orders-0", "/data/orders-0/*"} {
			defer r.ground.Disk.Inject(vfs.Fault{Path: name, Err: fs.ErrPermission})()
		}
		told := 0
		r.controller.set(func(c controller.Command, decide func() (controller.Reply, error)) (controller.Reply, error) {
			if _, ok := c.(controller.LeaveISR); ok {
				told++
			}
			return decide()
		})
		id := r.create("orders", "1", self, 2, 3)
		<-time.After(10 * time.Second)
		synctest.Wait()
		if told > 0 || r.state(id).Leader != self {
			t.Errorf("an older controller was told %d times; broker %d leads", told, r.state(id).Leader)
		}
		r.register(2)
		r.heartbeat(1, 2, 3)
		r.must(controller.FinalizeLevel{Level: meta.LevelRemade}) // the first whose controllers know the command
		<-time.After(10 * time.Second)
		synctest.Wait()
		if now := r.state(id).Leader; told != 1 || now == self || now == kafka.NoBroker {
			t.Errorf("the controller was told %d times; broker %d leads", told, now)
		}
	})
}
