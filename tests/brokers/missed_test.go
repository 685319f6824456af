package brokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/ops"
	"holdfast/internal/ops/lag"
	"holdfast/internal/protocol/kafka"
)

// gapRig is a cluster with the topic "orders", for tests in which records are deleted before a consumer group has
// read them.
type gapRig struct {
	*flock
	c     *kgo.Client
	admin *kadm.Client
}

// withGapRig runs `test` on a cluster whose brokers support feature levels up to `level`, or all levels if `level`
// is 0.
func withGapRig(t *testing.T, brokers int, level meta.FeatureLevel, test func(gapRig), settings ...string) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 5200, brokers, append(settings, "offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1",
			"log.retention.check.interval.ms", "1000")...)
		f.doors = true
		for _, b := range f.boxes {
			b.level = level
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, int16(brokers))
		f.coordinator(c, "billing")
		test(gapRig{f, c, kadm.NewClient(c)})
	})
}

func (s gapRig) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func ordersOffset(offset int64) kadm.Offsets {
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, offset, -1)
	return offsets
}

func (s gapRig) commitAt(group string, offset int64) {
	s.t.Helper()
	s.must(s.admin.CommitAllOffsets(s.t.Context(), group, ordersOffset(offset)))
}

func (s gapRig) alter(pairs ...string) {
	s.t.Helper()
	answers, err := s.admin.AlterTopicConfigs(s.t.Context(), set(pairs...), "orders")
	s.must(err)
	s.must(answers[0].Err)
}

func (s gapRig) trim(before int64) {
	s.t.Helper()
	answers, err := s.admin.DeleteRecords(s.t.Context(), ordersOffset(before))
	s.must(err)
	s.must(answers.Error())
}

func (s gapRig) source() lag.Source {
	return lag.Source{Conn: &ops.Conn{Client: s.c, Clock: s.world.Clock}, Timeout: 20 * time.Second}
}

// wantMissed checks the offset ranges that a group has missed, and returns the group's lag report.
func (s gapRig) wantMissed(group, want string) *lag.Group {
	s.t.Helper()
	list := s.source().Lags(s.t.Context(), []string{group})
	if unknown := s.source().FindMissed(s.t.Context(), list); len(unknown) > 0 || list[0].Err != nil && !list[0].IsNotFound() {
		s.t.Fatalf("group %s: %v, %v", group, list[0].Err, unknown)
	}
	var got []string
	for _, m := range list[0].Missed {
		for _, x := range m.Gaps {
			if got = append(got, x.Cause+" "+x.Text()); x.Skipped != nil {
				got = append(got, "skipped "+x.Skipped.Text())
			}
		}
	}
	if strings.Join(got, ", ") != want {
		s.t.Fatalf("group %s has missed %q, want %q", group, got, want)
	}
	return &list[0]
}

func (s gapRig) wantMetric(name string, want float64) {
	s.t.Helper()
	got := 0.0
	for _, b := range s.boxes {
		for _, m := range (&rig{t: s.t, world: s.world}).familiesAt(b.door())[name].GetMetric() {
			got += valueOf(m)
		}
	}
	if got != want {
		s.t.Errorf("%s is %v, want %v", name, got, want)
	}
}

func TestMissed_OutlivesTheNextCommitUntilItIsAccepted(t *testing.T) {
	withGapRig(t, 1, 0, func(s gapRig) {
		s.produce(s.c, "orders", 0, 0, 20)
		s.commitAt("billing", 5)
		s.commitAt("audit", 20)
		s.alter("retention.ms", "5000")
		<-time.After(10 * time.Second)
		s.alter("retention.ms", "-1")
		s.produce(s.c, "orders", 0, 20, 30)
		s.commitAt("billing", 30)
		s.wantMissed("audit", "")
		g := s.wantMissed("billing", "retention 5 to 19, skipped 20 to 29")
		s.wantMetric("holdfast_group_missed_unaccepted", 15)
		if said := s.boxes[0].check("missed records").Reason; said != "" {
			s.t.Errorf("of a group that is not named, health says %q", said)
		}
		s.must(s.source().Accept(s.t.Context(), g))
		s.wantMissed("billing", "")
		s.wantMetric("holdfast_group_missed_unaccepted", 0)
		s.wantMetric("holdfast_group_missed_offsets_total", 15)
	})
}

