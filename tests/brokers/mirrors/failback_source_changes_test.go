package mirrors_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// startRewound fails back five records to the source, and then restores the source from a disk copy taken before
// the failback.
func startRewound(t *testing.T) fixture.Sites {
	s := startPromoted(t, 1)
	older := s.Source.Brokers[0].CopyDisk()
	writeKeyed(s.Target, "orders", 10, 15, 15)
	s.Target.SeekGroup("billing", "orders", 12)
	s.WantFailback(s.FailbackOf("orders"))
	wantLostThere(s, false)
	rewind(s, older)
	return s
}

func wantLostThere(s fixture.Sites, want bool) {
	s.T.Helper()
	<-time.After(90 * time.Second)
	troubles := mirrorstatus.Summarize(s.Status()).Problems
	if got := slices.ContainsFunc(troubles, func(x finding.Finding) bool { return x.Cause == "lost-at-source" }); got != want {
		s.T.Errorf("want a loss at the source: %t; the troubles are %v", want, troubles)
	}
}

func TestMoveBack_ReturnsAgainWhatTheSourceHasLost(t *testing.T) {
	for _, isNoticed := range []bool{true, false} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := startRewound(t)
			if isNoticed {
				wantLostThere(s, true)
				if _, err := kadm.NewClient(s.Target.Admin).DeleteTopic(t.Context(), "orders"); err == nil {
					t.Fatal("the only copy was deleted")
				}
			}
			s.WantFailback(s.FailbackOf("orders"))
			wantSameRecords(s, "orders", 15)
			if got := s.Source.Position("billing", "orders"); got != 12 {
				t.Errorf("the group is at %d", got)
			}
			s.Write("orders", 15, 18)
			wantLostThere(s, false)
			if again := s.WantFailback(s.FailbackOf("orders")); again.IsDue() {
				t.Errorf("a third run has done something: %+v", again)
			}
		})
	}
}

// The restored source hands out the failback's producer id again, and that producer starts at the same offset. All
// its records must be salvaged.
func TestMoveBack_SavesAllThatARewoundSourceHasTaken(t *testing.T) {
	for _, isNoticed := range []bool{true, false} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := startRewound(t)
			writeAs(s, s.MirrorOf("orders").Failback.Producer, "orders", brokertest.Numbers(100, 108))
			wantKept(s, s.FailbackOf("orders"), failback.Written, "orders-0")
			if isNoticed {
				wantLostThere(s, true)
			}
			abortFailback(s, s.FailbackOf("orders"), true)
			s.Save()
			if got := s.Pairs("orders"); len(got) != 23 || got[15] != "=100" {
				t.Errorf("want all 8 records of the source at the end: %q", got)
			}
			wantLostThere(s, false)
		})
	}
}

func TestMoveBack_NoticesOtherLossesOfTheSource(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 5)
		older := s.Source.Brokers[0].CopyDisk()
		s.Write("orders", 5, 10)
		s.Mirror("orders")
		s.PromoteOnly("orders")
		s.WantFailback(s.FailbackOf("orders")) // a failback with no records to copy
		whole := s.Source.Brokers[0].CopyDisk()
		rewind(s, older)
		s.Write("orders", 100, 105)
		wantKept(s, s.FailbackOf("orders"), failback.Diverged, "orders-0")
		wantLostThere(s, true)

		rewind(s, whole)
		wantLostThere(s, false)
		s.Source.MustTrim("orders", 10)
		wantLostThere(s, false)
		recreate(s, "orders")
		wantKept(s, s.FailbackOf("orders"), mirrorsource.Recreated, "orders")
		wantLostThere(s, true)
	})
}

