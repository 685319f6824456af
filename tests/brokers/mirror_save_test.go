package brokers_test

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
)

func (s sites) trySave(ctx context.Context) ([]cutover.Salvage, error) {
	plan, err := s.link().PlanSalvage(ctx, cutover.TopicSelector{})
	if err != nil {
		return nil, err
	}
	return plan, s.link().Save(ctx, plan)
}

func (s sites) save() []cutover.Salvage {
	s.t.Helper()
	done, err := s.trySave(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return done
}

// pairs returns the committed records on the mirroring cluster, as KEY=VALUE.
func (s sites) pairs(topic string) (list []string) {
	for _, r := range s.here.records(topic) {
		list = append(list, strings.Fields(r)[1])
	}
	return list
}

func (s sites) wantValues(topic string, want []string) {
	s.t.Helper()
	if got := s.pairs(topic); strings.Join(got, "") != "="+strings.Join(want, "=") {
		s.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// table returns the newest KEY=VALUE of each key that is not deleted.
func (s sites) table(topic string) []string {
	newest := map[string]string{}
	for _, pair := range s.pairs(topic) {
		key, value, _ := strings.Cut(pair, "=")
		if newest[key] = pair; value == "" {
			delete(newest, key)
		}
	}
	return slices.Sorted(maps.Values(newest))
}

func TestSave_TakesCommittedRecordsOnceAndInOrder(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 3)
		s.wantPromoted(planned)
		s.write("orders", 10, 12)
		p := s.there.producer("shop")
		p.open("aborted", "orders")
		p.mustEnd(kgo.TryAbort)
		s.write("orders", 12, 14)
		s.here.produce(s.here.admin, "orders", 0, 50, 51)
		if done := s.save(); len(done) != 1 || done[0].Saved != 4 || done[0].Error != nil {
			t.Errorf("%+v", done)
		}
		s.awaitTroubles()
		s.write("orders", 14, 15)
		s.save()
		s.save()
		s.wantValues("orders", slices.Concat(numbers(0, 10), []string{"50"}, numbers(10, 15)))
		s.awaitLosses("orders-0 late 10 to 16 saved")
		if last := s.here.records("orders")[15]; !strings.Contains(last, fmt.Sprint([]byte("orders-0@16"))) {
			t.Errorf("the last record is %s", last)
		}
	})
}

func TestSave_NamesWhatTheSourceHasDeleted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.wantPromoted(planned)
		s.write("orders", 10, 20)
		s.there.mustTrim("orders", 16)
		if done := s.save(); done[0].Saved != 4 || done[0].Gone != 6 {
			t.Errorf("%+v", done)
		}
		s.awaitLosses("orders-0 late 10 to 15 open", "orders-0 late 16 to 19 saved")
	})
}

// After a promotion, the old source loses records that were already salvaged, and reuses their offsets. The new
// records must be salvaged too.
func TestSave_TakesOffsetsThatAreUsedAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.wantPromoted(planned)
		b := s.there.boxes[0]
		older := b.copyDisk()
		s.write("orders", 10, 15)
		s.save()
		b.kill(1)
		b.restore(older)
		s.there.startAll()
		s.awaitLosses("orders-0 late 10 to 14 rewound")
		s.write("orders", 15, 18)
		s.save()
		s.wantValues("orders", numbers(0, 18))
	})
}

// The broker crashes at each step between appending salvaged records and storing the metadata entry that records
// the salvage. No record may be lost or duplicated.
func TestSave_GoesOnAfterACrash(t *testing.T) {
	resumed := 0
	for step := range 16 {
		bubble(t, func(t *testing.T) {
			s := startOrders(t, 1)
			s.wantPromoted(planned)
			s.write("orders", 10, 15)
			plan, err := s.link().PlanSalvage(t.Context(), cutover.TopicSelector{})
			if err != nil {
				t.Fatal(err)
			}
			b := s.here.boxes[0]
			b.slowDisk(4 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(step)*3*time.Millisecond)
			defer cancel()
			_ = s.link().Save(ctx, plan) // the timeout interrupts the call
			b.kill(uint64(step))
			s.here.startAll()
			for _, x := range s.save() {
				resumed += x.Present
			}
			s.wantValues("orders", numbers(0, 15))
		})
	}
	if resumed == 0 {
		t.Error("no crash fell between the append and its entry")
	}
}

