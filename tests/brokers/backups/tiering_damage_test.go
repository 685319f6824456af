package backups_test

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// startWithEvictedChunks starts one broker whose topic "orders" has nine records in three chunks, and none on the disk.
// It returns those records.
func startWithEvictedChunks(t *testing.T) (fixture.ArchiveCluster, []string) {
	v := startTieredRig(t, 1)
	tieredTopic(v, "orders", 1)
	v.Produce(v.Admin, "orders", 0, 0, 3)
	v.Point()
	v.Produce(v.Admin, "orders", 0, 3, 6)
	v.Point()
	v.Produce(v.Admin, "orders", 0, 6, 9)
	want := v.Records("orders")
	v.MakeEvictable("orders", 0, 9)
	v.Await("the records are evicted", func() bool {
		ends, err := kadm.NewClient(v.Admin).ListLocalLogStartOffsets(t.Context(), "orders")
		return err == nil && ends["orders"][0].Offset == 9
	})
	return v, want
}

// wantUploadsToGoOn writes a tenth record, and checks that the next point has all offsets.
func wantUploadsToGoOn(v fixture.ArchiveCluster) {
	v.T.Helper()
	v.Produce(v.Admin, "orders", 0, 9, 10)
	v.Point()
	if m := v.Metadata().Manifest(v.PartitionID("orders", 0)); m.Start != 0 || m.End != 10 || m.State != meta.Following ||
		m.OldestAge == 0 {
		v.T.Fatalf("the manifest is %+v", m)
	}
}

// loseSecondChunk removes the chunk of the offsets 3 to 5, and waits until the loss is reported.
func loseSecondChunk(v fixture.ArchiveCluster, all []string) (putBack func()) {
	v.T.Helper()
	putBack = takeAway(v, v.Stored(".chunk")[1])
	if got := v.Records("orders"); !slices.Equal(got, all[:3]) {
		v.T.Fatalf("a consumer gets %q", got)
	}
	awaitTrouble(v, finding.EvictedLost.Cause, finding.Problem)
	if said := fmt.Sprint(archivestatus.Findings(v.State())); !strings.Contains(said, "in orders-0, evicted offsets 3 to 5") ||
		v.Metadata().OpenLosses() != 1 {
		v.T.Fatalf("health says %s, and the ledger has %s", said, ledger(v))
	}
	wantUploadsToGoOn(v)
	return putBack
}

func TestTiering_ALostChunkIsAnOpenLossUntilItIsBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		loseSecondChunk(v, want)()
		awaitNoTrouble(v)
		if got := v.Records("orders"); len(got) != 10 || !slices.Equal(got[:9], want) || v.Metadata().OpenLosses() != 0 {
			t.Errorf("a consumer gets %q, and the ledger has %s", got, ledger(v))
		}
		v.MakeEvictable("orders", 0, 10)
	})
}

func TestTiering_RecoverGivesUpOnlyTheLostChunk(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		v.SeekGroup("billing", "orders", 4)
		loseSecondChunk(v, want)
		leader := int32(v.Brokers[0].ID)
		for _, do := range []bool{false, true} {
			if text := brokertest.RecoverOrders(t, v.Admin, leader, "gone", do); !strings.HasPrefix(text,
				"0 evicted offsets 3 to 5") ||
				(v.Metadata().OpenLosses() == 0) != do {
				t.Fatalf("the answer is %s, and the ledger has %s", text, ledger(v))
			}
		}
		want = slices.Delete(want, 3, 6)
		if got := v.Records("orders"); len(got) != 7 || !slices.Equal(got[:6], want) {
			t.Errorf("a consumer gets %q", got)
		}
		fixture.GapClusterOf(v.Cluster, v.Admin).WantMissed("billing", "records-given-up 4 to 5")
		v.MakeEvictable("orders", 0, 10)
	})
}

func TestTiering_ALostManifestIsRebuilt(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		takeAway(v, v.Stored(".manifest")[2])
		wantUploadsToGoOn(v)
		if got := v.Records("orders"); len(got) != 10 || !slices.Equal(got[:9], want) || len(v.Metadata().Losses()) != 0 {
			t.Errorf("a consumer gets %q, and the ledger has %s", got, ledger(v))
		}
		v.MakeEvictable("orders", 0, 10)
	})
}

func TestTiering_HealthSaysWhyRetentionWaits(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		tieredTopic(v, "orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		evictAll(v, "orders")
		heal := v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.manifest", Err: fs.ErrPermission})
		v.SetTopic("orders", "retention.ms", "1000")
		awaitTrouble(v, finding.TierRetentionStuck.Cause, finding.Warning)
		if said := fmt.Sprint(archivestatus.Findings(v.State())); !strings.Contains(said, "is stuck in orders-0: ") ||
			!strings.Contains(said, ".manifest") || startOf(v, "orders") != 0 {
			t.Errorf("health says %s", said)
		}
		heal()
		v.Await("the records have expired", func() bool { return startOf(v, "orders") == 3 })
		awaitNoTrouble(v)
	})
}

func TestTiering_RetentionHasALostManifestRebuilt(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		tieredTopic(v, "orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		evictAll(v, "orders")
		takeAway(v, ".manifest")
		v.SetTopic("orders", "retention.ms", "1000")
		polling.Within(time.Minute).Until(v.T, "the records have expired", func() bool { return startOf(v, "orders") == 3 })
	})
}
