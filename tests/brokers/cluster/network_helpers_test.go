package cluster_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/ops"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// mesh is a cluster in which a test breaks the network links between brokers. Partition i of "orders" has three
// replicas, and broker i+1 is its first leader.
type mesh struct {
	*brokertest.Cluster
	admin   *kgo.Client
	written map[int32][]string
}

const (
	smallMTU = 1400
	// resumesWithin is the time within which writes must resume after a peer link breaks.
	resumesWithin = 20 * time.Second
	// notedAfter is long enough for a broken peer link to be recorded in the metadata.
	notedAfter = 12 * time.Second
)

func meshOf(t *testing.T, brokers int, prepare func(*brokertest.Cluster), test func(*mesh)) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: brokers, Seed: 91, AdminListeners: true})
		f.EncryptsProbes = true
		for _, b := range f.Brokers {
			b.Log = &logtest.Buffer{}
		}
		if prepare != nil {
			prepare(f)
		}
		f.StartAll()
		m := &mesh{Cluster: f, admin: f.Client(), written: map[int32][]string{}}
		defer m.admin.Close()
		defer m.heal()
		var layout [][]int32
		for i := range brokers {
			layout = append(layout, []int32{int32(i + 1), int32((i+1)%brokers + 1), int32((i+2)%brokers + 1)})
		}
		m.createAt("orders", layout)
		<-time.After(3 * time.Second)
		m.mustWrite(f.Brokers[0])
		test(m)
	})
}

func (m *mesh) others(but ...*brokertest.Broker) []*brokertest.Broker {
	return slices.DeleteFunc(slices.Clone(m.Brokers), func(b *brokertest.Broker) bool { return slices.Contains(but, b) })
}

// controller returns the active controller and the other brokers.
func (m *mesh) controller() (active *brokertest.Broker, rest []*brokertest.Broker) {
	active = m.Brokers[m.status(m.Brokers[0]).Quorum.Leader-1]
	return active, m.others(active)
}

func (m *mesh) cut(a, b *brokertest.Broker) {
	m.World.Network.Partition([]string{a.Host}, []string{b.Host}, true)
}

// refuse blocks connections in one direction, like a firewall rule, and resets the open connections.
func (m *mesh) refuse(from, to *brokertest.Broker) {
	m.World.Network.Refuse(from.Host, to.Host, true)
	m.World.Network.Reset(from.Host, to.Host)
}

// loseLarge drops the large packets that broker b sends to the other brokers.
func (m *mesh) loseLarge(b *brokertest.Broker) {
	for _, other := range m.others(b) {
		m.World.Network.LimitPackets(b.Host, other.Host, smallMTU)
	}
}

// loseAllLarge drops the large packets in both directions between broker b and the other brokers.
func (m *mesh) loseAllLarge(b *brokertest.Broker) {
	m.loseLarge(b)
	for _, other := range m.others(b) {
		m.World.Network.LimitPackets(other.Host, b.Host, smallMTU)
	}
}

func (m *mesh) heal() {
	for _, a := range m.Brokers {
		for _, b := range m.others(a) {
			m.World.Network.SetLink(a.Host, b.Host, vnet.Link{})
		}
	}
}

