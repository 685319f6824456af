package clients_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/polling"
)

// consumerSet tracks the members of the consumer group "crew" from the client side. The test fails if two members
// own a partition at once, or if a member loses a partition without a revocation.
type consumerSet struct {
	f     *brokertest.Cluster
	admin *kgo.Client

	mu      sync.Mutex
	clients map[string]*kgo.Client
	holders map[string]string // the owning member, by "topic-partition"
	read    map[string]int    // how often each record was read, by "topic-partition@offset"
	polling sync.WaitGroup
}

func newConsumerSet(t *testing.T, brokers int) *consumerSet {
	f := brokertest.Start(t, brokertest.Options{Brokers: brokers, Seed: 848, Settings: []string{"offsets.topic.num.partitions", "1",
		"group.initial.rebalance.delay.ms", "0"}})
	c := &consumerSet{f: f, admin: f.Client(), clients: map[string]*kgo.Client{}, holders: map[string]string{}, read: map[string]int{}}
	f.CreateTopic(c.admin, "orders", 6, int16(brokers))
	return c
}

func (c *consumerSet) stop() {
	for _, name := range slices.Sorted(maps.Keys(c.clients)) {
		c.leave(name)
	}
	c.polling.Wait()
	c.admin.Close()
	c.f.StopAll()
}

// join starts a member that consumes and commits. It uses the classic protocol unless opts say otherwise.
func (c *consumerSet) join(name string, opts ...kgo.Opt) {
	each := func(do func(partition string)) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			c.mu.Lock()
			defer c.mu.Unlock()
			for topic, partitions := range topics {
				for _, p := range partitions {
					do(fmt.Sprint(topic, "-", p))
				}
			}
		}
	}
	client := c.f.Client(append([]kgo.Opt{
		kgo.ConsumerGroup("crew"), kgo.ConsumeTopics("orders"), kgo.ClientID(name), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.FetchMaxWait(5 * time.Second),
		kgo.OnPartitionsAssigned(each(func(p string) {
			if other := c.holders[p]; other != "" {
				c.f.T.Errorf("%s gets %s, which %s holds", name, p, other)
			}
			c.holders[p] = name
		})),
		kgo.OnPartitionsRevoked(each(func(p string) { delete(c.holders, p) })),
		kgo.OnPartitionsLost(each(func(p string) { c.f.T.Errorf("%s has lost %s", name, p) })),
	}, opts...)...)
	c.clients[name] = client
	c.polling.Go(func() { c.poll(client) })
}

func (c *consumerSet) poll(client *kgo.Client) {
	for {
		got := client.PollFetches(context.Background())
		if got.IsClientClosed() {
			client.AllowRebalance()
			return
		}
		if records := got.Records(); len(records) > 0 {
			if err := client.CommitRecords(context.Background(), records...); err != nil {
				c.f.T.Errorf("commit: %v", err)
			}
			c.mu.Lock()
			for _, r := range records {
				c.read[fmt.Sprint(r.Topic, "-", r.Partition, "@", r.Offset)]++
			}
			c.mu.Unlock()
		}
		client.AllowRebalance()
	}
}

func (c *consumerSet) leave(name string) {
	c.clients[name].Close()
	delete(c.clients, name)
}

func (c *consumerSet) await(want string, look func() string) {
	c.f.T.Helper()
	polling.Within(time.Minute).Every(250*time.Millisecond).Showing(func() any { return look() }).
		Until(c.f.T, want, func() bool { return look() == want })
}

