package brokers_test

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

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// mesh is a cluster in which a test breaks the network links between brokers. Partition i of "orders" has three
// replicas, and broker i+1 is its first leader.
type mesh struct {
	*flock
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

func meshOf(t *testing.T, brokers int, prepare func(*flock), test func(*mesh)) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 91, brokers)
		f.doors = true
		for _, b := range f.boxes {
			b.said = &journal{}
		}
		if prepare != nil {
			prepare(f)
		}
		f.startAll()
		defer f.stopAll()
		m := &mesh{flock: f, admin: f.client(), written: map[int32][]string{}}
		defer m.admin.Close()
		defer m.heal()
		var layout [][]int32
		for i := range brokers {
			layout = append(layout, []int32{int32(i + 1), int32((i+1)%brokers + 1), int32((i+2)%brokers + 1)})
		}
		m.createAt("orders", layout)
		<-time.After(3 * time.Second)
		m.mustWrite(f.boxes[0])
		test(m)
	})
}

func (m *mesh) others(but ...*box) []*box {
	return slices.DeleteFunc(slices.Clone(m.boxes), func(b *box) bool { return slices.Contains(but, b) })
}

// controller returns the active controller and the other brokers.
func (m *mesh) controller() (active *box, rest []*box) {
	active = m.boxes[m.status(m.boxes[0]).Quorum.Leader-1]
	return active, m.others(active)
}

func (m *mesh) cut(a, b *box) { m.world.Network.Partition([]string{a.host}, []string{b.host}, true) }

// refuse blocks connections in one direction, like a firewall rule, and resets the open connections.
func (m *mesh) refuse(from, to *box) {
	m.world.Network.Refuse(from.host, to.host, true)
	m.world.Network.Reset(from.host, to.host)
}

// loseLarge drops the large packets that broker b sends to the other brokers.
func (m *mesh) loseLarge(b *box) {
	for _, other := range m.others(b) {
		m.world.Network.LimitPackets(b.host, other.host, smallMTU)
	}
}

// loseAllLarge drops the large packets in both directions between broker b and the other brokers.
func (m *mesh) loseAllLarge(b *box) {
	m.loseLarge(b)
	for _, other := range m.others(b) {
		m.world.Network.LimitPackets(other.host, b.host, smallMTU)
	}
}

func (m *mesh) heal() {
	for _, a := range m.boxes {
		for _, b := range m.others(a) {
			m.world.Network.SetLink(a.host, b.host, vnet.Link{})
		}
	}
}

