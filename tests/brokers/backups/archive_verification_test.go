package backups_test

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// corruptions lists the ways in which a store can lose or damage one object.
var corruptions = map[string]func(v fixture.ArchiveCluster, name string){
	"lost":    func(v fixture.ArchiveCluster, name string) { v.Must(v.Store.Remove(name)) },
	"emptied": func(v fixture.ArchiveCluster, name string) { v.Must(vfs.WritePrivateFile(v.Store, name, nil)) },
	"altered": func(v fixture.ArchiveCluster, name string) { v.Must(v.Store.FlipBit(name, 70)) },
	"failing": func(v fixture.ArchiveCluster, name string) { v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: name}) },
}

func awaitVerdicts(v fixture.ArchiveCluster, want string) {
	v.T.Helper()
	for range 600 {
		if v.Verdicts() == want {
			return
		}
		<-time.After(250 * time.Millisecond)
	}
	v.T.Fatalf("the points are %s, want %s; troubles: %v", v.Verdicts(), want, archivestatus.Findings(v.State()))
}

// backUpThreeChunks creates restore points 1 to 4, which have 0 to 3 chunks of "orders".
func backUpThreeChunks(v fixture.ArchiveCluster) {
	v.Await("the first point is sound", func() bool { return v.ReadBack().Verified != "" })
	v.Topic("orders", 1)
	for lot := range 3 {
		v.Produce(v.Admin, "orders", 0, 3*lot, 3*lot+3)
		v.VerifiedPoint()
	}
}

func TestSound_AScrubNamesJustThePointsThatListADamagedObject(t *testing.T) {
	for how, spoil := range corruptions {
		for _, c := range []struct {
			kind  string
			which int
			want  string
		}{{".chunk", 1, "ssdds"}, {".manifest", 0, "sdsss"}, {".manifest", 2, "sssds"}, {".point", 2, "ssdss"}} {
			t.Run(fmt.Sprint(how, c.kind, c.which), func(t *testing.T) {
				brokertest.Bubble(t, func(t *testing.T) {
					v := fixture.StartArchiveCluster(t, 1, config.ArchiveScrubKey, "60000")
					backUpThreeChunks(v)
					spoil(v, v.Stored(c.kind)[c.which])
					awaitTrouble(v, finding.BackupDamaged.Cause, finding.Warning)
					v.WantRestored("orders", v.VerifiedPoint(), v.Records("orders"))
					awaitVerdicts(v, c.want)
				})
			})
		}
	}
}

func TestSound_ANewChunkIsReadBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 3)
		backUpThreeChunks(v)
		v.Produce(v.Admin, "orders", 0, 9, 12)
		v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*4-*.chunk"})
		v.Point()
		if got := v.Verdicts(); got != "ssssu" {
			t.Errorf("the command has waited for the reading, or the point is sound without it: %s", got)
		}
		awaitVerdicts(v, "ssssd")
		v.WantRestored("orders", v.VerifiedPoint(), v.Records("orders"))
	})
}

func TestSound_AListingComparesSizes(t *testing.T) {
	for _, kind := range []string{".chunk", ".point"} {
		brokertest.Bubble(t, func(t *testing.T) {
			v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "100000")
			setForAll(v, config.ArchiveHistoryKey, "600000")
			backUpThreeChunks(v)
			name := v.Stored(kind)[1]
			content, err := vfs.ReadFile(v.Store, name, 1<<20)
			v.Must(errors.Join(err, vfs.WritePrivateFile(v.Store, name, content[:len(content)-1])))
			awaitTrouble(v, finding.BackupDamaged.Cause, finding.Warning)
		})
	}
}

func TestSound_WhatVerifyFindsCountsAtOnceAndEndsWhenTheObjectIsBack(t *testing.T) {
	for _, kind := range []string{".chunk", ".manifest"} {
		brokertest.Bubble(t, func(t *testing.T) {
			v := fixture.StartArchiveCluster(t, 3)
			backUpThreeChunks(v)
			name, newest := v.Stored(kind)[2], v.ReadBack().Verified
			v.Must(v.Store.Rename(name, "/away"))
			if notes := damageOf(v, newest); len(notes) != 1 || !strings.HasSuffix(v.Verdicts(), "d") {
				t.Fatalf("found %v, and the points are %s", notes, v.Verdicts())
			}
			v.StopAll()
			v.StartAll()
			v.VerifiedPoint()
			awaitVerdicts(v, "sssds")
			v.Must(v.Store.Rename("/away", name))
			awaitVerdicts(v, "sssss")
			awaitNoTrouble(v)
		})
	}
}

