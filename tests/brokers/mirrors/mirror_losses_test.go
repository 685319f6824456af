package mirrors_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

func losses(s fixture.Sites) []mirrorcall.Loss {
	s.T.Helper()
	list, err := s.Link().Losses(s.T.Context(), cutover.TopicSelector{})
	if err != nil {
		s.T.Fatal(err)
	}
	return list
}

func acceptAll(s fixture.Sites) {
	s.T.Helper()
	if err := s.Link().Accept(s.T.Context(), losses(s)); err != nil {
		s.T.Fatal(err)
	}
}

// ledger returns the causes of the loss ledger's entries that concern mirrors.
func ledger(s fixture.Sites) []string {
	_, ledger := s.Target.Brokers[0].Get("/v1/losses")
	return regexp.MustCompile(`mirror-\w+`).FindAllString(ledger, -1)
}

// startWithAdmin starts two single-broker clusters, with the admin listener enabled on the mirroring cluster.
func startWithAdmin(t *testing.T) fixture.Sites {
	s := fixture.NewSites(t, 1, 1)
	s.Target.AdminListeners = true
	s.Source.Start()
	s.Target.Start()
	return s
}

func TestMirror_SkippedRecordsAreStoredForGood(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		s := startWithAdmin(t)
		s.Topic("empty", 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Source.MustTrim("orders", 10) // records deleted before the mirror is created are not a loss
		s.Mirror("empty", "orders")
		s.AwaitEnd("orders", 10)
		s.AwaitEnd("empty", 0)
		for round := range 2 {
			s.Target.StopAll()
			s.Write("orders", 0, 5)
			s.Source.MustTrim("orders", int64(15+5*round))
			s.Write("empty", 0, 1)
			s.Source.MustTrim("empty", int64(1+round))
			s.Target.StartAll()
			s.AwaitEnd("empty", 1+kafka.Offset(round))
			s.AwaitEnd("orders", 15+5*kafka.Offset(round))
		}
		s.RestartTarget()
		want := []string{"empty-0 skipped 0 to 1 open", "orders-0 skipped 10 to 19 open"}
		s.AwaitLosses(want...)
		awaitTroubles(s, "warning skipped")
		if got := ledger(s); !slices.Equal(got, []string{"mirror-skipped"}) {
			t.Errorf("the ledger has %q", got)
		}
		for _, r := range []cutover.Promotion{fixture.Forced, fixture.Planned} {
			if p := s.Plan(r); !slices.Equal(fixture.LossTexts(p.Losses), want) || p.Topics[1].Skipped != 10 {
				t.Errorf("the plan has %q, %+v", fixture.LossTexts(p.Losses), p.Topics)
			}
		}
		acceptAll(s)
		awaitTroubles(s)
		s.WantPromoted(fixture.Planned)
		s.Call(mirrorcall.Call{Kind: mirrorcall.Remove})
		s.AwaitLosses("empty-0 skipped 0 to 1 accepted", "orders-0 skipped 10 to 19 accepted")
	})
}

// The source loses five records, accepts others, and deletes its records up to the mirror's end offset. The mirror
// must keep the records that it can no longer compare, and report them as unchecked.
func TestMirror_KeepsWhatItCouldNotCheck(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 3, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 5)
		b := s.Source.Brokers[0]
		older := b.CopyDisk()
		s.Write("orders", 5, 10)
		s.Mirror("orders")
		wantEqual(s, "orders", 10)
		s.Target.StopAll()
		b.Kill(1)
		b.RestoreDisk(older)
		s.Source.StartAll()
		s.Write("orders", 100, 108)
		s.Source.MustTrim("orders", 10)
		s.Target.StartAll()
		s.AwaitEnd("orders", 13)
		s.RestartTarget() // the divergence check after this restart passes
		s.AwaitEnd("orders", 13)
		<-time.After(time.Minute)

		s.AwaitLosses("orders-0 unchecked 0 to 9 open")
		awaitTroubles(s, "warning unchecked-records")
		if got := s.Target.Records("orders"); len(got) != 13 {
			t.Errorf("the copy has %q", got)
		}
		if c := s.Verify()[0]; c.Unfinished == nil {
			t.Errorf("it is called equal: %+v", c)
		}
		wantRefused(s, s.Plan(fixture.Planned), mirrorstatus.UncheckedRecords)
		if s.Promote(mirrorcall.Promotion{}) == nil {
			t.Error("the controller has promoted it")
		}
		acceptAll(s)
		s.AwaitProgress("orders", "follows the source's start", func(p mirrorcall.Progress) bool { return p.Start == 10 })
		s.WantPromoted(fixture.Planned)
	})
}

