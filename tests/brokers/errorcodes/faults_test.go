package errorcodes_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/api"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/polling"
)

func TestMain(m *testing.M) { brokertest.Main(m) }

// cluster has three brokers. Broker 1 leads orders-0, and coordinates all groups and transactions.
type cluster struct {
	*brokertest.Cluster
	client *kgo.Client
	first  *brokertest.Broker
}

var topics = []string{"orders", kafka.OffsetsTopic, kafka.TransactionsTopic}

func startCluster(t *testing.T) cluster {
	f := brokertest.Start(t, brokertest.Options{Brokers: 3, Settings: []string{"offsets.topic.num.partitions", "1",
		"transaction.state.log.num.partitions", "1", "group.initial.rebalance.delay.ms", "0", "super.users", "User:ANONYMOUS"}})
	c := cluster{f, f.Client(), f.Brokers[0]}
	c.CreateOn(c.client, "orders", 1, "2", 1, 2, 3)
	c.CreateTopic(c.client, "other", 1, 3)
	c.Coordinator(c.client, "idle")
	brokertest.Request[kmsg.Response](t, c.client, request(kmsg.FindCoordinator, 4, `'CoordinatorType': 1, 'CoordinatorKeys': ['a']`))
	c.reassign(1, 2, 3)
	for _, topic := range topics {
		polling.Until(t, "broker 1 leads "+topic, func() bool {
			brokertest.Request[kmsg.Response](t, c.client, request(kmsg.ElectLeaders, 2))
			return c.Leader(c.client, topic, 0) == c.first
		})
	}
	wait(1)
	return c
}

func (c cluster) reassign(replicas ...int32) {
	for _, topic := range topics {
		c.Reassign(kadm.NewClient(c.client), topic, replicas...)
	}
}

func wait(seconds time.Duration) { <-time.After(seconds * time.Second) }

// observe runs all scripts against all brokers before, during and after a fault. It slows the links between the
// brokers, because elections and loads would otherwise take no simulated time.
func (c cluster) observe(fault func(cluster)) *observed {
	described, err := brokertest.Metadata(c.client, "orders")
	c.Must(err)
	seen := &observed{answered: map[int16]bool{}, codes: map[placedCode]int{}}
	ctx, stop := context.WithCancel(c.T.Context())
	var probes sync.WaitGroup
	defer probes.Wait()
	defer stop()
	for _, b := range c.Brokers {
		for _, other := range c.OtherHosts(b) {
			c.World.Network.SetLink(b.Host, other, vnet.Link{Latency: 80 * time.Millisecond})
		}
		for _, s := range scripts() {
			p := &probe{broker: b, topicID: described.Topics["orders"].ID, seen: seen}
			probes.Go(func() { p.repeat(ctx, s) })
		}
	}
	wait(3)
	fault(c)
	wait(5)
	return seen
}

var faults = []struct {
	name   string
	shows  placedCode // a code that proves that the probes have met the fault
	inject func(cluster)
}{
	{"reassignment", placedCode{"SyncGroup", "REBALANCE_IN_PROGRESS"}, func(c cluster) {
		c.reassign(1, 2)
		wait(3)
		c.reassign(3, 2)
	}},
	{"rolling restart", placedCode{"OffsetFetch", "COORDINATOR_LOAD_IN_PROGRESS"}, func(c cluster) {
		for _, b := range c.Brokers {
			c.Must(b.Stop())
			c.StartAll()
			wait(3)
		}
	}},
	{"power cut", placedCode{"OffsetFetch", "COORDINATOR_LOAD_IN_PROGRESS"}, func(c cluster) {
		c.first.PowerCut(1)
		wait(12)
		c.StartAll()
	}},
	{"isolated leader", placedCode{"DescribeQuorum.Topics.Partitions", "NOT_CONTROLLER"}, func(c cluster) {
		c.World.Network.Partition([]string{c.first.Host}, c.OtherHosts(c.first), true)
		wait(22)
		c.World.Network.Partition([]string{c.first.Host}, c.OtherHosts(c.first), false)
	}},
	{"too few replicas", placedCode{"Produce.Topics.Partitions", "NOT_ENOUGH_REPLICAS"}, func(c cluster) {
		c.reassign(1, 2)
		wait(3)
		c.Brokers[1].Kill(1)
		wait(12)
		c.StartAll()
	}},
	{"no controller, then a stop", placedCode{"CreateTopics.Topics", "REQUEST_TIMED_OUT"}, func(c cluster) {
		c.Brokers[1].Kill(1)
		c.Brokers[2].Kill(1)
		wait(25)
		c.StopAll()
		c.StartAll()
	}},
	{"full disks", placedCode{"LeaveGroup", "COORDINATOR_NOT_AVAILABLE"}, func(c cluster) {
		for _, b := range c.Brokers {
			b.LeaveFree(2)
		}
		wait(10)
	}},
	{"no free byte", placedCode{"Produce.Topics.Partitions", "NOT_ENOUGH_REPLICAS"}, func(c cluster) {
		for _, b := range c.Brokers {
			b.LeaveFree(0)
		}
		wait(10)
	}},
	{"failing disk", placedCode{"OffsetFetch", "COORDINATOR_LOAD_IN_PROGRESS"}, func(c cluster) {
		c.first.Env.Disk.Inject(vfs.Fault{Op: vfs.OpSync | vfs.OpWrite})
		wait(10)
	}},
	{"hanging disk", placedCode{"Produce.Topics.Partitions", "REQUEST_TIMED_OUT"}, func(c cluster) {
		c.first.HangDisk(12 * time.Second)
		wait(12)
	}},
}

func TestFaults_ClientsExpectEveryCode(t *testing.T) {
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				seen := startCluster(t).observe(fault.inject)
				for c, times := range seen.codes {
					if c.isExpected() {
						t.Logf("%s: %s, %d times", c.place, c.name, times)
					} else {
						t.Errorf("%s: clients do not expect %s, which was sent %d times", c.place, c.name, times)
					}
				}
				if seen.codes[fault.shows] == 0 {
					t.Errorf("no response had %v", fault.shows)
				}
			})
		})
	}
}

func TestScripts_CoverEveryRequest(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		seen := startCluster(t).observe(func(cluster) {})
		for _, served := range api.Served() {
			if name := kmsg.NameForKey(int16(served.Key)); seen.answered[int16(served.Key)] == has(notSent, name) {
				t.Errorf("%s must either get a response in a script, or be listed in notSent", name)
			}
		}
	})
}
