package brokers_test

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

func TestArchive_ANewClusterGetsRecordsGroupsAndUsers(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 3, "log.retention.ms", "-1")
		v.topic("orders", 2)
		v.topic("empty", 1)
		v.topic("scratch", 1, config.ArchiveEnableKey, "false")
		v.produce(v.admin, "orders", 0, 0, 10)
		v.produce(v.admin, "scratch", 0, 0, 10)
		v.point()
		v.mustTrim("orders", 4)
		v.secure(v.admin, "alice", 4096, "observe")
		p := v.producer("shop", kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		p.commit("kept", "orders")
		p.open("aborted", "orders")
		p.mustEnd(kgo.TryAbort)
		v.leader(v.admin, "orders", 0).powerCut(1)
		v.produce(v.admin, "orders", 0, 10, 15)
		v.seek("billing", "orders", 7)
		v.seek("late", "orders", 2)
		v.startAll()
		v.point()
		want, access := v.records("orders"), v.security(v.admin, v.boxes[0])
		v.stopAll()

		w := v.another(3)
		w.wantFailure(archivecall.Call{Kind: archivecall.Init}, archivecall.Refused, "archive restore --all")
		w.wantFailure(archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "lacks 2 of the topics")
		number := w.beginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}})
		w.boxes[1].kill(1)
		w.startAll()
		if r := w.awaitRestore(number); r.Phase != "restored" || r.Topics != 2 || r.Groups != 2 {
			t.Fatalf("%+v", r)
		}
		if got := w.records("orders"); !slices.Equal(got, want) || len(want) != 12 {
			t.Fatalf("restored:\n%q\nwant:\n%q", got, want)
		}
		if billing, late := w.position("billing", "orders"), w.position("late", "orders"); billing != 7 || late != 4 {
			t.Errorf("the groups are at %d and %d", billing, late)
		}
		// the last entry, the authorization mode, may differ
		if got := w.security(w.admin, w.boxes[0]); !slices.Equal(got[:len(got)-1], access[:len(access)-1]) {
			t.Errorf("restored %q, want %q", got, access)
		}
		described, err := kadm.NewClient(w.admin).DescribeTopicConfigs(t.Context(), "orders")
		w.must(err)
		if !slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == "retention.ms" && *c.Value == "-1" }) {
			t.Error("the topic has lost the default that it had")
		}
		w.produce(w.admin, "orders", 0, 15, 16)
		w.call(archivecall.Call{Kind: archivecall.Claim})
		w.wantRestored("orders", w.point().Point, w.records("orders"))
	})
}

func TestArchive_AnEarlierPointAndItsTime(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 5)
		first, want := v.point(), v.records("orders")
		v.produce(v.admin, "orders", 0, 5, 9)
		v.mustTrim("orders", 8)
		v.point()

		call := restoreAs("orders", "", "")
		if plan := v.call(call).Plan; len(plan.Obstacles) != 1 || !strings.Contains(plan.Obstacles[0], "--as") {
			t.Fatalf("a name that is taken: %+v", plan)
		}
		call.Restore.As, call.Choice.Time, call.DryRun = "then", first.Finished+1, true
		if plan := v.call(call).Plan; plan.Point.Point != first.Point || plan.Number != 0 || len(v.state().Restores) > 0 {
			t.Fatalf("by time: %+v", plan)
		}
		call.Choice.Time = 1
		v.wantFailure(call, archivecall.Refused, "no point was finished by")
		v.wantFailure(restoreAs("odrers", "", ""), archivecall.Refused, "odrers")
		v.wantRestored("orders", first.Point, want)
		v.wantRestored("orders", "", v.records("orders"))
	})
}

func TestArchive_AnIdlePartitionUploadsNothing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 3)
		v.produce(v.admin, "orders", 0, 0, 5)
		v.point()
		before := v.state().Brokers[0].Uploaded
		v.boxes[0].kill(1)
		v.startAll()
		v.point()
		if after := v.state().Brokers[0].Uploaded; before == 0 || after != 0 || len(v.stored(".chunk")) != 1 {
			t.Errorf("%d bytes and then %d, in %q", before, after, v.stored(""))
		}
	})
}