// Kafka Streams deletes all records that it has consumed, and a standby keeps them for two more rounds. If the
// standby saw the deletion, it must not report those records as unchecked.
func TestStandby_ASourceThatTrimmedInSightLeavesNothingUnchecked(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 5)
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitEnd("orders", 5)
		s.Source.MustTrim("orders", 5)
		<-time.After(2 * time.Second)
		s.Source.StopAll()
		s.Source.StartAll()
		s.AwaitProgress("orders", "follows the source's start", func(p mirrorcall.Progress) bool { return p.Start == 5 })
		s.AwaitLosses()
	})
}

func put(f *fixture.TxnCluster, topic, key string, value []byte) {
	f.T.Helper()
	if err := f.Admin.ProduceSync(f.T.Context(), &kgo.Record{Topic: topic, Key: []byte(key), Value: value}).FirstErr(); err != nil {
		f.T.Fatal(err)
	}
}

var quickCompaction = []string{"cleanup.policy", "compact", "delete.retention.ms", "1000", "segment.ms", "1000",
	"max.compaction.lag.ms", "1000", "min.cleanable.dirty.ratio", "0"}

// awaitCompacted keeps writing another key until no record contains `text`.
func awaitCompacted(f *fixture.TxnCluster, topic, text string) {
	f.T.Helper()
	polling.Within(10*time.Minute).Until(f.T, text+" is removed", func() bool {
		put(f, topic, "other", []byte("1"))
		return !slices.ContainsFunc(f.Records(topic), func(r string) bool { return strings.Contains(r, text) })
	})
}

func TestMirror_AnOutageOfACompactedTopicIsStored(t *testing.T) {
	for name, begin := range map[string]mirrorcall.Call{"mirror": {Kind: mirrorcall.Create, Topics: []string{"prices"}},
		"standby": {Kind: mirrorcall.SetStandby, Pattern: ".*"}} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				s := fixture.StartSites(t, 1, 1)
				s.Topic("prices", 1, quickCompaction...)
				put(s.Source, "prices", "tea", []byte("old"))
				s.Call(begin)
				s.AwaitEnd("prices", 1)
				<-time.After(2 * time.Minute)
				s.AwaitLosses()
				s.Target.StopAll()
				put(s.Source, "prices", "tea", []byte("new"))
				awaitCompacted(s.Source, "prices", "tea=old")
				<-time.After(2 * time.Minute)
				_, end := s.Source.Ends("prices")
				s.Target.StartAll()
				<-time.After(3 * time.Minute)
				s.RestartTarget()
				s.AwaitLosses("prices-0 unchecked 0 to 0 open", fmt.Sprintf("prices-0 tombstones 0 to %d open", end-1))
				awaitTroubles(s, "warning unchecked-records", "warning tombstones")
				if got := s.Target.Records("prices"); !strings.Contains(got[0], "tea=old") {
					t.Errorf("the unchecked record is compacted away: %q", got)
				}
			})
		})
	}
}

// The source has lost the topic, and the mirror's only replica is the last to restart. The range of possibly missed
// tombstones must still have the mirror's end offset.
func TestMirror_MissedTombstonesWaitForAnEnd(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 3, 1)
		s.Topic("prices", 1, quickCompaction...)
		for _, key := range []string{"tea", "oat", "rye"} {
			put(s.Source, "prices", key, []byte("1"))
		}
		s.Call(mirrorcall.Call{Kind: mirrorcall.Create, Topics: []string{"prices"}, Replicas: 1})
		s.AwaitEnd("prices", 3)
		<-time.After(30 * time.Second)
		leader := s.Target.Leader(s.Target.Admin, "prices", 0)
		s.Target.StopAll()
		if _, err := kadm.NewClient(s.Source.Admin).DeleteTopic(t.Context(), "prices"); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Minute)
		all := s.Target.Brokers
		s.Target.Brokers = slices.DeleteFunc(slices.Clone(all), func(b *brokertest.Broker) bool { return b == leader })
		s.Target.StartAll()
		<-time.After(40 * time.Second)
		s.Target.Brokers = all
		s.Target.StartAll()
		s.AwaitLosses("prices-0 tombstones 0 to 3 open")
	})
}

func TestMirror_NamesLateWritesOfEveryPartition(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		const partitions = mirrorcall.NotesMax + 20
		s := startWithAdmin(t)
		s.Topic("orders", partitions)
		s.Mirror("orders")
		s.WantPromoted(fixture.Planned)
		var want []string
		for i := range int32(partitions) {
			s.Source.Produce(s.Source.Admin, "orders", i, 0, 1)
			want = append(want, fmt.Sprintf("orders-%d late 0 to 0 open", i))
		}
		s.AwaitLosses(want...)
		s.Source.StopAll()
		s.RestartTarget()
		polling.Within(time.Minute).Until(s.T, "all are named without the source", func() bool {
			return len(mirrorstatus.Summarize(s.Status()).Late) == partitions
		})
		if got := ledger(s); !slices.Equal(got, []string{"mirror-late"}) {
			t.Errorf("the ledger has %q", got)
		}
	})
}

