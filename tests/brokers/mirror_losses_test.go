package brokers_test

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
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/protocol/kafka"
)

func (s sites) losses() []mirrorcall.Loss {
	s.t.Helper()
	list, err := s.link().Losses(s.t.Context(), cutover.TopicSelector{})
	if err != nil {
		s.t.Fatal(err)
	}
	return list
}

func lossTexts(list []mirrorcall.Loss) (texts []string) {
	for _, x := range list {
		texts = append(texts, fmt.Sprintf("%s %s %s %s", mirrorstatus.PartitionOf(x), x.Cause, mirrorstatus.Offsets(x), x.State))
	}
	return texts
}

// awaitLosses waits until the link's stored losses are exactly `want`, each formatted as "PARTITION CAUSE OFFSETS
// STATE".
func (s sites) awaitLosses(want ...string) {
	s.t.Helper()
	var got []string
	for range 120 {
		if list, err := s.link().Losses(s.t.Context(), cutover.TopicSelector{}); err == nil {
			if got = lossTexts(list); slices.Equal(got, want) {
				return
			}
		}
		<-time.After(time.Second)
	}
	s.t.Fatalf("the ranges are %q, want %q", got, want)
}

func (s sites) acceptAll() {
	s.t.Helper()
	if err := s.link().Accept(s.t.Context(), s.losses()); err != nil {
		s.t.Fatal(err)
	}
}

func (s sites) restartHere() {
	s.here.stopAll()
	s.here.startAll()
}

// ledger returns the causes of the loss ledger's entries that concern mirrors.
func (s sites) ledger() []string {
	_, ledger := s.here.get(s.here.boxes[0], "/v1/losses")
	return regexp.MustCompile(`mirror-\w+`).FindAllString(ledger, -1)
}

// startWithAdmin starts two single-broker clusters, with the admin listener enabled on the mirroring cluster.
func startWithAdmin(t *testing.T) sites {
	s := newSites(t, 1, 1)
	s.here.doors = true
	s.there.begin()
	s.here.begin()
	return s
}

func TestMirror_SkippedRecordsAreStoredForGood(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		s := startWithAdmin(t)
		s.topic("empty", 1)
		s.topic("orders", 1)
		s.write("orders", 0, 10)
		s.there.mustTrim("orders", 10) // records deleted before the mirror is created are not a loss
		s.mirror("empty", "orders")
		s.awaitEnd("orders", 10)
		s.awaitEnd("empty", 0)
		for round := range 2 {
			s.here.stopAll()
			s.write("orders", 0, 5)
			s.there.mustTrim("orders", int64(15+5*round))
			s.write("empty", 0, 1)
			s.there.mustTrim("empty", int64(1+round))
			s.here.startAll()
			s.awaitEnd("empty", 1+kafka.Offset(round))
			s.awaitEnd("orders", 15+5*kafka.Offset(round))
		}
		s.restartHere()
		want := []string{"empty-0 skipped 0 to 1 open", "orders-0 skipped 10 to 19 open"}
		s.awaitLosses(want...)
		s.awaitTroubles("warning skipped")
		if got := s.ledger(); !slices.Equal(got, []string{"mirror-skipped"}) {
			t.Errorf("the ledger has %q", got)
		}
		for _, r := range []cutover.Promotion{forced, planned} {
			if p := s.plan(r); !slices.Equal(lossTexts(p.Losses), want) || p.Topics[1].Skipped != 10 {
				t.Errorf("the plan has %q, %+v", lossTexts(p.Losses), p.Topics)
			}
		}
		s.acceptAll()
		s.awaitTroubles()
		s.wantPromoted(planned)
		s.call(mirrorcall.Call{Kind: mirrorcall.Remove})
		s.awaitLosses("empty-0 skipped 0 to 1 accepted", "orders-0 skipped 10 to 19 accepted")
	})
}

// The source loses five records, accepts others, and deletes its records up to the mirror's end offset. The mirror
// must keep the records that it can no longer compare, and report them as unchecked.
func TestMirror_KeepsWhatItCouldNotCheck(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 3, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 5)
		b := s.there.boxes[0]
		older := b.copyDisk()
		s.write("orders", 5, 10)
		s.mirror("orders")
		s.wantEqual("orders", 10)
		s.here.stopAll()
		b.kill(1)
		b.restore(older)
		s.there.startAll()
		s.write("orders", 100, 108)
		s.there.mustTrim("orders", 10)
		s.here.startAll()
		s.awaitEnd("orders", 13)
		s.restartHere() // the divergence check after this restart passes
		s.awaitEnd("orders", 13)
		<-time.After(time.Minute)

		s.awaitLosses("orders-0 unchecked 0 to 9 open")
		s.awaitTroubles("warning unchecked-records")
		if got := s.here.records("orders"); len(got) != 13 {
			t.Errorf("the copy has %q", got)
		}
		if c := s.verify()[0]; c.Unfinished == nil {
			t.Errorf("it is called equal: %+v", c)
		}
		s.wantRefused(s.plan(planned), mirrorstatus.UncheckedRecords)
		if s.promote(mirrorcall.Promotion{}) == nil {
			t.Error("the controller has promoted it")
		}
		s.acceptAll()
		s.await("orders", "follows the source's start", func(p mirrorcall.Progress) bool { return p.Start == 10 })
		s.wantPromoted(planned)
	})
}

