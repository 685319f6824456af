//go:build rig

package badinput_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// A topic whose retention waits for a stopped group fills three small disks. Only that topic may reject writes, and
// it must accept them again by itself when the group resumes.
func TestCluster_AStoppedGroup(t *testing.T) {
	const diskMiB, records, size = 512, 1200, 512 << 10 // 600 MiB of records
	began := time.Now()
	roots := []string{rig.NewDisk(t, diskMiB).Path(), rig.NewDisk(t, diskMiB).Path(), rig.NewDisk(t, diskMiB).Path()}
	c := cluster.Run(t, cluster.Options{Dir: filepath.Join(rig.TempDir(t), "c"), Roots: roots,
		Set: []string{"log.segment.delete.delay.ms=0", "log.retention.check.interval.ms=1000", "offsets.topic.num.partitions=3"}})
	err := c.CreateTopics(rig.Topic{Name: "plain", Partitions: 3, Replicas: 3}, rig.Topic{Name: "waits", Partitions: 1, Replicas: 3,
		Configs: map[string]string{"retention.groups": "billing", "retention.ms": "1000", "segment.bytes": "8388608"}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), rig.Limit(3*time.Minute))
	defer cancel()
	var acknowledged atomic.Int64
	writer, written := rig.NewClient(t, c.Addr(), kgo.ProducerBatchCompression(kgo.NoCompression())), make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < records && err == nil; i++ {
			err = writer.ProduceSync(ctx, &kgo.Record{Topic: "waits", Key: fmt.Append(nil, i), Value: make([]byte, size)}).FirstErr()
			acknowledged.Add(1)
		}
		written <- err
	}()

	if err := c.Await(rig.Limit(2*time.Minute), func(ctx context.Context) error { return refusesFor(ctx, c, "billing") }); err != nil {
		t.Fatalf("after %d records: %v", acknowledged.Load(), err)
	}
	before, other := acknowledged.Load(), rig.NewClient(t, c.Addr())
	for range 300 {
		if err := other.ProduceSync(ctx, &kgo.Record{Topic: "plain", Value: make([]byte, 1000)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if more := acknowledged.Load() - before; more > 1 { // One record may have been in flight.
		t.Errorf("the topic has taken %d more records", more)
	}

	reader := rig.NewClient(t, c.Addr(), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("waits"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.AutoCommitInterval(200*time.Millisecond))
	for next := 0; next < records; {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("at record %d: %v", next, err)
		}
		for _, r := range fetches.Records() {
			if string(r.Key) != fmt.Sprint(next) {
				t.Fatalf("record %s comes in the place of %d", r.Key, next)
			}
			next++
		}
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		if said := n.Said("disk is nearly full: writes are refused"); len(said) > 0 {
			t.Errorf("broker %d has refused every topic: %s", n.ID, said[0])
		}
	}
	rig.Record(t, rig.Result{What: "a group of retention.groups stops until three small disks are nearly full: only its topic " +
		"refuses writes, and goes on by itself when the group reads", Acknowledged: records, Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("refused after %d MiB on disks of %d MiB", before*size>>20, diskMiB)})
}

// refusesFor returns nil if any broker's status reports that a topic rejects writes because it keeps records for
// the group.
func refusesFor(ctx context.Context, c *cluster.Cluster, group string) error {
	for _, n := range c.Nodes {
		status, err := n.Get(ctx, "/v1/status")
		if err != nil {
			return err
		}
		if strings.Contains(string(status), `keeps its records for group \"`+group) {
			return nil
		}
	}
	return errors.New("no topic refuses writes")
}
