//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// failoverCluster has three or four brokers of Holdfast or Kafka. A fourth gets the clients' partitions only in a balance.
type failoverCluster struct {
	*cluster.Cluster
	t        *testing.T
	admin    *kadm.Client
	operator *production.User // It is nil on loopback, where Kafka runs.
	env      []string         // It tells the client programs how to connect.
	topics   []string
	victim   int32
}

// sharedCoordinator gives all clients the same coordinators, so that one kill affects them all.
var sharedCoordinator = []string{"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"}

func runFailoverCluster(t *testing.T, test func(*failoverCluster)) {
	if os.Getenv("HOLDFAST_FAILOVER_KAFKA") == "1" {
		k := cluster.New(t, cluster.Options{Brokers: 4, Dir: rig.TempDir(t),
			Target: failoverKafka{sites.Kafka{Release: sites.Kafka44, JVM: sites.Small}}})
		c := newLoopbackFailoverCluster(t, k)
		for _, n := range c.Nodes {
			c.must(n.Launch())
		}
		c.must(c.WaitStands(failoverTimeout))
		test(c)
		return
	}
	production.Run(t, production.Options{Brokers: 4, RoundTrip: 4 * time.Millisecond, DiskMiB: 2048, Set: sharedCoordinator},
		func(p *production.Cluster) {
			p.Admin.Do("acl", "grant", "producer", p.App.Name, "--topic", "app-*", "--transactional-id", "app-*", "--yes")
			test(&failoverCluster{Cluster: p.Cluster, t: t, admin: kadm.NewClient(p.Admin.NewClient()), operator: &p.Admin,
				env: []string{"ADDR=" + p.Addr(), "CA=" + p.Authority(), "PASSWORD=" + p.App.Password}})
		})
}

func newLoopbackFailoverCluster(t *testing.T, c *cluster.Cluster) *failoverCluster {
	return &failoverCluster{Cluster: c, t: t, admin: kadm.NewClient(rig.NewClient(t, c.Addr())), env: []string{"ADDR=" + c.Addr()}}
}

// failoverKafka is Kafka with its default timeouts, three controllers, and fetching from followers.
type failoverKafka struct{ sites.Kafka }

// Command implements rig.Target.
func (k failoverKafka) Command(tb testing.TB, p rig.Place) rig.Command {
	k.Set = append(slices.Clone(sharedCoordinator), "broker.heartbeat.interval.ms=2000", "broker.session.timeout.ms=9000",
		"offsets.topic.replication.factor=3", "transaction.state.log.replication.factor=3",
		"min.insync.replicas=2", "transaction.state.log.min.isr=2", fmt.Sprint("broker.rack=rack-", p.ID),
		"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
		fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", p.Members[0].Admin, p.Members[1].Admin, p.Members[2].Admin))
	if p.ID <= 3 {
		k.Set = append(k.Set, "process.roles=broker,controller", "listeners=PLAINTEXT://"+p.Addr+",CONTROLLER://"+p.Admin)
	}
	return k.Kafka.Command(tb, p)
}

func (c *failoverCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *failoverCluster) createTopics(apps []*failoverApp) {
	c.topics = []string{failoverSource}
	for _, a := range apps {
		c.topics = append(c.topics, a.topic("producer"), a.topic("copier"))
	}
	for _, name := range c.topics {
		c.must(c.CreateTopics(rig.Topic{Name: name, Partitions: failoverPartitions, Replicas: 3}))
	}
}

// awaitPartitions waits until `check` accepts every partition that the clients use.
func (c *failoverCluster) awaitPartitions(check func(context.Context, kadm.PartitionDetail) error) {
	c.t.Helper()
	c.must(c.Await(failoverTimeout, func(ctx context.Context) error {
		time.Sleep(500 * time.Millisecond)
		m, err := c.admin.Metadata(ctx, append(slices.Clone(c.topics), kafka.OffsetsTopic, kafka.TransactionsTopic)...)
		m.Topics.EachPartition(func(p kadm.PartitionDetail) { err = errors.Join(err, check(ctx, p)) })
		return errors.Join(err, m.Topics.Error())
	}))
}

// reassign gives each partition the replicas that `plan` returns, and elects the first of them.
func (c *failoverCluster) reassign(plan func(kadm.PartitionDetail) []int32) {
	c.awaitPartitions(func(ctx context.Context, p kadm.PartitionDetail) (err error) {
		want := plan(p)
		switch {
		case !slices.Equal(p.Replicas, want):
			_, err = c.admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{p.Topic: {p.Partition: want}})
		case p.Leader != want[0]:
			_, err = c.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{p.Topic: {p.Partition: {}}})
		case len(p.ISR) == len(want):
			return nil
		}
		return errors.Join(err, fmt.Errorf("the partition is %+v, want it on %v", p, want))
	})
}

// place puts all partitions on the first three brokers, with the leaders that the fault needs.
func (c *failoverCluster) place(f failoverFault) {
	c.placeAt(func(p kadm.PartitionDetail) int32 {
		if kafka.IsInternalTopic(p.Topic) {
			return f.coordinator
		}
		return f.leaders[p.Partition]
	})
}

// placeAt puts all partitions on the first three brokers. `leader` counts from the victim, which is 0.
func (c *failoverCluster) placeAt(leader func(kadm.PartitionDetail) int32) {
	c.reassign(func(p kadm.PartitionDetail) []int32 {
		first := c.victim - 1 + leader(p)
		return []int32{first%3 + 1, (first+1)%3 + 1, (first+2)%3 + 1}
	})
}

func (c *failoverCluster) rejoin(n *cluster.Node) {
	c.must(n.Launch())
	c.awaitPartitions(func(_ context.Context, p kadm.PartitionDetail) error {
		if len(p.ISR) < len(p.Replicas) {
			return fmt.Errorf("a replica is not in sync: %+v", p)
		}
		return nil
	})
	c.must(c.WaitStands(failoverTimeout))
}

func (c *failoverCluster) killVictim() {
	n := c.Node(kafka.BrokerID(c.victim))
	n.Kill()
	time.Sleep(failoverDowntime)
	c.rejoin(n)
}

func (c *failoverCluster) restartInTurn() {
	for _, n := range c.Nodes {
		n.Process().Signal(syscall.SIGTERM)
		status, err := n.Process().WaitExit(failoverTimeout)
		c.must(err)
		if isHoldfast := c.operator != nil; isHoldfast && status != 0 { // Kafka's status after a clean stop is not 0.
			c.t.Errorf("broker %d has stopped with status %d:\n%s", n.ID, status, n.Process().Tail(2000))
		}
		c.rejoin(n)
	}
}

// balance spreads replicas and leaders over all four brokers. Kafka has no such command, and gets a reassignment.
func (c *failoverCluster) balance() {
	if c.operator == nil {
		c.reassign(func(p kadm.PartitionDetail) []int32 {
			first := c.victim + p.Partition
			return []int32{first%4 + 1, (first+1)%4 + 1, (first+2)%4 + 1}
		})
		return
	}
	plan, moved := c.operator.Do("cluster", "balance", "--yes"), 0
	m, err := c.admin.Metadata(c.t.Context(), c.topics...)
	c.must(err)
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		if slices.Contains(p.Replicas, 4) {
			moved++
		}
	})
	c.t.Logf("the balance moved %d replicas to broker 4, and the source is now %v", moved, m.Topics[failoverSource].Partitions.Sorted())
	if moved == 0 {
		c.t.Errorf("the balance has tested nothing:\n%s", plan)
	}
}
