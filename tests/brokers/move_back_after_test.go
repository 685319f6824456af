package brokers_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// startRewound fails back five records to the source, and then restores the source from a disk copy taken before
// the failback.
func startRewound(t *testing.T) sites {
	s := startPromoted(t, 1)
	older := s.there.boxes[0].copyDisk()
	s.here.writeKeyed("orders", 10, 15, 15)
	s.here.seek("billing", "orders", 12)
	s.wantFailback(s.failbackOf("orders"))
	s.wantLostThere(false)
	s.rewind(older)
	return s
}

func (s sites) wantLostThere(want bool) {
	s.t.Helper()
	<-time.After(90 * time.Second)
	troubles := mirrorstatus.Summarize(s.status()).Problems
	if got := slices.ContainsFunc(troubles, func(x mirrorstatus.Problem) bool { return x.Cause == "lost-at-source" }); got != want {
		s.t.Errorf("want a loss at the source: %t; the troubles are %v", want, troubles)
	}
}

func TestMoveBack_ReturnsAgainWhatTheSourceHasLost(t *testing.T) {
	for _, isNoticed := range []bool{true, false} {
		bubble(t, func(t *testing.T) {
			s := startRewound(t)
			if isNoticed {
				s.wantLostThere(true)
				if _, err := kadm.NewClient(s.here.admin).DeleteTopic(t.Context(), "orders"); err == nil {
					t.Fatal("the only copy was deleted")
				}
			}
			s.wantFailback(s.failbackOf("orders"))
			s.wantSameRecords("orders", 15)
			if got := s.there.position("billing", "orders"); got != 12 {
				t.Errorf("the group is at %d", got)
			}
			s.write("orders", 15, 18)
			s.wantLostThere(false)
			if again := s.wantFailback(s.failbackOf("orders")); again.IsDue() {
				t.Errorf("a third run has done something: %+v", again)
			}
		})
	}
}

// The restored source hands out the failback's producer id again, and that producer starts at the same offset. All
// its records must be salvaged.
func TestMoveBack_SavesAllThatARewoundSourceHasTaken(t *testing.T) {
	for _, isNoticed := range []bool{true, false} {
		bubble(t, func(t *testing.T) {
			s := startRewound(t)
			s.writeAs(s.mirrorOf("orders").Failback.Producer, "orders", numbers(100, 108))
			s.wantKept(s.failbackOf("orders"), failback.Written, "orders-0")
			if isNoticed {
				s.wantLostThere(true)
			}
			s.abortFailback(s.failbackOf("orders"), true)
			s.save()
			if got := s.pairs("orders"); len(got) != 23 || got[15] != "=100" {
				t.Errorf("want all 8 records of the source at the end: %q", got)
			}
			s.wantLostThere(false)
		})
	}
}

func TestMoveBack_NoticesOtherLossesOfTheSource(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 5)
		older := s.there.boxes[0].copyDisk()
		s.write("orders", 5, 10)
		s.mirror("orders")
		s.promoteOnly("orders")
		s.wantFailback(s.failbackOf("orders")) // a failback with no records to copy
		whole := s.there.boxes[0].copyDisk()
		s.rewind(older)
		s.write("orders", 100, 105)
		s.wantKept(s.failbackOf("orders"), failback.Diverged, "orders-0")
		s.wantLostThere(true)

		s.rewind(whole)
		s.wantLostThere(false)
		s.there.mustTrim("orders", 10)
		s.wantLostThere(false)
		s.recreate("orders")
		s.wantKept(s.failbackOf("orders"), mirrorsource.Recreated, "orders")
		s.wantLostThere(true)
	})
}

