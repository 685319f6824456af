package mirrors_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/fixture"
)

var guards = []fixture.Guard{
	{Name: "another source on a new connection", Run: newConnectionIsChecked, Plants: []string{"connection-unchecked"}},
	{Name: "a check that does not pass", Run: uncheckedMirrorKeepsItsStart, Plants: []string{"trim-unchecked"}},
	{Name: "a round that does not end", Run: standbyKeepsUnreadInput, Plants: []string{"trim-ahead-of-rounds"}},
}

func TestCopying_Guards(t *testing.T) { fixture.CheckGuards(t, guards) }

// rewind restarts the source cluster from an older copy of its disk.
func rewind(s fixture.Sites, older *vfs.Mem) {
	s.Source.Brokers[0].Kill(1)
	s.Source.Brokers[0].RestoreDisk(older)
	s.Source.StartAll()
}

// newConnectionIsChecked checks that a mirror detects divergence on a new connection. The source loses a record and
// accepts others while the mirror is throttled. No fetch fails, the leader epoch is the same again, and the source
// keeps no fetch sessions, so the new connection is the only hint.
func newConnectionIsChecked(t *testing.T, faults string) error {
	s := slowSites(t, faults, "max.incremental.fetch.session.cache.slots", "0")
	s.Topic("orders", 1)
	s.Write("orders", 0, 3)
	older := s.Source.Brokers[0].CopyDisk()
	rewind(s, s.Source.Brokers[0].CopyDisk())
	s.Mirror("orders")
	s.AwaitEnd("orders", 3)
	s.Call(mirrorcall.Call{Kind: mirrorcall.Throttle, Throttle: new(int64(1))})
	s.Write("orders", 3, 4)
	s.AwaitEnd("orders", 4)

	rewind(s, older)
	s.Write("orders", 100, 105)
	<-time.After(time.Minute) // until the idle connection is closed
	s.Call(mirrorcall.Call{Kind: mirrorcall.Throttle, Throttle: new(int64(0))})
	p := s.AwaitProgress("orders", "stops or goes on", func(p mirrorcall.Progress) bool {
		return p.State == mirrorcall.Diverged || p.End > 4
	})
	if p.End > 4 {
		return fmt.Errorf("the mirror has joined two histories: %q", s.Target.Records("orders"))
	}
	return nil
}

// uncheckedMirrorKeepsItsStart checks that a mirror deletes no records before its divergence check has passed. The
// source has lost records and deleted the rest, and an open transaction delays the check.
func uncheckedMirrorKeepsItsStart(t *testing.T, faults string) error {
	s := slowSites(t, faults)
	s.Topic("orders", 1)
	s.Write("orders", 0, 3)
	older := s.Source.Brokers[0].CopyDisk()
	s.Write("orders", 3, 5)
	s.Mirror("orders")
	s.AwaitEnd("orders", 5)
	copied := s.Target.Records("orders")

	s.Target.StopAll()
	rewind(s, older)
	s.Source.Producer("shop", kgo.TransactionTimeout(10*time.Minute)).Open("open", "orders")
	s.Write("orders", 100, 105)
	s.Source.MustTrim("orders", 3)
	s.Target.StartAll()
	s.AwaitProgress("orders", "hears the source", func(p mirrorcall.Progress) bool {
		return p.State == mirrorcall.Checking && p.SourceEnd > 5
	})
	<-time.After(5 * time.Second)
	if got := s.Target.Records("orders"); !slices.Equal(got, copied) {
		return fmt.Errorf("the mirror has %q, and had %q", got, copied)
	}
	return nil
}

// standbyKeepsUnreadInput checks that a standby keeps input records that an application has consumed and deleted at
// the source. On the standby, the group's offset stays before those records until the application's output is
// copied.
func standbyKeepsUnreadInput(t *testing.T, faults string) error {
	s := slowSites(t, faults)
	s.Topic("input", 1)
	s.Topic("results", 1)
	s.Write("input", 0, 5)
	s.Source.SeekGroup("job", "input", 1)
	s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
	s.AwaitRounds()

	s.Source.Producer("other", kgo.TransactionTimeout(10*time.Minute)).Open("slow", "results")
	s.Write("results", 1, 5)
	s.Source.SeekGroup("job", "input", 5)
	s.Source.MustTrim("input", 5)
	<-time.After(30 * time.Second)
	if at, start := s.Target.Position("job", "input"), s.MirrorOf("input").Partitions[0].Start; at < int64(start) {
		return fmt.Errorf("the job stands at %d, and its input starts at %d", at, start)
	}
	return nil
}
