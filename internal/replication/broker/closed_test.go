package broker_test

import (
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// A leader whose log may not be opened tells the controller once, and another replica leads.
func TestClosed_LeavesTheISR(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := closedRig(t)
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
		if now := r.state(id).Leader; told != 1 || now == self || now == kafka.NoBroker {
			t.Errorf("the controller was told %d times; broker %d leads", told, now)
		}
	})
}
