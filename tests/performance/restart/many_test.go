//go:build rig

package restart_test

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// One of three brokers is killed right after a record was written to each of its partitions. The test reports how
// long the restarted broker takes to acknowledge a write and to rejoin every ISR, and checks that it then has every
// record.
func TestRestartWithManyPartitions(t *testing.T) {
	const each, limit = 500, 5 * time.Minute
	partitions := 2000
	if rig.Full() {
		partitions = 15_000
	}
	if most := config.LogsMax(vfs.OS{}.OpenFiles()); most > 0 {
		partitions = min(partitions, most-200) // Leave room for the internal topics and for the topic "own".
	}
	began := time.Now()
	c := cluster.Run(t, cluster.Options{Dir: rig.TempDir(t)})
	victim := c.Nodes[2]
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var topics []rig.Topic
	for made := 0; made < partitions; made += each {
		topics = append(topics, rig.Topic{Name: "t" + strconv.Itoa(made), Partitions: int32(min(each, partitions-made)), Replicas: 3})
	}
	must(c.CreateTopics(topics...))
	own := onlyOn(t, c, victim)
	for _, topic := range topics {
		touch(t, c.Addr(), topic)
	}
	victim.Kill()
	must(c.Await(limit, func(ctx context.Context) error { return isOut(ctx, c, own) }))

	started := time.Now()
	must(victim.Launch())
	must(c.Await(limit, func(ctx context.Context) error { return writeOne(ctx, victim, own) }))
	written := time.Since(started)
	must(rig.WaitReady(rig.Holdfast{}, victim.Place, victim.Process(), limit)) // A broker is ready once it is in sync.
	inSync := time.Since(started)
	proc, err := procfs.NewProc(victim.PID())
	must(err)
	stat, err := proc.Stat()
	must(err)

	for _, topic := range topics {
		must(c.WaitISR(limit, topic.Name))
		held, err := victim.Holds(t.Context(), topic.Name)
		must(err)
		if len(held) != int(topic.Partitions) {
			t.Errorf("%s: %d replicas are open", topic.Name, len(held))
		}
		for _, r := range held {
			if r.Durable != 1 {
				t.Fatalf("%s: %+v", topic.Name, r)
			}
		}
	}
	figures := fmt.Sprintf("with %d partitions, the first write after the broker's restart succeeded in %v and the broker's "+
		"replicas were in sync in %v, using %.1f s of CPU time",
		partitions, written.Round(time.Millisecond), inSync.Round(time.Millisecond), stat.CPUTime())
	t.Log(figures)
	rig.Record(t, rig.Result{What: fmt.Sprintf("start after kill -9 of one of three brokers with %d partitions, all written", partitions),
		Figures: figures, Rounds: 1, Seconds: time.Since(began).Seconds()})
}

// onlyOn creates a topic whose only replica is on broker n.
func onlyOn(t *testing.T, c *cluster.Cluster, n *cluster.Node) (topic string) {
	t.Helper()
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "own", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{int32(n.ID)}}}}}
	r, err := q.RequestWith(t.Context(), rig.NewClient(t, c.Addr()))
	if err != nil {
		t.Fatalf("create a topic on broker %d: %v", n.ID, err)
	}
	if created := r.Topics[0]; created.ErrorCode != 0 {
		t.Fatalf("create a topic on broker %d: %v: %s", n.ID, kafka.ErrorCode(created.ErrorCode), *cmp.Or(created.ErrorMessage, new("")))
	}
	return "own"
}

// isOut returns an error as long as the single-partition topic has a leader.
func isOut(ctx context.Context, c *cluster.Cluster, topic string) error {
	list, err := c.Partitions(ctx, topic, c.Nodes[0])
	if err == nil && list[0].Leader != kafka.NoBroker {
		err = fmt.Errorf("broker %d still leads %s", list[0].Leader, topic)
	}
	return err
}

// writeOne tries one write for 200 ms. It uses a new client, which has no retry backoff from earlier failures.
func writeOne(ctx context.Context, n *cluster.Node, topic string) error {
	cl, err := kgo.NewClient(rig.Options(n.Place.Addr, kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	return cl.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr()
}
