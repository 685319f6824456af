package clients_test

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropsvc"
	"holdfast/internal/serving/report"
	"holdfast/internal/serving/telemetry/pushtest"
	"holdfast/tests/harness/brokertest"
)

// dropRig is a cluster of three brokers for tests of dropped-record reports. The topic "orders" has min ISR 3, and
// is led by broker 1.
type dropRig struct {
	*brokertest.Cluster
	c *kgo.Client
}

func withDropRig(t *testing.T, test func(dropRig)) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 91, Settings: []string{config.DropTimeoutKey, "20000",
			config.DropRetentionKey, "600000"}})
		c := f.Client()
		f.CreateOn(c, "orders", 1, "3", 1, 2, 3)
		f.AwaitISR(c, "orders", 0, 3)
		test(dropRig{f, c})
	})
}

func formatDrops(r drop.Report) string {
	var words []string
	for _, p := range r.Producers {
		for _, s := range p.Evidence {
			words = append(words, fmt.Sprintf("%s/%s: %d %s", p.Topic, p.ClientID, s.Records, s.Kind))
			if !s.Authorized {
				words = append(words, "without the right")
			}
		}
		if p.Waiting > 0 {
			words = append(words, fmt.Sprintf("%s/%s: %d waiting", p.Topic, p.ClientID, p.Waiting))
		}
	}
	for _, f := range r.BlindSpots {
		words = append(words, fmt.Sprint(f.Broker, " ", f.Cause))
	}
	return strings.Join(words, ", ")
}

func wantDrops(t *testing.T, c *kgo.Client, after time.Duration, want string) {
	t.Helper()
	<-time.After(after)
	var r drop.Report
	body, err := brokertest.ReportOf(t, c, kafka.NoBroker, report.ProducersRoute.Path)
	if err != nil || json.Unmarshal(body, &r) != nil || formatDrops(r) != want {
		t.Fatalf("the report has %q, not %q: %v\n%s", formatDrops(r), want, err, body)
	}
}

func (s dropRig) wantAccepted(want string) {
	s.T.Helper()
	if r, err := ops.AcceptDrops(s.T.Context(), &ops.Conn{Client: s.c}, drop.Filter{}); err != nil || formatDrops(r) != want {
		s.T.Fatalf("accepted are %q, not %q: %v", formatDrops(r), want, err)
	}
}

func (s dropRig) sendTooLarge(opts ...kgo.Opt) {
	c := s.Client(append(opts, kgo.ClientID("shop"), kgo.ProducerBatchMaxBytes(4<<20),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	defer c.Close()
	c.ProduceSync(s.T.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 2<<20)})
	<-time.After(3 * time.Second)
}

func TestSigns_OutliveAPowerCutUntilAcceptedOrExpired(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		const both = "orders/shop: 1 lost, orders/shop: 1 refused"
		s.sendTooLarge()
		s.sendTooLarge(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))
		s.Brokers[0].PowerCut(1)
		wantDrops(s.T, s.c, 10*time.Second, "1 silent")
		s.wantAccepted("1 silent")
		s.StartAll()
		wantDrops(s.T, s.c, 10*time.Second, both)
		s.wantAccepted(both)
		s.Brokers[0].PowerCut(2)
		s.StartAll()
		wantDrops(s.T, s.c, 10*time.Second, "")
		s.sendTooLarge()
		wantDrops(s.T, s.c, 9*time.Minute, "orders/shop: 1 refused")
		wantDrops(s.T, s.c, 2*time.Minute, "")
	})
}

func TestSigns_OnlyWhoGivesUpIsNamed(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		persistent, hasty := s.Client(kgo.ClientID("patient")), s.Client(kgo.ClientID("hasty"))
		defer persistent.Close()
		s.Produce(persistent, "orders", 0, 0, 1)
		s.Produce(hasty, "orders", 0, 1, 2)
		s.Brokers[2].Kill(1)
		s.AwaitISR(s.c, "orders", 0, 2)
		for _, c := range []*kgo.Client{persistent, hasty} {
			c.Produce(s.T.Context(), &kgo.Record{Topic: "orders"}, nil)
		}
		<-time.After(3 * time.Second)
		s.Brokers[0].Kill(2) // so that the next leader rejects the same records
		if err := s.Brokers[0].Start(s.T.Context()); err != nil {
			s.T.Fatal(err)
		}
		<-time.After(15 * time.Second)
		hasty.Close()
		wantDrops(s.T, s.c, 30*time.Second, "orders/hasty: 1 waiting, orders/patient: 1 waiting, 3 silent")
		s.StartAll()
		wantDrops(s.T, s.c, 90*time.Second, "orders/hasty: 1 given-up")
	})
}

