package backups_test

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

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestArchive_ANewClusterGetsRecordsGroupsAndUsers(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 3, "log.retention.ms", "-1")
		v.Topic("orders", 2)
		v.Topic("empty", 1)
		v.Topic("scratch", 1, config.ArchiveEnableKey, "false")
		v.Produce(v.Admin, "orders", 0, 0, 10)
		v.Produce(v.Admin, "scratch", 0, 0, 10)
		v.Point()
		v.MustTrim("orders", 4)
		v.Secure(v.Admin, "alice", 4096, "observe")
		p := v.Producer("shop", kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		p.Commit("kept", "orders")
		p.Open("aborted", "orders")
		p.MustEnd(kgo.TryAbort)
		v.Leader(v.Admin, "orders", 0).PowerCut(1)
		v.Produce(v.Admin, "orders", 0, 10, 15)
		v.SeekGroup("billing", "orders", 7)
		v.SeekGroup("late", "orders", 2)
		v.StartAll()
		v.Point()
		want, access := v.Records("orders"), v.Security(v.Admin, v.Brokers[0])
		v.StopAll()

		w := v.Another(3)
		wantFailure(w, archivecall.Call{Kind: archivecall.Init}, archivecall.Refused, "archive restore --all")
		wantFailure(w, archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "lacks 2 of the topics")
		number := w.BeginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}})
		w.Brokers[1].Kill(1)
		w.StartAll()
		if r := w.AwaitRestore(number); r.Phase != "restored" || r.Topics != 2 || r.Groups != 2 {
			t.Fatalf("%+v", r)
		}
		if got := w.Records("orders"); !slices.Equal(got, want) || len(want) != 12 {
			t.Fatalf("restored:\n%q\nwant:\n%q", got, want)
		}
		if billing, late := w.Position("billing", "orders"), w.Position("late", "orders"); billing != 7 || late != 4 {
			t.Errorf("the groups are at %d and %d", billing, late)
		}
		// the last entry, the authorization mode, may differ
		if got := w.Security(w.Admin, w.Brokers[0]); !slices.Equal(got[:len(got)-1], access[:len(access)-1]) {
			t.Errorf("restored %q, want %q", got, access)
		}
		described, err := kadm.NewClient(w.Admin).DescribeTopicConfigs(t.Context(), "orders")
		w.Must(err)
		if !slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == "retention.ms" && *c.Value == "-1" }) {
			t.Error("the topic has lost the default that it had")
		}
		w.Produce(w.Admin, "orders", 0, 15, 16)
		w.Call(archivecall.Call{Kind: archivecall.Claim})
		w.WantRestored("orders", w.Point().Point, w.Records("orders"))
	})
}

func TestArchive_AnEarlierPointAndItsTime(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 5)
		first, want := v.Point(), v.Records("orders")
		v.Produce(v.Admin, "orders", 0, 5, 9)
		v.MustTrim("orders", 8)
		v.Point()

		call := fixture.RestoreAs("orders", "", "")
		if plan := v.Call(call).Plan; len(plan.Obstacles) != 1 || !strings.Contains(plan.Obstacles[0], "--as") {
			t.Fatalf("a name that is taken: %+v", plan)
		}
		call.Restore.As, call.Choice.Time, call.DryRun = "then", first.Finished+1, true
		if plan := v.Call(call).Plan; plan.Point.Point != first.Point || plan.Number != 0 || len(v.State().Restores) > 0 {
			t.Fatalf("by time: %+v", plan)
		}
		call.Choice.Time = 1
		wantFailure(v, call, archivecall.Refused, "no point was finished by")
		wantFailure(v, fixture.RestoreAs("odrers", "", ""), archivecall.Refused, "odrers")
		v.WantRestored("orders", first.Point, want)
		v.WantRestored("orders", "", v.Records("orders"))
	})
}

