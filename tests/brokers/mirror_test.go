package brokers_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

func TestMirror_KeepsOffsetsThroughKillsOnBothSides(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		s := startSites(t, 3, 3)
		s.topic("orders", 2)
		s.write("orders", 0, 10)
		s.there.mustTrim("orders", 4)
		s.mirror("orders")
		s.wantEqual("orders", 6)
		if skipped := s.awaitEnd("orders", 10).Skipped; skipped > 0 {
			t.Errorf("a first copy has skipped %d offsets", skipped)
		}

		p := s.there.producer("shop", kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		for round := range uint64(2) {
			p.commit("kept", "orders")
			p.open("aborted", "orders")
			p.mustEnd(kgo.TryAbort)
			s.here.leader(s.here.admin, "orders", 0).powerCut(round)
			s.there.leader(s.there.admin, "orders", 0).kill(round)
			s.write("orders", 10, 15)
			s.here.startAll()
			s.there.startAll()
		}
		p.open("late", "orders")
		s.write("orders", 15, 16)
		s.await("orders", "waits for the transaction", func(p mirrorcall.Progress) bool { return p.Blocked > 0 })
		p.mustEnd(kgo.TryCommit)
		s.wantEqual("orders", 6+2*6+2)
	})
}

func TestMirror_NothingElseTakesAnOffset(t *testing.T) {
	inBothVersions(t, func(t *testing.T, version int) {
		s := startSites(t, 1, 1)
		s.here.version = version
		s.topic("orders", 1)
		s.write("orders", 0, 3)
		s.mirror("orders")
		s.awaitEnd("orders", 3)

		admin, ctx := kadm.NewClient(s.here.admin), t.Context()
		p := s.here.producer("shop")
		grown, _ := admin.CreatePartitions(ctx, 1, "orders")
		altered, _ := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("60000")}}, "orders")
		for what, err := range map[string]error{
			"a record":      s.here.admin.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(),
			"a transaction": errors.Join(p.BeginTransaction(), p.send("own", "orders")),
			"a trim":        s.here.trim("orders", 2),
			"a partition":   grown.Error(),
			"a setting":     altered[0].Err,
		} {
			if !errors.Is(err, kerr.PolicyViolation) {
				t.Errorf("%s: %v", what, err)
			}
		}
		_ = p.end(kgo.TryAbort) // whatever the result, the abort must not write a marker to the mirror
		<-time.After(2 * time.Minute)
		s.write("orders", 3, 5)
		s.wantEqual("orders", 5)
	})
}

// The source falls back to three records, while the mirror has five records and two fillers (empty batches for the
// offsets of an aborted transaction). The mirror must detect the divergence.
func TestMirror_ASourceThatLosesRecords(t *testing.T) {
	for name, test := range map[string]struct {
		writes func(sites)
		at     kafka.Offset
	}{
		"stays shorter": {func(sites) {}, 4},
		"writes others": {func(s sites) { s.write("orders", 100, 110) }, 4},
		"differs only where the mirror has fillers": {func(s sites) {
			s.writeAtNoon(3, 5)
			s.write("orders", 100, 110)
		}, 5},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				s := startSites(t, 1, 1)
				s.topic("orders", 1)
				s.write("orders", 0, 3)
				b := s.there.boxes[0]
				older := b.copyDisk()
				s.writeAtNoon(3, 5)
				p := s.there.producer("shop")
				p.open("aborted", "orders")
				p.mustEnd(kgo.TryAbort)
				s.mirror("orders")
				s.wantEqual("orders", 5)
				copied := s.here.records("orders")

				s.here.stopAll()
				b.kill(1)
				b.restore(older)
				s.there.startAll()
				test.writes(s)
				s.here.startAll()
				trouble := s.awaitTrouble("orders", mirrorsource.Diverged).Problem
				if want := fmt.Sprintf("at offset %d:", test.at); trouble.Text[:len(want)] != want {
					t.Errorf("%v, want it %s", trouble, want)
				}
				s.wantItStaysDiverged(copied)
				if err := s.promote(mirrorcall.Promotion{Force: true}); err != nil {
					t.Fatal(err)
				}
				s.here.within(time.Minute, "all that only the source has is named", func() bool {
					late := s.status().Controller.Late
					return len(late) == 1 && late[0].From == test.at
				})
			})
		})
	}
}

// writeAtNoon writes records with a fixed timestamp, so that writing them again gives identical records.
func (s sites) writeAtNoon(from, to int) {
	for i := from; i < to; i++ {
		r := &kgo.Record{Topic: "orders", Value: fmt.Append(nil, i), Timestamp: time.Date(1999, 12, 31, 12, 0, 0, 0, time.UTC)}
		if err := s.there.admin.ProduceSync(s.t.Context(), r).FirstErr(); err != nil {
			s.t.Fatal(err)
		}
	}
}