// Kafka Streams deletes all records that it has consumed, and a standby keeps them for two more rounds. If the
// standby saw the deletion, it must not report those records as unchecked.
func TestStandby_ASourceThatTrimmedInSightLeavesNothingUnchecked(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 5)
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.awaitEnd("orders", 5)
		s.there.mustTrim("orders", 5)
		<-time.After(2 * time.Second)
		s.there.stopAll()
		s.there.startAll()
		s.await("orders", "follows the source's start", func(p mirrorcall.Progress) bool { return p.Start == 5 })
		s.awaitLosses()
	})
}

func (f *txnFlock) put(topic, key string, value []byte) {
	f.t.Helper()
	if err := f.admin.ProduceSync(f.t.Context(), &kgo.Record{Topic: topic, Key: []byte(key), Value: value}).FirstErr(); err != nil {
		f.t.Fatal(err)
	}
}

var quickCompaction = []string{"cleanup.policy", "compact", "delete.retention.ms", "1000", "segment.ms", "1000",
	"max.compaction.lag.ms", "1000", "min.cleanable.dirty.ratio", "0"}

// awaitCompacted keeps writing another key until no record contains `text`.
func (f *txnFlock) awaitCompacted(topic, text string) {
	f.t.Helper()
	f.within(10*time.Minute, text+" is removed", func() bool {
		f.put(topic, "other", []byte("1"))
		return !slices.ContainsFunc(f.records(topic), func(r string) bool { return strings.Contains(r, text) })
	})
}

func TestMirror_AnOutageOfACompactedTopicIsStored(t *testing.T) {
	for name, begin := range map[string]mirrorcall.Call{"mirror": {Kind: mirrorcall.Create, Topics: []string{"prices"}},
		"standby": {Kind: mirrorcall.SetStandby, Pattern: ".*"}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				s := startSites(t, 1, 1)
				s.topic("prices", 1, quickCompaction...)
				s.there.put("prices", "tea", []byte("old"))
				s.call(begin)
				s.awaitEnd("prices", 1)
				<-time.After(2 * time.Minute)
				s.awaitLosses()
				s.here.stopAll()
				s.there.put("prices", "tea", []byte("new"))
				s.there.awaitCompacted("prices", "tea=old")
				<-time.After(2 * time.Minute)
				_, end := s.there.ends("prices")
				s.here.startAll()
				<-time.After(3 * time.Minute)
				s.restartHere()
				s.awaitLosses("prices-0 unchecked 0 to 0 open", fmt.Sprintf("prices-0 tombstones 0 to %d open", end-1))
				s.awaitTroubles("warning unchecked-records", "warning tombstones")
				if got := s.here.records("prices"); !strings.Contains(got[0], "tea=old") {
					t.Errorf("the unchecked record is compacted away: %q", got)
				}
			})
		})
	}
}

// The source has lost the topic, and the mirror's only replica is the last to restart. The range of possibly missed
// tombstones must still have the mirror's end offset.
func TestMirror_MissedTombstonesWaitForAnEnd(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 3, 1)
		s.topic("prices", 1, quickCompaction...)
		for _, key := range []string{"tea", "oat", "rye"} {
			s.there.put("prices", key, []byte("1"))
		}
		s.call(mirrorcall.Call{Kind: mirrorcall.Create, Topics: []string{"prices"}, Replicas: 1})
		s.awaitEnd("prices", 3)
		<-time.After(30 * time.Second)
		leader := s.here.leader(s.here.admin, "prices", 0)
		s.here.stopAll()
		if _, err := kadm.NewClient(s.there.admin).DeleteTopic(t.Context(), "prices"); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Minute)
		all := s.here.boxes
		s.here.boxes = slices.DeleteFunc(slices.Clone(all), func(b *box) bool { return b == leader })
		s.here.startAll()
		<-time.After(40 * time.Second)
		s.here.boxes = all
		s.here.startAll()
		s.awaitLosses("prices-0 tombstones 0 to 3 open")
	})
}

