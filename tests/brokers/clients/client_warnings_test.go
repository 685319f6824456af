package clients_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/ops/doctor"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
	"holdfast/internal/serving/report"
	"holdfast/internal/serving/telemetry/pushtest"
	"holdfast/tests/harness/brokertest"
)

// clientWarnings returns the warnings of health and of the doctor about clients, one in each line. The cluster must
// be healthy.
func (s dropRig) clientWarnings() (ofHealth, ofDoctor string) {
	s.T.Helper()
	brokertest.Settle()
	c := ops.DefaultClient()
	c.Secured.Network, c.Brokers = s.World.Network.Host("client"), []string{s.Brokers[0].Address()}
	client, links, err := c.NewClient(clock.Real{})
	if err != nil {
		s.T.Fatal(err)
	}
	defer client.Close()
	conn, adm := &ops.Conn{Client: client, Links: links, Config: &c, Target: c.Target(), Clock: clock.Real{}}, kadm.NewClient(client)
	h, err := health.Check(s.T.Context(), conn, adm)
	if err != nil || !h.Healthy {
		s.T.Fatalf("the cluster is not healthy: %v, %v", h.Reasons, err)
	}
	for _, w := range h.Warnings {
		if strings.Contains(w, `client "`) {
			ofHealth += w + "\n"
		}
	}
	facts, err := doctor.Survey(s.T.Context(), conn, adm, nil)
	if err != nil {
		s.T.Fatal(err)
	}
	r := risk.Assess(facts)
	for _, f := range append(r.Findings, r.Topic("orders").Findings...) {
		if strings.Contains(f.Text, `client "`) {
			ofDoctor += strings.Join(append([]string{f.Kind.Code, f.Text, f.Fix}, f.Commands...), " ") + "\n"
		}
	}
	return ofHealth, ofDoctor
}

// wantClientWarnings checks that health and the doctor each have `count` warnings about clients, with all the texts.
func (s dropRig) wantClientWarnings(count int, texts ...string) {
	s.T.Helper()
	ofHealth, ofDoctor := s.clientWarnings()
	for _, got := range []string{ofHealth, ofDoctor} {
		if strings.Count(got, "\n") != count || strings.Contains(got, "dropped") {
			s.T.Errorf("want %d warnings, and none about dropped records:\n%s", count, got)
		}
		for _, text := range texts {
			if !strings.Contains(got, text) {
				s.T.Errorf("%q is missing:\n%s", text, got)
			}
		}
	}
}

func TestMissingTopic_IsReportedWhileAClientKeepsAsking(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		shipper, deployer := s.Client(kgo.ClientID("shipper")), s.Client(kgo.ClientID("deployer"))
		defer shipper.Close()
		defer deployer.Close()
		ask := func(c *kgo.Client, create bool, topics ...string) {
			q := kmsg.NewPtrMetadataRequest()
			q.AllowAutoTopicCreation = create
			for _, name := range topics {
				q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
			}
			if _, err := q.RequestWith(s.T.Context(), c.Broker(2)); err != nil {
				s.T.Fatal(err)
			}
		}
		keepAsking := func(times int) {
			for range times {
				ask(shipper, true, "orders", "logs", "typo", "not a name", kafka.OffsetsTopic)
				ask(deployer, false, "planned")
				<-time.After(5 * time.Second)
			}
		}
		keepAsking(3)
		s.wantClientWarnings(0)
		keepAsking(5)
		s.wantClientWarnings(2, `client "shipper"`, "holdfast topic create logs", "topic typo", "auto.create.topics.enable=true")
		s.CreateOn(s.c, "logs", 1, "2", 1, 2, 3)
		s.AwaitISR(s.c, "logs", 0, 3)
		s.wantClientWarnings(1, "topic typo")
		<-time.After(2 * time.Minute)
		s.wantClientWarnings(0)
	})
}