func TestSigns_AFileThatFailsIsToldAndStopsNothing(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		b := s.Brokers[0]
		heal := b.Env.Disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: "*" + dropsvc.FileName + "*"})
		s.sendTooLarge()
		s.Produce(s.c, "orders", 0, 0, 1)
		wantDrops(s.T, s.c, 0, "orders/shop: 1 refused, 1 unsaved")
		heal()
		wantDrops(s.T, s.c, 3*time.Second, "orders/shop: 1 refused")
		if err := b.Env.Disk.FlipBit(path.Join(brokertest.DataDir, dropsvc.FileName), 50); err != nil {
			s.T.Fatal(err)
		}
		for seed := range uint64(2) {
			b.Kill(seed)
			s.StartAll()
			wantDrops(s.T, s.c, 10*time.Second, "1 unreadable")
		}
		s.wantAccepted("")
		wantDrops(s.T, s.c, 0, "")
		if len(b.Files("", ".unreadable")) != 1 {
			s.T.Error("the file is not kept")
		}
	})
}

func TestSigns_ARestartOnAFullDiskLeavesAGap(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		b := s.Brokers[0]
		heal := b.Env.Disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: dropsvc.FileName + ".tmp", Err: vfs.ErrNoSpace})
		s.sendTooLarge()
		_ = b.Stop()
		heal()
		s.StartAll()
		wantDrops(s.T, s.c, 10*time.Second, "1 unreadable")
		s.wantAccepted("")
		b.PowerCut(1)
		s.StartAll()
		wantDrops(s.T, s.c, 10*time.Second, "")
	})
}

func TestSigns_TelemetryIsOfferedOnlyToWhoCanTakeIt(t *testing.T) {
	for _, enabled := range []bool{true, false} {
		brokertest.Bubble(t, func(t *testing.T) {
			r := brokertest.NewStandalone(t, 92, config.TelemetryKey, fmt.Sprint(enabled))
			r.MustStart()
			for software, want := range map[[2]string]bool{{drop.Java, "4.1.0"}: true, {drop.Java, "8.0.0-ccs"}: true,
				{drop.Java, "3.7.0"}: false, {drop.Java, "7.7.0-ccs"}: false, {"librdkafka", "4.1.0"}: false} {
				c := r.Client(kgo.SoftwareNameAndVersion(software[0], software[1]))
				keys := brokertest.Request[*kmsg.ApiVersionsResponse](t, c, kmsg.NewPtrApiVersionsRequest()).ApiKeys
				c.Close()
				offered := slices.ContainsFunc(keys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == 71 })
				if offered != (want && enabled) {
					t.Errorf("enabled: %v; offered to %v: %v", enabled, software, offered)
				}
			}
		})
	}
}

func TestSigns_AUserWithoutRightsIsMarkedAndAcceptsNothing(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 93, "listeners", "PLAINTEXT://"+brokertest.StandaloneAddress+",SASL_PLAINTEXT://broker:9093",
			"super.users", "User:ANONYMOUS",
			"admin.listen", brokertest.StandaloneAdminAddress)
		r.MustStart()
		java := kgo.SoftwareNameAndVersion(drop.Java, "4.1.0")
		root := r.Client(java, kgo.ClientID("root"))
		r.CreateTopic(root, "orders", 1)
		user := kadm.UpsertSCRAM{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "of ann"}
		if _, err := kadm.NewClient(root).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user}); err != nil {
			t.Fatal(err)
		}
		rule := kadm.NewACLs().Clusters().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe)
		if _, err := kadm.NewClient(root).CreateACLs(t.Context(), rule.Allow("User:ann").AllowHosts("*")); err != nil {
			t.Fatal(err)
		}
		(&brokertest.Cluster{T: t}).SetForAll(root, "security.mode", "enforce")
		ann := r.Client(java, kgo.ClientID("a\xffn"), kgo.SeedBrokers("broker:9093"), kgo.DisableIdempotentWrite(),
			kgo.SASL(scram.Auth{User: user.User, Pass: user.Password}.AsSha256Mechanism()))
		ann.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"})
		for _, c := range []*kgo.Client{root, ann} {
			given := brokertest.Request[*kmsg.GetTelemetrySubscriptionsResponse](t, c, kmsg.NewPtrGetTelemetrySubscriptionsRequest())
			for _, metrics := range [][]byte{pushtest.Of(t, 7, "orders", 3), {0xff}} {
				q := &kmsg.PushTelemetryRequest{ClientInstanceID: given.ClientInstanceID, SubscriptionID: given.SubscriptionID,
					Metrics: metrics}
				if code := brokertest.Request[*kmsg.PushTelemetryResponse](t, c, q).ErrorCode; code != 0 {
					t.Errorf("a push gets the error %d", code)
				}
			}
		}
		if _, err := ops.AcceptDrops(t.Context(), &ops.Conn{Client: ann}, drop.Filter{}); !strings.Contains(fmt.Sprint(err), "ALTER") {
			t.Errorf("accepting ends with %v", err)
		}
		wantDrops(t, ann, 0, "/root: 4 reported, /a?n: 4 reported, without the right, orders/root: 3 reported, "+
			"orders/a?n: 1 refused, without the right, orders/a?n: 3 reported, without the right")
		_, scraped := r.Get("/metrics")
		for _, want := range []string{`{authorized="false",kind="refused",topic="orders",user="User:ann"} 1`, "pushes_unread_total 2"} {
			if !strings.Contains(scraped, want) {
				t.Errorf("the metrics lack %s", want)
			}
		}
	})
}
