package mirrors_test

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

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

func TestMirror_KeepsOffsetsThroughKillsOnBothSides(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 3, 3)
		s.Topic("orders", 2)
		s.Write("orders", 0, 10)
		s.Source.MustTrim("orders", 4)
		s.Mirror("orders")
		wantEqual(s, "orders", 6)
		if skipped := s.AwaitEnd("orders", 10).Skipped; skipped > 0 {
			t.Errorf("a first copy has skipped %d offsets", skipped)
		}

		p := s.Source.Producer("shop", kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		for round := range uint64(2) {
			p.Commit("kept", "orders")
			p.Open("aborted", "orders")
			p.MustEnd(kgo.TryAbort)
			s.Target.Leader(s.Target.Admin, "orders", 0).PowerCut(round)
			s.Source.Leader(s.Source.Admin, "orders", 0).Kill(round)
			s.Write("orders", 10, 15)
			s.Target.StartAll()
			s.Source.StartAll()
		}
		p.Open("late", "orders")
		s.Write("orders", 15, 16)
		s.AwaitProgress("orders", "waits for the transaction", func(p mirrorcall.Progress) bool { return p.Blocked > 0 })
		p.MustEnd(kgo.TryCommit)
		wantEqual(s, "orders", 6+2*6+2)
	})
}

func TestMirror_NothingElseTakesAnOffset(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		s := fixture.StartSites(t, 1, 1)
		s.Target.Version = version
		s.Topic("orders", 1)
		s.Write("orders", 0, 3)
		s.Mirror("orders")
		s.AwaitEnd("orders", 3)

		admin, ctx := kadm.NewClient(s.Target.Admin), t.Context()
		p := s.Target.Producer("shop")
		grown, _ := admin.CreatePartitions(ctx, 1, "orders")
		altered, _ := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("60000")}}, "orders")
		for what, err := range map[string]error{
			"a record":      s.Target.Admin.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(),
			"a transaction": errors.Join(p.BeginTransaction(), p.Send("own", "orders")),
			"a trim":        s.Target.Trim("orders", 2),
			"a partition":   grown.Error(),
			"a setting":     altered[0].Err,
		} {
			if !errors.Is(err, kerr.PolicyViolation) {
				t.Errorf("%s: %v", what, err)
			}
		}
		_ = p.End(kgo.TryAbort) // whatever the result, the abort must not write a marker to the mirror
		<-time.After(2 * time.Minute)
		s.Write("orders", 3, 5)
		wantEqual(s, "orders", 5)
	})
}

// The source falls back to three records, while the mirror has five records and two fillers (empty batches for the
// offsets of an aborted transaction). The mirror must detect the divergence.
func TestMirror_ASourceThatLosesRecords(t *testing.T) {
	for name, test := range map[string]struct {
		writes func(fixture.Sites)
		at     kafka.Offset
	}{
		"stays shorter": {func(fixture.Sites) {}, 4},
		"writes others": {func(s fixture.Sites) { s.Write("orders", 100, 110) }, 4},
		"differs only where the mirror has fillers": {func(s fixture.Sites) {
			writeAtNoon(s, 3, 5)
			s.Write("orders", 100, 110)
		}, 5},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				s := fixture.StartSites(t, 1, 1)
				s.Topic("orders", 1)
				s.Write("orders", 0, 3)
				b := s.Source.Brokers[0]
				older := b.CopyDisk()
				writeAtNoon(s, 3, 5)
				p := s.Source.Producer("shop")
				p.Open("aborted", "orders")
				p.MustEnd(kgo.TryAbort)
				s.Mirror("orders")
				wantEqual(s, "orders", 5)
				copied := s.Target.Records("orders")

				s.Target.StopAll()
				b.Kill(1)
				b.RestoreDisk(older)
				s.Source.StartAll()
				test.writes(s)
				s.Target.StartAll()
				trouble := s.AwaitProblem("orders", mirrorsource.Diverged).Problem
				if want := fmt.Sprintf("at offset %d:", test.at); trouble.Text[:len(want)] != want {
					t.Errorf("%v, want it %s", trouble, want)
				}
				wantItStaysDiverged(s, copied)
				if err := s.Promote(mirrorcall.Promotion{Force: true}); err != nil {
					t.Fatal(err)
				}
				polling.Within(time.Minute).Until(s.T, "all that only the source has is named", func() bool {
					late := s.Status().Controller.Late
					return len(late) == 1 && late[0].From == test.at
				})
			})
		})
	}
}

// writeAtNoon writes records with a fixed timestamp, so that writing them again gives identical records.
func writeAtNoon(s fixture.Sites, from, to int) {
	for i := from; i < to; i++ {
		r := &kgo.Record{Topic: "orders", Value: fmt.Append(nil, i), Timestamp: time.Date(1999, 12, 31, 12, 0, 0, 0, time.UTC)}
		if err := s.Source.Admin.ProduceSync(s.T.Context(), r).FirstErr(); err != nil {
			s.T.Fatal(err)
		}
	}
}