func TestArchive_LargeChunksGoWithoutAPoint(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.point()
		c := v.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		for i := range 40 {
			v.must(c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: bytes.Repeat([]byte{byte(i)}, 500_000)}).FirstErr())
		}
		v.eventually("a chunk is uploaded", func() bool { return len(v.stored(".chunk")) == 1 })
		v.point()
		v.awaitRestore(v.beginRestore(restoreAs("orders", "copy", "")))
		for i, r := range v.readAll("copy", 0, 40) {
			if r.Offset != int64(i) || len(r.Value) != 500_000 || r.Value[499_999] != byte(i) {
				t.Fatalf("record %d is at %d with %d bytes", i, r.Offset, len(r.Value))
			}
		}
	})
}

func TestArchive_AnOpenTransactionMakesAPointIncomplete(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.point()
		v.setForAll(config.ArchiveIntervalKey, "20000")
		want, p := v.records("orders"), v.producer("shop", kgo.TransactionTimeout(10*time.Minute))
		p.open("open", "orders")
		h := v.anyPoint()
		if h.Incomplete != 1 {
			t.Fatalf("%+v", h)
		}
		v.awaitTrouble(archivecall.Incomplete, trouble.Warning)
		v.awaitTrouble(archivestatus.Stale, trouble.Problem)
		call := restoreAs("orders", "part", h.Point)
		if plan := v.call(call).Plan; len(plan.Obstacles) != 1 || len(plan.Topics[0].Incomplete) != 1 {
			t.Fatalf("%+v", plan)
		}
		call.Restore.AllowIncomplete = true
		v.awaitRestore(v.beginRestore(call))
		if got := v.records("part"); !slices.Equal(got, want) {
			t.Fatalf("%q", got)
		}
		p.mustEnd(kgo.TryCommit)
		v.awaitNoTrouble()
	})
}

// A trim (DeleteRecords) arrives while a restore point waits for a slow store. The point must still contain the
// trimmed records.
func TestArchive_ATrimDuringAPointUploadsFirst(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.point()
		v.produce(v.admin, "orders", 0, 3, 6)
		want := v.records("orders")
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRead && strings.HasSuffix(name, ".manifest") {
				return 2 * time.Second
			}
			return 0
		})
		call := archivecall.Call{Kind: archivecall.Point}
		call.After = v.call(call).After
		v.eventually("the point waits", func() bool { return v.state().Watch.Waiting == 1 })
		v.mustTrim("orders", 6)
		v.eventually("the point is made", func() bool { return v.call(call).Point != nil })
		v.wantRestored("orders", v.call(call).Point.Point, want)
	})
}

func TestArchive_AStoreThatFails(t *testing.T) {
	for cause, spoil := range map[objects.Cause]func(v archiveRig) (heal func()){
		objects.NoStore: func(v archiveRig) func() {
			v.must(errors.Join(v.store.Rename(storeDir, "/unmounted"), v.store.MkdirAll(storeDir)))
			// Remove fails if the broker wrote to the empty mount point
			return func() { v.must(errors.Join(v.store.Remove(storeDir), v.store.Rename("/unmounted", storeDir))) }
		},
		objects.Full: func(v archiveRig) func() { return v.store.Inject(vfs.Fault{Op: vfs.OpWrite, Err: vfs.ErrNoSpace}) },
		objects.Hangs: func(v archiveRig) func() {
			back := make(chan struct{})
			v.store.SetLatency(v.world.Clock, func(vfs.Op, string, int) time.Duration {
				<-back
				return 0
			})
			return func() { close(back) }
		},
	} {
		t.Run(string(cause), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "10000")
				v.topic("orders", 1)
				v.produce(v.admin, "orders", 0, 0, 3)
				good := v.point()
				v.setForAll(config.ArchiveHistoryKey, "30000")
				heal := spoil(v)
				if slowest := v.produce(v.admin, "orders", 0, 3, 6); slowest > time.Second {
					t.Errorf("a producer has waited %v", slowest)
				}
				v.awaitTrouble(cause, trouble.Warning)
				v.awaitTrouble(archivestatus.Stale, trouble.Problem)
				v.wantFailure(archivecall.Call{Kind: archivecall.Check}, cause, "broker 1")
				v.stopAll()
				v.startAll()
				heal()
				if notes := v.damage(good.Point); len(notes) > 0 {
					t.Fatal(notes)
				}
				v.awaitNoTrouble()
				v.wantRestored("orders", v.point().Point, v.records("orders"))
			})
		})
	}
}

