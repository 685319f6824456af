package brokers_test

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

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

// corruptions lists the ways in which a store can lose or damage one object.
var corruptions = map[string]func(v archiveRig, name string){
	"lost":    func(v archiveRig, name string) { v.must(v.store.Remove(name)) },
	"emptied": func(v archiveRig, name string) { v.must(vfs.WritePrivateFile(v.store, name, nil)) },
	"altered": func(v archiveRig, name string) { v.must(v.store.FlipBit(name, 70)) },
	"failing": func(v archiveRig, name string) { v.store.Inject(vfs.Fault{Op: vfs.OpRead, Path: name}) },
}

func (v archiveRig) listed() []archivecall.PointInfo {
	return v.call(archivecall.Call{Kind: archivecall.List}).Points
}

// reading returns the status of restore point verification, or the zero value if no broker replies.
func (v archiveRig) reading() archivecall.ReadBackStatus {
	if r := v.state().Reading; r != nil {
		return *r
	}
	return archivecall.ReadBackStatus{}
}

// verifiedPoint creates a restore point, waits until it is verified, and returns its name.
func (v archiveRig) verifiedPoint() string {
	v.t.Helper()
	point := v.point().Point
	v.eventually("point "+point+" is sound", func() bool { return v.reading().Verified == point })
	return point
}

// verdicts returns one character per listed restore point: s for verified, d for damaged, u for unread and ? for
// suspect.
func (v archiveRig) verdicts() (letters string) {
	for _, p := range v.listed() {
		letters += map[archivecall.Verdict]string{archivecall.VerdictVerified: "s", archivecall.VerdictDamaged: "d",
			archivecall.VerdictUnread: "u", archivecall.VerdictSuspect: "?"}[p.Health.Verdict]
	}
	return letters
}

func (v archiveRig) awaitVerdicts(want string) {
	v.t.Helper()
	for range 600 {
		if v.verdicts() == want {
			return
		}
		<-time.After(250 * time.Millisecond)
	}
	v.t.Fatalf("the points are %s, want %s; troubles: %v", v.verdicts(), want, archivestatus.Findings(v.state()))
}

// backUpThreeChunks creates restore points 1 to 4, which have 0 to 3 chunks of "orders".
func (v archiveRig) backUpThreeChunks() {
	v.eventually("the first point is sound", func() bool { return v.reading().Verified != "" })
	v.topic("orders", 1)
	for lot := range 3 {
		v.produce(v.admin, "orders", 0, 3*lot, 3*lot+3)
		v.verifiedPoint()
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
				bubble(t, func(t *testing.T) {
					v := startArchiveRig(t, 1, config.ArchiveScrubKey, "60000")
					v.backUpThreeChunks()
					spoil(v, v.stored(c.kind)[c.which])
					v.awaitTrouble(archivestatus.Damaged, trouble.Warning)
					v.wantRestored("orders", v.verifiedPoint(), v.records("orders"))
					v.awaitVerdicts(c.want)
				})
			})
		}
	}
}

func TestSound_ANewChunkIsReadBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 3)
		v.backUpThreeChunks()
		v.produce(v.admin, "orders", 0, 9, 12)
		v.store.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*4-*.chunk"})
		v.point()
		if got := v.verdicts(); got != "ssssu" {
			t.Errorf("the command has waited for the reading, or the point is sound without it: %s", got)
		}
		v.awaitVerdicts("ssssd")
		v.wantRestored("orders", v.verifiedPoint(), v.records("orders"))
	})
}

func TestSound_AListingComparesSizes(t *testing.T) {
	for _, kind := range []string{".chunk", ".point"} {
		bubble(t, func(t *testing.T) {
			v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "100000")
			v.setForAll(config.ArchiveHistoryKey, "600000")
			v.backUpThreeChunks()
			name := v.stored(kind)[1]
			content, err := vfs.ReadFile(v.store, name, 1<<20)
			v.must(errors.Join(err, vfs.WritePrivateFile(v.store, name, content[:len(content)-1])))
			v.awaitTrouble(archivestatus.Damaged, trouble.Warning)
		})
	}
}

func TestSound_WhatVerifyFindsCountsAtOnceAndEndsWhenTheObjectIsBack(t *testing.T) {
	for _, kind := range []string{".chunk", ".manifest"} {
		bubble(t, func(t *testing.T) {
			v := startArchiveRig(t, 3)
			v.backUpThreeChunks()
			name, newest := v.stored(kind)[2], v.reading().Verified
			v.must(v.store.Rename(name, "/away"))
			if notes := v.damage(newest); len(notes) != 1 || !strings.HasSuffix(v.verdicts(), "d") {
				t.Fatalf("found %v, and the points are %s", notes, v.verdicts())
			}
			v.stopAll()
			v.startAll()
			v.verifiedPoint()
			v.awaitVerdicts("sssds")
			v.must(v.store.Rename("/away", name))
			v.awaitVerdicts("sssss")
			v.awaitNoTrouble()
		})
	}
}