func TestMoveBack_ReturnedRecordsAreOlderThanLateOnes(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPrices(t, "cleanup.policy", "compact")
		for _, key := range []string{"a", "b", "c"} {
			put(s.Target, "prices", key, []byte("1"))
		}
		s.WantFailback(s.FailbackOf("prices"))
		put(s.Source, "prices", "a", []byte("2"))
		put(s.Source, "prices", "b", nil)
		put(s.Source, "prices", "c", []byte("2"))
		abortFailback(s, s.FailbackOf("prices"), true)
		put(s.Target, "prices", "c", []byte("3"))
		s.Save()
		if got := table(s, "prices"); !slices.Equal(got[:2], []string{"a=2", "c=3"}) {
			t.Errorf("the table is %q", got)
		}
	})
}

// The groups fail back with their output topic, and consume at the source before their input topic fails back. That
// progress must be kept unless the group is reset afterwards.
func TestMoveBack_KeepsAGroupThatHasGoneOnAtTheSource(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		groups := []string{"went-on", "set-back-later", "set-back-before"}
		for _, topic := range []string{"in", "out"} {
			s.Topic(topic, 1)
			s.Write(topic, 0, 10)
		}
		for _, g := range groups {
			s.Source.SeekGroup(g, "in", 3)
		}
		s.Mirror("in", "out")
		s.PromoteOnly("in|out")
		s.Target.SeekGroup("went-on", "in", 5)
		s.Target.SeekGroup("set-back-before", "in", 1)
		w := s.FailbackOf("out")
		w.Groups = groups
		s.WantFailback(w)
		if got := s.Source.Position("set-back-before", "in"); got != 1 {
			t.Errorf("a group that was set back to 1 here begins at %d there", got)
		}
		for _, g := range groups {
			s.Source.SeekGroup(g, "in", 10)
		}
		s.WantFailback(w)
		s.Target.SeekGroup("set-back-later", "in", 2)
		plan := s.WantFailback(s.FailbackOf("in"))
		for g, want := range map[string]int64{"went-on": 10, "set-back-later": 2, "set-back-before": 10} {
			if got := s.Source.Position(g, "in"); got != want {
				t.Errorf("group %s is at %d, want %d", g, got, want)
			}
		}
		if !slices.ContainsFunc(plan.Groups, func(m failback.GroupReset) bool { return m.Group == "went-on" && len(m.Further) == 1 }) {
			t.Errorf("the plan does not say so: %+v", plan.Groups)
		}
	})
}

func TestMoveBack_NamesAGroupWhoseInputWasMadeAnew(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		for _, topic := range []string{"in", "out"} {
			s.Topic(topic, 1)
			s.Write(topic, 0, 10)
		}
		s.Mirror("in", "out")
		s.PromoteOnly("out")
		s.Target.SeekGroup("app", "in", 8)
		recreate(s, "in")
		w := s.FailbackOf("out")
		w.Groups = []string{"app"}
		wantKept(s, w, failback.GroupUnfit, "group app")
		if plan := s.WantFailback(s.FailbackOf("out")); len(plan.Groups) != 1 || s.Source.Position("app", "in") >= 0 {
			t.Errorf("the group is not named, or has got an offset: %+v", plan.Groups)
		}
	})
}

// writeAs writes a batch with sequence 0 at the source, using the given producer id.
func writeAs(s fixture.Sites, id kafka.ProducerID, topic string, values []string) {
	s.T.Helper()
	polling.Within(time.Minute).Until(s.T, "the source takes the batch", func() bool { return tryWriteAs(s, id, topic, values) == 0 })
}

// tryWriteAs sends the same batch as writeAs, and returns the source's error code.
func tryWriteAs(s fixture.Sites, id kafka.ProducerID, topic string, values []string) (code int16) {
	s.T.Helper()
	b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: id}})
	for _, value := range values {
		b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte(value))
	}
	batch, err := b.Build(nil)
	q := &kmsg.ProduceRequest{Topics: []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: s.MirrorOf(topic).SourceID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
	c := s.Source.Client()
	defer c.Close()
	polling.Within(time.Minute).Until(s.T, "the source answers", func() bool {
		answer, unsent := q.RequestWith(s.T.Context(), c)
		if unsent == nil {
			code = answer.Topics[0].Partitions[0].ErrorCode
		}
		return err == nil && unsent == nil
	})
	return code
}