func TestArchive_InitNeedsOneStoreForAll(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newArchiveRig(t, 2)
		v.must(v.store.MkdirAll("/own"))
		v.boxes[1].extra = []config.Setting{setting("archive.url", "/own")}
		v.begin()
		v.wantFailure(archivecall.Call{Kind: archivecall.Init}, objects.NoStore, "cannot use the store")
		v.awaitTrouble(archivestatus.NotBegun, trouble.Warning)
		v.must(v.boxes[1].stop())
		v.boxes[1].extra = nil
		v.startAll()
		first := v.call(archivecall.Call{Kind: archivecall.Init}).Archive
		if v.call(archivecall.Call{Kind: archivecall.Init}).Archive != first {
			t.Error("a second init has begun another archive")
		}
	})
}

func TestArchive_ADamagedChunk(t *testing.T) {
	for cause, spoil := range map[objects.Cause]func(*vfs.Mem, string) error{
		objects.Missing: (*vfs.Mem).Remove,
		objects.Corrupt: func(store *vfs.Mem, name string) error { return store.FlipBit(name, 70) },
	} {
		t.Run(string(cause), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1)
				v.topic("orders", 1)
				v.produce(v.admin, "orders", 0, 0, 3)
				v.point()
				first := v.records("orders")
				v.produce(v.admin, "orders", 0, 3, 6)
				v.seek("billing", "orders", 5)
				bad := v.verifiedPoint()
				v.must(spoil(v.store, v.stored(".chunk")[1]))

				number := v.beginRestore(restoreAs("orders", "copy", ""))
				v.awaitTrouble(cause, trouble.Problem)
				if got := v.verdicts(); !strings.HasSuffix(got, "d") {
					t.Errorf("a restore has met damage, and the points are %s", got)
				}
				if err := v.admin.ProduceSync(t.Context(), &kgo.Record{Topic: "copy"}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
					t.Errorf("a write during the restore: %v", err)
				}
				if again := v.call(restoreAs("orders", "copy", "")).Plan; !again.Resumed || again.Number != number {
					t.Errorf("the same command again: %+v", again)
				}
				lacking := v.call(archivecall.Call{Kind: archivecall.Finish, Number: number}).Lacking
				if r := v.awaitRestore(number); r.Phase != "cut-short" || len(lacking) != 1 || !slices.Equal(v.records("copy"), first) {
					t.Fatalf("%+v lacks %v, and has %q", r, lacking, v.records("copy"))
				}
				if at := v.position("billing", "copy"); at != 3 {
					t.Errorf("the group is at %d", at)
				}

				if notes := v.damage(bad); len(notes) != 1 || notes[0].Cause != cause {
					t.Fatal(notes)
				}
				v.wantRestored("orders", v.point().Point, v.records("orders"))
			})
		})
	}
}

func TestArchive_ALeaderFindsAMissingChunkByItself(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "10000")
		v.setForAll(config.ArchiveHistoryKey, "60000")
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.point()
		v.must(v.store.Remove(v.stored(".chunk")[0]))
		v.awaitTrouble(archivestatus.Damaged, trouble.Warning)
		v.wantRestored("orders", v.point().Point, v.records("orders"))
	})
}

func TestArchive_WhatHasExpiredLeavesTheStore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "5000")
		topics := []string{"orders", "purged", "excluded"}
		for _, name := range topics {
			v.topic(name, 1)
			v.produce(v.admin, name, 0, 0, 3)
		}
		old := v.point()
		v.produce(v.admin, "orders", 0, 3, 6)
		v.point()
		v.mustTrim("orders", 3)
		v.setForAll(config.DeletedKeptForKey, "0")
		admin := kadm.NewClient(v.admin)
		_, deleted := admin.DeleteTopic(t.Context(), "purged")
		_, altered := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: config.ArchiveEnableKey, Value: new("false")}},
			"excluded")
		v.must(errors.Join(deleted, altered))
		v.point()
		plan := v.call(archivecall.Call{Kind: archivecall.Restore, Topics: []string{"purged"}, DryRun: true}).Plan
		if plan.Topics[0].Offsets != 3 {
			t.Fatalf("the last point that had it: %+v", plan)
		}

		v.setForAll(config.DeletionPausedKey, "true")
		v.setForAll(config.ArchiveHistoryKey, "10000")
		<-time.After(time.Minute)
		if notes := v.damage(old.Point); len(notes) > 0 {
			t.Fatal(notes)
		}
		v.setForAll(config.DeletionPausedKey, "false")
		v.eventually("one chunk is left", func() bool { return len(v.stored(".chunk")) == 1 && len(v.stored(".manifest")) == 1 })
		v.eventually("few points are left", func() bool { return len(v.stored(".point")) <= 5 })
		v.wantRestored("orders", "", v.records("orders"))
	})
}