func TestSound_APointThatVerifyCannotReadIsDamagedAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		name := v.stored(".point")[3]
		info, err := v.store.Stat(name)
		v.must(errors.Join(err, v.store.FlipBit(name, info.Size-20)))
		v.wantFailure(archivecall.Call{Kind: archivecall.Verify}, objects.Corrupt, "read point")
		if got := v.verdicts(); got != "sssd" {
			t.Errorf("the points are %s", got)
		}
	})
}

func TestSound_AnOlderLevelUploadsTheWholePartitionAndLetsPointsExpire(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newArchiveRig(t, 1)
		v.boxes[0].level = meta.LevelSound - 1
		v.begin()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		bad := v.point().Point
		corruptions["failing"](v, v.stored(".chunk")[0])
		v.damage(bad)
		v.wantRestored("orders", v.point().Point, v.records("orders"))
		v.setForAll(config.ArchiveHistoryKey, "0")
		v.eventually("the damaged point expires", func() bool { return len(v.listed()) == 1 })
		if proof := v.listed()[0].Health; proof != nil || v.state().Reading != nil {
			t.Errorf("it claims to have read %+v", proof)
		}
	})
}

func TestSound_AfterAnUpgradeTheNewestPointIsReadFirst(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newArchiveRig(t, 1)
		v.boxes[0].level = meta.LevelSound - 1
		v.begin()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.topic("orders", 1)
		for n := range 5 {
			v.produce(v.admin, "orders", 0, n, n+1)
			v.point()
		}
		v.stopAll()
		v.boxes[0].level, v.boxes[0].extra = meta.FeatureLevelMax, []config.Setting{setting(config.ArchiveReadRequestsKey, "1")}
		v.startAll()
		v.eventually("the upgrade is finalised", func() bool { return v.finalize(v.admin) == "" })
		v.eventually("a point is sound", func() bool { return v.reading().Verified != "" })
		if got := v.verdicts(); !strings.HasPrefix(got, "uuu") || !strings.HasSuffix(got, "s") {
			t.Errorf("the points are %s", got)
		}
		v.eventually("all are sound", func() bool { return strings.Trim(v.verdicts(), "s") == "" })
	})
}

func TestSound_ALostPointIsNotPassedOverInSilence(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		corruptions["lost"](v, v.stored(".point")[3])
		call := restoreAs("orders", "copy", "")
		call.DryRun = true
		if said := v.call(call).Plan.Warnings; !strings.Contains(fmt.Sprint(said), "1 newer point(s) cannot be read") {
			t.Errorf("the plan says %q", said)
		}
		v.wantFailure(archivecall.Call{Kind: archivecall.Verify}, objects.Missing, "read point")
		v.awaitVerdicts("sssd")
	})
}

func TestSound_AClaimKeepsWhatIsKnownOfDamage(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		corruptions["altered"](v, v.stored(".chunk")[2])
		v.damage("")
		drill := v.another(1)
		drill.call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		drill.topic("tried", 1)
		drill.point()
		drill.stopAll()
		v.wantFailure(archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "If that was a drill")
		v.call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		v.verifiedPoint()
		if got := v.verdicts(); !strings.HasPrefix(got, "uuudu") {
			t.Errorf("the points are %s", got)
		}
	})
}

func TestSound_AnExpiredPointThatTheStoreKeepsCanBeRestored(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		point, had := v.reading().Verified, v.records("orders")
		heal := v.store.Inject(vfs.Fault{Op: vfs.OpRemove, Err: fs.ErrPermission})
		v.mustTrim("orders", 9)
		v.verifiedPoint()
		v.verifiedPoint()
		v.setForAll(config.ArchiveHistoryKey, "0")
		v.eventually("it expires", func() bool { return v.state().Points == 1 })
		call := restoreAs("orders", "copy", point)
		call.Restore.Throttle = new(int64(10))
		number := v.beginRestore(call)
		heal()
		if r := v.awaitRestore(number); r.Phase != "restored" || !slices.Equal(v.records("copy"), had) {
			t.Errorf("%+v", r)
		}
	})
}

func TestSound_OldObjectsThatHangKeepNoNewPointWaiting(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveScrubKey, "10000")
		v.backUpThreeChunks()
		old, back := v.stored(".chunk"), make(chan struct{})
		defer close(back)
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRead && slices.Contains(old, name) {
				<-back
			}
			return 0
		})
		<-time.After(20 * time.Second)
		v.topic("other", 1)
		v.produce(v.admin, "other", 0, 0, 3)
		began := time.Now()
		if v.verifiedPoint(); time.Since(began) > 15*time.Second {
			t.Errorf("it took %v", time.Since(began))
		}
	})
}

