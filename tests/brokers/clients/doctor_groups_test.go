package clients_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/ops/doctor"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// beforeResponse is a client hook that runs `do` when the client has sent its n-th request.
type beforeResponse struct {
	left atomic.Int32
	do   func()
}

func (h *beforeResponse) OnBrokerWrite(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	if h.left.Add(-1) == 0 {
		h.do()
	}
}

// diagnose runs health and then the doctor with a new client.
func diagnose(s fixture.GapCluster, opts ...kgo.Opt) (health.Health, risk.Report) {
	s.T.Helper()
	brokertest.Settle()
	c := ops.DefaultClient()
	c.Secured.Network, c.Brokers = s.World.Network.Host("client"), []string{s.Brokers[0].Address()}
	links := ops.NewLinks(clock.Real{}, c.Secured)
	client, err := kgo.NewClient(slices.Concat(c.Options(), opts,
		[]kgo.Opt{kgo.RequestRetries(5), kgo.RetryTimeout(ops.RequestTimeout), kgo.Dialer(links.Dial)})...)
	s.Must(err)
	defer client.Close()
	conn, adm := &ops.Conn{Client: client, Links: links, Config: &c, Target: c.Target(), Clock: clock.Real{}}, kadm.NewClient(client)
	h, err := health.Check(s.T.Context(), conn, adm)
	s.Must(err)
	facts, err := doctor.Survey(s.T.Context(), conn, adm, nil)
	s.Must(err)
	return h, risk.Assess(facts)
}

// wantAboutGroups checks the codes of the findings about retention and missed records in the topic "orders", as in
// "health: missed-records; doctor: behind-retention; advice:". The metric for the alert must agree with health.
func wantAboutGroups(s fixture.GapCluster, want string) {
	s.T.Helper()
	codes := func(all []finding.Finding) (text string) {
		for _, f := range all {
			if slices.Contains([]*finding.Kind{finding.MissedRecords, finding.BehindRetention, finding.NearRetention}, f.Kind) {
				text += " " + f.Kind.Code
			}
		}
		return text
	}
	h, r := diagnose(s)
	topic := r.Topic("orders")
	if got := fmt.Sprintf("health:%s; doctor:%s; advice:%s", codes(h.Findings), codes(topic.Findings), codes(topic.Advice)); got != want {
		s.T.Errorf("got %q, want %q", got, want)
	}
	alerts := strings.Contains(s.Brokers[0].MetricFamilies()["holdfast_findings"].String(), "HoldfastGroupMissedRecords")
	if alerts != strings.HasPrefix(want, "health: missed-records") {
		s.T.Errorf("the metric for the alert is set: %t", alerts)
	}
}

// idleMember joins the group "billing", and neither reads nor commits.
func idleMember(s fixture.GapCluster, opts ...kgo.Opt) *kgo.Client {
	member := s.Client(append(opts, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())...)
	<-time.After(10 * time.Second)
	return member
}

func TestMissed_WarnsOnlyWhenTheGroupReturns(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		t.Run(name, func(t *testing.T) {
			withGapRig(t, 1, func(s fixture.GapCluster) {
				s.Produce(s.Admin, "orders", 0, 0, 20)
				commitAt(s, "billing", 5)
				trimOrders(s, 8)
				alter(s, "retention.ms", "5000")
				<-time.After(10 * time.Second)
				alter(s, "retention.ms", "-1")
				s.WantMissed("billing", "trim 5 to 7, retention 8 to 19")
				const away = "health:; doctor:; advice: behind-retention"
				wantAboutGroups(s, away)
				member := idleMember(s, opts...)
				wantAboutGroups(s, "health: missed-records; doctor: behind-retention; advice:")
				member.Close()
				wantAboutGroups(s, away)
				commitAt(s, "billing", 20) // as a nightly job or a consumer with assign() does
				wantAboutGroups(s, "health: missed-records; doctor: missed-records; advice:")
			})
		})
	}
}