// wantItStaysDiverged deletes the differing records at the source, after which a new comparison would pass, and
// checks that the mirror stays diverged.
func (s sites) wantItStaysDiverged(copied []string) {
	<-time.After(3 * time.Second)
	s.write("orders", 200, 210)
	s.there.mustTrim("orders", 12)
	s.here.boxes[0].kill(2)
	s.here.startAll()
	<-time.After(30 * time.Second)
	s.awaitTrouble("orders", mirrorsource.Diverged)
	if s.promote(mirrorcall.Promotion{}) == nil {
		s.t.Error("it was promoted without force")
	}
	if got := s.here.records("orders"); !slices.Equal(got, copied) {
		s.t.Errorf("the mirror has %q, and had %q", got, copied)
	}
}

func TestMirror_KeepsItsLogWhenTheSourceIsGoneOrAnother(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 3)
		s.mirror("orders")
		s.awaitEnd("orders", 3)

		if _, err := kadm.NewClient(s.there.admin).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		s.awaitTrouble("orders", mirrorsource.Missing)
		s.topic("orders", 1)
		s.there.admin.PurgeTopicsFromClient("orders")
		s.write("orders", 100, 110)
		s.there.mustTrim("orders", 8)
		s.awaitTrouble("orders", mirrorsource.Recreated)

		b := s.there.boxes[0]
		b.kill(1)
		s.awaitTrouble("orders", mirrorsource.Unreachable)
		b.ground = s.here.world.Host(b.host, 77)
		s.there.startAll()
		s.awaitTrouble("orders", mirrorsource.OtherCluster)
		_, err := s.try(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		if err == nil || mirrorsource.ErrorOf(err).Cause != mirrorsource.OtherCluster {
			t.Errorf("a standby of another cluster: %v", err)
		}
		wantValues(t, s.here.readAll("orders", 0, 3), numbers(0, 3))
	})
}

func TestMirror_FollowsStartSettingsAndPartitions(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1)
		s.there.extra = append(s.there.extra, setting("log.retention.ms", "-1"))
		s.there.begin()
		s.here.begin()
		s.topic("orders", 1, "min.insync.replicas", "1")
		s.write("orders", 0, 5)
		s.mirror("orders")
		if got := s.mirrorOf("orders").Settings; got["retention.ms"] != "-1" || got["min.insync.replicas"] != "" {
			t.Errorf("the mirror's settings are %v", got)
		}
		s.awaitEnd("orders", 5)
		s.there.mustTrim("orders", 3)
		s.await("orders", "starts at 3", func(p mirrorcall.Progress) bool { return p.Start == 3 })

		s.here.stopAll()
		s.write("orders", 5, 10)
		s.there.mustTrim("orders", 8)
		admin := kadm.NewClient(s.there.admin)
		_, grown := admin.CreatePartitions(t.Context(), 2, "orders")
		_, altered := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("100")}}, "orders")
		if err := errors.Join(grown, altered); err != nil {
			t.Fatal(err)
		}
		s.here.startAll()
		s.await("orders", "has skipped 5 to 7", func(p mirrorcall.Progress) bool { return p.Skipped == 3 })
		s.acceptAll()
		s.await("orders", "starts at 8", func(p mirrorcall.Progress) bool { return p.Start == 8 })
		s.wantEqual("orders", 2)
		s.here.within(time.Minute, "the mirror follows", func() bool {
			m := s.mirrorOf("orders")
			return len(m.Partitions) == 3 && m.Settings["max.message.bytes"] == "100"
		})
	})
}

// The source is down for longer than the topic's retention. The mirror must not delete any record.
func TestMirror_HasNoRetentionOfItsOwn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1, "log.retention.check.interval.ms", "5000")
		s.topic("orders", 1, "retention.ms", "60000", "segment.ms", "10000")
		s.write("orders", 0, 3)
		s.mirror("orders")
		s.awaitEnd("orders", 3)
		s.there.stopAll()
		<-time.After(4 * time.Minute)
		if err := s.promote(mirrorcall.Promotion{Force: true, Skip: 1000}); err != nil {
			t.Fatal(err)
		}
		<-time.After(4 * time.Minute)
		s.here.produce(s.here.admin, "orders", 0, 3, 4)
		got := s.here.readAll("orders", 0, 4)
		wantValues(t, got, numbers(0, 4))
		if got[3].Offset != 1003 {
			t.Errorf("the first own record has offset %d", got[3].Offset)
		}
	})
}