func TestArchive_AnIdlePartitionUploadsNothing(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 3)
		v.Produce(v.Admin, "orders", 0, 0, 5)
		v.Point()
		before := v.State().Brokers[0].Uploaded
		v.Brokers[0].Kill(1)
		v.StartAll()
		v.Point()
		if after := v.State().Brokers[0].Uploaded; before == 0 || after != 0 || len(v.Stored(".chunk")) != 1 {
			t.Errorf("%d bytes and then %d, in %q", before, after, v.Stored(""))
		}
	})
}

func TestArchive_LargeChunksGoWithoutAPoint(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Point()
		c := v.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		for i := range 40 {
			v.Must(c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: bytes.Repeat([]byte{byte(i)}, 500_000)}).FirstErr())
		}
		v.Await("a chunk is uploaded", func() bool { return len(v.Stored(".chunk")) == 1 })
		v.Point()
		v.AwaitRestore(v.BeginRestore(fixture.RestoreAs("orders", "copy", "")))
		for i, r := range v.ReadAll("copy", 0, 40) {
			if r.Offset != int64(i) || len(r.Value) != 500_000 || r.Value[499_999] != byte(i) {
				t.Fatalf("record %d is at %d with %d bytes", i, r.Offset, len(r.Value))
			}
		}
	})
}

func TestArchive_AnOpenTransactionMakesAPointIncomplete(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.Point()
		setForAll(v, config.ArchiveIntervalKey, "20000")
		want, p := v.Records("orders"), v.Producer("shop", kgo.TransactionTimeout(10*time.Minute))
		p.Open("open", "orders")
		h := v.AnyPoint()
		if h.Incomplete != 1 {
			t.Fatalf("%+v", h)
		}
		awaitTrouble(v, archivecall.Incomplete, finding.Warning)
		awaitTrouble(v, finding.BackupStale.Cause, finding.Problem)
		call := fixture.RestoreAs("orders", "part", h.Point)
		if plan := v.Call(call).Plan; len(plan.Obstacles) != 1 || len(plan.Topics[0].Incomplete) != 1 {
			t.Fatalf("%+v", plan)
		}
		call.Restore.AllowIncomplete = true
		v.AwaitRestore(v.BeginRestore(call))
		if got := v.Records("part"); !slices.Equal(got, want) {
			t.Fatalf("%q", got)
		}
		p.MustEnd(kgo.TryCommit)
		awaitNoTrouble(v)
	})
}

// A trim (DeleteRecords) arrives while a restore point waits for a slow store. The point must still contain the
// trimmed records.
func TestArchive_ATrimDuringAPointUploadsFirst(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.Point()
		v.Produce(v.Admin, "orders", 0, 3, 6)
		want := v.Records("orders")
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRead && strings.HasSuffix(name, ".manifest") {
				return 2 * time.Second
			}
			return 0
		})
		call := archivecall.Call{Kind: archivecall.Point}
		call.After = v.Call(call).After
		v.Await("the point waits", func() bool { return v.State().Watch.Waiting == 1 })
		v.MustTrim("orders", 6)
		v.Await("the point is made", func() bool { return v.Call(call).Point != nil })
		v.WantRestored("orders", v.Call(call).Point.Point, want)
	})
}