// clientOf returns a new client whose only seed broker is b.
func (m *mesh) clientOf(b *box, opts ...kgo.Opt) *kgo.Client {
	return m.client(append(opts, kgo.SeedBrokers(b.address()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
}

// write uses a new client to write one large record to each of the given partitions concurrently.
func (m *mesh) write(through *box, topic string, partitions []int32, within time.Duration, opts ...kgo.Opt) error {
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
	for i := range m.boxes {
		list = append(list, int32(i))
	}
	return list
}

func (m *mesh) mustWrite(through *box) {
	m.t.Helper()
	if err := m.write(through, "orders", m.partitions(), resumesWithin); err != nil {
		m.t.Fatalf("%v\n%s", err, m.logs())
	}
}

func (m *mesh) logs() (all string) {
	for _, b := range m.boxes {
		all += fmt.Sprintf("--- broker %d\n%s", b.id, b.said)
	}
	return all
}

// wantAllWritten reads every acknowledged record back.
func (m *mesh) wantAllWritten() {
	m.t.Helper()
	for p, want := range m.written {
		m.awaitISR(m.admin, "orders", p, 3)
		if got := values(m.readAll("orders", p, len(want))); !slices.Equal(got, want) {
			m.t.Errorf("partition %d has %d records, and they are not the %d that were acknowledged", p, len(got), len(want))
		}
	}
}

// ask runs `do` like an operator's command that connects to the broker `through`.
func (m *mesh) ask(through *box, do func(context.Context, *ops.Conn, *kadm.Client) error) {
	m.t.Helper()
	c := ops.DefaultClient()
	c.Secured.Network, c.Brokers = m.world.Network.Host("client"), []string{through.address()}
	client, links, err := c.NewClient(clock.Real{})
	if err != nil {
		m.t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), ops.RequestTimeout)
	defer cancel()
	conn := &ops.Conn{Client: client, Links: links, Config: &c, Target: c.Target(), Clock: clock.Real{}}
	if err := do(ctx, conn, kadm.NewClient(client)); err != nil {
		m.t.Fatal(err)
	}
}

// health returns the reasons why the cluster is unhealthy, or "" if it is healthy.
func (m *mesh) health(through *box) (reasons string) {
	m.t.Helper()
	m.ask(through, func(ctx context.Context, c *ops.Conn, adm *kadm.Client) error {
		h, err := health.Check(ctx, c, adm)
		reasons = strings.Join(h.Reasons, "\n")
		return err
	})
	return reasons
}

func (m *mesh) wantHealth(through *box, texts ...string) {
	m.t.Helper()
	got := m.health(through)
	if len(texts) == 0 && got != "" {
		m.t.Errorf("not healthy:\n%s", got)
	}
	for _, text := range texts {
		if !strings.Contains(got, text) {
			m.t.Errorf("health does not say %q:\n%s", text, got)
		}
	}
}

// wantStop runs the can-stop and upgrade-check checks for the broker `stopped`. `refusal` is part of the expected
// reason, or "" if the broker may stop.
func (m *mesh) wantStop(through, stopped *box, refusal string) {
	m.t.Helper()
	m.ask(through, func(ctx context.Context, c *ops.Conn, adm *kadm.Client) error {
		ids := []kafka.BrokerID{stopped.id}
		seen, err := c.SurveyStop(ctx, adm, ids)
		if err != nil {
			return err
		}
		v, replace := seen.CanStop(ids), seen.CanReplace(stopped.id)
		if (v.Worst() == healthcheck.Warning) != (refusal == "") || !strings.Contains(fmt.Sprint(replace.Reasons), refusal) {
			m.t.Errorf("the stop of broker %d: %+v\nwant the refusal %q", stopped.id, v.Obstacles, refusal)
		}
		return nil
	})
}

// createAt creates a topic with the replica assignment `layout`, one entry per partition.
func (m *mesh) createAt(topic string, layout [][]int32) {
	m.t.Helper()
	q, t := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topic, -1, -1
	for p, replicas := range layout {
		t.ReplicaAssignment = append(t.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: replicas})
	}
	q.Topics = append(q.Topics, t)
	if answer := request[*kmsg.CreateTopicsResponse](m.t, m.admin, q); answer.Topics[0].ErrorCode != 0 {
		m.t.Fatalf("create %s: %+v", topic, answer.Topics[0])
	}
	<-time.After(time.Second)
}

func (m *mesh) status(b *box) (s admin.BrokerStatus) {
	m.t.Helper()
	if _, body := m.get(b, "/v1/status"); json.Unmarshal([]byte(body), &s) != nil {
		m.t.Fatalf("the status of broker %d: %s", b.id, body)
	}
	return s
}

// leaderAt returns a partition's leader according to the metadata of broker b.
func (m *mesh) leaderAt(b *box, topic string, partition int32) *box {
	m.t.Helper()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	answer, err := q.RequestWith(context.Background(), m.admin.Broker(int(b.id)))
	if err != nil || int(partition) >= len(answer.Topics[0].Partitions) || answer.Topics[0].Partitions[partition].Leader < 1 {
		m.t.Fatalf("broker %d knows no leader of %s-%d: %v", b.id, topic, partition, err)
	}
	return m.boxes[answer.Topics[0].Partitions[partition].Leader-1]
}