func TestSound_TheNewestSoundPointNeverExpires(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		good, had := v.reading().Verified, v.records("orders")
		for _, versions := range []string{"*[4-9]", "*[1-9]?"} { // all chunks that are stored from here on are unreadable
			v.store.Inject(vfs.Fault{Op: vfs.OpRead, Path: versions + "-*.chunk"})
		}
		v.produce(v.admin, "orders", 0, 9, 12)
		v.setForAll(config.ArchiveIntervalKey, "5000")
		v.setForAll(config.ArchiveHistoryKey, "1000")
		<-time.After(2 * time.Minute)
		v.awaitTrouble(archivestatus.ExpiryBlocked, trouble.Warning)
		if oldest := v.listed()[0]; v.reading().Verified != oldest.Point || oldest.Health.Verdict != archivecall.VerdictVerified {
			t.Fatalf("%s was sound, and the oldest is now %+v", good, oldest)
		}
		v.wantRestored("orders", v.reading().Verified, had)
		v.store.Heal()
		v.awaitNoTrouble()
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
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1, config.ArchiveScrubKey, "5000")
				v.backUpThreeChunks()
				v.store.Inject(fault)
				for range 90 {
					if <-time.After(time.Second); v.reading().DamageCount > 0 {
						t.Fatal(v.reading().Damage)
					}
				}
				v.store.Heal()
				v.awaitNoTrouble()
				if got := v.stored(".chunk"); len(got) != 3 {
					t.Errorf("the store has %q", got)
				}
			})
		})
	}
}

func TestSound_OneFailingManifestStopsNoPoint(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		corruptions["failing"](v, v.stored(".manifest")[2])
		v.stopAll()
		v.startAll()
		v.topic("other", 1)
		v.produce(v.admin, "other", 0, 0, 3)
		point := v.verifiedPoint()
		v.wantRestored("other", point, v.records("other"))
		v.wantRestored("orders", point, v.records("orders"))
		v.awaitVerdicts("sssds")
	})
}

func TestSound_ThePointsFromBeforeAClaimAreScrubbedToo(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		v.stopAll()
		corruptions["altered"](v, v.stored(".chunk")[1])
		w := v.another(1, config.ArchiveScrubKey, "60000")
		w.call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		w.awaitVerdicts("uuuus")
		w.awaitVerdicts("ssdds")
	})
}

func TestSound_AChunkThatOnlyOldPointsHaveIsScrubbedAndNotUploadedAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveScrubKey, "60000")
		v.backUpThreeChunks()
		v.mustTrim("orders", 3)
		v.verifiedPoint()
		v.verifiedPoint()
		chunks := v.stored(".chunk")
		corruptions["altered"](v, chunks[0])
		v.eventually("the damage is traced", func() bool {
			return strings.HasPrefix(v.verdicts(), "sddd") && strings.HasSuffix(v.verdicts(), "s")
		})
		if v.verifiedPoint(); !slices.Equal(v.stored(".chunk"), chunks) {
			t.Errorf("beside %s there are %q", path.Base(chunks[0]), v.stored(".chunk"))
		}
	})
}

func TestSound_ANewClusterIsToldOfAPointThatIsLostBetweenOthers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		v.stopAll()
		corruptions["lost"](v, v.stored(".point")[2])
		w := v.another(1)
		for _, when := range []string{"before", "after"} {
			if points := w.listed(); len(points) < 4 || points[2].Error == nil || points[2].Error.Cause != objects.Missing {
				t.Errorf("%s the claim: %+v", when, points)
			}
			_, _ = w.try(archivecall.Call{Kind: archivecall.Claim, Force: true}) // the second claim is refused
		}
	})
}

// The store still has an expired restore point, as if it could not delete it. The deleted points after it must not
// be listed as lost.
func TestSound_AnExpiredPointBetweenOthersIsNotCalledLost(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		oldest := v.stored(".point")[0]
		content, err := vfs.ReadFile(v.store, oldest, 1<<20)
		v.must(err)
		v.setForAll(config.ArchiveHistoryKey, "0")
		v.eventually("three points are deleted", func() bool { return len(v.stored(".point")) == 1 })
		v.setForAll(config.ArchiveHistoryKey, "86400000")
		v.verifiedPoint()
		v.stopAll()
		v.must(vfs.WriteFile(v.store, oldest, content))
		if points := v.another(1).listed(); len(points) != 3 {
			t.Errorf("%+v", points)
		}
	})
}

func TestSound_APointThatLandsLateIsReadBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		var isStoring atomic.Bool
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpWrite && strings.Contains(name, ".point") && !isStoring.Swap(true) {
				return 2 * time.Minute
			}
			return 0
		})
		v.call(archivecall.Call{Kind: archivecall.Point})
		v.eventually("the point is being stored", isStoring.Load)
		v.stopAll()
		v.startAll()
		v.verifiedPoint()
		<-time.After(3 * time.Minute)
		v.verifiedPoint()
		v.awaitVerdicts("sssssss")
	})
}

func TestSound_APointThatExpiresDuringAVerificationIsNotDamaged(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		drill, chunks, points := v.another(1), v.stored(".chunk"), v.stored(".point")
		v.stopAll()
		var isReading atomic.Bool
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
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
		drill.wantFailure(archivecall.Call{Kind: archivecall.Verify}, archivecall.Refused, "has expired")
	})
}