// wantItStaysDiverged deletes the differing records at the source, after which a new comparison would pass, and
// checks that the mirror stays diverged.
func wantItStaysDiverged(s fixture.Sites, copied []string) {
	<-time.After(3 * time.Second)
	s.Write("orders", 200, 210)
	s.Source.MustTrim("orders", 12)
	s.Target.Brokers[0].Kill(2)
	s.Target.StartAll()
	<-time.After(30 * time.Second)
	s.AwaitProblem("orders", mirrorsource.Diverged)
	if s.Promote(mirrorcall.Promotion{}) == nil {
		s.T.Error("it was promoted without force")
	}
	if got := s.Target.Records("orders"); !slices.Equal(got, copied) {
		s.T.Errorf("the mirror has %q, and had %q", got, copied)
	}
}

func TestMirror_KeepsItsLogWhenTheSourceIsGoneOrAnother(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 3)
		s.Mirror("orders")
		s.AwaitEnd("orders", 3)

		if _, err := kadm.NewClient(s.Source.Admin).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		s.AwaitProblem("orders", mirrorsource.Missing)
		s.Topic("orders", 1)
		s.Source.Admin.PurgeTopicsFromClient("orders")
		s.Write("orders", 100, 110)
		s.Source.MustTrim("orders", 8)
		s.AwaitProblem("orders", mirrorsource.Recreated)

		b := s.Source.Brokers[0]
		b.Kill(1)
		s.AwaitProblem("orders", mirrorsource.Unreachable)
		b.Env = s.Target.World.Host(b.Host, 77)
		s.Source.StartAll()
		s.AwaitProblem("orders", mirrorsource.OtherCluster)
		_, err := s.Try(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		if err == nil || mirrorsource.ErrorOf(err).Cause != mirrorsource.OtherCluster {
			t.Errorf("a standby of another cluster: %v", err)
		}
		brokertest.WantValues(t, s.Target.ReadAll("orders", 0, 3), brokertest.Numbers(0, 3))
	})
}

func TestMirror_FollowsStartSettingsAndPartitions(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Source.Settings = append(s.Source.Settings, brokertest.Setting("log.retention.ms", "-1"))
		s.Source.Start()
		s.Target.Start()
		s.Topic("orders", 1, "min.insync.replicas", "1")
		s.Write("orders", 0, 5)
		s.Mirror("orders")
		if got := s.MirrorOf("orders").Settings; got["retention.ms"] != "-1" || got["min.insync.replicas"] != "" {
			t.Errorf("the mirror's settings are %v", got)
		}
		s.AwaitEnd("orders", 5)
		s.Source.MustTrim("orders", 3)
		s.AwaitProgress("orders", "starts at 3", func(p mirrorcall.Progress) bool { return p.Start == 3 })

		s.Target.StopAll()
		s.Write("orders", 5, 10)
		s.Source.MustTrim("orders", 8)
		admin := kadm.NewClient(s.Source.Admin)
		_, grown := admin.CreatePartitions(t.Context(), 2, "orders")
		_, altered := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("100")}}, "orders")
		if err := errors.Join(grown, altered); err != nil {
			t.Fatal(err)
		}
		s.Target.StartAll()
		s.AwaitProgress("orders", "has skipped 5 to 7", func(p mirrorcall.Progress) bool { return p.Skipped == 3 })
		acceptAll(s)
		s.AwaitProgress("orders", "starts at 8", func(p mirrorcall.Progress) bool { return p.Start == 8 })
		wantEqual(s, "orders", 2)
		polling.Within(time.Minute).Until(s.T, "the mirror follows", func() bool {
			m := s.MirrorOf("orders")
			return len(m.Partitions) == 3 && m.Settings["max.message.bytes"] == "100"
		})
	})
}

// The source is down for longer than the topic's retention. The mirror must not delete any record.
func TestMirror_HasNoRetentionOfItsOwn(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1, "log.retention.check.interval.ms", "5000")
		s.Topic("orders", 1, "retention.ms", "60000", "segment.ms", "10000")
		s.Write("orders", 0, 3)
		s.Mirror("orders")
		s.AwaitEnd("orders", 3)
		s.Source.StopAll()
		<-time.After(4 * time.Minute)
		if err := s.Promote(mirrorcall.Promotion{Force: true, Skip: 1000}); err != nil {
			t.Fatal(err)
		}
		<-time.After(4 * time.Minute)
		s.Target.Produce(s.Target.Admin, "orders", 0, 3, 4)
		got := s.Target.ReadAll("orders", 0, 4)
		brokertest.WantValues(t, got, brokertest.Numbers(0, 4))
		if got[3].Offset != 1003 {
			t.Errorf("the first own record has offset %d", got[3].Offset)
		}
	})
}