// awaitAssignment waits until the group's type, its state and each member's partition count match `want`.
func (c *consumerSet) awaitAssignment(want string) {
	c.f.T.Helper()
	c.await(want, func() string {
		listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(context.Background(), c.admin)
		if err != nil || len(listed.Groups) != 1 {
			return fmt.Sprint(listed, err)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		shares := map[string]int{}
		for _, name := range c.holders {
			shares[name]++
		}
		return fmt.Sprint(listed.Groups[0].GroupType, " ", listed.Groups[0].GroupState, " ", shares)
	})
}

// round writes record number n to each partition of orders, and waits until every record so far has been read exactly once.
func (c *consumerSet) round(n int) {
	c.f.T.Helper()
	want := map[string]int{}
	for p := range int32(6) {
		c.f.Produce(c.admin, "orders", p, n, n+1)
		for offset := range n + 1 {
			want[fmt.Sprint("orders-", p, "@", offset)] = 1
		}
	}
	c.await(fmt.Sprint(want), func() string {
		c.mu.Lock()
		defer c.mu.Unlock()
		return fmt.Sprint(c.read)
	})
}

func (c *consumerSet) killCoordinator(seed uint64) {
	c.f.T.Helper()
	c.f.Coordinator(c.admin, "crew").Kill(seed)
	c.f.StartAll()
	c.f.AwaitISR(c.admin, "__consumer_offsets", 0, len(c.f.Brokers))
}

func TestConsumerProtocol_MembersKeepTheirPartitionsWhenTheCoordinatorDies(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		c := newConsumerSet(t, 3)
		defer c.stop()
		c.join("a", kgo.ServerSideBalancer())
		c.join("b", kgo.ServerSideBalancer())
		c.awaitAssignment("consumer Stable map[a:3 b:3]")
		c.round(0)
		c.join("c", kgo.ServerSideBalancer())
		c.killCoordinator(1) // during the rebalance
		c.awaitAssignment("consumer Stable map[a:2 b:2 c:2]")
		c.round(1)
		c.leave("a")
		c.awaitAssignment("consumer Stable map[b:3 c:3]")
		c.round(2)

		admin, ctx := kadm.NewClient(c.admin), context.Background()
		groups, err := admin.DescribeConsumerGroups(ctx, "crew")
		g := groups["crew"]
		if err != nil || g.AssignorName != "uniform" || len(g.Members) != 2 || len(g.Members[0].Assignment["orders"]) != 3 {
			t.Errorf("described as %+v: %v", g, err)
		}
		if lags, err := admin.Lag(ctx, "crew"); err != nil || len(lags["crew"].Members) != 2 || lags["crew"].Lag.Total() != 0 {
			t.Errorf("a tool that knows only DescribeGroups sees %+v: %v", lags, err)
		}
		if _, err := admin.DeleteGroup(ctx, "crew"); !errors.Is(err, kerr.NonEmptyGroup) {
			t.Errorf("deleting a group with members: %v", err)
		}
		c.leave("b")
		c.leave("c")
		c.awaitAssignment("consumer Empty map[]")
		if _, err := admin.DeleteGroup(ctx, "crew"); err != nil {
			t.Errorf("deleting an empty group: %v", err)
		}
	})
}

func TestConsumerProtocol_ALiveGroupIsConvertedAndBack(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		c := newConsumerSet(t, 1)
		defer c.stop()
		c.join("a")
		c.join("b")
		c.awaitAssignment("classic Stable map[a:3 b:3]")
		c.round(0)
		c.join("c", kgo.ServerSideBalancer())
		c.awaitAssignment("consumer Stable map[a:2 b:2 c:2]")
		c.killCoordinator(1)
		c.round(1)
		c.leave("a")
		c.join("d")
		c.awaitAssignment("consumer Stable map[b:2 c:2 d:2]")
		c.round(2)
		c.leave("c")
		c.awaitAssignment("classic Stable map[b:3 d:3]")
		c.round(3)
	})
}

func TestConsumerProtocol_APatternFollowsTopics(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		c := newConsumerSet(t, 1)
		defer c.stop()
		c.join("a", kgo.ServerSideBalancer(), kgo.ConsumeRegex())
		c.awaitAssignment("consumer Stable map[a:6]")
		c.f.CreateTopic(c.admin, "refunds", 1, 1)
		c.f.CreateTopic(c.admin, "orders-eu", 2, 1)
		c.awaitAssignment("consumer Stable map[a:8]")
		admin := kadm.NewClient(c.admin)
		if _, err := admin.CreatePartitions(context.Background(), 1, "orders-eu"); err != nil {
			t.Fatal(err)
		}
		c.awaitAssignment("consumer Stable map[a:9]")
		if _, err := admin.DeleteTopic(context.Background(), "orders-eu"); err != nil {
			t.Fatal(err)
		}
		c.awaitAssignment("consumer Stable map[a:6]")
	})
}
