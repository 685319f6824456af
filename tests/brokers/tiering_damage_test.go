package brokers_test

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
)

// startWithEvictedChunks starts one broker whose topic "orders" has nine records in three chunks, and none on the disk.
// It returns those records.
func startWithEvictedChunks(t *testing.T) (archiveRig, []string) {
	v := startTieredRig(t, 1)
	v.tieredTopic("orders", 1)
	v.produce(v.admin, "orders", 0, 0, 3)
	v.point()
	v.produce(v.admin, "orders", 0, 3, 6)
	v.point()
	v.produce(v.admin, "orders", 0, 6, 9)
	want := v.records("orders")
	v.makeEvictable("orders", 0, 9)
	v.eventually("the records are evicted", func() bool {
		ends, err := kadm.NewClient(v.admin).ListLocalLogStartOffsets(t.Context(), "orders")
		return err == nil && ends["orders"][0].Offset == 9
	})
	return v, want
}

// wantUploadsToGoOn writes a tenth record, and checks that the next point has all offsets.
func (v archiveRig) wantUploadsToGoOn() {
	v.t.Helper()
	v.produce(v.admin, "orders", 0, 9, 10)
	v.point()
	if m := v.metadata().Manifest(v.partitionID("orders", 0)); m.Start != 0 || m.End != 10 || m.State != meta.Following ||
		m.OldestAge == 0 {
		v.t.Fatalf("the manifest is %+v", m)
	}
}

// loseSecondChunk removes the chunk of the offsets 3 to 5, and waits until the loss is reported.
func (v archiveRig) loseSecondChunk(all []string) (putBack func()) {
	v.t.Helper()
	putBack = v.takeAway(v.stored(".chunk")[1])
	if got := v.records("orders"); !slices.Equal(got, all[:3]) {
		v.t.Fatalf("a consumer gets %q", got)
	}
	v.awaitTrouble(archivestatus.EvictedLost, trouble.Problem)
	if said := fmt.Sprint(archivestatus.Findings(v.state())); !strings.Contains(said, "in orders-0, evicted offsets 3 to 5") ||
		v.metadata().OpenLosses() != 1 {
		v.t.Fatalf("health says %s, and the ledger has %s", said, v.ledger())
	}
	v.wantUploadsToGoOn()
	return putBack
}

func TestTiering_ALostChunkIsAnOpenLossUntilItIsBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		v.loseSecondChunk(want)()
		v.awaitNoTrouble()
		if got := v.records("orders"); len(got) != 10 || !slices.Equal(got[:9], want) || v.metadata().OpenLosses() != 0 {
			t.Errorf("a consumer gets %q, and the ledger has %s", got, v.ledger())
		}
		v.makeEvictable("orders", 0, 10)
	})
}

func TestTiering_RecoverGivesUpOnlyTheLostChunk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		v.seek("billing", "orders", 4)
		v.loseSecondChunk(want)
		leader := int32(v.boxes[0].id)
		for _, do := range []bool{false, true} {
			if text := goOnWith(t, v.admin, "orders", leader, "gone", do); !strings.HasPrefix(text, "0 evicted offsets 3 to 5") ||
				(v.metadata().OpenLosses() == 0) != do {
				t.Fatalf("the answer is %s, and the ledger has %s", text, v.ledger())
			}
		}
		want = slices.Delete(want, 3, 6)
		if got := v.records("orders"); len(got) != 7 || !slices.Equal(got[:6], want) {
			t.Errorf("a consumer gets %q", got)
		}
		gapRig{v.flock, v.admin, kadm.NewClient(v.admin)}.wantMissed("billing", "records-given-up 4 to 5")
		v.makeEvictable("orders", 0, 10)
	})
}

func TestTiering_ALostManifestIsRebuilt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		v.takeAway(v.stored(".manifest")[2])
		v.wantUploadsToGoOn()
		if got := v.records("orders"); len(got) != 10 || !slices.Equal(got[:9], want) || len(v.metadata().Losses()) != 0 {
			t.Errorf("a consumer gets %q, and the ledger has %s", got, v.ledger())
		}
		v.makeEvictable("orders", 0, 10)
	})
}

func TestTiering_HealthSaysWhyRetentionWaits(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		v.tieredTopic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.evictAll("orders")
		heal := v.store.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.manifest", Err: fs.ErrPermission})
		v.setTopic("orders", "retention.ms", "1000")
		v.awaitTrouble(archivestatus.RetentionStuck, trouble.Warning)
		if said := fmt.Sprint(archivestatus.Findings(v.state())); !strings.Contains(said, "is stuck in orders-0: ") ||
			!strings.Contains(said, ".manifest") || v.startOf("orders") != 0 {
			t.Errorf("health says %s", said)
		}
		heal()
		v.eventually("the records have expired", func() bool { return v.startOf("orders") == 3 })
		v.awaitNoTrouble()
	})
}

func TestTiering_RetentionHasALostManifestRebuilt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		v.tieredTopic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.evictAll("orders")
		v.takeAway(".manifest")
		v.setTopic("orders", "retention.ms", "1000")
		v.within(time.Minute, "the records have expired", func() bool { return v.startOf("orders") == 3 })
	})
}
