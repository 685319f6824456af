package brokers_test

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

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/ops"
	"holdfast/internal/ops/restore"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

// produceNoise writes records of 100 KiB that cannot be compressed.
func (v archiveRig) produceNoise(topic string, count int) {
	random := rand.NewChaCha8([32]byte{})
	for range count {
		value := make([]byte, 100<<10)
		_, _ = random.Read(value) // ChaCha8.Read never fails
		v.must(v.admin.ProduceSync(v.t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr())
	}
}

func TestArchive_ASlowStoreIsVerifiedAndRestored(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 2)
		v.topic("orders", 1)
		v.produceNoise("orders", 25)
		point := v.point().Point
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, n int) time.Duration {
			if op != vfs.OpRead || !strings.HasSuffix(name, ".chunk") {
				return 0
			}
			// an eighth of 1 Mbit/s, so reading a block exceeds the request timeout
			return time.Duration(n) * time.Second / 15_625
		})
		cluster, records := restore.Cluster{Conn: &ops.Conn{Client: v.admin, Clock: v.world.Clock}, OnRetry: func(string) {}}, int64(0)
		for call, isDone := (archivecall.Call{Kind: archivecall.Verify, Choice: archivecall.Choice{Point: point}}), false; !isDone; {
			a, err := cluster.Call(t.Context(), call)
			v.must(err)
			call.Position, isDone, records = a.Verified.Next, a.Verified.Done, records+a.Verified.Records
		}
		if records != 25 {
			t.Errorf("it has verified %d records", records)
		}
		if r := v.awaitRestore(v.beginRestore(restoreAs("orders", "again", point))); r.Phase != "restored" {
			t.Errorf("the restore is %s", r.Phase)
		}
	})
}

// keepsProbes is a fault that makes the store refuse to delete probe objects.
var keepsProbes = vfs.Fault{Op: vfs.OpRemove, Path: storeDir + "/*/probes/*[^p]", Err: fs.ErrPermission}

func (v archiveRig) probes() int {
	return len(slices.DeleteFunc(v.stored(""), func(name string) bool { return !strings.Contains(name, "/probes/") }))
}

// leaveProbes adds probe objects, named as an earlier version named them, until the store has `count` probes.
func (v archiveRig) leaveProbes(count int) {
	probes := path.Dir(v.stored(objects.Marker)[0]) + "/probes/"
	for i := v.probes(); i < count; i++ {
		v.must(vfs.WriteFile(v.store, fmt.Sprintf("%sa%015d", probes, i), nil))
	}
}

func (v archiveRig) wantWarning(call archivecall.Call, text string) {
	v.t.Helper()
	if checks := v.call(call).Checks; !strings.Contains(fmt.Sprint(checks), text) {
		v.t.Errorf("%s should warn that %s: %v", call.Kind, text, checks)
	}
}

func TestArchive_AStoreThatDoesNotDeleteGetsBackups(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newArchiveRig(t, 1, config.ArchiveIntervalKey, "10000")
		v.store.Inject(keepsProbes)
		v.begin()
		v.wantWarning(archivecall.Call{Kind: archivecall.Init}, "does not delete")
		v.wantWarning(archivecall.Call{Kind: archivecall.Check}, "does not delete")
		v.topic("orders", 1)
		heal := v.store.Inject(vfs.Fault{Op: vfs.OpRename, Path: "*.chunk*"})
		v.produce(v.admin, "orders", 0, 0, 3)
		v.awaitTrouble(objects.Failed, trouble.Passing)
		heal()
		v.awaitNoTrouble()
		v.wantRestored("orders", v.point().Point, v.records("orders"))
		v.another(1).wantWarning(archivecall.Call{Kind: archivecall.Claim, Force: true}, "does not delete")
	})
}

func TestArchive_ProbesDoNotPileUp(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		allow, heal := v.store.Inject(keepsProbes), v.store.Inject(vfs.Fault{Op: vfs.OpRename, Path: "*.chunk*"})
		v.leaveProbes(archivestore.RetryProbesMax - 3)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.call(archivecall.Call{Kind: archivecall.Point})
		<-time.After(10 * time.Minute)
		if n := v.probes(); n != archivestore.RetryProbesMax {
			t.Errorf("the retries have left %d probes", n)
		}
		heal()
		v.point()
		v.leaveProbes(archivestore.CommandProbesMax)
		v.wantWarning(archivecall.Call{Kind: archivecall.Check}, "writing was not tried")
		v.wantWarning(archivecall.Call{Kind: archivecall.Check}, "the same store was not tried")
		if n := v.probes(); n != archivestore.CommandProbesMax {
			t.Errorf("the checks have left %d probes", n)
		}
		allow()
		v.call(archivecall.Call{Kind: archivecall.Check})
		if n := v.probes(); n > archivestore.RetryProbesMax {
			t.Errorf("%d probes stay although the store deletes again", n)
		}
	})
}

func TestArchive_AFullStoreIsStillRead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "10000")
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		point, want := v.point().Point, v.records("orders")
		v.store.Inject(vfs.Fault{Op: vfs.OpWrite, Err: vfs.ErrNoSpace})
		v.produce(v.admin, "orders", 0, 3, 6)
		v.awaitTrouble(objects.Full, trouble.Warning)
		v.must(v.verifyPoint(point))
		v.wantRestored("orders", point, want)
	})
}
