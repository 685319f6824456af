package backups_test

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

func denyReads(v fixture.ArchiveCluster, name string) (allow func()) {
	return v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: name, Err: fs.ErrPermission})
}

func wantRecoverRefused(v fixture.ArchiveCluster) {
	v.T.Helper()
	text := brokertest.RecoverOrders(v.T, v.Admin, int32(v.Brokers[0].ID), "gone", true)
	if strings.HasPrefix(text, "0 ") || !strings.Contains(text, "--include-failing") || v.Metadata().OpenLosses() != 1 {
		v.T.Fatalf("the answer is %s, and the ledger has %s", text, ledger(v))
	}
}

// readUntilLost retries as a consumer does, until a loss is recorded.
func readUntilLost(v fixture.ArchiveCluster) {
	v.T.Helper()
	polling.Within(5*time.Minute).Until(v.T, "a loss is open", func() bool {
		v.Records("orders")
		return v.Metadata().OpenLosses() > 0
	})
}

func TestFailing_RecoverKeepsADeniedChunk(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		allow := denyReads(v, v.Stored(".chunk")[1])
		readUntilLost(v)
		awaitTrouble(v, finding.EvictedLost.Cause, finding.Problem)
		if said := fmt.Sprint(archivestatus.Findings(v.State())); !strings.Contains(said, "may be intact") {
			t.Errorf("health says %s", said)
		}
		wantRecoverRefused(v)
		allow()
		awaitNoTrouble(v)
		<-time.After(5 * time.Second) // Readers get the last error for this long.
		if got := v.Records("orders"); !slices.Equal(got, want) {
			t.Errorf("a consumer gets %q", got)
		}
	})
}

// The chunk is recorded as missing, so only the leader's own read shows that it may be intact.
func TestFailing_AChunkThatIsBackButDeniedNeedsTheFlag(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		chunk, leader := v.Stored(".chunk")[1], int32(v.Brokers[0].ID)
		putBack := loseSecondChunk(v, want)
		denyReads(v, chunk)
		putBack()
		brokertest.RecoverOrders(t, v.Admin, leader, "gone", true)
		<-time.After(2 * time.Minute)
		wantRecoverRefused(v)
		if text := brokertest.RecoverFailing(t, v.Admin, "orders", leader); !strings.HasPrefix(text, "0 evicted offsets 3 to 5") {
			t.Fatalf("the answer is %s", text)
		}
		v.Await("the loss is closed", func() bool { return v.Metadata().OpenLosses() == 0 })
		if got := v.Records("orders"); len(got) != 7 || !slices.Equal(got[:6], slices.Delete(want, 3, 6)) {
			t.Errorf("a consumer gets %q", got)
		}
	})
}

func TestFailing_HalfAMinuteOfErrorsUploadsNothingAgain(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		id := v.PartitionID("orders", 0)
		whole := v.Metadata().Manifest(id).Whole
		time.AfterFunc(30*time.Second, v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: v.Stored(".manifest")[2]}))
		v.Produce(v.Admin, "orders", 0, 9, 12)
		v.VerifiedPoint()
		if m := v.Metadata().Manifest(id); m.Whole != whole || m.End != 12 {
			t.Errorf("the manifest is %+v", m)
		}
	})
}

// One call ends before an object counts as damaged, so the command has to repeat it.
func TestFailing_InitWaitsForAClaimThatNobodyHasTried(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		denyReads(v, v.Stored(".claim")[0])
		cluster := restore.Cluster{Conn: &ops.Conn{Client: v.Admin, Clock: clock.Real{}}, OnRetry: func(string) {}}
		if a, err := cluster.Call(t.Context(), archivecall.Call{Kind: archivecall.Init}); err != nil || len(a.Repaired) != 1 {
			t.Errorf("got %+v and error %v", a, err)
		}
	})
}

func TestFailing_ARestoreNamesTheChunkAndGoesOnWhenItIsBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		allow := denyReads(v, v.Stored(".chunk")[1])
		number := v.BeginRestore(fixture.RestoreAs("orders", "copy", ""))
		v.Await("archive finish would refuse", func() bool { return restore.RefuseFailing(v.State(), number) != nil })
		allow()
		if r := v.AwaitRestore(number); r.Phase != "restored" || !slices.Equal(v.Records("copy"), v.Records("orders")) {
			t.Errorf("%+v", r)
		}
	})
}

func TestFailing_RecoverOfALostManifestWaitsOnlyWhileAChunkIsDenied(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		chunks, leader := v.Stored(".chunk"), int32(v.Brokers[0].ID)
		allow := denyReads(v, chunks[0])
		for _, name := range append(v.Stored(".manifest"), chunks[1]) {
			v.Must(v.Store.Remove(name))
		}
		readUntilLost(v)
		text := brokertest.RecoverOrders(t, v.Admin, leader, "gone", true)
		if <-time.After(2 * time.Minute); !strings.Contains(text, "--include-failing") || v.Metadata().OpenLosses() != 1 {
			t.Fatalf("the answer is %s, and the ledger has %s", text, ledger(v))
		}
		allow()
		if text := brokertest.RecoverOrders(t, v.Admin, leader, "gone", true); !strings.HasPrefix(text, "0 ") {
			t.Fatalf("the answer is %s", text)
		}
		if got := v.Records("orders"); !slices.Equal(got, slices.Delete(want, 3, 6)) {
			t.Errorf("a consumer gets %q", got)
		}
	})
}

func TestFailing_ARestoreSkipsALaterDeniedChunkOnlyWithTheFlag(t *testing.T) {
	for name, c := range map[string]struct {
		brokers        int
		lacksManifests bool
	}{"listed": {3, false}, "in a rebuilt list": {1, true}} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1)
				backUpThreeChunks(v)
				want, chunks := v.Records("orders")[3:6], v.Stored(".chunk")
				v.StopAll()
				w, gone := v.Another(c.brokers), []string{chunks[0]}
				if c.lacksManifests {
					gone = append(gone, w.Stored(".manifest")...)
				}
				for _, name := range gone {
					w.Must(w.Store.Remove(name))
				}
				denyReads(w, chunks[2])
				finish := archivecall.Call{Kind: archivecall.Finish, Number: w.BeginRestore(fixture.RestoreOrders), SkipDamage: true}
				w.Call(finish)
				if <-time.After(4 * time.Minute); restore.RefuseFailing(w.State(), finish.Number) == nil {
					t.Fatalf("the restore does not wait for the denied chunk: %+v", w.State().Restores)
				}
				finish.IncludeFailing = true
				w.Call(finish)
				if r := w.AwaitRestore(finish.Number); r.SkippedOffsets != 6 || !slices.Equal(w.Records("orders"), want) {
					t.Errorf("%+v has %q", r, w.Records("orders"))
				}
			})
		})
	}
}

// The point that a scrub reads expires during the minute for which its broker tries the chunk, and each further broker needs a minute.
func TestFailing_AChunkCountsAsDamagedAlthoughItsPointHasExpired(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 3, config.ArchiveIntervalKey, "5000", config.ArchiveScrubKey, "10000")
		backUpThreeChunks(v)
		setForAll(v, config.ArchiveHistoryKey, "20000")
		id, chunk := v.PartitionID("orders", 0), v.Stored(".chunk")[0]
		<-time.After(time.Minute)
		denyReads(v, chunk)
		polling.Within(90*time.Second).Until(t, "the chunk is recorded as damaged", func() bool {
			return len(v.Metadata().DamagedObjectsOf(id)) > 0
		})
		v.WantRestored("orders", v.VerifiedPoint(), v.Records("orders"))
	})
}
