package brokers_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/platform/vfs"
)

// rewind restarts the source cluster from an older copy of its disk.
func (s sites) rewind(older *vfs.Mem) {
	s.there.boxes[0].kill(1)
	s.there.boxes[0].restore(older)
	s.there.startAll()
}

// newConnectionIsChecked checks that a mirror detects divergence on a new connection. The source loses a record and
// accepts others while the mirror is throttled. No fetch fails, the leader epoch is the same again, and the source
// keeps no fetch sessions, so the new connection is the only hint.
func newConnectionIsChecked(t *testing.T, faults string) error {
	s := slowSites(t, faults, "max.incremental.fetch.session.cache.slots", "0")
	s.topic("orders", 1)
	s.write("orders", 0, 3)
	older := s.there.boxes[0].copyDisk()
	s.rewind(s.there.boxes[0].copyDisk())
	s.mirror("orders")
	s.awaitEnd("orders", 3)
	s.call(mirrorcall.Call{Kind: mirrorcall.Throttle, Throttle: new(int64(1))})
	s.write("orders", 3, 4)
	s.awaitEnd("orders", 4)

	s.rewind(older)
	s.write("orders", 100, 105)
	<-time.After(time.Minute) // until the idle connection is closed
	s.call(mirrorcall.Call{Kind: mirrorcall.Throttle, Throttle: new(int64(0))})
	p := s.await("orders", "stops or goes on", func(p mirrorcall.Progress) bool { return p.State == mirrorcall.Diverged || p.End > 4 })
	if p.End > 4 {
		return fmt.Errorf("the mirror has joined two histories: %q", s.here.records("orders"))
	}
	return nil
}

// uncheckedMirrorKeepsItsStart checks that a mirror deletes no records before its divergence check has passed. The
// source has lost records and deleted the rest, and an open transaction delays the check.
func uncheckedMirrorKeepsItsStart(t *testing.T, faults string) error {
	s := slowSites(t, faults)
	s.topic("orders", 1)
	s.write("orders", 0, 3)
	older := s.there.boxes[0].copyDisk()
	s.write("orders", 3, 5)
	s.mirror("orders")
	s.awaitEnd("orders", 5)
	copied := s.here.records("orders")

	s.here.stopAll()
	s.rewind(older)
	s.there.producer("shop", kgo.TransactionTimeout(10*time.Minute)).open("open", "orders")
	s.write("orders", 100, 105)
	s.there.mustTrim("orders", 3)
	s.here.startAll()
	s.await("orders", "hears the source", func(p mirrorcall.Progress) bool { return p.State == mirrorcall.Checking && p.SourceEnd > 5 })
	<-time.After(5 * time.Second)
	if got := s.here.records("orders"); !slices.Equal(got, copied) {
		return fmt.Errorf("the mirror has %q, and had %q", got, copied)
	}
	return nil
}

// standbyKeepsUnreadInput checks that a standby keeps input records that an application has consumed and deleted at
// the source. On the standby, the group's offset stays before those records until the application's output is
// copied.
func standbyKeepsUnreadInput(t *testing.T, faults string) error {
	s := slowSites(t, faults)
	s.topic("input", 1)
	s.topic("results", 1)
	s.write("input", 0, 5)
	s.there.seek("job", "input", 1)
	s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
	s.awaitRounds()

	s.there.producer("other", kgo.TransactionTimeout(10*time.Minute)).open("slow", "results")
	s.write("results", 1, 5)
	s.there.seek("job", "input", 5)
	s.there.mustTrim("input", 5)
	<-time.After(30 * time.Second)
	if at, start := s.here.position("job", "input"), s.mirrorOf("input").Partitions[0].Start; at < int64(start) {
		return fmt.Errorf("the job stands at %d, and its input starts at %d", at, start)
	}
	return nil
}
