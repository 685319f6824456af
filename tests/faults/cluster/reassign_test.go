//go:build rig

package cluster_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestKafkaReassignsWithAThrottle has Apache Kafka's own tool move a partition with
// --throttle: it takes as long as the throttle says, and --verify lifts it.
func TestKafkaReassignsWithAThrottle(t *testing.T) {
	const size, rate = 40 << 20, 4 << 20
	rig.Kafka(t)
	began := time.Now()
	dir := rig.TempDir(t)
	c := cluster.Run(t, cluster.Options{Dir: dir, Target: rig.DefaultTarget(t)})
	tp := kafka.TopicPartition{Topic: "moved"}
	if err := c.CreateTopics(rig.Topic{Name: tp.Topic, Partitions: 1, Replicas: 1}); err != nil {
		t.Fatal(err)
	}
	cl := rig.NewClient(t, c.Addr(), kgo.DefaultProduceTopic(tp.Topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	value := make([]byte, 100<<10)
	for range size / len(value) {
		cl.Produce(ctx, kgo.SliceRecord(value), func(_ *kgo.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	if err := cl.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	p, err := c.Partition(ctx, tp)
	if err != nil {
		t.Fatal(err)
	}
	to := p.Leader%3 + 1
	plan := filepath.Join(dir, "plan.json")
	if err := os.WriteFile(plan, fmt.Appendf(nil, `{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":[%d]}]}`, tp.Topic, to), 0o644); err != nil {
		t.Fatal(err)
	}
	tool := func(args ...string) string {
		t.Helper()
		all := append([]string{"--bootstrap-server", c.Addr(), "--reassignment-json-file", plan}, args...)
		out, err := rig.KafkaTool(ctx, t, "org.apache.kafka.tools.reassign.ReassignPartitionsCommand", all...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	moved := time.Now()
	out := tool("--execute", "--throttle", fmt.Sprint(rate))
	if !strings.Contains(out, "Successfully started partition reassignment") || !strings.Contains(out, fmt.Sprintf("throttle limit was set to %d B/s", rate)) {
		t.Errorf("the tool says:\n%s", out)
	}
	if _, err := c.WaitPartition(2*time.Minute, tp, "the new replica alone", func(p cluster.Partition) bool { return len(p.Replicas) == 1 && p.Leader == to }); err != nil {
		t.Fatal(err)
	}
	took := time.Since(moved)
	if least := time.Duration(size/rate-2) * time.Second; took < least {
		t.Errorf("%d bytes moved in %v, at %d a second it takes %v", size, took, rate, least)
	}
	if out = tool("--verify"); !strings.Contains(out, "is completed") || !strings.Contains(out, "Clearing broker-level throttles") || !strings.Contains(out, "Clearing topic-level throttles") {
		t.Errorf("the tool says:\n%s", out)
	}
	left, err := kadm.NewClient(cl).DescribeTopicConfigs(ctx, tp.Topic)
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range left[0].Configs {
		if strings.Contains(x.Key, "throttled") && x.MaybeValue() != "" {
			t.Errorf("%s=%s is left", x.Key, x.MaybeValue())
		}
	}
	rig.Record(t, rig.Result{What: "Apache Kafka's kafka-reassign-partitions --throttle moves a partition, and --verify lifts the throttle", Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("reassigning %d MiB with a replication throttle of %d MiB/s took %v", size>>20, rate>>20,
			took.Round(100*time.Millisecond))})
}