func TestArchive_AStoreThatFails(t *testing.T) {
	for cause, spoil := range map[objects.Cause]func(v fixture.ArchiveCluster) (heal func()){
		objects.NoStore: func(v fixture.ArchiveCluster) func() {
			v.Must(errors.Join(v.Store.Rename(fixture.StoreDir, "/unmounted"), v.Store.MkdirAll(fixture.StoreDir)))
			// Remove fails if the broker wrote to the empty mount point
			return func() {
				v.Must(errors.Join(v.Store.Remove(fixture.StoreDir), v.Store.Rename("/unmounted", fixture.StoreDir)))
			}
		},
		objects.Full: func(v fixture.ArchiveCluster) func() {
			return v.Store.Inject(vfs.Fault{Op: vfs.OpWrite, Err: vfs.ErrNoSpace})
		},
		objects.Hangs: func(v fixture.ArchiveCluster) func() {
			back := make(chan struct{})
			v.Store.SetLatency(v.World.Clock, func(vfs.Op, string, int) time.Duration {
				<-back
				return 0
			})
			return func() { close(back) }
		},
	} {
		t.Run(string(cause), func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "10000")
				v.Topic("orders", 1)
				v.Produce(v.Admin, "orders", 0, 0, 3)
				good := v.Point()
				setForAll(v, config.ArchiveHistoryKey, "30000")
				heal := spoil(v)
				if slowest := v.Produce(v.Admin, "orders", 0, 3, 6); slowest > time.Second {
					t.Errorf("a producer has waited %v", slowest)
				}
				awaitTrouble(v, cause, finding.Warning)
				awaitTrouble(v, finding.BackupStale.Cause, finding.Problem)
				wantFailure(v, archivecall.Call{Kind: archivecall.Check}, cause, "broker 1")
				v.StopAll()
				v.StartAll()
				heal()
				if notes := damageOf(v, good.Point); len(notes) > 0 {
					t.Fatal(notes)
				}
				awaitNoTrouble(v)
				v.WantRestored("orders", v.Point().Point, v.Records("orders"))
			})
		})
	}
}

func TestArchive_InitNeedsOneStoreForAll(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewArchiveCluster(t, 2)
		v.Must(v.Store.MkdirAll("/own"))
		v.Brokers[1].Settings = []config.Setting{brokertest.Setting("archive.url", "/own")}
		v.Start()
		wantFailure(v, archivecall.Call{Kind: archivecall.Init}, objects.NoStore, "cannot use the store")
		awaitTrouble(v, finding.BackupNotBegun.Cause, finding.Warning)
		v.Must(v.Brokers[1].Stop())
		v.Brokers[1].Settings = nil
		v.StartAll()
		first := v.Call(archivecall.Call{Kind: archivecall.Init}).Archive
		if v.Call(archivecall.Call{Kind: archivecall.Init}).Archive != first {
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
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1)
				v.Topic("orders", 1)
				v.Produce(v.Admin, "orders", 0, 0, 3)
				v.Point()
				first := v.Records("orders")
				v.Produce(v.Admin, "orders", 0, 3, 6)
				v.SeekGroup("billing", "orders", 5)
				bad := v.VerifiedPoint()
				v.Must(spoil(v.Store, v.Stored(".chunk")[1]))

				number := v.BeginRestore(fixture.RestoreAs("orders", "copy", ""))
				awaitTrouble(v, cause, finding.Problem)
				if got := v.Verdicts(); !strings.HasSuffix(got, "d") {
					t.Errorf("a restore has met damage, and the points are %s", got)
				}
				if err := v.Admin.ProduceSync(t.Context(), &kgo.Record{Topic: "copy"}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
					t.Errorf("a write during the restore: %v", err)
				}
				if again := v.Call(fixture.RestoreAs("orders", "copy", "")).Plan; !again.Resumed || again.Number != number {
					t.Errorf("the same command again: %+v", again)
				}
				lacking := v.Call(archivecall.Call{Kind: archivecall.Finish, Number: number}).Lacking
				if r := v.AwaitRestore(number); r.Phase != "cut-short" || len(lacking) != 1 || !slices.Equal(v.Records("copy"), first) {
					t.Fatalf("%+v lacks %v, and has %q", r, lacking, v.Records("copy"))
				}
				if at := v.Position("billing", "copy"); at != 3 {
					t.Errorf("the group is at %d", at)
				}

				if notes := damageOf(v, bad); len(notes) != 1 || notes[0].Cause != cause {
					t.Fatal(notes)
				}
				v.WantRestored("orders", v.Point().Point, v.Records("orders"))
			})
		})
	}
}