func TestDoctor_NearRetentionWarnsOnlyOfAMemberThatIsBehind(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		<-time.After(20 * 365 * 24 * time.Hour) // the fake clock begins in 2000, and the doctor distrusts timestamps before 2016
		f := brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 5200, AdminListeners: true,
			Settings: []string{"offsets.topic.num.partitions", "1"}})
		f.StartAll()
		s := fixture.GapClusterOf(f, f.Client())
		s.CreateTopic(s.Admin, "orders", 1, 1)
		s.Coordinator(s.Admin, "billing")
		s.Must(s.Admin.ProduceSync(s.T.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		alter(s, "retention.ms", "1000000")
		commitAt(s, "billing", 0)
		<-time.After(850 * time.Second)
		const advice = "health:; doctor:; advice: near-retention"
		member := idleMember(s)
		wantAboutGroups(s, advice) // all timestamps are old, as event times may be
		s.Must(s.Admin.ProduceSync(s.T.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		wantAboutGroups(s, "health:; doctor: near-retention; advice:")
		member.Close()
		wantAboutGroups(s, advice)
	})
}

func TestMissed_APurgeThatOvertakesTheMarker(t *testing.T) {
	for commits, want := range map[bool]string{true: "", false: "trim 5 to 19"} {
		withGapRig(t, 3, func(s fixture.GapCluster) {
			s.Produce(s.Admin, "orders", 0, 0, 20)
			commitAt(s, "billing", 5)
			end := sendOffset(s, 20)
			trimOrders(s, 20)
			<-time.After(time.Second)
			wantAboutGroups(s, "health:; doctor:; advice:")
			s.AwaitISR(s.Admin, kafka.OffsetsTopic, 0, 3)
			s.Coordinator(s.Admin, "billing").PowerCut(1)
			<-time.After(20 * time.Second)
			s.StartAll()
			commitAt(s, "audit", 20) // makes the client find the new coordinator
			s.WantMissed("billing", "")
			end(commits)
			<-time.After(5 * time.Second)
			s.WantMissed("billing", want)
		})
	}
}

// sendOffset begins a transaction with an offset of the group "billing", and returns the function that ends it.
func sendOffset(s fixture.GapCluster, offset int64) (end func(commits bool)) {
	ctx, p := s.T.Context(), s.Client(kgo.TransactionalID("task"), kgo.TransactionTimeout(10*time.Minute),
		kgo.MaxVersions(kversion.V3_7_0()))
	id, epoch, err := p.ProducerID(ctx)
	s.Must(err)
	added, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: "task", ProducerID: id, ProducerEpoch: epoch,
		Group: "billing"}).RequestWith(ctx, p)
	s.Must(err)
	s.Must(kerr.ErrorForCode(added.ErrorCode))
	sent, err := (&kmsg.TxnOffsetCommitRequest{TransactionalID: "task", ProducerID: id, ProducerEpoch: epoch, Group: "billing",
		Generation: -1, Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "orders",
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}}).RequestWith(ctx, p)
	s.Must(err)
	s.Must(kerr.ErrorForCode(sent.Topics[0].Partitions[0].ErrorCode))
	return func(commits bool) {
		defer p.Close()
		ended, err := (&kmsg.EndTxnRequest{TransactionalID: "task", ProducerID: id, ProducerEpoch: epoch,
			Commit: commits}).RequestWith(ctx, p)
		s.Must(err)
		s.Must(kerr.ErrorForCode(ended.ErrorCode))
	}
}

// The topic and the group are deleted after each request of health and the doctor in turn.
func TestDoctor_WhatIsDeletedMeanwhileCausesNothing(t *testing.T) {
	withGapRig(t, 3, func(s fixture.GapCluster) {
		s.AwaitISR(s.Admin, kafka.OffsetsTopic, 0, 3)
		said := func(h health.Health, r risk.Report) string {
			all := slices.Concat(h.Reasons, h.Warnings, r.Unknown)
			for _, f := range r.Summary() {
				all = append(all, f.Text)
			}
			for _, topic := range r.Topics {
				all = append(all, topic.Unknown...)
			}
			return strings.Join(all, "\n")
		}
		want := said(diagnose(s))
		for n, isReached := int32(1), true; isReached; n++ {
			name := fmt.Sprint("scratch-", n)
			_, err := s.Kadm.CreateTopic(s.T.Context(), 1, 3, map[string]*string{"retention.bytes": new("1000000")}, name)
			s.Must(err)
			s.AwaitISR(s.Admin, name, 0, 3)
			s.Produce(s.Admin, name, 0, 0, 5)
			s.Admin.PurgeTopicsFromClient(name) // A producer that still asks for the topic would rightly cause a warning.
			var offsets kadm.Offsets
			offsets.AddOffset(name, 0, 1, -1)
			s.Must(s.Kadm.CommitAllOffsets(s.T.Context(), name, offsets))
			reset, err := (&kmsg.AlterShareGroupOffsetsRequest{GroupID: "workers", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
				Topic: name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{
					{StartOffset: 1}}}}}).RequestWith(s.T.Context(), s.Admin)
			s.Must(err)
			s.Must(kerr.ErrorForCode(reset.ErrorCode))
			hook := &beforeResponse{do: func() {
				_, ofTopic := s.Kadm.DeleteTopic(s.T.Context(), name)
				_, ofGroup := s.Kadm.DeleteGroup(s.T.Context(), name)
				if err := errors.Join(ofTopic, ofGroup); err != nil {
					s.T.Error(err)
				}
			}}
			hook.left.Store(n)
			began := time.Now()
			if got := said(diagnose(s, kgo.WithHooks(hook))); got != want || time.Since(began) > 10*time.Second {
				s.T.Errorf("with a deletion at request %d, after %v:\n%s\nwant:\n%s", n, time.Since(began), got, want)
			}
			isReached = hook.left.Load() <= 0
		}
	})
}

func TestDoctor_AShareGroupWithoutMembersGetsItsOwnCommand(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		y.Fill(20)
		mustSeek(y, 0)
		y.SetTopic("jobs", "retention.bytes", "10")
		<-time.After(time.Second)
		_, r := diagnose(fixture.GapClusterOf(y.Cluster, y.Admin))
		const own = "--append retention.groups=work"
		if got := fmt.Sprint(r.Topic("jobs").Advice); !strings.Contains(got, own) {
			y.T.Errorf("without a member, the advice is %s, want %q", got, own)
		}
		y.JoinConsumer("a")
		_, r = diagnose(fixture.GapClusterOf(y.Cluster, y.Admin))
		if got := fmt.Sprint(r.Topic("jobs").Findings); !strings.Contains(got, own) {
			y.T.Errorf("with a member, the findings are %s, want %q", got, own)
		}
	})
}
