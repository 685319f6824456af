package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// withStaleBackup returns a cluster of two brokers whose only voter is down, and a backup of that voter that lacks
// the topic "later".
func withStaleBackup(t *testing.T, seed uint64, stopped bool) (f *brokertest.Cluster, backup *vfs.Mem) {
	f = brokertest.Start(t, brokertest.Options{Brokers: 2, Seed: seed, AdminListeners: true})
	c := f.Client()
	defer c.Close()
	f.CreateTopic(c, "orders", 1, 2)
	f.Produce(c, "orders", 0, 0, 10)
	if stopped { // makes the restored voter reuse a Raft term
		if err := f.Brokers[0].Stop(); err != nil {
			t.Fatal(err)
		}
	}
	backup = f.Brokers[0].CopyDisk()
	f.StartAll()
	f.AwaitISR(c, "orders", 0, 2)
	f.CreateTopic(c, "later", 1, 2)
	f.Produce(c, "later", 0, 0, 10)
	f.Produce(c, "orders", 0, 10, 20)
	<-time.After(2 * time.Second)
	f.Brokers[0].Kill(1)
	return f, backup
}

// recoverFromObserver recovers the cluster from the observer's data directory, and checks that every record is
// back.
func recoverFromObserver(f *brokertest.Cluster) {
	f.T.Helper()
	f.StopAll()
	if _, err := f.Brokers[1].RecoverCluster(); err != nil {
		f.T.Fatal(err)
	}
	f.Brokers[0].Env = f.World.Host(f.Brokers[0].Host, 3499)
	f.StartAll()
	f.ReadAll("orders", 0, 20)
	f.ReadAll("later", 0, 10)
}

func TestCopies_TheOnlyVoterStopsWhenAnObserverHasMore(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			f, backup := withStaleBackup(t, 3400, stopped)
			defer f.StopAll()
			voter := f.Brokers[0]
			voter.RestoreDisk(backup)
			for range 3 { // restart repeatedly, as a process supervisor would
				err := startFor(time.Minute, voter)[0]
				if err == nil || !strings.Contains(err.Error(), "broker 2 has committed metadata") {
					t.Fatalf("backup of a stopped broker %t: the voter says %v", stopped, err)
				}
			}
			recoverFromObserver(f)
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
		brokertest.Bubble(t, func(t *testing.T) {
			f, backup := withStaleBackup(t, 3410, x.stopped)
			defer f.StopAll()
			voter, observer := f.Brokers[0], f.Brokers[1]
			observer.Kill(2)
			voter.RestoreDisk(backup)
			if err := startFor(time.Minute, voter)[0]; err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Minute)
			c := f.Client()
			defer c.Close()
			for i := range x.topics {
				f.CreateTopic(c, fmt.Sprint("fork", i), 1, 1)
			}
			gaveUp := make(chan error)
			go func() { gaveUp <- startFor(10*time.Second, observer)[0] }()
			<-time.After(8 * time.Second)
			_, said := observer.Get("/readyz")
			if _, trouble := voter.Get("/v1/status"); !strings.Contains(trouble, "older copy") {
				t.Errorf("%+v: the voter says %q", x, trouble)
			}
			if err := <-gaveUp; err == nil || !strings.Contains(said, "older copy") {
				t.Fatalf("%+v: the observer's start ends with %v, and it says %q", x, err, said)
			}
			recoverFromObserver(f)
		})
	}
}