func TestArchive_ALeaderFindsAMissingChunkByItself(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "10000")
		setForAll(v, config.ArchiveHistoryKey, "60000")
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.Point()
		v.Must(v.Store.Remove(v.Stored(".chunk")[0]))
		awaitTrouble(v, finding.BackupDamaged.Cause, finding.Warning)
		v.WantRestored("orders", v.Point().Point, v.Records("orders"))
	})
}

func TestArchive_WhatHasExpiredLeavesTheStore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "5000")
		topics := []string{"orders", "purged", "excluded"}
		for _, name := range topics {
			v.Topic(name, 1)
			v.Produce(v.Admin, name, 0, 0, 3)
		}
		old := v.Point()
		v.Produce(v.Admin, "orders", 0, 3, 6)
		v.Point()
		v.MustTrim("orders", 3)
		setForAll(v, config.DeletedKeptForKey, "0")
		admin := kadm.NewClient(v.Admin)
		_, deleted := admin.DeleteTopic(t.Context(), "purged")
		_, altered := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: config.ArchiveEnableKey, Value: new("false")}},
			"excluded")
		v.Must(errors.Join(deleted, altered))
		v.Point()
		plan := v.Call(archivecall.Call{Kind: archivecall.Restore, Topics: []string{"purged"}, DryRun: true}).Plan
		if plan.Topics[0].Offsets != 3 {
			t.Fatalf("the last point that had it: %+v", plan)
		}

		setForAll(v, config.DeletionPausedKey, "true")
		setForAll(v, config.ArchiveHistoryKey, "10000")
		<-time.After(time.Minute)
		if notes := damageOf(v, old.Point); len(notes) > 0 {
			t.Fatal(notes)
		}
		setForAll(v, config.DeletionPausedKey, "false")
		v.Await("one chunk is left", func() bool { return len(v.Stored(".chunk")) == 1 && len(v.Stored(".manifest")) == 1 })
		v.Await("few points are left", func() bool { return len(v.Stored(".point")) <= 5 })
		v.WantRestored("orders", "", v.Records("orders"))
	})
}

func TestArchive_ARestoreKeepsItsPoint(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "5000")
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		point, want, chunk := v.Point(), v.Records("orders"), v.Stored(".chunk")[0]
		v.MustTrim("orders", 3)
		v.Point()
		heal := v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: chunk})
		number := v.BeginRestore(fixture.RestoreAs("orders", "copy", point.Point))
		setForAll(v, config.ArchiveHistoryKey, "0")
		<-time.After(2 * time.Minute)
		heal()
		if r := v.AwaitRestore(number); r.Phase != "restored" || !slices.Equal(v.Records("copy"), want) {
			t.Fatalf("%+v has %q", r, v.Records("copy"))
		}
		v.Await("the chunk goes", func() bool { return !slices.Contains(v.Stored(".chunk"), chunk) })
	})
}

// A tombstone is written and compacted away between two restore points. The deleted key must not come back in a
// restore.
func TestArchive_ACompactedTopicForgets(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, "log.cleaner.backoff.ms", "200")
		v.Topic("orders", 1, "cleanup.policy", "compact", "delete.retention.ms", "100", "max.compaction.lag.ms", "500")
		p := v.Producer("shop")
		p.Put("gone=1", "kept=1")
		p.MustEnd(kgo.TryCommit)
		v.Point()
		p.Put("gone", "kept=2")
		p.MustEnd(kgo.TryCommit)
		for i := 0; len(v.Records("orders")) > 2 || i == 0; i++ {
			p.Put(fmt.Sprint("other=", i))
			p.MustEnd(kgo.TryCommit)
			if <-time.After(5 * time.Second); i > 30 {
				t.Fatalf("it is not compacted: %q", v.Records("orders"))
			}
		}
		v.WantRestored("orders", v.Point().Point, v.Records("orders"))
	})
}