func TestArchive_ARestoreKeepsItsPoint(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "5000")
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		point, want, chunk := v.point(), v.records("orders"), v.stored(".chunk")[0]
		v.mustTrim("orders", 3)
		v.point()
		heal := v.store.Inject(vfs.Fault{Op: vfs.OpRead, Path: chunk})
		number := v.beginRestore(restoreAs("orders", "copy", point.Point))
		v.setForAll(config.ArchiveHistoryKey, "0")
		<-time.After(time.Minute)
		heal()
		if r := v.awaitRestore(number); r.Phase != "restored" || !slices.Equal(v.records("copy"), want) {
			t.Fatalf("%+v has %q", r, v.records("copy"))
		}
		v.eventually("the chunk goes", func() bool { return !slices.Contains(v.stored(".chunk"), chunk) })
	})
}

// A tombstone is written and compacted away between two restore points. The deleted key must not come back in a
// restore.
func TestArchive_ACompactedTopicForgets(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, "log.cleaner.backoff.ms", "200")
		v.topic("orders", 1, "cleanup.policy", "compact", "delete.retention.ms", "100", "max.compaction.lag.ms", "500")
		p := v.producer("shop")
		p.put("gone=1", "kept=1")
		p.mustEnd(kgo.TryCommit)
		v.point()
		p.put("gone", "kept=2")
		p.mustEnd(kgo.TryCommit)
		for i := 0; len(v.records("orders")) > 2 || i == 0; i++ {
			p.put(fmt.Sprint("other=", i))
			p.mustEnd(kgo.TryCommit)
			if <-time.After(5 * time.Second); i > 30 {
				t.Fatalf("it is not compacted: %q", v.records("orders"))
			}
		}
		v.wantRestored("orders", v.point().Point, v.records("orders"))
	})
}

func TestArchive_ACopyOfTheClusterDeletesNothing(t *testing.T) {
	for kind, ownership := range map[string]string{"a rehearsal": "recovered", "a clone": "conflict"} {
		t.Run(kind, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "5000")
				v.topic("orders", 1)
				v.produce(v.admin, "orders", 0, 0, 3)
				v.point()
				w := newRigOnStore(t, v.store, 1, config.ArchiveIntervalKey, "5000")
				w.secret, w.boxes[0].host = v.secret, v.boxes[0].host // the copy runs on a separate network
				w.boxes[0].restore(v.boxes[0].copyDisk())
				if ownership == "recovered" {
					_, err := w.boxes[0].foundCopy(true)
					v.must(err)
				}
				v.produce(v.admin, "orders", 0, 3, 6)
				point, want := v.point(), v.records("orders")

				w.begin()
				w.setForAll(config.DeletionPausedKey, "false")
				w.setForAll(config.ArchiveHistoryKey, "0")
				w.awaitTrouble(archivestatus.NotOwner, trouble.Problem)
				<-time.After(time.Minute)
				if got := w.state().Ownership; got != ownership {
					t.Errorf("the copy is %s", got)
				}
				w.wantFailure(archivecall.Call{Kind: archivecall.Point}, archivecall.Refused, "archive claim")
				if ownership == "conflict" {
					v.awaitTrouble(archivestatus.NotOwner, trouble.Problem)
					v.wantFailure(restoreAs("orders", "copy", ""), archivecall.Refused, "--point")
					v.call(archivecall.Call{Kind: archivecall.Claim})
				}
				v.wantRestored("orders", point.Point, want)
				v.wantRestored("orders", v.point().Point, want)

				w.call(archivecall.Call{Kind: archivecall.Claim, Force: true})
				v.eventually("the former owner stops", func() bool { return v.state().Ownership == "displaced" })
			})
		})
	}
}

func TestArchive_AControllerThatHoldsNoPartition(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newArchiveRig(t, 2, config.ArchiveIntervalKey, "5000")
		v.boxes[0].role, v.boxes[1].role = "controller", "broker"
		v.begin()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.seek("billing", "orders", 2)
		v.setForAll(config.ArchiveHistoryKey, "0")
		first := v.point()
		v.eventually("a point expires", func() bool {
			return !slices.ContainsFunc(v.stored(".point"), func(name string) bool { return strings.Contains(name, first.Point) })
		})
		v.wantRestored("orders", "", v.records("orders"))
		if at := v.position("billing", "restored0"); at != 2 {
			t.Errorf("the group is at %d", at)
		}
	})
}