func TestMissingTopic_ADeletedOneIsUndeletedOrAccepted(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		s.CreateOn(s.c, "logs", 1, "2", 1, 2, 3)
		s.AwaitISR(s.c, "logs", 0, 3)
		if _, err := kadm.NewClient(s.c).DeleteTopic(s.T.Context(), "logs"); err != nil {
			s.T.Fatal(err)
		}
		shipper := s.Client(kgo.ClientID("shipper"))
		defer shipper.Close()
		keepAsking := func(broker int) {
			q := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("logs")}}}
			for range 9 {
				if _, err := q.RequestWith(s.T.Context(), shipper.Broker(broker)); err != nil {
					s.T.Fatal(err)
				}
				<-time.After(5 * time.Second)
			}
		}
		keepAsking(2)
		s.wantClientWarnings(1, "which was deleted at", "holdfast topic undelete logs")
		if ofHealth, ofDoctor := s.clientWarnings(); strings.Contains(ofHealth+ofDoctor, "create") {
			s.T.Errorf("a new topic would block the undeletion:\n%s%s", ofHealth, ofDoctor)
		}
		accepted, err := ops.AcceptDrops(s.T.Context(), &ops.Conn{Client: s.c, Clock: clock.Real{}}, drop.Filter{Topic: new("logs")})
		if err != nil || len(accepted.MissingTopics) != 1 {
			s.T.Fatalf("accepted %+v (%v), want one missing topic", accepted.MissingTopics, err)
		}
		keepAsking(2)
		keepAsking(3)
		s.wantClientWarnings(0)
	})
}

func TestMissingTopic_IsReportedIfTheACLsRefuseAUserWhoHasLoggedIn(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 94, "listeners", "PLAINTEXT://"+brokertest.StandaloneAddress+",SASL_PLAINTEXT://broker:9093",
			"super.users", "User:ANONYMOUS")
		r.MustStart()
		setup := r.Client()
		r.CreateTopic(setup, "orders", 1)
		user := kadm.UpsertSCRAM{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "of ann"}
		if _, err := kadm.NewClient(setup).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user}); err != nil {
			t.Fatal(err)
		}
		ann := r.Client(kgo.SeedBrokers("broker:9093"), kgo.SASL(scram.Auth{User: user.User, Pass: user.Password}.AsSha256Mechanism()))
		(&brokertest.Cluster{T: t}).SetForAll(setup, "security.mode", "enforce")
		for range 8 {
			q := &kmsg.MetadataRequest{AllowAutoTopicCreation: true}
			for _, name := range []string{"orders", "odrers", "not a name"} {
				q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
			}
			for _, topic := range brokertest.Request[*kmsg.MetadataResponse](t, ann, q).Topics {
				if code := kafka.ErrorCode(topic.ErrorCode); code != kafka.ErrTopicAuthorizationFailed {
					t.Fatalf("the client learns %v of topic %s", code, *topic.Topic)
				}
			}
			<-time.After(5 * time.Second)
		}
		var drops drop.Report
		body, err := brokertest.ReportOf(t, setup, kafka.NoBroker, report.ProducersRoute.Path)
		if err != nil || json.Unmarshal(body, &drops) != nil {
			t.Fatalf("%v: %s", err, body)
		}
		warnings, _ := dropadvice.MissingTopics(drops.MissingTopics)
		if len(warnings) != 1 {
			t.Fatalf("want a warning about one topic: %+v", warnings)
		}
		advice := strings.Join(warnings[0].FurtherAdvice(), ". ")
		if !strings.Contains(advice, "holdfast acl grant producer ann --topic odrers") || strings.Contains(advice, "auto.create") {
			t.Errorf("the advice is %q", advice)
		}
	})
}

// The client pushes its metrics to a broker that has seen none of its writes.
func TestFailedSends_WarnOnlyOutsideTransactions(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		push := func(id string, metrics []byte) {
			c := s.Client(kgo.SoftwareNameAndVersion(drop.Java, "4.1.0"), kgo.ClientID(id))
			defer c.Close()
			given := brokertest.Request[*kmsg.GetTelemetrySubscriptionsResponse](s.T, c, kmsg.NewPtrGetTelemetrySubscriptionsRequest())
			brokertest.Request[*kmsg.PushTelemetryResponse](s.T, c,
				&kmsg.PushTelemetryRequest{ClientInstanceID: given.ClientInstanceID, SubscriptionID: given.SubscriptionID,
					Metrics: metrics})
		}
		push("enrich", pushtest.OfTransactional(s.T, "orders", 9))
		wantDrops(s.T, s.c, 0, "orders/enrich: 9 reported")
		s.wantClientWarnings(0)
		push("flink", pushtest.Of(s.T, 4, "orders", 4))
		s.wantClientWarnings(1, `client "flink"`, "4 sends reported failed; the program may have repeated the sends")
	})
}