func TestMoveBack_ReturnedRecordsAreOlderThanLateOnes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPrices(t, "cleanup.policy", "compact")
		for _, key := range []string{"a", "b", "c"} {
			s.here.put("prices", key, []byte("1"))
		}
		s.wantFailback(s.failbackOf("prices"))
		s.there.put("prices", "a", []byte("2"))
		s.there.put("prices", "b", nil)
		s.there.put("prices", "c", []byte("2"))
		s.abortFailback(s.failbackOf("prices"), true)
		s.here.put("prices", "c", []byte("3"))
		s.save()
		if got := s.table("prices"); !slices.Equal(got[:2], []string{"a=2", "c=3"}) {
			t.Errorf("the table is %q", got)
		}
	})
}

// The groups fail back with their output topic, and consume at the source before their input topic fails back. That
// progress must be kept unless the group is reset afterwards.
func TestMoveBack_KeepsAGroupThatHasGoneOnAtTheSource(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		groups := []string{"went-on", "set-back-later", "set-back-before"}
		for _, topic := range []string{"in", "out"} {
			s.topic(topic, 1)
			s.write(topic, 0, 10)
		}
		for _, g := range groups {
			s.there.seek(g, "in", 3)
		}
		s.mirror("in", "out")
		s.promoteOnly("in|out")
		s.here.seek("went-on", "in", 5)
		s.here.seek("set-back-before", "in", 1)
		w := s.failbackOf("out")
		w.Groups = groups
		s.wantFailback(w)
		if got := s.there.position("set-back-before", "in"); got != 1 {
			t.Errorf("a group that was set back to 1 here begins at %d there", got)
		}
		for _, g := range groups {
			s.there.seek(g, "in", 10)
		}
		s.wantFailback(w)
		s.here.seek("set-back-later", "in", 2)
		plan := s.wantFailback(s.failbackOf("in"))
		for g, want := range map[string]int64{"went-on": 10, "set-back-later": 2, "set-back-before": 10} {
			if got := s.there.position(g, "in"); got != want {
				t.Errorf("group %s is at %d, want %d", g, got, want)
			}
		}
		if !slices.ContainsFunc(plan.Groups, func(m failback.GroupReset) bool { return m.Group == "went-on" && len(m.Further) == 1 }) {
			t.Errorf("the plan does not say so: %+v", plan.Groups)
		}
	})
}

func TestMoveBack_NamesAGroupWhoseInputWasMadeAnew(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		for _, topic := range []string{"in", "out"} {
			s.topic(topic, 1)
			s.write(topic, 0, 10)
		}
		s.mirror("in", "out")
		s.promoteOnly("out")
		s.here.seek("app", "in", 8)
		s.recreate("in")
		w := s.failbackOf("out")
		w.Groups = []string{"app"}
		s.wantKept(w, failback.GroupUnfit, "group app")
		if plan := s.wantFailback(s.failbackOf("out")); len(plan.Groups) != 1 || s.there.position("app", "in") >= 0 {
			t.Errorf("the group is not named, or has got an offset: %+v", plan.Groups)
		}
	})
}

// writeAs writes a batch with sequence 0 at the source, using the given producer id.
func (s sites) writeAs(id kafka.ProducerID, topic string, values []string) {
	s.t.Helper()
	s.there.within(time.Minute, "the source takes the batch", func() bool { return s.tryWriteAs(id, topic, values) == 0 })
}

// tryWriteAs sends the same batch as writeAs, and returns the source's error code.
func (s sites) tryWriteAs(id kafka.ProducerID, topic string, values []string) (code int16) {
	s.t.Helper()
	b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: id}})
	for _, value := range values {
		b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte(value))
	}
	batch, err := b.Build(nil)
	q := &kmsg.ProduceRequest{Topics: []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: s.mirrorOf(topic).SourceID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
	c := s.there.client()
	defer c.Close()
	s.there.within(time.Minute, "the source answers", func() bool {
		answer, unsent := q.RequestWith(s.t.Context(), c)
		if unsent == nil {
			code = answer.Topics[0].Partitions[0].ErrorCode
		}
		return err == nil && unsent == nil
	})
	return code
}
