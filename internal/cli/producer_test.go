package cli_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
)

// sendHeedless produces one record of `size` bytes to orders, and ignores any error.
func (p cliCluster) sendHeedless(id string, size int, opts ...kgo.Opt) {
	p.t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(p.Addresses...), kgo.ClientID(id), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(cl.Close)
	p.t.Logf("%q: %v", id, cl.ProduceSync(p.t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, size)}).FirstErr())
}

func startWithSmallOrders(t *testing.T, brokers int) cliCluster {
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: brokers})
	p.run("topic create orders -p 1 -c max.message.bytes=1000").want(t, 0)
	p.run("cluster health --wait 1m").want(t, 0)
	return p
}

func TestProducer_TheGuide_AndABrokerThatIsDown(t *testing.T) {
	t.Parallel()
	p := startWithSmallOrders(t, 3)
	for _, size := range []int{10, 2000, 10, 2000, 10} {
		p.sendHeedless("checkout", size)
	}
	g := readGuide(p, "producers.md before #the-account-of-a-topic")
	ofTest := regexp.MustCompile(`(?m)^  ! broker \d, (file system|unsafe setting).*\n|kgo \S+`)
	g.alike = func(text string) string { return byChance.ReplaceAllString(ofTest.ReplaceAllString(text, ""), " ") }
	g.run(4)
	if r := p.run("cluster health").want(t, 0); strings.Contains(r.out, "failed sends") {
		t.Errorf("after the accept: %s", r.out)
	}
	p.run("producer list --dropped -O json").want(t, 0, `"producers": []`, `"complete": true`,
		"Brokers have no unaccepted producer errors")

	p.Stop(2)
	p.Await("the doctor sees it", func() bool { return strings.Contains(p.run("doctor -O json").out, "out-of-sync") })
	for _, line := range []string{"list", "list -O jsonl", "describe nobody"} {
		if r := p.run("producer "+line).want(t, 11, "warning: broker 3"); strings.Contains(r.err, "No sign") {
			t.Errorf("%s: %s", line, r.err)
		}
	}
	p.sendHeedless("checkout", 2000)
	p.run("cluster health").want(t, 10, "! producer errors: broker 3")
	p.run("producer accept --all").want(t, 1, "accepted: client", "warning: broker 3", "may come back")
}

func TestProducer_ChoosesAndBounds(t *testing.T) {
	t.Parallel()
	p := startWithSmallOrders(t, 1)
	for i := range 12 {
		p.sendHeedless(fmt.Sprint("job-", i), 2000)
	}
	p.sendHeedless("a\nforged", 2000)
	if r := p.run("cluster health").want(t, 0, "and 3 more"); strings.Count(r.out, "! failed sends") != 10 {
		t.Errorf("health: %s", r.out)
	}
	p.run("doctor").want(t, 10, "8 more producers")
	for _, line := range []string{"cluster health", "doctor", "producer list -O wide"} {
		if out := p.run(line).out; !strings.Contains(out, `a\nforged`) || strings.Contains(out, "\nforged") {
			t.Errorf("%s: %s", line, out)
		}
	}
	for _, line := range []string{"accept", "accept job-1 --all", "accept --topic orders --all", "accept --user=", "describe"} {
		p.run("producer "+line).want(t, 2)
	}
	p.run("producer describe nobody").want(t, 1, "producer list")
	p.run("producer describe job-1 -O yaml").want(t, 0, "cause: refused", "client_id: job-1")
	for _, choice := range []string{"nobody", "--topic other", "--topic=", "job-1 --user other"} {
		p.run("producer accept "+choice).want(t, 0, "nothing to accept")
	}
	p.run("producer accept job-1 --user ANONYMOUS").want(t, 0, "1 send refused")
	if out := p.run("producer list --dropped -O jsonl").out; strings.Count(out, "\n") != 12 || strings.Contains(out, `"job-1"`) {
		t.Errorf("left are: %s", out)
	}
}