func TestMirror_NamesLateWritesOfEveryPartition(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		const partitions = mirrorcall.NotesMax + 20
		s := startWithAdmin(t)
		s.topic("orders", partitions)
		s.mirror("orders")
		s.wantPromoted(planned)
		var want []string
		for i := range int32(partitions) {
			s.there.produce(s.there.admin, "orders", i, 0, 1)
			want = append(want, fmt.Sprintf("orders-%d late 0 to 0 open", i))
		}
		s.awaitLosses(want...)
		s.there.stopAll()
		s.restartHere()
		s.here.within(time.Minute, "all are named without the source", func() bool {
			return len(mirrorstatus.Summarize(s.status()).Late) == partitions
		})
		if got := s.ledger(); !slices.Equal(got, []string{"mirror-late"}) {
			t.Errorf("the ledger has %q", got)
		}
	})
}

// The promoted standby has 300 records, and the old source returns with only 10. Records written there afterwards
// must be detected and salvaged.
func TestStandby_AnOldSiteThatReturnsShorterIsNoticed(t *testing.T) {
	for _, written := range []int{0, 3, 290, 295} {
		t.Run(fmt.Sprint(written), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				s := startSites(t, 1, 1)
				s.topic("orders", 1)
				s.write("orders", 0, 10)
				b := s.there.boxes[0]
				older := b.copyDisk()
				s.write("orders", 10, 300)
				s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
				s.awaitEnd("orders", 300)
				b.kill(1)
				s.wantPromoted(forced)
				b.restore(older)
				s.there.startAll()
				s.write("orders", 1000, 1000+written)
				s.here.within(time.Minute, "the records are named", func() bool {
					return written == 0 || slices.Contains(lossTexts(s.losses()), fmt.Sprintf("orders-0 late 10 to %d open", 9+written))
				})
				s.save()
				s.awaitTroubles()
				s.wantValues("orders", slices.Concat(numbers(0, 300), numbers(1000, 1000+written)))
			})
		})
	}
}

func TestMirror_AForcedPromotionStoresWhatWasNotCopied(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.awaitEnd("orders", 10)
		s.there.producer("shop").open("open", "orders")
		s.write("orders", 10, 12)
		s.await("orders", "knows of more", func(p mirrorcall.Progress) bool { return p.SourceEnd == 13 })
		s.there.stopAll()
		s.wantPromoted(forced)
		s.restartHere()
		s.awaitLosses("orders-0 uncopied 10 to 12 accepted")
	})
}

func TestStandby_AnOffsetThatIsLoweredHasALineInThePlan(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 5)
		s.there.seek("billing", "orders", 7)
		s.there.seek("reports", "orders", 50)
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.awaitRounds()
		s.write("orders", 5, 10)
		s.awaitRounds()
		s.there.stopAll()
		s.restartHere()
		s.wantPosition("reports", "orders", 10)
		if p := s.plan(forced); len(p.Limited) != 1 || p.Limited[0].Group != "reports" || p.Window == mirrorcall.Never {
			t.Errorf("the window is %s, and lowered are %+v", p.Window, p.Limited)
		}
	})
}

func TestMirror_AShortOutageCanCostATombstone(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("prices", 1, "cleanup.policy", "compact", "delete.retention.ms", "15000")
		s.there.put("prices", "tea", []byte("1"))
		s.mirror("prices")
		s.awaitEnd("prices", 1)
		s.here.stopAll()
		s.there.put("prices", "tea", nil)
		<-time.After(20 * time.Second)
		s.here.startAll()
		s.awaitLosses("prices-0 tombstones 0 to 1 open")
	})
}

func TestStandby_ATrimOnACrowdedDiskEndsTheWindowOnlyForAWhile(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 5)
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.awaitRounds()
		s.here.boxes[0].leaveFree(16)
		s.here.within(time.Minute, "the disk is crowded", func() bool { return s.status().Crowded })
		s.there.mustTrim("orders", 3)
		s.here.within(time.Minute, "the window is not known", func() bool { return s.status().Window == mirrorcall.Never })
		s.here.within(time.Minute, "it is known again", func() bool { return s.status().Window != mirrorcall.Never })
	})
}

// A standby round has read a committed offset that lies after an open transaction, and waits for the transaction.
// The source then loses both. The round must not commit that offset.
func TestStandby_ARoundCommitsNoOffsetThatItsSourceHasLost(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 5)
		s.there.seek("billing", "orders", 5)
		older := s.there.boxes[0].copyDisk()
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.awaitRounds()
		s.there.producer("shop").open("open", "orders")
		s.write("orders", 5, 10)
		s.there.seek("billing", "orders", 11)
		<-time.After(15 * time.Second)
		rounds := s.status().Rounds
		s.rewind(older)
		s.write("orders", 100, 110)
		s.here.within(time.Minute, "the round ends", func() bool { return s.status().Rounds > rounds })
		s.wantPosition("billing", "orders", 5)
	})
}