// The promoted standby has 300 records, and the old source returns with only 10. Records written there afterwards
// must be detected and salvaged.
func TestStandby_AnOldSiteThatReturnsShorterIsNoticed(t *testing.T) {
	for _, written := range []int{0, 3, 290, 295} {
		t.Run(fmt.Sprint(written), func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				s := fixture.StartSites(t, 1, 1)
				s.Topic("orders", 1)
				s.Write("orders", 0, 10)
				b := s.Source.Brokers[0]
				older := b.CopyDisk()
				s.Write("orders", 10, 300)
				s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
				s.AwaitEnd("orders", 300)
				b.Kill(1)
				s.WantPromoted(fixture.Forced)
				b.RestoreDisk(older)
				s.Source.StartAll()
				s.Write("orders", 1000, 1000+written)
				polling.Within(time.Minute).Until(s.T, "the records are named", func() bool {
					return written == 0 || slices.Contains(fixture.LossTexts(losses(s)),
						fmt.Sprintf("orders-0 late 10 to %d open", 9+written))
				})
				s.Save()
				awaitTroubles(s)
				s.WantValues("orders", slices.Concat(brokertest.Numbers(0, 300), brokertest.Numbers(1000, 1000+written)))
			})
		})
	}
}

func TestMirror_AForcedPromotionStoresWhatWasNotCopied(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.AwaitEnd("orders", 10)
		s.Source.Producer("shop").Open("open", "orders")
		s.Write("orders", 10, 12)
		s.AwaitProgress("orders", "knows of more", func(p mirrorcall.Progress) bool { return p.SourceEnd == 13 })
		s.Source.StopAll()
		s.WantPromoted(fixture.Forced)
		s.RestartTarget()
		s.AwaitLosses("orders-0 uncopied 10 to 12 accepted")
	})
}

func TestStandby_AnOffsetThatIsLoweredHasALineInThePlan(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 5)
		s.Source.SeekGroup("billing", "orders", 7)
		s.Source.SeekGroup("reports", "orders", 50)
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitRounds()
		s.Write("orders", 5, 10)
		s.AwaitRounds()
		s.Source.StopAll()
		s.RestartTarget()
		s.WantPosition("reports", "orders", 10)
		if p := s.Plan(fixture.Forced); len(p.Limited) != 1 || p.Limited[0].Group != "reports" || p.Window == mirrorcall.Never {
			t.Errorf("the window is %s, and lowered are %+v", p.Window, p.Limited)
		}
	})
}

func TestMirror_AShortOutageCanCostATombstone(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("prices", 1, "cleanup.policy", "compact", "delete.retention.ms", "15000")
		put(s.Source, "prices", "tea", []byte("1"))
		s.Mirror("prices")
		s.AwaitEnd("prices", 1)
		s.Target.StopAll()
		put(s.Source, "prices", "tea", nil)
		<-time.After(20 * time.Second)
		s.Target.StartAll()
		s.AwaitLosses("prices-0 tombstones 0 to 1 open")
	})
}

func TestStandby_ATrimOnACrowdedDiskEndsTheWindowOnlyForAWhile(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 5)
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitRounds()
		s.Target.Brokers[0].LeaveFree(16)
		polling.Within(time.Minute).Until(s.T, "the disk is crowded", func() bool { return s.Status().Crowded })
		s.Source.MustTrim("orders", 3)
		polling.Within(time.Minute).Until(s.T, "the window is not known", func() bool { return s.Status().Window == mirrorcall.Never })
		polling.Within(time.Minute).Until(s.T, "it is known again", func() bool { return s.Status().Window != mirrorcall.Never })
	})
}

// A standby round has read a committed offset that lies after an open transaction, and waits for the transaction.
// The source then loses both. The round must not commit that offset.
func TestStandby_ARoundCommitsNoOffsetThatItsSourceHasLost(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 5)
		s.Source.SeekGroup("billing", "orders", 5)
		older := s.Source.Brokers[0].CopyDisk()
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitRounds()
		s.Source.Producer("shop").Open("open", "orders")
		s.Write("orders", 5, 10)
		s.Source.SeekGroup("billing", "orders", 11)
		<-time.After(15 * time.Second)
		rounds := s.Status().Rounds
		rewind(s, older)
		s.Write("orders", 100, 110)
		polling.Within(time.Minute).Until(s.T, "the round ends", func() bool { return s.Status().Rounds > rounds })
		s.WantPosition("billing", "orders", 5)
	})
}
