//go:build rig

package scale_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sizetest"
)

// awaitEvenLeaders waits until every partition is led by its preferred leader, and returns the time that this took.
func awaitEvenLeaders(tb testing.TB, c *cluster.Cluster, limit time.Duration) time.Duration {
	tb.Helper()
	began, admin := time.Now(), kadm.NewClient(rig.NewClient(tb, c.Addr()))
	for {
		told, err := admin.Metadata(tb.Context())
		lent := 0
		told.Topics.EachPartition(func(p kadm.PartitionDetail) {
			if p.Leader != p.Replicas[0] {
				lent++
			}
		})
		if err == nil && lent == 0 {
			return time.Since(began)
		}
		if time.Since(began) > limit {
			tb.Fatalf("after %v, %d partitions have another leader than the preferred one (%v)", limit, lent, err)
		}
		<-time.After(time.Second)
	}
}

// After a rolling restart under load and with default settings, every partition must return to its preferred
// leader.
func TestRollingRestartLeavesLeadersEven(t *testing.T) {
	c := cluster.Run(t, cluster.Options{Dir: rig.TempDir(t)})
	topics := []rig.Topic{{Name: "wide", Partitions: sizetest.Pick[int32](300, 3000), Replicas: 3}}
	if err := c.CreateTopics(topics...); err != nil {
		t.Fatal(err)
	}
	ledger := rig.NewLedger()
	load := rig.StartLoad(t, c.Addr(), ledger, rig.Seed(t),
		[]rig.WriterSpec{{Name: "steady", Topics: topics, SizeMin: 100, SizeMax: 200, Window: 256, Rate: 200}})
	defer load.Stop()
	must(t, load.WaitAcks(1000, rig.Limit(time.Minute)))
	for _, n := range c.Nodes {
		must(t, n.Stop(rig.Limit(30*time.Second)))
		must(t, c.Start())
		must(t, c.WaitISR(rig.Limit(time.Minute), "wide"))
	}
	took := awaitEvenLeaders(t, c, rig.Limit(2*time.Minute))
	err := errors.Join(load.WaitAcks(1000, rig.Limit(time.Minute)), load.Pause(rig.Limit(time.Minute)))
	if err = errors.Join(err, rig.Audit(c.Addr(), ledger, topics, rig.Limit(2*time.Minute))); err != nil {
		t.Fatal(err)
	}
	report := ledger.Report()
	if complaints := load.Complaints(); !report.OK() || len(complaints) > 0 {
		t.Errorf("%s; %q", report, complaints)
	}
	t.Logf("%d partitions: the leaders are even %v after the last start. %s", topics[0].Partitions, took.Round(time.Second), report)
}

// memoryOf returns a Go runtime statistic of a broker, such as HeapAlloc, after garbage collection.
func memoryOf(tb testing.TB, n *cluster.Node, figure string) (bytes int64) {
	tb.Helper()
	var profile []byte
	for range 2 { // The second collection empties the sync.Pools.
		r, err := (&http.Client{Timeout: time.Minute}).Get("http://" + n.Place.Admin + "/debug/pprof/heap?gc=1&debug=1")
		if err == nil {
			profile, err = io.ReadAll(r.Body)
			err = errors.Join(err, r.Body.Close())
		}
		if err != nil {
			tb.Fatal(err)
		}
	}
	_, rest, _ := strings.Cut(string(profile), "# "+figure+" = ")
	if _, err := fmt.Sscan(rest, &bytes); err != nil {
		tb.Fatal(err)
	}
	return bytes
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// createOn creates a topic with the replica assignment that replicasOf returns.
func createOn(b *testing.B, c *cluster.Cluster, name string, partitions int32, replicasOf func(partition int32) []int32) {
	t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("1")}}}
	for p := range partitions {
		t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p,
			Replicas: replicasOf(p)})
	}
	q := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{t}, TimeoutMillis: 120_000}
	answer, err := q.RequestWith(b.Context(), rig.NewClient(b, c.Addr()))
	must(b, err)
	must(b, kerr.ErrorForCode(answer.Topics[0].ErrorCode))
	must(b, c.WaitISR(2*time.Minute, name))
}

// The benchmark reports the heap of a broker that has replicated 150 MB from one leader, and the same amount from
// ten.
func BenchmarkCatchUp(b *testing.B) {
	const partitions, records = 100, 1500
	for _, leaders := range []int{1, 10} {
		c := cluster.Run(b, cluster.Options{Dir: b.TempDir(), Brokers: max(3, leaders+1)})
		last := c.Nodes[len(c.Nodes)-1]
		createOn(b, c, "behind", partitions, func(p int32) []int32 { return []int32{1 + p%int32(leaders), int32(last.ID)} })
		must(b, last.Stop(time.Minute))
		client, value := rig.NewClient(b, c.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.ProducerBatchCompression(kgo.NoCompression())), make([]byte, 100_000)
		all := make([]*kgo.Record, records)
		for i := range all {
			all[i] = &kgo.Record{Topic: "behind", Partition: int32(i % partitions), Value: value}
		}
		must(b, client.ProduceSync(b.Context(), all...).FirstErr())
		must(b, errors.Join(last.Start(), c.WaitISR(2*time.Minute, "behind")))
		b.ReportMetric(float64(memoryOf(b, last, "HeapAlloc"))/1e6, fmt.Sprintf("MB-from-%d", leaders))
		c.End()
	}
}

// The benchmark reports the controller's allocations for the same 100 reassignments, with 1,000 and with 10,000
// other partitions.
func BenchmarkDrain(b *testing.B) {
	for _, others := range []int32{1000, 10_000} {
		c := cluster.Run(b, cluster.Options{Dir: b.TempDir(), Brokers: 4, Set: []string{"move.disk.max.percent=98"}})
		createOn(b, c, "resting", others, func(p int32) []int32 { return []int32{1 + p%3} })
		createOn(b, c, "moving", 100, func(int32) []int32 { return []int32{4} })
		id, err := c.Controller(b.Context())
		must(b, err)
		before := memoryOf(b, c.Node(id), "TotalAlloc")
		drain := c.Nodes[0].Place.Tool(b.Context(), rig.Binary(b), "cluster", "drain", "4", "--yes", "--detach")
		if out, err := drain.CombinedOutput(); err != nil {
			b.Fatalf("%v: %s", err, out)
		}
		must(b, c.Await(5*time.Minute, func(ctx context.Context) error {
			if held, err := c.Node(4).Holds(ctx, "moving"); err != nil || len(held) > 0 {
				return fmt.Errorf("%d replicas are left: %w", len(held), err)
			}
			return nil
		}))
		b.ReportMetric(float64(memoryOf(b, c.Node(id), "TotalAlloc")-before)/1e6, fmt.Sprintf("MB-beside-%d", others))
		c.End()
	}
}