func TestProducer_TheDoctorGivesTheCures(t *testing.T) {
	t.Parallel()
	p := startWithSmallOrders(t, 3)
	p.sendHeedless("plain", 10, kgo.DisableIdempotentWrite(), kgo.SoftwareNameAndVersion("sarama", "1"))
	p.produce("orders --acks 0", "x\n")
	p.sendHeedless("blind", 2000, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))
	p.Await("both have arrived", func() bool { return strings.Count(p.run("producer list").out, "acks=0") == 2 })
	t.Log(p.run("doctor").want(t, 10, "1 record lost", "kgo.AllISRAcks", "--acks all", "ADVICE", "Producer.Idempotent = true").out)
	p.fixAndVerify("orders", "no-acks", "dropped-records")
}

func TestProducer_AThrottledClientIsNamed(t *testing.T) {
	t.Parallel()
	p := startWithSmallOrders(t, 1)
	p.run("quota set producer_byte_rate=1000 --default-client-id").want(t, 0)
	p.run("quota set producer_byte_rate=1MiB --client-id calm").want(t, 0)
	if out := p.run("quota list").want(t, 0).out; strings.Contains(out, "Throttled") {
		t.Errorf("before any write: %s", out)
	}
	p.sendHeedless("calm", 500)
	p.sendHeedless("bulk\x1b", 100_000)
	_, throttled, _ := strings.Cut(p.run("quota list").want(t, 0).out, "Throttled in the last 5 minutes")
	if !strings.Contains(throttled, `bulk\x1b`) || !strings.Contains(throttled, "1000 B/s  10s") || strings.Contains(throttled, "calm") {
		t.Errorf("throttled are: %s", throttled)
	}
	p.run("quota list --default-client-id -O json").want(t, 0, `"throttled_seconds": 10`, `"client_id": "bulk`)
	p.run("producer describe bulk\x1b").want(t, 0, "Throttled: the quota producer_byte_rate has delayed this client by 10s")
	for _, line := range []string{"producer describe calm", "quota list --client-id calm"} {
		if out := p.run(line).want(t, 0).out; strings.Contains(out, "Throttled") {
			t.Errorf("%s: %s", line, out)
		}
	}

	p.run("quota delete --default-client-id").want(t, 0)
	p.run("quota delete --client-id calm").want(t, 0)
	p.run("quota list").want(t, 0, `bulk\x1b`)
	p.run("quota list --default-client-id").want(t, 0, `bulk\x1b`)
	p.run("quota set producer_byte_rate=1000 --default-client-id").want(t, 0)

	p.operate("acl create ANONYMOUS --allow describe-configs --cluster").want(t, 0)
	p.operate("cluster config set security.mode=enforce").want(t, 0)
	if r := p.run("quota list").want(t, 0, "1000 B/s", "the throttled clients are unknown", "DESCRIBE"); strings.Contains(r.out, "bulk") {
		t.Errorf("without the permission to describe the cluster: %s", r.out)
	}
}

func TestProducer_AMissingRight(t *testing.T) {
	t.Parallel()
	p := startWithSmallOrders(t, 1)
	p.operate("acl create ANONYMOUS --allow describe,describe-configs --topic orders").want(t, 0)
	p.operate("cluster config set security.mode=enforce").want(t, 0)
	p.sendHeedless("guest", 10, kgo.DisableIdempotentWrite())
	p.run("producer list").want(t, 1, "DESCRIBE")
	p.operate("acl create ANONYMOUS --allow describe --cluster").want(t, 0)
	p.run("producer list").want(t, 0, "1 send refused (no permission to write)")
	p.run("producer describe guest").want(t, 0, "acl grant producer ANONYMOUS --topic orders")
	p.run("producer describe unseen").want(t, 1, "audit.log")
	p.run("doctor").want(t, 10, "ADVICE: topic orders\n  what: client \"guest\"")
	p.run("producer accept guest").want(t, 1, "ALTER")
	p.operate("producer accept guest").want(t, 0, "accepted: client")
}