func TestMissed_MarkersAndAbortedRecordsAreNoGap(t *testing.T) {
	withGapRig(t, 1, 0, func(s gapRig) {
		p := s.client(kgo.TransactionalID("shop"), kgo.ManualFlushing())
		defer p.Close()
		for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} { // the markers get offsets 10 and 21
			s.must(p.BeginTransaction())
			for range 10 { // all ten records go in one batch
				p.Produce(s.t.Context(), &kgo.Record{Topic: "orders", Value: []byte("x")}, nil)
			}
			s.must(p.Flush(s.t.Context()))
			s.must(p.EndTransaction(s.t.Context(), end))
		}
		s.commitAt("billing", 10)
		s.commitAt("audit", 9)
		s.alter("retention.ms", "5000")
		<-time.After(10 * time.Second)
		if p := s.wantMissed("billing", "").Offsets[0]; p.Start != 22 {
			s.t.Errorf("the log starts at %d", p.Start)
		}
		s.wantMissed("audit", "retention 9 to 9")
	})
}

func TestMissed_ReachesTheNextCoordinatorAndSurvivesIt(t *testing.T) {
	withGapRig(t, 3, 0, func(s gapRig) {
		s.produce(s.c, "orders", 0, 0, 20)
		s.commitAt("billing", 5)
		s.trim(8)
		<-time.After(time.Second)
		s.wantMissed("billing", "trim 5 to 7")
		s.awaitISR(s.c, kafka.OffsetsTopic, 0, 3)
		s.coordinator(s.c, "billing").powerCut(1)
		s.leader(s.c, "orders", 0)
		s.trim(12)
		<-time.After(30 * time.Second)
		s.wantMissed("billing", "trim 5 to 11")
	})
}

