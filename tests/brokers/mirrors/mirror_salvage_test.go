package mirrors_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// table returns the newest KEY=VALUE of each key that is not deleted.
func table(s fixture.Sites, topic string) []string {
	newest := map[string]string{}
	for _, pair := range s.Pairs(topic) {
		key, value, _ := strings.Cut(pair, "=")
		if newest[key] = pair; value == "" {
			delete(newest, key)
		}
	}
	return slices.Sorted(maps.Values(newest))
}

func TestSave_TakesCommittedRecordsOnceAndInOrder(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 3)
		s.WantPromoted(fixture.Planned)
		s.Write("orders", 10, 12)
		p := s.Source.Producer("shop")
		p.Open("aborted", "orders")
		p.MustEnd(kgo.TryAbort)
		s.Write("orders", 12, 14)
		s.Target.Produce(s.Target.Admin, "orders", 0, 50, 51)
		if done := s.Save(); len(done) != 1 || done[0].Saved != 4 || done[0].Error != nil {
			t.Errorf("%+v", done)
		}
		awaitTroubles(s)
		s.Write("orders", 14, 15)
		s.Save()
		s.Save()
		s.WantValues("orders", slices.Concat(brokertest.Numbers(0, 10), []string{"50"}, brokertest.Numbers(10, 15)))
		s.AwaitLosses("orders-0 late 10 to 16 saved")
		if last := s.Target.Records("orders")[15]; !strings.Contains(last, fmt.Sprint([]byte("orders-0@16"))) {
			t.Errorf("the last record is %s", last)
		}
	})
}

func TestSave_NamesWhatTheSourceHasDeleted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.WantPromoted(fixture.Planned)
		s.Write("orders", 10, 20)
		s.Source.MustTrim("orders", 16)
		if done := s.Save(); done[0].Saved != 4 || done[0].Gone != 6 {
			t.Errorf("%+v", done)
		}
		s.AwaitLosses("orders-0 late 10 to 15 open", "orders-0 late 16 to 19 saved")
	})
}

// After a promotion, the old source loses records that were already salvaged, and reuses their offsets. The new
// records must be salvaged too.
func TestSave_TakesOffsetsThatAreUsedAgain(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.WantPromoted(fixture.Planned)
		b := s.Source.Brokers[0]
		older := b.CopyDisk()
		s.Write("orders", 10, 15)
		s.Save()
		b.Kill(1)
		b.RestoreDisk(older)
		s.Source.StartAll()
		s.AwaitLosses("orders-0 late 10 to 14 rewound")
		s.Write("orders", 15, 18)
		s.Save()
		s.WantValues("orders", brokertest.Numbers(0, 18))
	})
}

// The broker crashes at each step between appending salvaged records and storing the metadata entry that records
// the salvage. No record may be lost or duplicated.
func TestSave_GoesOnAfterACrash(t *testing.T) {
	resumed := 0
	for step := range 16 {
		brokertest.Bubble(t, func(t *testing.T) {
			s := startOrders(t, 1)
			s.WantPromoted(fixture.Planned)
			s.Write("orders", 10, 15)
			plan, err := s.Link().PlanSalvage(t.Context(), cutover.TopicSelector{})
			if err != nil {
				t.Fatal(err)
			}
			b := s.Target.Brokers[0]
			b.SlowDisk(4 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(step)*3*time.Millisecond)
			defer cancel()
			_ = s.Link().Save(ctx, plan) // the timeout interrupts the call
			b.Kill(uint64(step))
			s.Target.StartAll()
			for _, x := range s.Save() {
				resumed += x.Present
			}
			s.WantValues("orders", brokertest.Numbers(0, 15))
		})
	}
	if resumed == 0 {
		t.Error("no crash fell between the append and its entry")
	}
}

func startPrices(t *testing.T, settings ...string) fixture.Sites {
	s := fixture.StartSites(t, 1, 1)
	s.Topic("prices", 1, settings...)
	put(s.Source, "prices", "rye", []byte("1"))
	s.Mirror("prices")
	s.WantPromoted(fixture.Planned)
	return s
}

