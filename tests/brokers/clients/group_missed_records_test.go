package clients_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// withGapRig runs `test` on a cluster with the topic "orders" and a coordinator for the group "billing".
func withGapRig(t *testing.T, brokers int, test func(fixture.GapCluster), settings ...string) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: brokers, Seed: 5200, AdminListeners: true,
			Settings: append(settings, "offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1",
				"log.retention.check.interval.ms", "1000")})
		f.StartAll()
		c := f.Client()
		f.CreateTopic(c, "orders", 1, int16(brokers))
		f.Coordinator(c, "billing")
		test(fixture.GapClusterOf(f, c))
	})
}

func commitAt(s fixture.GapCluster, group string, offset int64) {
	s.T.Helper()
	s.Must(s.Kadm.CommitAllOffsets(s.T.Context(), group, brokertest.OrdersOffset(offset)))
}

func alter(s fixture.GapCluster, pairs ...string) {
	s.T.Helper()
	answers, err := s.Kadm.AlterTopicConfigs(s.T.Context(), brokertest.SetConfigs(pairs...), "orders")
	s.Must(err)
	s.Must(answers[0].Err)
}

func trimOrders(s fixture.GapCluster, before int64) {
	s.T.Helper()
	answers, err := s.Kadm.DeleteRecords(s.T.Context(), brokertest.OrdersOffset(before))
	s.Must(err)
	s.Must(answers.Error())
}

func wantMetric(s fixture.GapCluster, name string, want float64) {
	s.T.Helper()
	got := 0.0
	for _, b := range s.Brokers {
		for _, m := range b.MetricFamilies()[name].GetMetric() {
			got += brokertest.ValueOf(m)
		}
	}
	if got != want {
		s.T.Errorf("%s is %v, want %v", name, got, want)
	}
}

func TestMissed_OutlivesTheNextCommitUntilItIsAccepted(t *testing.T) {
	withGapRig(t, 1, func(s fixture.GapCluster) {
		s.Produce(s.Admin, "orders", 0, 0, 20)
		commitAt(s, "billing", 5)
		commitAt(s, "audit", 20)
		alter(s, "retention.ms", "5000")
		<-time.After(10 * time.Second)
		alter(s, "retention.ms", "-1")
		s.Produce(s.Admin, "orders", 0, 20, 30)
		commitAt(s, "billing", 30)
		s.WantMissed("audit", "")
		g := s.WantMissed("billing", "retention 5 to 19, skipped 20 to 29")
		wantMetric(s, "holdfast_group_missed_unaccepted", 15)
		if said := s.Brokers[0].Check("missed records").Reason; !strings.Contains(said, `group "billing" has missed 15`) {
			s.T.Errorf("of a group that has committed since, health says %q", said)
		}
		s.Must(s.LagSource().Accept(s.T.Context(), g))
		s.WantMissed("billing", "")
		wantMetric(s, "holdfast_group_missed_unaccepted", 0)
		wantMetric(s, "holdfast_group_missed_offsets_total", 15)
	})
}

func TestMissed_MarkersAndAbortedRecordsAreNoGap(t *testing.T) {
	withGapRig(t, 1, func(s fixture.GapCluster) {
		p := s.Client(kgo.TransactionalID("shop"), kgo.ManualFlushing())
		defer p.Close()
		for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} { // the markers get offsets 10 and 21
			s.Must(p.BeginTransaction())
			for range 10 { // all ten records go in one batch
				p.Produce(s.T.Context(), &kgo.Record{Topic: "orders", Value: []byte("x")}, nil)
			}
			s.Must(p.Flush(s.T.Context()))
			s.Must(p.EndTransaction(s.T.Context(), end))
		}
		commitAt(s, "billing", 10)
		commitAt(s, "audit", 9)
		alter(s, "retention.ms", "5000")
		<-time.After(10 * time.Second)
		if p := s.WantMissed("billing", "").Offsets[0]; p.Start != 22 {
			s.T.Errorf("the log starts at %d", p.Start)
		}
		s.WantMissed("audit", "retention 9 to 9")
	})
}

func TestMissed_ReachesTheNextCoordinatorAndSurvivesIt(t *testing.T) {
	withGapRig(t, 3, func(s fixture.GapCluster) {
		s.Produce(s.Admin, "orders", 0, 0, 20)
		commitAt(s, "billing", 5)
		trimOrders(s, 8)
		<-time.After(time.Second)
		s.WantMissed("billing", "trim 5 to 7")
		s.AwaitISR(s.Admin, kafka.OffsetsTopic, 0, 3)
		s.Coordinator(s.Admin, "billing").PowerCut(1)
		s.Leader(s.Admin, "orders", 0)
		trimOrders(s, 12)
		<-time.After(30 * time.Second)
		s.WantMissed("billing", "trim 5 to 11")
	})
}