func TestMissed_OffsetsThatExpireBeforeRecords(t *testing.T) {
	withGapRig(t, 1, 0, func(s gapRig) {
		s.produce(s.c, "orders", 0, 0, 20)
		s.commitAt("billing", 5)
		s.commitAt("audit", 20)
		<-time.After(80 * time.Second)
		if names, err := s.source().WithMissed(s.t.Context()); err != nil || !slices.Equal(names, []string{"billing"}) {
			s.t.Errorf("groups with gaps: %q, %v", names, err)
		}
		if g := s.wantMissed("billing", "offsets-expired 5 to 19"); g.IsNotFound() || !strings.Contains(fmt.Sprint(g.Missed), "--to 5") {
			s.t.Errorf("the group is %+v", g)
		}
		deleted, err := s.admin.DeleteGroup(s.t.Context(), "billing")
		s.must(err)
		s.must(deleted.Err)
		s.wantMissed("billing", "")
	}, "offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "5000")
}

func TestMissed_HealthWarnsOfANamedGroup(t *testing.T) {
	withGapRig(t, 1, 0, func(s gapRig) {
		s.produce(s.c, "orders", 0, 0, 20)
		s.commitAt("billing", 5)
		s.alter("retention.groups", "billing", "retention.ms", "1000", "retention.groups.max.ms", "10000")
		<-time.After(5 * time.Second)
		s.wantMissed("billing", "")
		dirs, err := s.admin.DescribeBrokerLogDirs(s.t.Context(), 1, kadm.TopicsSet{"orders": {0: {}}})
		s.must(err)
		s.wantMetric("holdfast_unread_kept_bytes", float64(dirs.Size()))
		<-time.After(10 * time.Second)
		s.wantMissed("billing", "retention 5 to 19")
		if c := s.boxes[0].check("missed records"); !c.OK || !strings.Contains(c.Reason, "has missed 15 offset(s) of topic orders") {
			s.t.Errorf("health says %+v", c)
		}
	})
}

func TestMissed_NothingIsWrittenBelowItsLevel(t *testing.T) {
	withGapRig(t, 1, meta.LevelUnread-1, func(s gapRig) {
		s.produce(s.c, "orders", 0, 0, 20)
		s.commitAt("billing", 5)
		s.trim(8)
		<-time.After(5 * time.Second)
		ends, err := s.admin.ListEndOffsets(s.t.Context(), kafka.OffsetsTopic)
		s.must(err)
		if g, end := s.wantMissed("billing", ""), ends[kafka.OffsetsTopic][0].Offset; g.Unread != 3 || end != 1 {
			s.t.Errorf("%d offsets have expired unread, and %s has %d records", g.Unread, kafka.OffsetsTopic, end)
		}
	})
}

func TestMissed_SurvivesCompactionAndARestart(t *testing.T) {
	withGapRig(t, 1, 0, func(s gapRig) {
		_, err := s.admin.AlterTopicConfigs(s.t.Context(), set("segment.bytes", "1024"), kafka.OffsetsTopic)
		s.must(err)
		s.produce(s.c, "orders", 0, 0, 20)
		s.commitAt("billing", 5)
		s.trim(8)
		<-time.After(time.Second)
		const commits = 50
		for range commits {
			s.commitAt("billing", 20)
		}
		<-time.After(2 * time.Minute)
		if first := s.readAll(kafka.OffsetsTopic, 0, 1)[0]; first.Offset == 0 {
			s.t.Error("nothing was compacted")
		}
		s.boxes[0].powerCut(1)
		s.startAll()
		s.wantMissed("billing", "trim 5 to 7, skipped 8 to 19")
	})
}

func TestMissed_ATopicThatTheGroupHasLeftLeavesOneGap(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"classic":                   {kgo.ConsumeTopics("invoices")},
		"of the consumer protocol":  {kgo.ConsumeTopics("invoices"), kgo.ServerSideBalancer()},
		"subscribed with a pattern": {kgo.ConsumeTopics("inv.*"), kgo.ConsumeRegex(), kgo.ServerSideBalancer()},
	} {
		t.Run(name, func(t *testing.T) {
			withGapRig(t, 1, 0, func(s gapRig) {
				s.createTopic(s.c, "invoices", 1, 1)
				s.produce(s.c, "orders", 0, 0, 20)
				commits := ordersOffset(5)
				commits.AddOffset("invoices", 0, 0, -1)
				s.must(s.admin.CommitAllOffsets(s.t.Context(), "billing", commits))
				member := s.client(append(opts, kgo.ConsumerGroup("billing"))...)
				defer member.Close()
				<-time.After(55 * time.Second)
				s.wantMissed("billing", "")
				<-time.After(20 * time.Second)
				s.must(s.source().Accept(s.t.Context(), s.wantMissed("billing", "offsets-expired 5 to 19")))
				s.trim(20)
				<-time.After(5 * time.Second)
				s.wantMetric("holdfast_group_missed_unaccepted", 0)
				left, err := s.admin.FetchOffsets(s.t.Context(), "billing")
				if _, kept := left.Lookup("invoices", 0); err != nil || !kept || len(left) != 1 {
					s.t.Errorf("the group has the offsets %v (%v)", left, err)
				}
			}, "offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "2000")
		})
	}
}

// Gaps that exceed the limit on metric series must still be counted. Otherwise an alert that excludes throwaway
// groups by name would miss the other groups.
func TestMissed_GapsThatTheMetricsHaveNoRoomForAreCounted(t *testing.T) {
	withGapRig(t, 1, 0, func(s gapRig) {
		s.produce(s.c, "orders", 0, 0, 10)
		for i := range 1000 {
			s.commitAt(fmt.Sprint("console-consumer-", i), 0)
		}
		s.commitAt("billing", 9)
		s.wantMetric("holdfast_group_missed_unlisted", 0)
		s.trim(10)
		<-time.After(5 * time.Second)
		s.wantMetric("holdfast_group_missed_unaccepted", 10_000)
		s.wantMetric("holdfast_group_missed_unlisted", 1)
	})
}
