package brokers_test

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
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropsvc"
	"holdfast/internal/serving/telemetry/pushtest"
)

// dropRig is a cluster of three brokers for tests of dropped-record reports. The topic "orders" has min ISR 3, and
// is led by broker 1.
type dropRig struct {
	*flock
	c *kgo.Client
}

func withDropRig(t *testing.T, test func(dropRig)) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 91, 3, config.DropTimeoutKey, "20000", config.DropRetentionKey, "600000")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createOn(c, "orders", 1, "3", 1, 2, 3)
		f.awaitISR(c, "orders", 0, 3)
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
	body, err := reportOf(t, c, kafka.NoBroker, admin.ProducersRoute)
	if err != nil || json.Unmarshal(body, &r) != nil || formatDrops(r) != want {
		t.Fatalf("the report has %q, not %q: %v\n%s", formatDrops(r), want, err, body)
	}
}

func (s dropRig) wantAccepted(want string) {
	s.t.Helper()
	if r, err := ops.AcceptDrops(s.t.Context(), &ops.Conn{Client: s.c}, drop.Filter{}); err != nil || formatDrops(r) != want {
		s.t.Fatalf("accepted are %q, not %q: %v", formatDrops(r), want, err)
	}
}

func (s dropRig) sendTooLarge(opts ...kgo.Opt) {
	c := s.client(append(opts, kgo.ClientID("shop"), kgo.ProducerBatchMaxBytes(4<<20),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	defer c.Close()
	c.ProduceSync(s.t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 2<<20)})
	<-time.After(3 * time.Second)
}

func TestSigns_OutliveAPowerCutUntilAcceptedOrExpired(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		const both = "orders/shop: 1 lost, orders/shop: 1 refused"
		s.sendTooLarge()
		s.sendTooLarge(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))
		s.boxes[0].powerCut(1)
		wantDrops(s.t, s.c, 10*time.Second, "1 silent")
		s.wantAccepted("1 silent")
		s.startAll()
		wantDrops(s.t, s.c, 10*time.Second, both)
		s.wantAccepted(both)
		s.boxes[0].powerCut(2)
		s.startAll()
		wantDrops(s.t, s.c, 10*time.Second, "")
		s.sendTooLarge()
		wantDrops(s.t, s.c, 9*time.Minute, "orders/shop: 1 refused")
		wantDrops(s.t, s.c, 2*time.Minute, "")
	})
}

func TestSigns_OnlyWhoGivesUpIsNamed(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		persistent, hasty := s.client(kgo.ClientID("patient")), s.client(kgo.ClientID("hasty"))
		defer persistent.Close()
		s.produce(persistent, "orders", 0, 0, 1)
		s.produce(hasty, "orders", 0, 1, 2)
		s.boxes[2].kill(1)
		s.awaitISR(s.c, "orders", 0, 2)
		for _, c := range []*kgo.Client{persistent, hasty} {
			c.Produce(s.t.Context(), &kgo.Record{Topic: "orders"}, nil)
		}
		<-time.After(3 * time.Second)
		s.boxes[0].kill(2) // so that the next leader rejects the same records
		if err := s.boxes[0].start(s.t.Context()); err != nil {
			s.t.Fatal(err)
		}
		<-time.After(15 * time.Second)
		hasty.Close()
		wantDrops(s.t, s.c, 30*time.Second, "orders/hasty: 1 waiting, orders/patient: 1 waiting, 3 silent")
		s.startAll()
		wantDrops(s.t, s.c, 90*time.Second, "orders/hasty: 1 given-up")
	})
}

func TestSigns_AFileThatFailsIsToldAndStopsNothing(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		b := s.boxes[0]
		heal := b.ground.Disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: "*" + dropsvc.FileName + "*"})
		s.sendTooLarge()
		s.produce(s.c, "orders", 0, 0, 1)
		wantDrops(s.t, s.c, 0, "orders/shop: 1 refused, 1 unsaved")
		heal()
		wantDrops(s.t, s.c, 3*time.Second, "orders/shop: 1 refused")
		if err := b.ground.Disk.FlipBit(path.Join(dataDir, dropsvc.FileName), 50); err != nil {
			s.t.Fatal(err)
		}
		for seed := range uint64(2) {
			b.kill(seed)
			s.startAll()
			wantDrops(s.t, s.c, 10*time.Second, "1 unreadable")
		}
		s.wantAccepted("")
		wantDrops(s.t, s.c, 0, "")
		if len(b.files("", ".unreadable")) != 1 {
			s.t.Error("the file is not kept")
		}
	})
}