func TestMissed_OffsetsThatExpireBeforeRecords(t *testing.T) {
	withGapRig(t, 1, func(s fixture.GapCluster) {
		s.Produce(s.Admin, "orders", 0, 0, 20)
		commitAt(s, "billing", 5)
		commitAt(s, "audit", 20)
		<-time.After(80 * time.Second)
		if names, err := s.LagSource().WithMissed(s.T.Context()); err != nil || !slices.Equal(names, []string{"billing"}) {
			s.T.Errorf("groups with gaps: %q, %v", names, err)
		}
		if g := s.WantMissed("billing", "offsets-expired 5 to 19"); g.IsNotFound() || !strings.Contains(fmt.Sprint(g.Missed), "--to 5") {
			s.T.Errorf("the group is %+v", g)
		}
		deleted, err := s.Kadm.DeleteGroup(s.T.Context(), "billing")
		s.Must(err)
		s.Must(deleted.Err)
		s.WantMissed("billing", "")
	}, "offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "5000")
}

func TestMissed_HealthWarnsOfANamedGroup(t *testing.T) {
	withGapRig(t, 1, func(s fixture.GapCluster) {
		s.Produce(s.Admin, "orders", 0, 0, 20)
		commitAt(s, "billing", 5)
		alter(s, "retention.groups", "billing", "retention.ms", "1000", "retention.groups.max.ms", "10000")
		<-time.After(5 * time.Second)
		s.WantMissed("billing", "")
		dirs, err := s.Kadm.DescribeBrokerLogDirs(s.T.Context(), 1, kadm.TopicsSet{"orders": {0: {}}})
		s.Must(err)
		wantMetric(s, "holdfast_unread_kept_bytes", float64(dirs.Size()))
		<-time.After(10 * time.Second)
		s.WantMissed("billing", "retention 5 to 19")
		if c := s.Brokers[0].Check("missed records"); !c.OK || !strings.Contains(c.Reason, "has missed 15 offsets of topic orders") {
			s.T.Errorf("health says %+v", c)
		}
	})
}

func TestMissed_SurvivesCompactionAndARestart(t *testing.T) {
	withGapRig(t, 1, func(s fixture.GapCluster) {
		_, err := s.Kadm.AlterTopicConfigs(s.T.Context(), brokertest.SetConfigs("segment.bytes", "1024"), kafka.OffsetsTopic)
		s.Must(err)
		s.Produce(s.Admin, "orders", 0, 0, 20)
		commitAt(s, "billing", 5)
		trimOrders(s, 8)
		<-time.After(time.Second)
		const commits = 50
		for range commits {
			commitAt(s, "billing", 20)
		}
		<-time.After(2 * time.Minute)
		if first := s.ReadAll(kafka.OffsetsTopic, 0, 1)[0]; first.Offset == 0 {
			s.T.Error("nothing was compacted")
		}
		s.Brokers[0].PowerCut(1)
		s.StartAll()
		s.WantMissed("billing", "trim 5 to 7, skipped 8 to 19")
	})
}

func TestMissed_ATopicThatTheGroupHasLeftLeavesOneGap(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"classic":                   {kgo.ConsumeTopics("invoices")},
		"of the consumer protocol":  {kgo.ConsumeTopics("invoices"), kgo.ServerSideBalancer()},
		"subscribed with a pattern": {kgo.ConsumeTopics("inv.*"), kgo.ConsumeRegex(), kgo.ServerSideBalancer()},
	} {
		t.Run(name, func(t *testing.T) {
			withGapRig(t, 1, func(s fixture.GapCluster) {
				s.CreateTopic(s.Admin, "invoices", 1, 1)
				s.Produce(s.Admin, "orders", 0, 0, 20)
				commits := brokertest.OrdersOffset(5)
				commits.AddOffset("invoices", 0, 0, -1)
				s.Must(s.Kadm.CommitAllOffsets(s.T.Context(), "billing", commits))
				member := s.Client(append(opts, kgo.ConsumerGroup("billing"))...)
				defer member.Close()
				<-time.After(55 * time.Second)
				s.WantMissed("billing", "")
				<-time.After(20 * time.Second)
				s.Must(s.LagSource().Accept(s.T.Context(), s.WantMissed("billing", "offsets-expired 5 to 19")))
				trimOrders(s, 20)
				<-time.After(5 * time.Second)
				wantMetric(s, "holdfast_group_missed_unaccepted", 0)
				left, err := s.Kadm.FetchOffsets(s.T.Context(), "billing")
				if _, kept := left.Lookup("invoices", 0); err != nil || !kept || len(left) != 1 {
					s.T.Errorf("the group has the offsets %v (%v)", left, err)
				}
			}, "offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "2000")
		})
	}
}

// Gaps that exceed the limit on metric series must still be counted. Otherwise an alert that excludes throwaway
// groups by name would miss the other groups.
func TestMissed_GapsThatTheMetricsHaveNoRoomForAreCounted(t *testing.T) {
	withGapRig(t, 1, func(s fixture.GapCluster) {
		s.Produce(s.Admin, "orders", 0, 0, 10)
		for i := range 1000 {
			commitAt(s, fmt.Sprint("console-consumer-", i), 0)
		}
		commitAt(s, "billing", 9)
		wantMetric(s, "holdfast_group_missed_unlisted", 0)
		trimOrders(s, 10)
		<-time.After(5 * time.Second)
		wantMetric(s, "holdfast_group_missed_unaccepted", 10_000)
		wantMetric(s, "holdfast_group_missed_unlisted", 1)
	})
}