func startPrices(t *testing.T, settings ...string) sites {
	s := startSites(t, 1, 1)
	s.topic("prices", 1, settings...)
	s.there.put("prices", "rye", []byte("1"))
	s.mirror("prices")
	s.wantPromoted(planned)
	return s
}

func TestSave_TouchesNoKeyThatWasWrittenHere(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPrices(t, "cleanup.policy", "compact")
		for _, key := range []string{"tea", "ann", "oat", "aborted", "open"} {
			s.there.put("prices", key, []byte("late"))
		}
		s.there.put("prices", "rye", nil)
		s.here.put("prices", "tea", []byte("new"))
		s.here.put("prices", "ann", nil)
		write := func(key string) *txnProducer {
			p := s.here.producer(key)
			if err := p.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			r := &kgo.Record{Topic: "prices", Key: []byte(key), Value: []byte("new")}
			if err := p.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
			return p
		}
		write("aborted").mustEnd(kgo.TryAbort)
		open := write("open")
		time.AfterFunc(25*time.Second, func() { open.mustEnd(kgo.TryCommit) })
		if done := s.save(); !slices.Equal(done[0].Superseded, []kafka.Offset{1, 2, 5}) || done[0].Saved != 3 {
			t.Errorf("%+v", done)
		}
		s.there.put("prices", "oat", []byte("later")) // a salvaged record must not supersede a later record from the source
		s.save()
		if got, want := s.table("prices"), []string{"aborted=late", "oat=later", "open=new", "tea=new"}; !slices.Equal(got, want) {
			t.Errorf("the table is %q, want %q", got, want)
		}
	})
}

func TestSave_RefusesOnceATombstoneMayBeGone(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPrices(t, quickCompaction...)
		s.there.put("prices", "ann", []byte("late"))
		s.here.put("prices", "ann", nil)
		s.here.awaitCompacted("prices", "ann=")
		if done := s.save(); done[0].Error == nil || done[0].Error.Cause != mirrorcall.KeysUnknown {
			t.Errorf("%+v", done)
		}
		if got := s.table("prices"); slices.Contains(got, "ann=late") {
			t.Errorf("the table is %q", got)
		}
		s.awaitLosses("prices-0 late 1 to 1 open")
	})
}

func (s sites) recreate(topic string, settings ...string) {
	s.t.Helper()
	if _, err := kadm.NewClient(s.there.admin).DeleteTopic(s.t.Context(), topic); err != nil {
		s.t.Fatal(err)
	}
	s.topic(topic, 1, settings...)
	s.there.admin.PurgeTopicsFromClient(topic)
}

func TestSave_EachTopicThatIsMadeAnewHasItsOwnOffsets(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPrices(t, "cleanup.policy", "compact")
		s.there.put("prices", "lost", []byte("1"))
		s.awaitLosses("prices-0 late 1 to 1 open")
		s.recreate("prices")
		s.there.put("prices", "oat", []byte("1"))
		s.there.put("prices", "tea", []byte("1"))
		s.save()
		s.recreate("prices")
		for _, key := range []string{"tea", "oat", "rye"} {
			s.there.put("prices", key, []byte("2"))
		}
		s.save()
		if got, want := s.table("prices"), []string{"oat=2", "rye=2", "tea=2"}; !slices.Equal(got, want) {
			t.Errorf("the table is %q, want %q", got, want)
		}
		s.awaitLosses("prices-0 recreated 0 to 2 saved", "prices-0 recreated 0 to 1 rewound", "prices-0 deleted 1 to 1 open")
	})
}

