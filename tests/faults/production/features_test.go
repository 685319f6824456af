//go:build rig

package production_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

func TestProductionFeaturesAreOn(t *testing.T) {
	keep, err := time.ParseDuration(cmp.Or(os.Getenv("HOLDFAST_RIG_KEEP"), "0"))
	must(t, err)
	roundTrip, err := time.ParseDuration(cmp.Or(os.Getenv("HOLDFAST_RIG_ROUND_TRIP"), production.BetweenZones.String()))
	must(t, err)
	o := production.Options{DiskMiB: 256}
	if keep > 0 {
		o.DiskMiB = 2048
	}
	production.Run(t, o, func(c *production.Cluster) {
		f := features{t, c, rig.NewClient(t, c.Addr(), kgo.DefaultProduceTopic(production.Tiered.Name), kgo.ProducerLinger(0),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))}
		f.checkHosts()
		first := f.checkEncryption()
		f.checkRoundTrip()
		f.checkAccess()
		f.checkSchema()
		f.checkEviction(first)
		c.Admin.Do("archive", "verify")
		c.Admin.Do("cluster", "health", "--wait", "1m")
		if keep > 0 {
			c.SetRoundTrip(roundTrip)
			c.Keep(keep)
		}
	})
}

// features checks a cluster through a client of the user App, which writes to partition 0 of the tiered topic.
type features struct {
	t      *testing.T
	c      *production.Cluster
	client *kgo.Client
}

func (f features) checkHosts() {
	brokers, err := kadm.NewClient(f.client).ListBrokers(within(f.t))
	must(f.t, err)
	hosts, racks, devices := map[string]bool{}, map[string]bool{}, map[uint64]bool{}
	for i, b := range brokers {
		var stat syscall.Stat_t
		must(f.t, syscall.Stat(f.c.Nodes[i].Place.DataDir, &stat))
		hosts[b.Host], devices[stat.Dev] = true, true
		if b.Rack != nil {
			racks[*b.Rack] = true
		}
	}
	if len(hosts) != 3 || len(racks) != 3 || len(devices) != 3 {
		f.t.Errorf("the brokers have the addresses %v, the racks %v and the devices %v, want three of each", hosts, racks, devices)
	}
}

// checkEncryption writes a record, looks for its text in the packets of one follower, and returns its value.
func (f features) checkEncryption() []byte {
	text := []byte("confidential ")
	value := bytes.Repeat(text, 20_000)
	partitions, err := f.c.Partitions(within(f.t), production.Tiered.Name)
	must(f.t, err)
	link, carried, isReadable := f.c.Link(partitions[0].Leader, partitions[0].Follower()), 0, false
	link.Observe(func(packet []byte) {
		carried += len(packet)
		isReadable = isReadable || bytes.Contains(packet, text)
	})
	must(f.t, f.client.ProduceSync(within(f.t), kgo.SliceRecord(value)).FirstErr())
	must(f.t, f.c.WaitISR(waitTimeout, production.Tiered.Name))
	link.Observe(nil)
	if carried < len(value) {
		f.t.Errorf("the link to a follower carried %d bytes for a record of %d", carried, len(value))
	}
	if isReadable {
		f.t.Error("a record was replicated without encryption")
	}
	return value
}

func (f features) checkRoundTrip() {
	f.c.SetRoundTrip(betweenRegions)
	defer f.c.SetRoundTrip(0)
	for range 5 {
		began := time.Now()
		must(f.t, f.client.ProduceSync(within(f.t), kgo.StringRecord("distant")).FirstErr())
		if took := time.Since(began); took < betweenRegions {
			f.t.Errorf("a write was acknowledged after %v, although the followers are %v away", took, betweenRegions)
		}
	}
}

func (f features) checkAccess() {
	must(f.t, f.c.CreateTopics(rig.Topic{Name: "salaries", Partitions: 1, Replicas: 3}))
	err := f.client.ProduceSync(within(f.t), &kgo.Record{Topic: "salaries"}).FirstErr()
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		f.t.Errorf("a write without an ACL: got %v, want TOPIC_AUTHORIZATION_FAILED", err)
	}
	mistyped := f.c.App
	mistyped.Password += "x"
	client, err := kgo.NewClient(append(mistyped.Franz(), kgo.SeedBrokers(f.c.Node(1).Place.Addr))...)
	must(f.t, err)
	defer client.Close()
	if err := client.Ping(within(f.t)); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		f.t.Errorf("a login with a wrong password: got %v, want SASL_AUTHENTICATION_FAILED", err)
	}
	_, err = rig.Metric(f.c.Node(2).Place.Admin, "holdfast_fetch_sessions")
	must(f.t, err)
}

func (f features) checkSchema() {
	const order = `{"id":7}`
	topic := production.Orders.Name
	_, err := f.c.App.Try(order+"\n", "produce", topic, "--encode")
	must(f.t, err)
	if out := f.c.App.Do("consume", topic, "--decode", "-o", ":end", "-f", `%v\n`); !strings.Contains(out, order) {
		f.t.Errorf("the decoded topic is %q, want %s", out, order)
	}
	request, err := http.NewRequestWithContext(within(f.t), http.MethodGet,
		production.RegistryURL(2)+"/subjects/"+topic+"-value/versions/1", nil)
	must(f.t, err)
	request.SetBasicAuth(f.c.App.Name, f.c.App.Password)
	response, err := http.DefaultClient.Do(request)
	must(f.t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		f.t.Errorf("GET %s: %s", request.URL, response.Status)
	}
}

// checkEviction waits until the record with the value `first` has left the leader's disk, and reads it from the store.
func (f features) checkEviction(first []byte) {
	awaitEviction(f.t, f.c)
	f.client.AddConsumeTopics(production.Tiered.Name)
	fetches := f.client.PollRecords(within(f.t), 1)
	must(f.t, fetches.Err())
	if r := fetches.Records()[0]; !bytes.Equal(r.Value, first) {
		f.t.Errorf("the tiered topic begins with %.40q at offset %d, want %.40q", r.Value, r.Offset, first)
	}
}

func awaitEviction(t *testing.T, c *production.Cluster) {
	admin, topic := kadm.NewClient(rig.NewClient(t, c.Addr())), production.Tiered.Name
	must(t, c.Await(waitTimeout, func(ctx context.Context) error {
		starts, err := admin.ListLocalLogStartOffsets(ctx, topic)
		if err == nil && starts[topic][0].Offset <= 0 {
			return fmt.Errorf("no record is evicted: the local start is %+v", starts[topic][0])
		}
		return err
	}))
}
