package brokertest

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/flock"
	"holdfast/tests/harness/polling"
)

// StandaloneAddress is the Kafka address of a Standalone.
const StandaloneAddress = "broker:9092"

// StandaloneAdminAddress is the value for admin.listen that Standalone.Get and its relatives expect.
const StandaloneAdminAddress = "broker:9644"

// Standalone is a simulated broker that is configured without a node id, a secret or the addresses of other brokers.
// Its fields mean the same as those of Cluster and Broker, except that Node stays set after a stop.
type Standalone struct {
	T        *testing.T
	World    *env.Test
	Env      *env.Test
	Node     *node.Node
	Settings []config.Setting
	Faults   string
	Level    meta.FeatureLevel
}

// NewStandalone creates a standalone broker without starting it. `extra` alternates the keys and values of settings.
// The broker is stopped when the test ends.
func NewStandalone(t *testing.T, seed uint64, extra ...string) *Standalone {
	world := env.NewTest(seed)
	r := &Standalone{T: t, World: world, Env: world.Host("broker", seed+1)}
	r.Settings = append(Settings("listeners", "PLAINTEXT://"+StandaloneAddress, "admin.listen", ""), Settings(extra...)...)
	t.Cleanup(func() { _ = r.Stop() }) // A test that cares about the result calls Stop itself.
	return r
}

// Start starts the broker with the disk as it is.
func (r *Standalone) Start() error {
	var err error
	r.Node, err = flock.Start(context.Background(), config.Sources{Flags: r.Settings, Hostname: "broker"},
		node.Options{Env: r.Env.Env, DataDir: DataDir, Log: Logger(), Faults: r.Faults, Level: r.Level})
	return err
}

// MustStart is like Start, but fails the test on an error.
func (r *Standalone) MustStart() {
	r.T.Helper()
	if err := r.Start(); err != nil {
		r.T.Fatalf("start: %v", err)
	}
}

// Stop shuts the broker down cleanly, if it was ever started.
func (r *Standalone) Stop() error {
	if r.Node == nil {
		return nil
	}
	return flock.Stop(r.Node)
}

// Restart shuts the broker down cleanly, and starts it again.
func (r *Standalone) Restart() {
	if err := r.Stop(); err != nil {
		r.T.Fatal(err)
	}
	r.MustStart()
}

// Kill simulates kill -9. The disk is cut off before the network, so completed writes can still be acknowledged.
func (r *Standalone) Kill(seed uint64) { r.end(r.Env.Kill(seed)) }

// PowerCut is like Kill, but also discards data that was not fsynced.
func (r *Standalone) PowerCut(seed uint64) { r.end(r.Env.Crash(seed)) }

func (r *Standalone) end(next *env.Test) {
	r.World.Network.Kill("broker")
	_ = r.Stop() // its disk is gone: only its goroutines are left to end
	r.Env = next
}

// Client returns a new franz-go client without compression, which is closed when the test ends.
func (r *Standalone) Client(opts ...kgo.Opt) *kgo.Client {
	r.T.Helper()
	host := r.World.Network.Host("client")
	all := append([]kgo.Opt{
		kgo.SeedBrokers(StandaloneAddress),
		kgo.Dialer(func(_ context.Context, _, to string) (net.Conn, error) { return host.Dial(to, time.Second) }),
		kgo.DisableClientMetrics(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), // sizes are what the tests say
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.MetadataMinAge(20 * time.Millisecond),
		kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	}, opts...)
	return newClient(r.T, all...)
}

// CreateTopic creates a topic. `settings` alternates keys and values.
func (r *Standalone) CreateTopic(c *kgo.Client, name string, partitions int32, settings ...string) {
	r.T.Helper()
	configs := map[string]*string{}
	for i := 0; i < len(settings); i += 2 {
		configs[settings[i]] = &settings[i+1]
	}
	if _, err := kadm.NewClient(c).CreateTopic(context.Background(), partitions, 1, configs, name); err != nil {
		r.T.Fatalf("create %s: %v", name, err)
	}
}