func TestSave_TouchesNoKeyThatWasWrittenHere(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPrices(t, "cleanup.policy", "compact")
		for _, key := range []string{"tea", "ann", "oat", "aborted", "open"} {
			put(s.Source, "prices", key, []byte("late"))
		}
		put(s.Source, "prices", "rye", nil)
		put(s.Target, "prices", "tea", []byte("new"))
		put(s.Target, "prices", "ann", nil)
		write := func(key string) *fixture.TxnProducer {
			p := s.Target.Producer(key)
			if err := p.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			r := &kgo.Record{Topic: "prices", Key: []byte(key), Value: []byte("new")}
			if err := p.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
			return p
		}
		write("aborted").MustEnd(kgo.TryAbort)
		open := write("open")
		time.AfterFunc(25*time.Second, func() { open.MustEnd(kgo.TryCommit) })
		if done := s.Save(); !slices.Equal(done[0].Superseded, []kafka.Offset{1, 2, 5}) || done[0].Saved != 3 {
			t.Errorf("%+v", done)
		}
		put(s.Source, "prices", "oat", []byte("later")) // a salvaged record must not supersede a later record from the source
		s.Save()
		if got, want := table(s, "prices"), []string{"aborted=late", "oat=later", "open=new", "tea=new"}; !slices.Equal(got, want) {
			t.Errorf("the table is %q, want %q", got, want)
		}
	})
}

func TestSave_RefusesOnceATombstoneMayBeGone(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPrices(t, quickCompaction...)
		put(s.Source, "prices", "ann", []byte("late"))
		put(s.Target, "prices", "ann", nil)
		awaitCompacted(s.Target, "prices", "ann=")
		if done := s.Save(); done[0].Error == nil || done[0].Error.Cause != mirrorcall.KeysUnknown {
			t.Errorf("%+v", done)
		}
		if got := table(s, "prices"); slices.Contains(got, "ann=late") {
			t.Errorf("the table is %q", got)
		}
		s.AwaitLosses("prices-0 late 1 to 1 open")
	})
}

func recreate(s fixture.Sites, topic string, settings ...string) {
	s.T.Helper()
	if _, err := kadm.NewClient(s.Source.Admin).DeleteTopic(s.T.Context(), topic); err != nil {
		s.T.Fatal(err)
	}
	s.Topic(topic, 1, settings...)
	s.Source.Admin.PurgeTopicsFromClient(topic)
}

func TestSave_EachTopicThatIsMadeAnewHasItsOwnOffsets(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPrices(t, "cleanup.policy", "compact")
		put(s.Source, "prices", "lost", []byte("1"))
		s.AwaitLosses("prices-0 late 1 to 1 open")
		recreate(s, "prices")
		put(s.Source, "prices", "oat", []byte("1"))
		put(s.Source, "prices", "tea", []byte("1"))
		s.Save()
		recreate(s, "prices")
		for _, key := range []string{"tea", "oat", "rye"} {
			put(s.Source, "prices", key, []byte("2"))
		}
		s.Save()
		if got, want := table(s, "prices"), []string{"oat=2", "rye=2", "tea=2"}; !slices.Equal(got, want) {
			t.Errorf("the table is %q, want %q", got, want)
		}
		s.AwaitLosses("prices-0 recreated 0 to 2 saved", "prices-0 recreated 0 to 1 rewound", "prices-0 deleted 1 to 1 open")
	})
}

// The source loses the last salvaged record, and accepts other records before the link checks it again.
func TestSave_NoticesARewindBetweenTwoLooks(t *testing.T) {
	for _, policy := range []string{"delete", "compact"} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := startPrices(t, "cleanup.policy", policy)
			put(s.Source, "prices", "a", []byte("1"))
			put(s.Source, "prices", "a", []byte("2"))
			older := s.Source.Brokers[0].CopyDisk()
			put(s.Source, "prices", "b", []byte("1"))
			s.Save()
			rewind(s, older)
			put(s.Source, "prices", "c", []byte("1"))
			put(s.Source, "prices", "d", []byte("1"))
			s.Save()
			if got, want := s.Pairs("prices"), strings.Fields("rye=1 a=1 a=2 b=1 c=1 d=1"); !slices.Equal(got, want) {
				t.Errorf("with %s it has %q, want %q", policy, got, want)
			}
		})
	}
}