func TestArchive_ASilentCoordinatorKeepsItsLastOffsets(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 3, "offsets.topic.replication.factor", "1")
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.seek("billing", "orders", 2)
		v.point()
		v.seek("billing", "orders", 3)
		v.flock.coordinator(v.admin, "billing").kill(1)
		h := v.anyPoint()
		if h.Silent != 1 || h.Incomplete != 0 || h.Groups != 1 {
			t.Fatalf("%+v", h)
		}
		v.startAll()
		v.wantRestored("orders", h.Point, v.records("orders"))
		if at := v.position("billing", "restored0"); at != 2 {
			t.Errorf("the group is at %d", at)
		}
	})
}

func TestArchive_DeletingItsTopicCancelsARestore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.point()
		v.store.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.chunk"})
		number := v.beginRestore(restoreAs("orders", "copy", ""))
		if h := v.anyPoint(); h.Incomplete != 1 {
			t.Errorf("a point of a topic that is being restored: %+v", h)
		}
		_, err := kadm.NewClient(v.admin).DeleteTopic(t.Context(), "copy")
		v.must(err)
		if r := v.awaitRestore(number); r.Phase != "cancelled" || len(r.Notes) != 1 {
			t.Errorf("%+v", r)
		}
		v.point()
	})
}

// copyStore copies the current contents of the store to the directory `to`.
func (v archiveRig) copyStore(to string) {
	for _, name := range v.stored("") {
		content, err := vfs.ReadFile(v.store, name, 1<<20)
		name = to + strings.TrimPrefix(name, storeDir)
		v.must(errors.Join(err, v.store.MkdirAll(path.Dir(name)), vfs.WriteFile(v.store, name, content)))
	}
}

func TestArchive_AStoreThatIsPutBackGetsWhatItLacks(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.point()
		v.copyStore("/snapshot")
		v.produce(v.admin, "orders", 0, 3, 6)
		v.point()
		v.must(errors.Join(v.store.Rename(storeDir, "/lost"), v.store.Rename("/snapshot", storeDir)))
		v.wantRestored("orders", v.point().Point, v.records("orders"))
	})
}

func TestArchive_ABrokerOnACopyOfTheStore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 2)
		v.createOn(v.admin, "orders", 1, "1", 2) // broker 1 is the controller
		v.point()
		v.copyStore("/stale")
		v.must(v.boxes[1].stop())
		v.boxes[1].extra = []config.Setting{setting("archive.url", "/stale")}
		v.startAll()
		v.produce(v.admin, "orders", 0, 0, 3)
		if h := v.anyPoint(); h.Incomplete != 1 {
			t.Errorf("%+v", h)
		}
		v.wantFailure(archivecall.Call{Kind: archivecall.Check}, objects.NoStore, "another store")
	})
}

func TestArchive_TheLastCompletePointStays(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "5000")
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.point()
		p := v.producer("shop", kgo.TransactionTimeout(10*time.Minute))
		p.open("open", "orders")
		v.setForAll(config.ArchiveHistoryKey, "1000")
		<-time.After(3 * time.Minute)
		v.awaitTrouble(archivestatus.ExpiryBlocked, trouble.Warning)
		points := v.call(archivecall.Call{Kind: archivecall.List}).Points
		if len(points) < 3 || !points[0].IsComplete() || points[1].IsComplete() {
			t.Errorf("%+v", points)
		}
		p.mustEnd(kgo.TryCommit)
		v.awaitNoTrouble()
	})
}

func TestArchive_ATroubleEndsWithNothingLeftToUpload(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "10000", config.DeletedKeptForKey, "0")
		v.topic("orders", 1)
		heal := v.store.Inject(vfs.Fault{Op: vfs.OpWrite, Path: "*.chunk.tmp", Err: vfs.ErrNoSpace})
		v.produce(v.admin, "orders", 0, 0, 3)
		v.awaitTrouble(objects.Full, trouble.Warning)
		_, err := kadm.NewClient(v.admin).DeleteTopic(t.Context(), "orders")
		v.must(err)
		heal()
		v.awaitNoTrouble()
	})
}

func TestArchive_AClaimIsNotFooledByANameOrAnUnsetHistory(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 10)
		v.point()
		v.stopAll()

		w := v.another(1)
		w.topic("orders", 1)
		w.wantFailure(archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "lacks 1 of the topics")
		w.awaitRestore(w.beginRestore(restoreAs("orders", "copy", "")))
		w.setForAll(config.ArchiveHistoryKey, "1000")
		w.wantFailure(archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, config.ArchiveHistoryKey+"=259200000")
		w.setForAll(config.ArchiveHistoryKey, "259200000")
		w.call(archivecall.Call{Kind: archivecall.Claim})
	})
}
