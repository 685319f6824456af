package brokers_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/vfs"
)

// produceNoise writes records of 100 KiB that cannot be compressed.
func (v vault) produceNoise(topic string, count int) {
	random := rand.NewChaCha8([32]byte{})
	for range count {
		value := make([]byte, 100<<10)
		_, _ = random.Read(value) // it never fails
		v.must(v.admin.ProduceSync(v.t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr())
	}
}

func TestArchive_ASlowStoreIsVerifiedAndRestored(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startVault(t, 2)
		v.topic("orders", 1)
		v.produceNoise("orders", 25)
		point := v.point().Point
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, n int) time.Duration {
			if op != vfs.OpRead || !strings.HasSuffix(name, ".chunk") {
				return 0
			}
			return time.Duration(n) * time.Second / 15_625 // an eighth of 1 Mbit/s: a block takes longer than a request may
		})
		cluster, records := restore.Cluster{Conn: &ops.Conn{Client: v.admin, Clock: v.world.Clock}, Tell: func(string) {}}, int64(0)
		for call, isDone := (archivecall.Call{Kind: archivecall.Verify, Choice: archivecall.Choice{Point: point}}), false; !isDone; {
			a, err := cluster.Call(t.Context(), call)
			v.must(err)
			call.Place, isDone, records = a.Verified.Next, a.Verified.Done, records+a.Verified.Records
		}
		if records != 25 {
			t.Errorf("it has verified %d records", records)
		}
		if r := v.awaitRestore(v.beginRestore(restoreAs("orders", "again", point))); r.Phase != "restored" {
			t.Errorf("the restore is %s", r.Phase)
		}
	})
}