// ProduceN writes n numbers, beginning with `from`, to partition 0, and waits for each acknowledgement.
func (r *Standalone) ProduceN(c *kgo.Client, topic string, from, n int) {
	r.T.Helper()
	for i := from; i < from+n; i++ {
		if err := c.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			r.T.Fatalf("produce %d: %v", i, err)
		}
	}
}

// ReadAll reads a partition from its log start to the high watermark that it had
// when the reading began.
func (r *Standalone) ReadAll(topic string, partition int32) (records []*kgo.Record, err error) {
	c := r.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	end, _ := ends.Lookup(topic, partition)
	if end.Err != nil {
		return nil, end.Err
	}
	starts, err := kadm.NewClient(c).ListStartOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	start, _ := starts.Lookup(topic, partition)
	for next := start.Offset; next < end.Offset; {
		got := c.PollFetches(ctx)
		if err := got.Err(); err != nil {
			return records, fmt.Errorf("reading %s-%d at %d: %w", topic, partition, next, err)
		}
		got.EachRecord(func(rec *kgo.Record) { records, next = append(records, rec), rec.Offset+1 })
	}
	return records, nil
}

// WantPairs checks the records of partition 0, each formatted as OFFSET:KEY=VALUE.
func (r *Standalone) WantPairs(topic, want string) {
	r.T.Helper()
	records, err := r.ReadAll(topic, 0)
	var got []string
	for _, x := range records {
		got = append(got, fmt.Sprintf("%d:%s=%s", x.Offset, x.Key, x.Value))
	}
	if err != nil || strings.Join(got, " ") != want {
		r.T.Errorf("%s holds %v, expected %s: %v", topic, got, want, err)
	}
}

// GetFrom requests a path of the admin listener from the host `machine`.
func (r *Standalone) GetFrom(machine, path string) (code int, body string) {
	r.T.Helper()
	return HTTPGet(r.T, r.World.Network.Host(machine), StandaloneAdminAddress, path)
}

// Get requests a path of the admin listener.
func (r *Standalone) Get(path string) (code int, body string) { return r.GetFrom("operator", path) }

// MetricFamilies returns the broker's metrics by name.
func (r *Standalone) MetricFamilies() map[string]*dto.MetricFamily {
	return scrape(r.T, r.World.Network.Host("operator"), StandaloneAdminAddress)
}

// Metrics returns the values of the metrics that have no labels.
func (r *Standalone) Metrics() map[string]float64 {
	out := map[string]float64{}
	for name, f := range r.MetricFamilies() {
		for _, m := range f.Metric {
			if len(m.Label) == 0 {
				out[name] = ValueOf(m)
			}
		}
	}
	return out
}

// Dial opens a connection to the broker.
func (r *Standalone) Dial() *Conn {
	r.T.Helper()
	conn, err := r.World.Network.Host("line").Dial(StandaloneAddress, time.Second)
	if err != nil {
		r.T.Fatal(err)
	}
	return &Conn{T: r.T, Socket: conn}
}

// AwaitCoordinator has __consumer_offsets created if necessary, and waits until all its partitions are loaded.
func (r *Standalone) AwaitCoordinator() {
	r.T.Helper()
	l := r.Dial()
	defer l.Close()
	q := kmsg.NewPtrFindCoordinatorRequest()
	q.Version, q.CoordinatorKeys = 4, []string{"g"}
	polling.Within(time.Minute).Every(100*time.Millisecond).UntilNil(r.T, "a coordinator", func() error {
		if code := RoundTrip[*kmsg.FindCoordinatorResponse](l, q).Coordinators[0].ErrorCode; code != 0 {
			return kafka.ErrorCode(code)
		}
		for i := range 40 { // names in every partition of a small topic
			if code := kafka.ErrorCode(RoundTrip[*kmsg.OffsetFetchResponse](l,
				OffsetsRequest(fmt.Sprint("g-", i))).ErrorCode); code != kafka.ErrNone {
				return code
			}
		}
		return nil
	})
}
