package cluster_test

import (
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// findingOf returns the text of the broker's finding of that kind, or "" if it has none.
func findingOf(b *brokertest.Broker, kind *finding.Kind) string {
	status := b.Status()
	all := status.Findings()
	if at := slices.IndexFunc(all, func(f finding.Finding) bool { return f.Kind == kind }); at >= 0 {
		return all[at].Text
	}
	return ""
}

// countedInodes is a file system with 10,000 inodes.
type countedInodes struct {
	vfs.FS
	free atomic.Uint64
}

func (c *countedInodes) Inodes(string) (free, total uint64) { return c.free.Load(), 10_000 }

func TestCauses_InodesRunOut(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 1, AdminListeners: true})
		b := f.Brokers[0]
		disk := &countedInodes{FS: b.Env.FS}
		b.Env.FS = disk
		f.StartAll()
		for free, wantWarning := range map[uint64]bool{0: true, 499: true, 500: false} {
			disk.free.Store(free)
			<-time.After(3 * time.Second)
			if text := findingOf(b, finding.FewInodes); (text != "") != wantWarning {
				t.Errorf("with %d free inodes the warning is %q, want one: %t", free, text, wantWarning)
			}
		}
	})
}

// The broker may not open a closed segment of one topic, and the active segment of another.
func TestCauses_ASegmentBelongsToRoot(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, AdminListeners: true})
		b, c := f.Brokers[0], f.Client()
		f.CreateTopic(c, "closed", 1, 1)
		f.Produce(c, "closed", 0, 0, 10)
		f.Must(b.Env.Disk.Remove(brokertest.DataDir + "/closed-0/00000000000000000000.log")) // Putting it back rolls the log.
		<-time.After(2 * brokertest.Checkpointed)
		f.CreateTopic(c, "active", 1, 1)
		f.Produce(c, "active", 0, 0, 10)
		f.StopAll()
		heal := b.Env.Disk.Inject(vfs.Fault{Op: vfs.OpOpen, Path: "00000000000000000000.log", Err: fs.ErrPermission})
		f.StartAll()
		f.WantUnreadable("closed", 0)
		for _, kind := range []*finding.Kind{finding.FilesDenied, finding.LogsClosed} {
			if text := findingOf(b, kind); !strings.Contains(text, "chown") || strings.Contains(text, "topic recover") {
				t.Errorf("%s says %q, want only the advice to use chown", kind, text)
			}
		}
		heal()
		<-time.After(5 * time.Second)
		if failed := f.FailedChecks(); len(failed) > 0 {
			t.Errorf("after the repair the broker reports %q", failed)
		}
	})
}