func TestSound_APointThatVerifyCannotReadIsDamagedAtOnce(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		name := v.Stored(".point")[3]
		info, err := v.Store.Stat(name)
		v.Must(errors.Join(err, v.Store.FlipBit(name, info.Size-20)))
		wantFailure(v, archivecall.Call{Kind: archivecall.Verify}, objects.Corrupt, "read point")
		if got := v.Verdicts(); got != "sssd" {
			t.Errorf("the points are %s", got)
		}
	})
}

func TestSound_ALostPointIsNotPassedOverInSilence(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		corruptions["lost"](v, v.Stored(".point")[3])
		call := fixture.RestoreAs("orders", "copy", "")
		call.DryRun = true
		if said := v.Call(call).Plan.Warnings; !strings.Contains(fmt.Sprint(said), "1 newer point cannot be read") {
			t.Errorf("the plan says %q", said)
		}
		wantFailure(v, archivecall.Call{Kind: archivecall.Verify}, objects.Missing, "read point")
		awaitVerdicts(v, "sssd")
	})
}

func TestSound_AClaimKeepsWhatIsKnownOfDamage(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		corruptions["altered"](v, v.Stored(".chunk")[2])
		damageOf(v, "")
		drill := v.Another(1)
		drill.Call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		drill.Topic("tried", 1)
		drill.Point()
		drill.StopAll()
		wantFailure(v, archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "If that was a drill")
		v.Call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		v.VerifiedPoint()
		if got := v.Verdicts(); !strings.HasPrefix(got, "uuudu") {
			t.Errorf("the points are %s", got)
		}
	})
}

func TestSound_AnExpiredPointThatTheStoreKeepsCanBeRestored(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		point, had := v.ReadBack().Verified, v.Records("orders")
		heal := v.Store.Inject(vfs.Fault{Op: vfs.OpRemove, Err: fs.ErrPermission})
		v.MustTrim("orders", 9)
		v.VerifiedPoint()
		v.VerifiedPoint()
		setForAll(v, config.ArchiveHistoryKey, "0")
		v.Await("it expires", func() bool { return v.State().Points == 1 })
		call := fixture.RestoreAs("orders", "copy", point)
		call.Restore.Throttle = new(int64(10))
		setForAll(v, config.DeletionPausedKey, "true")
		number := v.BeginRestore(call)
		setForAll(v, config.DeletionPausedKey, "false")
		heal()
		if r := v.AwaitRestore(number); r.Phase != "restored" || !slices.Equal(v.Records("copy"), had) {
			t.Errorf("%+v", r)
		}
	})
}

func TestSound_OldObjectsThatHangKeepNoNewPointWaiting(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveScrubKey, "10000")
		backUpThreeChunks(v)
		old, back := v.Stored(".chunk"), make(chan struct{})
		defer close(back)
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRead && slices.Contains(old, name) {
				<-back
			}
			return 0
		})
		<-time.After(20 * time.Second)
		v.Topic("other", 1)
		v.Produce(v.Admin, "other", 0, 0, 3)
		began := time.Now()
		if v.VerifiedPoint(); time.Since(began) > 15*time.Second {
			t.Errorf("it took %v", time.Since(began))
		}
	})
}

func TestSound_TheNewestSoundPointNeverExpires(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		good, had := v.ReadBack().Verified, v.Records("orders")
		for _, versions := range []string{"*[4-9]", "*[1-9]?"} { // all chunks that are stored from here on are unreadable
			v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: versions + "-*.chunk"})
		}
		v.Produce(v.Admin, "orders", 0, 9, 12)
		setForAll(v, config.ArchiveIntervalKey, "5000")
		setForAll(v, config.ArchiveHistoryKey, "1000")
		<-time.After(2 * time.Minute)
		awaitTrouble(v, finding.BackupExpiryBlocked.Cause, finding.Warning)
		if oldest := v.Points()[0]; v.ReadBack().Verified != oldest.Point || oldest.Health.Verdict != archivecall.VerdictVerified {
			t.Fatalf("%s was sound, and the oldest is now %+v", good, oldest)
		}
		v.WantRestored("orders", v.ReadBack().Verified, had)
		v.Store.Heal()
		awaitNoTrouble(v)
	})
}

func TestSound_AnOutageOrARevokedKeyIsNoDamage(t *testing.T) {
	for name, fault := range map[string]vfs.Fault{
		"outage":                 {Op: vfs.OpRead},
		"revoked":                {Op: vfs.OpOpen, Err: fs.ErrPermission},
		"all but the old marker": {Op: vfs.OpRead, Path: "*-*"},
		"a hiccup":               {Op: vfs.OpRead, Path: "*.chunk", Times: 2},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1, config.ArchiveScrubKey, "5000")
				backUpThreeChunks(v)
				v.Store.Inject(fault)
				for range 150 {
					if <-time.After(time.Second); v.ReadBack().DamageCount > 0 {
						t.Fatal(v.ReadBack().Damage)
					}
				}
				v.Store.Heal()
				awaitNoTrouble(v)
				if got := v.Stored(".chunk"); len(got) != 3 {
					t.Errorf("the store has %q", got)
				}
			})
		})
	}
}

