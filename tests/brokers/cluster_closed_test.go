package brokers_test

import (
	"io/fs"
	"path"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
)

// TestCluster_ALogThatMayNotBeOpened: the leader of a new topic, and perhaps a follower, cannot
// open its log. A replica that is in sync leads instead, and they follow as soon as they can.
func TestCluster_ALogThatMayNotBeOpened(t *testing.T) {
	for _, x := range []struct {
		why    error
		denied []int
	}{{fs.ErrPermission, []int{5}}, {fs.ErrPermission, []int{5, 4}}, {syscall.EMFILE, []int{5}}, {syscall.ENFILE, []int{5, 4}}, {vfs.ErrNoSpace, []int{5}}} {
		denied := x.denied
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 81, 5)
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			var heal []func()
			for _, id := range denied {
				for _, name := range []string{"orders-0", "orders-0/*"} {
					heal = append(heal, f.boxes[id-1].ground.Disk.Inject(vfs.Fault{Path: path.Join(dataDir, name), Err: x.why}))
				}
			}
			f.createOn(c, "orders", 1, "1", 5, 4, 3)
			<-time.After(5 * time.Second)
			if now := f.leader(c, "orders", 0); now != f.boxes[5-len(denied)-1] {
				t.Fatalf("%v, denied %v: broker %d leads", x.why, denied, now.id)
			}
			f.produce(c, "orders", 0, 0, 10)
			for _, h := range heal {
				h()
			}
			f.awaitISR(c, "orders", 0, 3)
			wantValues(t, f.readAll("orders", 0, 10), numbers(0, 10))
		})
	}
}
