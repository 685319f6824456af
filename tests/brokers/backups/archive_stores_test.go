package backups_test

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/ops"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// produceNoise writes records of 100 KiB that cannot be compressed.
func produceNoise(v fixture.ArchiveCluster, topic string, count int) {
	random := rand.NewChaCha8([32]byte{})
	for range count {
		value := make([]byte, 100<<10)
		_, _ = random.Read(value) // ChaCha8.Read never fails
		v.Must(v.Admin.ProduceSync(v.T.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr())
	}
}

func TestArchive_ASlowStoreIsVerifiedAndRestored(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 2)
		v.Topic("orders", 1)
		produceNoise(v, "orders", 25)
		point := v.Point().Point
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, n int) time.Duration {
			if op != vfs.OpRead || !strings.HasSuffix(name, ".chunk") {
				return 0
			}
			// an eighth of 1 Mbit/s, so reading a block exceeds the request timeout
			return time.Duration(n) * time.Second / 15_625
		})
		cluster, records := restore.Cluster{Conn: &ops.Conn{Client: v.Admin, Clock: v.World.Clock}, OnRetry: func(string) {}}, int64(0)
		for call, isDone := (archivecall.Call{Kind: archivecall.Verify, Choice: archivecall.Choice{Point: point}}), false; !isDone; {
			a, err := cluster.Call(t.Context(), call)
			v.Must(err)
			call.Position, isDone, records = a.Verified.Next, a.Verified.Done, records+a.Verified.Records
		}
		if records != 25 {
			t.Errorf("it has verified %d records", records)
		}
		if r := v.AwaitRestore(v.BeginRestore(fixture.RestoreAs("orders", "again", point))); r.Phase != "restored" {
			t.Errorf("the restore is %s", r.Phase)
		}
	})
}

// keepsProbes is a fault that makes the store refuse to delete probe objects.
var keepsProbes = vfs.Fault{Op: vfs.OpRemove, Path: fixture.StoreDir + "/*/probes/*[^p]", Err: fs.ErrPermission}

func probesOf(v fixture.ArchiveCluster) int {
	return len(slices.DeleteFunc(v.Stored(""), func(name string) bool { return !strings.Contains(name, "/probes/") }))
}

// leaveProbes adds probe objects, named as an earlier version named them, until the store has `count` probes.
func leaveProbes(v fixture.ArchiveCluster, count int) {
	probes := path.Dir(v.Stored(objects.Marker)[0]) + "/probes/"
	for i := probesOf(v); i < count; i++ {
		v.Must(vfs.WriteFile(v.Store, fmt.Sprintf("%sa%015d", probes, i), nil))
	}
}

func wantWarning(v fixture.ArchiveCluster, call archivecall.Call, text string) {
	v.T.Helper()
	if checks := v.Call(call).Checks; !strings.Contains(fmt.Sprint(checks), text) {
		v.T.Errorf("%s should warn that %s: %v", call.Kind, text, checks)
	}
}

func TestArchive_AStoreThatDoesNotDeleteGetsBackups(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewArchiveCluster(t, 1, config.ArchiveIntervalKey, "10000")
		v.Store.Inject(keepsProbes)
		v.Start()
		wantWarning(v, archivecall.Call{Kind: archivecall.Init}, "does not delete")
		wantWarning(v, archivecall.Call{Kind: archivecall.Check}, "does not delete")
		v.Topic("orders", 1)
		heal := v.Store.Inject(vfs.Fault{Op: vfs.OpRename, Path: "*.chunk*"})
		v.Produce(v.Admin, "orders", 0, 0, 3)
		awaitTrouble(v, objects.Failed, finding.Passing)
		heal()
		awaitNoTrouble(v)
		v.WantRestored("orders", v.Point().Point, v.Records("orders"))
		wantWarning(v.Another(1), archivecall.Call{Kind: archivecall.Claim, Force: true}, "does not delete")
	})
}

func TestArchive_ProbesDoNotPileUp(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		allow, heal := v.Store.Inject(keepsProbes), v.Store.Inject(vfs.Fault{Op: vfs.OpRename, Path: "*.chunk*"})
		leaveProbes(v, archivestore.RetryProbesMax-3)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.Call(archivecall.Call{Kind: archivecall.Point})
		<-time.After(10 * time.Minute)
		if n := probesOf(v); n != archivestore.RetryProbesMax {
			t.Errorf("the retries have left %d probes", n)
		}
		heal()
		v.Point()
		leaveProbes(v, archivestore.CommandProbesMax)
		wantWarning(v, archivecall.Call{Kind: archivecall.Check}, "writing was not tried")
		wantWarning(v, archivecall.Call{Kind: archivecall.Check}, "the same store was not tried")
		if n := probesOf(v); n != archivestore.CommandProbesMax {
			t.Errorf("the checks have left %d probes", n)
		}
		allow()
		v.Call(archivecall.Call{Kind: archivecall.Check})
		if n := probesOf(v); n > archivestore.RetryProbesMax {
			t.Errorf("%d probes stay although the store deletes again", n)
		}
	})
}

func TestArchive_AFullStoreIsStillRead(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "10000")
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		point, want := v.Point().Point, v.Records("orders")
		v.Store.Inject(vfs.Fault{Op: vfs.OpWrite, Err: vfs.ErrNoSpace})
		v.Produce(v.Admin, "orders", 0, 3, 6)
		awaitTrouble(v, objects.Full, finding.Warning)
		v.Must(verifyPoint(v, point))
		v.WantRestored("orders", point, want)
	})
}