// The source loses the last salvaged record, and accepts other records before the link checks it again.
func TestSave_NoticesARewindBetweenTwoLooks(t *testing.T) {
	for _, policy := range []string{"delete", "compact"} {
		bubble(t, func(t *testing.T) {
			s := startPrices(t, "cleanup.policy", policy)
			s.there.put("prices", "a", []byte("1"))
			s.there.put("prices", "a", []byte("2"))
			older := s.there.boxes[0].copyDisk()
			s.there.put("prices", "b", []byte("1"))
			s.save()
			s.rewind(older)
			s.there.put("prices", "c", []byte("1"))
			s.there.put("prices", "d", []byte("1"))
			s.save()
			if got, want := s.pairs("prices"), strings.Fields("rye=1 a=1 a=2 b=1 c=1 d=1"); !slices.Equal(got, want) {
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
		{7, 0, []string{"orders-0 late 7 to 11 saved", "orders-0 uncertain 0 to 6 open"}, numbers(102, 107)},
		{10, 30 * time.Second, []string{"orders-0 late 5 to 11 saved", "orders-0 late 5 to 9 rewound", "orders-0 uncertain 0 to 4 open"},
			numbers(100, 107)},
	} {
		bubble(t, func(t *testing.T) {
			s := startSites(t, 1, 1)
			s.topic("orders", 1)
			s.write("orders", 0, 5)
			older := s.there.boxes[0].copyDisk()
			s.write("orders", 5, 10)
			s.mirror("orders")
			s.wantPromoted(planned)
			// If the trim came before the first comparison, all ten offsets would rightly be uncertain.
			archiveRig{txnFlock: s.here}.eventually("the first comparison has ended", func() bool {
				return s.here.boxes[0].node.PeekMetadata().TopicByName("orders").LossRangesOf(0).Sentinel.End == 10
			})
			s.here.mustTrim("orders", int64(c.trimmed))
			s.rewind(older)
			<-time.After(c.looks)
			s.write("orders", 100, 107)
			s.save()
			s.awaitLosses(c.losses...)
			s.wantValues("orders", slices.Concat(numbers(c.trimmed, 10), c.saved))
		})
	}
}

// The source keeps the first salvaged record and replaces the second, so its end offset is unchanged. The promoted
// topic has deleted both, and must not get the first again.
func TestSave_RepeatsNothingThatItCannotFind(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.wantPromoted(planned)
		s.write("orders", 10, 11)
		older := s.there.boxes[0].copyDisk()
		s.rewind(s.there.boxes[0].copyDisk()) // so that the leader epoch is the same after both restarts
		s.write("orders", 11, 12)
		s.save()
		s.here.mustTrim("orders", 12)
		s.rewind(older)
		s.write("orders", 50, 51)
		if done := s.save(); len(done) != 1 || done[0].Uncertain != 1 {
			t.Errorf("%+v", done)
		}
		s.wantValues("orders", []string{"50"})
		s.awaitTroubles("warning uncompared")
	})
}

func TestSave_AnAcceptedRangeHidesNoOtherHistory(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 2)
		older := s.there.boxes[0].copyDisk()
		s.write("orders", 2, 4)
		s.mirror("orders")
		s.wantPromoted(planned)
		s.write("orders", 4, 6)
		s.awaitLosses("orders-0 late 4 to 5 open")
		s.acceptAll()
		s.rewind(older)
		s.write("orders", 50, 55)
		s.save()
		s.wantValues("orders", slices.Concat(numbers(0, 4), numbers(50, 55)))
	})
}

// The source compacted a deleted key away before the mirror was created, and later returns with an older disk that
// has the key. Salvage must not bring the key back.
func TestSave_RevivesNoKeyThatWasDeletedBeforeTheMove(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("prices", 1, quickCompaction...)
		s.there.put("prices", "gone", []byte("1"))
		older := s.there.boxes[0].copyDisk()
		s.there.put("prices", "gone", nil)
		s.there.awaitCompacted("prices", "gone=")
		s.mirror("prices")
		s.wantPromoted(planned)
		s.rewind(older)
		for range 30 {
			s.there.put("prices", "tea", []byte("1"))
		}
		s.save()
		if got := s.table("prices"); !slices.Equal(got, []string{"other=1", "tea=1"}) {
			t.Errorf("the table is %q", got)
		}
	})
}
