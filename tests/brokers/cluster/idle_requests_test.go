package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/coverage"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/brokertest"
)

// requestPlan holds the parameters that package tests/performance/visits passes to
// TestRequestsBesideIdlePartitions: the number of idle partitions, the number of request rounds, and the directory
// for the coverage counters.
var requestPlan string

func TestMain(m *testing.M) {
	brokertest.Main(m)
	// Package coverage can clear and write a test's counters only after a first run has ended, so the tests run
	// twice.
	if requestPlan = os.Getenv("HOLDFAST_ASKED"); requestPlan != "" {
		m.Run()
	}
}

// Sends everyday client and operator requests to three brokers, once per second. No request refers to the idle
// partitions, each of which is a separate topic.
func TestRequestsBesideIdlePartitions(t *testing.T) {
	partitions, rounds, counts := 10, 2, ""
	if requestPlan != "" {
		if _, err := fmt.Sscanf(requestPlan, "%d %d %q", &partitions, &rounds, &counts); err != nil {
			t.Fatal(err)
		}
	}
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 1, AdminListeners: true,
			Settings: []string{"leader.imbalance.check.interval.seconds", "1", "offsets.topic.num.partitions", "3"}})
		defer func() { // a controlled shutdown would move every leadership, which is slow
			for _, b := range f.Brokers {
				b.Kill(1)
			}
		}()
		c := f.Client(kgo.ConsumeTopics("busy"), kgo.ConsumerGroup("g"), kgo.DisableAutoCommit())
		defer c.Close()
		f.CreateTopic(c, "busy", 1, 3)
		var names []string
		for i := range partitions {
			names = append(names, fmt.Sprint("idle.", i))
		}
		for some := range slices.Chunk(names, 1000) {
			made, err := kadm.NewClient(c).CreateTopics(context.Background(), 1, 3, nil, some...)
			if err = errors.Join(err, made.Error()); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(time.Minute)
		if counts != "" {
			defer countVisits(t, counts)()
		}
		for round := range rounds {
			askEverything(f, c, round)
			<-time.After(time.Second)
		}
	})
}

// countVisits counts how often each block of code runs until `stop` is called, which writes the counts to `dir`.
// Earlier counts are cleared, because the work of creating many partitions varies by more than the budget of all
// rounds.
func countVisits(t *testing.T, dir string) (stop func()) {
	if err := coverage.ClearCounters(); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := errors.Join(coverage.WriteMetaDir(dir), coverage.WriteCountersDir(dir)); err != nil {
			t.Error(err)
		}
	}
}

func askEverything(f *brokertest.Cluster, c *kgo.Client, round int) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	adm := kadm.NewClient(c)
	answered := func(_ any, err error) {
		f.T.Helper()
		if err != nil {
			f.T.Fatalf("round %d: %v", round, err)
		}
	}
	f.Produce(c, "busy", 0, round, round+1)
	answered(nil, c.PollFetches(ctx).Err())
	answered(nil, c.CommitUncommittedOffsets(ctx))
	answered(adm.Metadata(ctx, "busy"))
	answered(adm.ListEndOffsets(ctx, "busy"))
	answered(adm.Lag(ctx, "g"))
	answered(adm.ListGroups(ctx))
	answered(adm.DescribeTopicConfigs(ctx, "busy"))
	setting := kadm.AlterConfig{Name: "retention.ms", Value: kadm.StringPtr(fmt.Sprint(1_000_000 + round))}
	answered(adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{setting}, "busy"))
	answered(c.Request(ctx, kmsg.NewPtrDescribeClusterRequest()))
	answered(c.Request(ctx, kmsg.NewPtrListPartitionReassignmentsRequest()))
	name := fmt.Sprint("short.", round)
	f.CreateTopic(c, name, 1, 3)
	answered(adm.CreatePartitions(ctx, 1, name))
	answered(adm.DeleteTopic(ctx, name))
	for _, b := range f.Brokers {
		for _, path := range []string{"/livez", "/readyz", "/healthz", "/v1/status"} {
			if code, body := b.Get(path); code != 200 {
				f.T.Fatalf("%s of broker %d: %d %s", path, b.ID, code, body)
			}
		}
	}
}