// clientOf returns a new client whose only seed broker is b.
func (m *mesh) clientOf(b *brokertest.Broker, opts ...kgo.Opt) *kgo.Client {
	return m.Client(append(opts, kgo.SeedBrokers(b.Address()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
}

// write uses a new client to write one large record to each of the given partitions concurrently.
func (m *mesh) write(through *brokertest.Broker, topic string, partitions []int32, within time.Duration, opts ...kgo.Opt) error {
	c := m.clientOf(through, opts...)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	// Get the producer id first. Otherwise several partitions would wait for it on a mutex in the client, which
	// stops synctest's fake clock.
	for _, _, err := c.ProducerID(ctx); err != nil; _, _, err = c.ProducerID(ctx) {
		if !clock.Wait(ctx, clock.Real{}, 100*time.Millisecond, nil) {
			return fmt.Errorf("no producer id within %v: %w", within, err)
		}
	}
	done := make(chan *kgo.Record, len(partitions))
	for _, p := range partitions {
		value := fmt.Sprint(time.Now().UnixNano(), strings.Repeat(".", 2*smallMTU))
		c.Produce(ctx, &kgo.Record{Topic: topic, Partition: p, Value: []byte(value)}, func(r *kgo.Record, err error) {
			if err == nil {
				done <- r
			}
		})
	}
	for n := range partitions {
		select {
		case r := <-done:
			if topic == "orders" {
				m.written[r.Partition] = append(m.written[r.Partition], string(r.Value))
			}
		case <-ctx.Done():
			return fmt.Errorf("%d of %d partitions of %s have taken a write within %v", n, len(partitions), topic, within)
		}
	}
	return nil
}

func (m *mesh) partitions() (list []int32) {
	for i := range m.Brokers {
		list = append(list, int32(i))
	}
	return list
}

func (m *mesh) mustWrite(through *brokertest.Broker) {
	m.T.Helper()
	if err := m.write(through, "orders", m.partitions(), resumesWithin); err != nil {
		m.T.Fatalf("%v\n%s", err, m.logs())
	}
}

func (m *mesh) logs() (all string) {
	for _, b := range m.Brokers {
		all += fmt.Sprintf("--- broker %d\n%s", b.ID, b.Log)
	}
	return all
}

// wantAllWritten reads every acknowledged record back.
func (m *mesh) wantAllWritten() {
	m.T.Helper()
	for p, want := range m.written {
		m.AwaitISR(m.admin, "orders", p, 3)
		if got := brokertest.Values(m.ReadAll("orders", p, len(want))); !slices.Equal(got, want) {
			m.T.Errorf("partition %d has %d records, and they are not the %d that were acknowledged", p, len(got), len(want))
		}
	}
}

// ask runs `do` like an operator's command that connects to the broker `through`.
func (m *mesh) ask(through *brokertest.Broker, do func(context.Context, *ops.Conn, *kadm.Client) error) {
	m.T.Helper()
	c := ops.DefaultClient()
	c.Secured.Network, c.Brokers = m.World.Network.Host("client"), []string{through.Address()}
	client, links, err := c.NewClient(clock.Real{})
	if err != nil {
		m.T.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), ops.RequestTimeout)
	defer cancel()
	conn := &ops.Conn{Client: client, Links: links, Config: &c, Target: c.Target(), Clock: clock.Real{}}
	if err := do(ctx, conn, kadm.NewClient(client)); err != nil {
		m.T.Fatal(err)
	}
}

// health returns the reasons why the cluster is unhealthy, or "" if it is healthy.
func (m *mesh) health(through *brokertest.Broker) (reasons string) {
	m.T.Helper()
	m.ask(through, func(ctx context.Context, c *ops.Conn, adm *kadm.Client) error {
		h, err := health.Check(ctx, c, adm)
		reasons = strings.Join(h.Reasons, "\n")
		return err
	})
	return reasons
}

func (m *mesh) wantHealth(through *brokertest.Broker, texts ...string) {
	m.T.Helper()
	got := m.health(through)
	if len(texts) == 0 && got != "" {
		m.T.Errorf("not healthy:\n%s", got)
	}
	for _, text := range texts {
		if !strings.Contains(got, text) {
			m.T.Errorf("health does not say %q:\n%s", text, got)
		}
	}
}

// wantStop runs the can-stop and upgrade-check checks for the broker `stopped`. `refusal` is part of the expected
// reason, or "" if the broker may stop.
func (m *mesh) wantStop(through, stopped *brokertest.Broker, refusal string) {
	m.T.Helper()
	m.ask(through, func(ctx context.Context, c *ops.Conn, adm *kadm.Client) error {
		ids := []kafka.BrokerID{stopped.ID}
		seen, err := c.SurveyStop(ctx, adm, ids)
		if err != nil {
			return err
		}
		v, replace := seen.CanStop(ids), seen.CanReplace(stopped.ID)
		if (v.Worst() == finding.Warning) != (refusal == "") || !strings.Contains(fmt.Sprint(replace.Reasons), refusal) {
			m.T.Errorf("the stop of broker %d: %+v\nwant the refusal %q", stopped.ID, v.Obstacles, refusal)
		}
		return nil
	})
}

// createAt creates a topic with the replica assignment `layout`, one entry per partition.
func (m *mesh) createAt(topic string, layout [][]int32) {
	m.T.Helper()
	q, t := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topic, -1, -1
	for p, replicas := range layout {
		t.ReplicaAssignment = append(t.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: replicas})
	}
	q.Topics = append(q.Topics, t)
	if answer := brokertest.Request[*kmsg.CreateTopicsResponse](m.T, m.admin, q); answer.Topics[0].ErrorCode != 0 {
		m.T.Fatalf("create %s: %+v", topic, answer.Topics[0])
	}
	<-time.After(time.Second)
}

func (m *mesh) status(b *brokertest.Broker) (s report.BrokerStatus) {
	m.T.Helper()
	if _, body := b.Get("/v1/status"); json.Unmarshal([]byte(body), &s) != nil {
		m.T.Fatalf("the status of broker %d: %s", b.ID, body)
	}
	return s
}

// leaderAt returns a partition's leader according to the metadata of broker b.
func (m *mesh) leaderAt(b *brokertest.Broker, topic string, partition int32) *brokertest.Broker {
	m.T.Helper()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	answer, err := q.RequestWith(context.Background(), m.admin.Broker(int(b.ID)))
	if err != nil || int(partition) >= len(answer.Topics[0].Partitions) || answer.Topics[0].Partitions[partition].Leader < 1 {
		m.T.Fatalf("broker %d knows no leader of %s-%d: %v", b.ID, topic, partition, err)
	}
	return m.Brokers[answer.Topics[0].Partitions[partition].Leader-1]
}