func TestArchive_ACopyOfTheClusterDeletesNothing(t *testing.T) {
	for kind, ownership := range map[string]string{"a rehearsal": "recovered", "a clone": "conflict"} {
		t.Run(kind, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "5000")
				v.Topic("orders", 1)
				v.Produce(v.Admin, "orders", 0, 0, 3)
				v.Point()
				w := fixture.NewOnStore(t, v.Store, 1, config.ArchiveIntervalKey, "5000")
				w.Secret, w.Brokers[0].Host = v.Secret, v.Brokers[0].Host // the copy runs on a separate network
				w.Brokers[0].RestoreDisk(v.Brokers[0].CopyDisk())
				if ownership == "recovered" {
					_, err := w.Brokers[0].RecoverCopy(true)
					v.Must(err)
				}
				v.Produce(v.Admin, "orders", 0, 3, 6)
				point, want := v.Point(), v.Records("orders")

				w.Start()
				setForAll(w, config.DeletionPausedKey, "false")
				setForAll(w, config.ArchiveHistoryKey, "0")
				awaitTrouble(w, finding.BackupNotOwner.Cause, finding.Problem)
				<-time.After(time.Minute)
				if got := w.State().Ownership; got != ownership {
					t.Errorf("the copy is %s", got)
				}
				wantFailure(w, archivecall.Call{Kind: archivecall.Point}, archivecall.Refused, "archive claim")
				if ownership == "conflict" {
					awaitTrouble(v, finding.BackupNotOwner.Cause, finding.Problem)
					wantFailure(v, fixture.RestoreAs("orders", "copy", ""), archivecall.Refused, "--point")
					v.Call(archivecall.Call{Kind: archivecall.Claim})
				}
				v.WantRestored("orders", point.Point, want)
				v.WantRestored("orders", v.Point().Point, want)

				w.Call(archivecall.Call{Kind: archivecall.Claim, Force: true})
				v.Await("the former owner stops", func() bool { return v.State().Ownership == "displaced" })
			})
		})
	}
}

func TestArchive_AControllerThatHoldsNoPartition(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewArchiveCluster(t, 2, config.ArchiveIntervalKey, "5000")
		v.Brokers[0].Roles, v.Brokers[1].Roles = "controller", "broker"
		v.Start()
		v.Call(archivecall.Call{Kind: archivecall.Init})
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.SeekGroup("billing", "orders", 2)
		setForAll(v, config.ArchiveHistoryKey, "0")
		first := v.Point()
		v.Await("a point expires", func() bool {
			return !slices.ContainsFunc(v.Stored(".point"), func(name string) bool { return strings.Contains(name, first.Point) })
		})
		v.WantRestored("orders", "", v.Records("orders"))
		if at := v.Position("billing", "restored0"); at != 2 {
			t.Errorf("the group is at %d", at)
		}
	})
}

func TestArchive_ASilentCoordinatorKeepsItsLastOffsets(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 3, "offsets.topic.replication.factor", "1")
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.SeekGroup("billing", "orders", 2)
		v.Point()
		v.SeekGroup("billing", "orders", 3)
		v.Coordinator(v.Admin, "billing").Kill(1)
		h := v.AnyPoint()
		if h.Silent != 1 || h.Incomplete != 0 || h.Groups != 1 {
			t.Fatalf("%+v", h)
		}
		v.StartAll()
		v.WantRestored("orders", h.Point, v.Records("orders"))
		if at := v.Position("billing", "restored0"); at != 2 {
			t.Errorf("the group is at %d", at)
		}
	})
}

func TestArchive_DeletingItsTopicCancelsARestore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.Point()
		v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.chunk"})
		number := v.BeginRestore(fixture.RestoreAs("orders", "copy", ""))
		if h := v.AnyPoint(); h.Incomplete != 1 {
			t.Errorf("a point of a topic that is being restored: %+v", h)
		}
		_, err := kadm.NewClient(v.Admin).DeleteTopic(t.Context(), "copy")
		v.Must(err)
		if r := v.AwaitRestore(number); r.Phase != "cancelled" || len(r.Notes) != 1 {
			t.Errorf("%+v", r)
		}
		v.Point()
	})
}