// The source falls back from ten records to five, and the promoted topic has deleted at least those five, so the
// two logs have no record in common.
func TestSave_WithoutACommonRecord(t *testing.T) {
	for _, c := range []struct {
		trimmed int
		looks   time.Duration
		losses  []string
		saved   []string
	}{
		{7, 0, []string{"orders-0 late 7 to 11 saved", "orders-0 uncertain 0 to 6 open"}, brokertest.Numbers(102, 107)},
		{10, 30 * time.Second, []string{"orders-0 late 5 to 11 saved", "orders-0 late 5 to 9 rewound", "orders-0 uncertain 0 to 4 open"},
			brokertest.Numbers(100, 107)},
	} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := fixture.StartSites(t, 1, 1)
			s.Topic("orders", 1)
			s.Write("orders", 0, 5)
			older := s.Source.Brokers[0].CopyDisk()
			s.Write("orders", 5, 10)
			s.Mirror("orders")
			s.WantPromoted(fixture.Planned)
			// If the trim came before the first comparison, all ten offsets would rightly be uncertain.
			fixture.ArchiveCluster{TxnCluster: s.Target}.Await("the first comparison has ended", func() bool {
				return s.Target.Brokers[0].Node.PeekMetadata().TopicByName("orders").LossRangesOf(0).Sentinel.End == 10
			})
			s.Target.MustTrim("orders", int64(c.trimmed))
			rewind(s, older)
			<-time.After(c.looks)
			s.Write("orders", 100, 107)
			s.Save()
			s.AwaitLosses(c.losses...)
			s.WantValues("orders", slices.Concat(brokertest.Numbers(c.trimmed, 10), c.saved))
		})
	}
}

// The source keeps the first salvaged record and replaces the second, so its end offset is unchanged. The promoted
// topic has deleted both, and must not get the first again.
func TestSave_RepeatsNothingThatItCannotFind(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.WantPromoted(fixture.Planned)
		s.Write("orders", 10, 11)
		older := s.Source.Brokers[0].CopyDisk()
		rewind(s, s.Source.Brokers[0].CopyDisk()) // so that the leader epoch is the same after both restarts
		s.Write("orders", 11, 12)
		s.Save()
		s.Target.MustTrim("orders", 12)
		rewind(s, older)
		s.Write("orders", 50, 51)
		if done := s.Save(); len(done) != 1 || done[0].Uncertain != 1 {
			t.Errorf("%+v", done)
		}
		s.WantValues("orders", []string{"50"})
		awaitTroubles(s, "warning uncompared")
	})
}

func TestSave_AnAcceptedRangeHidesNoOtherHistory(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 2)
		older := s.Source.Brokers[0].CopyDisk()
		s.Write("orders", 2, 4)
		s.Mirror("orders")
		s.WantPromoted(fixture.Planned)
		s.Write("orders", 4, 6)
		s.AwaitLosses("orders-0 late 4 to 5 open")
		acceptAll(s)
		rewind(s, older)
		s.Write("orders", 50, 55)
		s.Save()
		s.WantValues("orders", slices.Concat(brokertest.Numbers(0, 4), brokertest.Numbers(50, 55)))
	})
}

// The source compacted a deleted key away before the mirror was created, and later returns with an older disk that
// has the key. Salvage must not bring the key back.
func TestSave_RevivesNoKeyThatWasDeletedBeforeTheMove(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("prices", 1, quickCompaction...)
		put(s.Source, "prices", "gone", []byte("1"))
		older := s.Source.Brokers[0].CopyDisk()
		put(s.Source, "prices", "gone", nil)
		awaitCompacted(s.Source, "prices", "gone=")
		s.Mirror("prices")
		s.WantPromoted(fixture.Planned)
		rewind(s, older)
		for range 30 {
			put(s.Source, "prices", "tea", []byte("1"))
		}
		s.Save()
		if got := table(s, "prices"); !slices.Equal(got, []string{"other=1", "tea=1"}) {
			t.Errorf("the table is %q", got)
		}
	})
}