func TestSound_OneFailingManifestStopsNoPoint(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		corruptions["failing"](v, v.Stored(".manifest")[2])
		v.StopAll()
		v.StartAll()
		v.Topic("other", 1)
		v.Produce(v.Admin, "other", 0, 0, 3)
		point := v.VerifiedPoint()
		v.WantRestored("other", point, v.Records("other"))
		v.WantRestored("orders", point, v.Records("orders"))
		awaitVerdicts(v, "sssds")
	})
}

func TestSound_ThePointsFromBeforeAClaimAreScrubbedToo(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		v.StopAll()
		corruptions["altered"](v, v.Stored(".chunk")[1])
		w := v.Another(1, config.ArchiveScrubKey, "60000")
		w.Call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		awaitVerdicts(w, "uuuus")
		awaitVerdicts(w, "ssdds")
	})
}

func TestSound_AChunkThatOnlyOldPointsHaveIsScrubbedAndNotUploadedAgain(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveScrubKey, "60000")
		backUpThreeChunks(v)
		v.MustTrim("orders", 3)
		v.VerifiedPoint()
		v.VerifiedPoint()
		chunks := v.Stored(".chunk")
		corruptions["altered"](v, chunks[0])
		v.Await("the damage is traced", func() bool {
			return strings.HasPrefix(v.Verdicts(), "sddd") && strings.HasSuffix(v.Verdicts(), "s")
		})
		if v.VerifiedPoint(); !slices.Equal(v.Stored(".chunk"), chunks) {
			t.Errorf("beside %s there are %q", path.Base(chunks[0]), v.Stored(".chunk"))
		}
	})
}

func TestSound_ANewClusterIsToldOfAPointThatIsLostBetweenOthers(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		v.StopAll()
		corruptions["lost"](v, v.Stored(".point")[2])
		w := v.Another(1)
		for _, when := range []string{"before", "after"} {
			if points := w.Points(); len(points) < 4 || points[2].Error == nil || points[2].Error.Cause != objects.Missing {
				t.Errorf("%s the claim: %+v", when, points)
			}
			_, _ = w.Try(archivecall.Call{Kind: archivecall.Claim, Force: true}) // the second claim is refused
		}
	})
}

// The store still has an expired restore point, as if it could not delete it. The deleted points after it must not
// be listed as lost.
func TestSound_AnExpiredPointBetweenOthersIsNotCalledLost(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		oldest := v.Stored(".point")[0]
		content, err := vfs.ReadFile(v.Store, oldest, 1<<20)
		v.Must(err)
		setForAll(v, config.ArchiveHistoryKey, "0")
		v.Await("three points are deleted", func() bool { return len(v.Stored(".point")) == 1 })
		setForAll(v, config.ArchiveHistoryKey, "86400000")
		v.VerifiedPoint()
		v.StopAll()
		v.Must(vfs.WriteFile(v.Store, oldest, content))
		if points := v.Another(1).Points(); len(points) != 3 {
			t.Errorf("%+v", points)
		}
	})
}

func TestSound_APointThatLandsLateIsReadBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		var isStoring atomic.Bool
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpWrite && strings.Contains(name, ".point") && !isStoring.Swap(true) {
				return 2 * time.Minute
			}
			return 0
		})
		v.Call(archivecall.Call{Kind: archivecall.Point})
		v.Await("the point is being stored", isStoring.Load)
		v.StopAll()
		v.StartAll()
		v.VerifiedPoint()
		<-time.After(3 * time.Minute)
		v.VerifiedPoint()
		awaitVerdicts(v, "sssssss")
	})
}

func TestSound_APointThatExpiresDuringAVerificationIsNotDamaged(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		drill, chunks, points := v.Another(1), v.Stored(".chunk"), v.Stored(".point")
		v.StopAll()
		var isReading atomic.Bool
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRead && strings.Contains(name, ".manifest") && !isReading.Swap(true) {
				return time.Second
			}
			return 0
		})
		time.AfterFunc(time.Second/2, func() {
			for _, name := range slices.Concat(points[3:], chunks) {
				corruptions["lost"](v, name)
			}
		})
		wantFailure(drill, archivecall.Call{Kind: archivecall.Verify}, archivecall.Refused, "has expired")
	})
}