func TestMirror_PromotionMovesGroupsAndNamesAForgottenProducer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 3, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 10)
		s.there.seek("billing", "orders", 6)
		s.there.seek("moved", "orders", 2)
		s.mirror("orders")
		s.awaitEnd("orders", 10)
		s.here.seek("moved", "orders", 9)
		moved := s.call(mirrorcall.Call{Kind: mirrorcall.MigrateGroups,
			Commits: s.call(mirrorcall.Call{Kind: mirrorcall.GetGroups}).Groups}).CommitResults
		if s.here.position("billing", "orders") != 6 || s.here.position("moved", "orders") != 9 || len(moved[1].Higher) != 1 {
			t.Errorf("the groups were moved as %+v", moved)
		}
		if err := s.promote(mirrorcall.Promotion{}); err != nil {
			t.Fatal(err)
		}
		s.here.producer("shop").commit("own", "orders")
		s.write("orders", 100, 104)
		s.there.mustTrim("orders", 14)
		s.here.within(time.Minute, "the late writes are named", func() bool {
			w := s.status().Controller
			return w != nil && slices.Equal(w.Late, []mirrorcall.LateRange{{Topic: "orders", From: 10, To: 14}})
		})
		s.call(mirrorcall.Call{Kind: mirrorcall.Remove})
		s.here.wantCommitted(append(numbers(0, 10), "own"), "orders")
	})
}

func TestMirror_KeepsToItsThrottle(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		c := s.there.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		for range 40 {
			r := &kgo.Record{Topic: "orders", Value: bytes.Repeat([]byte("x"), 10_000)}
			if err := c.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		s.call(mirrorcall.Call{Kind: mirrorcall.Create, Topics: []string{"orders"}, Throttle: new(int64(20_000))})
		s.awaitEnd("orders", 40)
		if took := time.Since(began); took < 18*time.Second || took > 24*time.Second { // measured on synctest's fake clock
			t.Errorf("400 kB at 20 kB/s took %v", took)
		}
	})
}

func TestMirror_AFullDiskOnlyPauses(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 3)
		s.mirror("orders")
		s.awaitEnd("orders", 3)
		disk := s.here.boxes[0].ground.Disk
		free, total, err := disk.Space(dataDir)
		if err != nil {
			t.Fatal(err)
		}
		disk.SetCapacity(total - free + 1<<20)
		<-time.After(30 * time.Second)
		s.write("orders", 3, 6)
		s.awaitTrouble("orders", mirrorsource.Refused)
		disk.SetCapacity(total)
		s.wantEqual("orders", 6)
	})
}

// Consumers have migrated to the mirror first. The mirror must keep the backlog of groups in retention.groups, even
// if the source deletes those records.
func TestMirror_WaitsForNamedGroups(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 10)
		s.mirror("orders")
		s.awaitEnd("orders", 10)
		alter := func(key, value string, brokers bool) {
			admin, change := kadm.NewClient(s.here.admin), []kadm.AlterConfig{{Name: key, Value: &value}}
			var answers kadm.AlterConfigsResponses
			var err error
			if brokers {
				answers, err = admin.AlterBrokerConfigs(t.Context(), change)
			} else {
				answers, err = admin.AlterTopicConfigs(t.Context(), change, "orders")
			}
			if err != nil || answers[0].Err != nil {
				t.Fatalf("set %s: %v, %v", key, answers, err)
			}
		}
		wantStart := func(want kafka.Offset) {
			t.Helper()
			<-time.After(20 * time.Second)
			if got := s.mirrorOf("orders").Partitions[0].Start; got != want {
				t.Fatalf("the mirror starts at %d, want %d", got, want)
			}
		}
		alter(config.GroupsKey, "billing", false)
		s.there.mustTrim("orders", 8)
		wantStart(0)
		s.here.seek("billing", "orders", 3)
		wantStart(3)
		alter(config.DeletionPausedKey, "true", true)
		s.here.seek("billing", "orders", 10)
		wantStart(3)
		alter(config.DeletionPausedKey, "false", true)
		wantStart(8)
	})
}

func TestMirror_NeedsAnAdministratorAndItsLevel(t *testing.T) {
	for want, prepare := range map[string]func(*txnFlock){
		"needs the ALTER permission": func(f *txnFlock) { f.extra = f.extra[:len(f.extra)-1] },
		"feature level":              func(f *txnFlock) { f.boxes[0].level = meta.LevelMirrors - 1 },
	} {
		bubble(t, func(t *testing.T) {
			s := newSites(t, 1, 1)
			prepare(s.here)
			s.there.begin()
			s.here.begin()
			s.topic("orders", 1)
			_, err := s.try(mirrorcall.Call{Kind: mirrorcall.Create, Topics: []string{"orders"}})
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%v, want %q", err, want)
			}
		})
	}
}

// The source accepts connections but never responds.
func TestMirror_ASilentSource(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 3)
		s.mirror("orders")
		s.awaitEnd("orders", 3)
		b := s.there.boxes[0]
		s.there.stopAll()
		mute, err := b.ground.Net.Listen(b.address())
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		s.awaitTrouble("orders", mirrorsource.Unreachable)
		if _, err := s.try(mirrorcall.Call{Kind: mirrorcall.GetTopics}); err == nil ||
			mirrorsource.ErrorOf(err).Cause != mirrorsource.Unreachable {
			t.Errorf("a question: %v", err)
		}
		if err := mute.Close(); err != nil {
			t.Fatal(err)
		}
		s.there.startAll()
		s.write("orders", 3, 5)
		s.wantEqual("orders", 5)
	})
}