func TestMirror_PromotionMovesGroupsAndNamesAForgottenProducer(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 3, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Source.SeekGroup("billing", "orders", 6)
		s.Source.SeekGroup("moved", "orders", 2)
		s.Mirror("orders")
		s.AwaitEnd("orders", 10)
		s.Target.SeekGroup("moved", "orders", 9)
		moved := s.Call(mirrorcall.Call{Kind: mirrorcall.MigrateGroups,
			Commits: s.Call(mirrorcall.Call{Kind: mirrorcall.GetGroups}).Groups}).CommitResults
		if s.Target.Position("billing", "orders") != 6 || s.Target.Position("moved", "orders") != 9 || len(moved[1].Higher) != 1 {
			t.Errorf("the groups were moved as %+v", moved)
		}
		if err := s.Promote(mirrorcall.Promotion{}); err != nil {
			t.Fatal(err)
		}
		s.Target.Producer("shop").Commit("own", "orders")
		s.Write("orders", 100, 104)
		s.Source.MustTrim("orders", 14)
		polling.Within(time.Minute).Until(s.T, "the late writes are named", func() bool {
			w := s.Status().Controller
			return w != nil && slices.Equal(w.Late, []mirrorcall.LateRange{{Topic: "orders", From: 10, To: 14}})
		})
		s.Call(mirrorcall.Call{Kind: mirrorcall.Remove})
		s.Target.WantCommitted(append(brokertest.Numbers(0, 10), "own"), "orders")
	})
}

func TestMirror_KeepsToItsThrottle(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		c := s.Source.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		for range 40 {
			r := &kgo.Record{Topic: "orders", Value: bytes.Repeat([]byte("x"), 10_000)}
			if err := c.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		s.Call(mirrorcall.Call{Kind: mirrorcall.Create, Topics: []string{"orders"}, Throttle: new(int64(20_000))})
		s.AwaitEnd("orders", 40)
		if took := time.Since(began); took < 18*time.Second || took > 24*time.Second { // measured on synctest's fake clock
			t.Errorf("400 kB at 20 kB/s took %v", took)
		}
	})
}

func TestMirror_AFullDiskOnlyPauses(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 3)
		s.Mirror("orders")
		s.AwaitEnd("orders", 3)
		disk := s.Target.Brokers[0].Env.Disk
		free, total, err := disk.Space(brokertest.DataDir)
		if err != nil {
			t.Fatal(err)
		}
		disk.SetCapacity(total - free + 1<<20)
		<-time.After(30 * time.Second)
		s.Write("orders", 3, 6)
		s.AwaitProblem("orders", mirrorsource.Refused)
		disk.SetCapacity(total)
		wantEqual(s, "orders", 6)
	})
}

// Consumers have migrated to the mirror first. The mirror must keep the backlog of groups in retention.groups, even
// if the source deletes those records.
func TestMirror_WaitsForNamedGroups(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Mirror("orders")
		s.AwaitEnd("orders", 10)
		alter := func(key, value string, brokers bool) {
			admin, change := kadm.NewClient(s.Target.Admin), []kadm.AlterConfig{{Name: key, Value: &value}}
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
			if got := s.MirrorOf("orders").Partitions[0].Start; got != want {
				t.Fatalf("the mirror starts at %d, want %d", got, want)
			}
		}
		alter(config.GroupsKey, "billing", false)
		s.Source.MustTrim("orders", 8)
		wantStart(0)
		s.Target.SeekGroup("billing", "orders", 3)
		wantStart(3)
		alter(config.DeletionPausedKey, "true", true)
		s.Target.SeekGroup("billing", "orders", 10)
		wantStart(3)
		alter(config.DeletionPausedKey, "false", true)
		wantStart(8)
	})
}

func TestMirror_NeedsAnAdministrator(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Target.Settings = s.Target.Settings[:len(s.Target.Settings)-1]
		s.Source.Start()
		s.Target.Start()
		s.Topic("orders", 1)
		_, err := s.Try(mirrorcall.Call{Kind: mirrorcall.Create, Topics: []string{"orders"}})
		if want := "needs the ALTER permission"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %q", err, want)
		}
	})
}

// The source accepts connections but never responds.
func TestMirror_ASilentSource(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 3)
		s.Mirror("orders")
		s.AwaitEnd("orders", 3)
		b := s.Source.Brokers[0]
		s.Source.StopAll()
		mute, err := b.Env.Net.Listen(b.Address())
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		s.AwaitProblem("orders", mirrorsource.Unreachable)
		if _, err := s.Try(mirrorcall.Call{Kind: mirrorcall.GetTopics}); err == nil ||
			mirrorsource.ErrorOf(err).Cause != mirrorsource.Unreachable {
			t.Errorf("a question: %v", err)
		}
		if err := mute.Close(); err != nil {
			t.Fatal(err)
		}
		s.Source.StartAll()
		s.Write("orders", 3, 5)
		wantEqual(s, "orders", 5)
	})
}
