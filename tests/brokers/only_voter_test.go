package brokers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
)

// withStaleBackup returns a cluster of two brokers whose only voter is down, and a backup of that voter that lacks
// the topic "later".
func withStaleBackup(t *testing.T, seed uint64, stopped bool) (f *flock, backup *vfs.Mem) {
	f = newFlock(t, seed, 2)
	f.doors = true
	f.startAll()
	c := f.client()
	defer c.Close()
	f.createTopic(c, "orders", 1, 2)
	f.produce(c, "orders", 0, 0, 10)
	if stopped { // makes the restored voter reuse a Raft term
		if err := f.boxes[0].stop(); err != nil {
			t.Fatal(err)
		}
	}
	backup = f.boxes[0].copyDisk()
	f.startAll()
	f.awaitISR(c, "orders", 0, 2)
	f.createTopic(c, "later", 1, 2)
	f.produce(c, "later", 0, 0, 10)
	f.produce(c, "orders", 0, 10, 20)
	<-time.After(2 * time.Second)
	f.boxes[0].kill(1)
	return f, backup
}

// recoverFromObserver recovers the cluster from the observer's data directory, and checks that every record is
// back.
func (f *flock) recoverFromObserver() {
	f.t.Helper()
	f.stopAll()
	if _, err := f.boxes[1].foundAnew(); err != nil {
		f.t.Fatal(err)
	}
	f.boxes[0].ground = f.world.Host(f.boxes[0].host, 3499)
	f.startAll()
	f.readAll("orders", 0, 20)
	f.readAll("later", 0, 10)
}

func TestCopies_TheOnlyVoterStopsWhenAnObserverHasMore(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			f, backup := withStaleBackup(t, 3400, stopped)
			defer f.stopAll()
			voter := f.boxes[0]
			voter.restore(backup)
			for range 3 { // restart repeatedly, as a process supervisor would
				err := startFor(time.Minute, voter)[0]
				if err == nil || !strings.Contains(err.Error(), "broker 2 has committed metadata") {
					t.Fatalf("backup of a stopped broker %t: the voter says %v", stopped, err)
				}
			}
			f.recoverFromObserver()
		})
	}
}

// The observer is down while the restored voter continues. It returns to a diverged metadata log that is shorter or
// longer than its own, and must refuse to start.
func TestCopies_AnObserverRefusesAnotherHistory(t *testing.T) {
	for _, x := range []struct {
		stopped bool
		topics  int
	}{{false, 0}, {false, 20}, {true, 0}, {true, 20}} {
		bubble(t, func(t *testing.T) {
			f, backup := withStaleBackup(t, 3410, x.stopped)
			defer f.stopAll()
			voter, observer := f.boxes[0], f.boxes[1]
			observer.kill(2)
			voter.restore(backup)
			if err := startFor(time.Minute, voter)[0]; err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Minute)
			c := f.client()
			defer c.Close()
			for i := range x.topics {
				f.createTopic(c, fmt.Sprint("fork", i), 1, 1)
			}
			gaveUp := make(chan error)
			go func() { gaveUp <- startFor(10*time.Second, observer)[0] }()
			<-time.After(8 * time.Second)
			_, said := f.get(observer, "/readyz")
			if _, trouble := f.get(voter, "/v1/status"); !strings.Contains(trouble, "older copy") {
				t.Errorf("%+v: the voter says %q", x, trouble)
			}
			if err := <-gaveUp; err == nil || !strings.Contains(said, "older copy") {
				t.Fatalf("%+v: the observer's start ends with %v, and it says %q", x, err, said)
			}
			f.recoverFromObserver()
		})
	}
}