func TestSigns_ARestartOnAFullDiskLeavesAGap(t *testing.T) {
	withDropRig(t, func(s dropRig) {
		b := s.boxes[0]
		heal := b.ground.Disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: dropsvc.FileName + ".tmp", Err: vfs.ErrNoSpace})
		s.sendTooLarge()
		_ = b.stop()
		heal()
		s.startAll()
		wantDrops(s.t, s.c, 10*time.Second, "1 unreadable")
		s.wantAccepted("")
		b.powerCut(1)
		s.startAll()
		wantDrops(s.t, s.c, 10*time.Second, "")
	})
}

func TestSigns_TelemetryIsOfferedOnlyToWhoCanTakeIt(t *testing.T) {
	for _, enabled := range []bool{true, false} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, 92, config.TelemetryKey, fmt.Sprint(enabled))
			r.mustStart()
			defer func() { _ = r.stop() }()
			for software, want := range map[[2]string]bool{{drop.Java, "4.1.0"}: true, {drop.Java, "8.0.0-ccs"}: true,
				{drop.Java, "3.7.0"}: false, {drop.Java, "7.7.0-ccs"}: false, {"librdkafka", "4.1.0"}: false} {
				c := r.client(kgo.SoftwareNameAndVersion(software[0], software[1]))
				keys := request[*kmsg.ApiVersionsResponse](t, c, kmsg.NewPtrApiVersionsRequest()).ApiKeys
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
	busyBubble(t, func(t *testing.T) {
		r := newRig(t, 93, "listeners", "PLAINTEXT://"+address+",SASL_PLAINTEXT://broker:9093", "super.users", "User:ANONYMOUS",
			"admin.listen", adminAddress)
		r.mustStart()
		defer func() { _ = r.stop() }()
		java := kgo.SoftwareNameAndVersion(drop.Java, "4.1.0")
		root := r.client(java, kgo.ClientID("root"))
		defer root.Close()
		r.createTopic(root, "orders", 1)
		user := kadm.UpsertSCRAM{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "of ann"}
		if _, err := kadm.NewClient(root).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user}); err != nil {
			t.Fatal(err)
		}
		rule := kadm.NewACLs().Clusters().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe)
		if _, err := kadm.NewClient(root).CreateACLs(t.Context(), rule.Allow("User:ann").AllowHosts("*")); err != nil {
			t.Fatal(err)
		}
		(&flock{t: t}).setForAll(root, "security.mode", "enforce")
		ann := r.client(java, kgo.ClientID("a\xffn"), kgo.SeedBrokers("broker:9093"), kgo.DisableIdempotentWrite(),
			kgo.SASL(scram.Auth{User: user.User, Pass: user.Password}.AsSha256Mechanism()))
		defer ann.Close()
		ann.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"})
		for _, c := range []*kgo.Client{root, ann} {
			given := request[*kmsg.GetTelemetrySubscriptionsResponse](t, c, kmsg.NewPtrGetTelemetrySubscriptionsRequest())
			for _, metrics := range [][]byte{pushtest.Of(t, 7, "orders", 3), {0xff}} {
				q := &kmsg.PushTelemetryRequest{ClientInstanceID: given.ClientInstanceID, SubscriptionID: given.SubscriptionID,
					Metrics: metrics}
				if code := request[*kmsg.PushTelemetryResponse](t, c, q).ErrorCode; code != 0 {
					t.Errorf("a push gets the error %d", code)
				}
			}
		}
		if _, err := ops.AcceptDrops(t.Context(), &ops.Conn{Client: ann}, drop.Filter{}); !strings.Contains(fmt.Sprint(err), "ALTER") {
			t.Errorf("accepting ends with %v", err)
		}
		wantDrops(t, ann, 0, "/root: 4 reported, /a?n: 4 reported, without the right, orders/root: 3 reported, "+
			"orders/a?n: 1 refused, without the right, orders/a?n: 3 reported, without the right")
		_, scraped := r.get("/metrics")
		for _, want := range []string{`{authorized="false",kind="refused",topic="orders",user="User:ann"} 1`, "pushes_unread_total 2"} {
			if !strings.Contains(scraped, want) {
				t.Errorf("the metrics lack %s", want)
			}
		}
	})
}