// copyStore copies the current contents of the store to the directory `to`.
func copyStore(v fixture.ArchiveCluster, to string) {
	for _, name := range v.Stored("") {
		content, err := vfs.ReadFile(v.Store, name, 1<<20)
		name = to + strings.TrimPrefix(name, fixture.StoreDir)
		v.Must(errors.Join(err, v.Store.MkdirAll(path.Dir(name)), vfs.WriteFile(v.Store, name, content)))
	}
}

func TestArchive_AStoreThatIsPutBackGetsWhatItLacks(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.Point()
		copyStore(v, "/snapshot")
		v.Produce(v.Admin, "orders", 0, 3, 6)
		v.Point()
		v.Must(errors.Join(v.Store.Rename(fixture.StoreDir, "/lost"), v.Store.Rename("/snapshot", fixture.StoreDir)))
		v.WantRestored("orders", v.Point().Point, v.Records("orders"))
	})
}

func TestArchive_ABrokerOnACopyOfTheStore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 2)
		v.CreateOn(v.Admin, "orders", 1, "1", 2) // broker 1 is the controller
		v.Point()
		copyStore(v, "/stale")
		v.Must(v.Brokers[1].Stop())
		v.Brokers[1].Settings = []config.Setting{brokertest.Setting("archive.url", "/stale")}
		v.StartAll()
		v.Produce(v.Admin, "orders", 0, 0, 3)
		if h := v.AnyPoint(); h.Incomplete != 1 {
			t.Errorf("%+v", h)
		}
		wantFailure(v, archivecall.Call{Kind: archivecall.Check}, objects.NoStore, "another store")
	})
}

func TestArchive_TheLastCompletePointStays(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "5000")
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.Point()
		p := v.Producer("shop", kgo.TransactionTimeout(10*time.Minute))
		p.Open("open", "orders")
		setForAll(v, config.ArchiveHistoryKey, "1000")
		<-time.After(3 * time.Minute)
		awaitTrouble(v, finding.BackupExpiryBlocked.Cause, finding.Warning)
		points := v.Call(archivecall.Call{Kind: archivecall.List}).Points
		if len(points) < 3 || !points[0].IsComplete() || points[1].IsComplete() {
			t.Errorf("%+v", points)
		}
		p.MustEnd(kgo.TryCommit)
		awaitNoTrouble(v)
	})
}

func TestArchive_ATroubleEndsWithNothingLeftToUpload(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "10000", config.DeletedKeptForKey, "0")
		v.Topic("orders", 1)
		heal := v.Store.Inject(vfs.Fault{Op: vfs.OpWrite, Path: "*.chunk.tmp", Err: vfs.ErrNoSpace})
		v.Produce(v.Admin, "orders", 0, 0, 3)
		awaitTrouble(v, objects.Full, finding.Warning)
		_, err := kadm.NewClient(v.Admin).DeleteTopic(t.Context(), "orders")
		v.Must(err)
		heal()
		awaitNoTrouble(v)
	})
}

func TestArchive_AClaimIsNotFooledByANameOrAnUnsetHistory(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 10)
		v.Point()
		v.StopAll()

		w := v.Another(1)
		w.Topic("orders", 1)
		wantFailure(w, archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "lacks 1 of the topics")
		w.AwaitRestore(w.BeginRestore(fixture.RestoreAs("orders", "copy", "")))
		setForAll(w, config.ArchiveHistoryKey, "1000")
		wantFailure(w, archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, config.ArchiveHistoryKey+"=259200000")
		setForAll(w, config.ArchiveHistoryKey, "259200000")
		w.Call(archivecall.Call{Kind: archivecall.Claim})
	})
}
