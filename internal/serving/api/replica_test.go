package api_test

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// threeBrokers is a cluster of broker 1, which is real, and 2 and 3 in racks b
// and c.
func threeBrokers(t *testing.T) *cluster {
	c := startCluster(t)
	c.register(2, "b", kafka.DirectoryID{2})
	c.register(3, "c", kafka.DirectoryID{3})
	return c
}

// TestFetch_Followers: a follower is woken by what was written, before it is on any
// disk; a write is answered when all in-sync replicas have it on theirs; and then a
// follower that is parked learns of the high watermark.
func TestFetch_Followers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		id := c.topic("t", 1, 2, 3)
		two, three := c.follower(2), c.follower(3)
		report2, report3 := c.follower(2), c.follower(3) // connections of their own: a parked fetch is in the way
		for _, f := range []*follower{two, three} {
			if _, p := f.fetch(id, 0); p.ErrorCode != 0 || p.HighWatermark != 0 || len(p.RecordBatches) > 0 {
				t.Fatalf("the first fetch of %d: %+v", f.id, p)
			}
		}
		type got struct {
			p  wire.FetchResponseTopicPartition
			at time.Duration
		}
		began := time.Now()
		fetch := func(f *follower, from int64) chan got {
			ch := make(chan got, 1)
			go func() {
				_, p := f.fetch(id, from)
				ch <- got{p, time.Since(began)}
			}()
			synctest.Wait()
			return ch
		}
		parked := fetch(two, -1)
		client := c.client()
		client.send(produceTo(9, -1, "t", one("a")))
		if g := <-parked; len(g.p.RecordBatches) == 0 || g.p.HighWatermark != 0 || g.at > time.Second {
			t.Fatalf("the write woke with %d bytes, high watermark %d, after %v", len(g.p.RecordBatches), g.p.HighWatermark, g.at)
		}
		three.fetch(id, 0)
		again := fetch(two, 1)
		if code := report2.durable(id, 1); code != 0 {
			t.Fatalf("progress of 2: %s", code)
		}
		answered := make(chan error, 1)
		go func() {
			_, _, err := client.read()
			answered <- err
		}()
		synctest.Wait()
		select {
		case <-answered:
			t.Fatal("a write was answered that broker 3 has not on its disk")
		case g := <-again:
			t.Fatalf("a fetch was answered with nothing to tell: %+v", g)
		default:
		}
		_ = fetch(three, 1) // it has fetched, and says nothing of its disk
		if len(answered) > 0 {
			t.Fatal("a write was answered by a fetch")
		}
		if code := report3.durable(id, 1); code != 0 {
			t.Fatalf("progress of 3: %s", code)
		}
		if err := <-answered; err != nil {
			t.Fatal(err)
		}
		if g := <-again; g.p.HighWatermark != 1 || len(g.p.RecordBatches) > 0 {
			t.Errorf("the high watermark woke with %+v", g.p)
		}
		if code := report2.durable(id, 99); code == kafka.ErrNone {
			t.Error("progress past the leader's end was taken")
		}
		idle := fetch(two, -1)
		if g := <-idle; g.at < 9*time.Second || g.p.HighWatermark > 0 {
			t.Errorf("an idle fetch was answered after %v with %+v", g.at, g.p)
		}
	})
}

// TestFetch_CarriesProgress: what a follower's fetch says of its disk counts when the fetch
// comes, not when it is answered; what is refused is answered at once; and a client's word
// counts for nothing.
func TestFetch_CarriesProgress(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		id := c.topic("t", 1, 2, 3)
		two, three, client := c.follower(2), c.follower(3), c.client()
		client.send(produceTo(9, -1, "t", one("a")))
		answered := make(chan error, 1)
		go func() {
			_, _, err := client.read()
			answered <- err
		}()
		synctest.Wait() // it is written
		two.fetch(id, 0)
		three.fetch(id, 0)
		var parked sync.WaitGroup
		defer parked.Wait()
		parked.Go(func() { two.fetchTelling(id, 1, 1) })
		stranger := wire.NewFetchRequest()
		p := wire.NewFetchRequestTopicPartition()
		p.DurableEnd, p.CurrentLeaderEpoch = 1, int32(three.leader)
		stranger.Topics = []wire.FetchRequestTopic{{TopicID: id, Partitions: []wire.FetchRequestTopicPartition{p}}}
		if !c.visit().sayAt(18, &stranger, &wire.FetchResponse{}) {
			t.Error("a consumer is not answered")
		}
		synctest.Wait()
		if len(answered) > 0 {
			t.Fatal("a write was answered that broker 3 has not on its disk")
		}
		began := time.Now()
		if _, p := three.fetchTelling(id, 1, 2); p.ProgressCode != int16(kafka.ErrInvalidRequest) || p.ErrorCode != 0 || time.Since(began) > 0 {
			t.Fatalf("progress past the leader's end: answered after %v with %+v", time.Since(began), p)
		}
		if len(answered) > 0 {
			t.Fatal("a write was answered by progress that was refused")
		}
		parked.Go(func() { three.fetchTelling(id, 1, 1) })
		if err := <-answered; err != nil || time.Since(began) > 0 {
			t.Errorf("after %v: %v; both followers have said that they have the write", time.Since(began), err)
		}
	})
}

// TestFetch_TheHighWatermarkTravelsWithRecords: a parked follower is told of a moved
// high watermark with the next records, or alone after a few milliseconds, also
// when it has moved late.
func TestFetch_TheHighWatermarkTravelsWithRecords(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		id := c.topic("t", 1, 2)
		two, report, client := c.follower(2), c.follower(2), c.client()
		two.fetch(id, 0)
		for _, at := range []struct {
			name   string
			stall  time.Duration // before the follower's disk has the first record
			more   bool          // another write comes at once
			within time.Duration // of the high watermark that has moved
		}{
			{name: "with records", more: true},
			{name: "alone", within: 5 * time.Millisecond},
			{name: "late", stall: 100 * time.Millisecond, within: 5 * time.Millisecond},
			{name: "late, with records", stall: 100 * time.Millisecond, more: true},
		} {
			end := client.end("t")
			client.send(produceTo(9, -1, "t", one("a")))
			if _, p := two.fetch(id, end); len(p.RecordBatches) == 0 || p.HighWatermark != end {
				t.Fatalf("%s: the write came as %d bytes with high watermark %d", at.name, len(p.RecordBatches), p.HighWatermark)
			}
			got := make(chan wire.FetchResponseTopicPartition, 1)
			go func() {
				_, p := two.fetch(id, end+1)
				got <- p
			}()
			<-time.After(at.stall)
			synctest.Wait()
			if len(got) > 0 {
				t.Fatalf("%s: answered with nothing to tell: %+v", at.name, <-got)
			}
			moved := time.Now()
			report.durable(id, end+1)
			client.read()
			if at.more {
				client.send(produceTo(9, -1, "t", one("b")))
			}
			p := <-got
			if took := time.Since(moved); p.HighWatermark != end+1 || len(p.RecordBatches) > 0 != at.more || took != at.within {
				t.Errorf("%s: high watermark %d with %d bytes after %v", at.name, p.HighWatermark, len(p.RecordBatches), took)
			}
			if at.more {
				report.durable(id, end+2)
				client.read()
			}
		}
	})
}

// TestFetch_FollowersAreAnsweredInEveryEpoch: a follower that asks for what it has
// been told, but in a new epoch of the same leader, is answered at once: it has
// nothing else to learn from that its position matches.
func TestFetch_FollowersAreAnsweredInEveryEpoch(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		id := c.topic("t", 1, 2)
		two := c.follower(2)
		two.fetch(id, 0)
		c.decide(controller.ElectLeaders{Partitions: []kafka.TopicPartition{{Topic: "t"}}}) // changes nothing
		began := time.Now()
		if _, p := two.fetch(id, 0); time.Since(began) != 10*time.Second || p.Partition != 0 {
			t.Errorf("in the same epoch: %+v after %v", p, time.Since(began))
		}
		c.decide(controller.FenceBroker{Broker: 2, Epoch: c.epochs[2], Reason: "test"})
		c.register(1, "a", c.dir) // a new incarnation leads in a new epoch
		c.decide(controller.CreateTopics{ValidateOnly: true})
		state, _ := c.quorum.Image().Partition(kafka.TopicIDPartition{TopicID: id})
		if state.Leader != 1 || state.LeaderEpoch == 0 {
			t.Fatalf("broker %d leads in epoch %d", state.Leader, state.LeaderEpoch)
		}
		began, two.leader = time.Now(), state.LeaderEpoch
		if _, p := two.fetch(id, 0); time.Since(began) > time.Second || p.ErrorCode != 0 || p.HighWatermark != 0 {
			t.Errorf("in the next epoch: %+v after %v", p, time.Since(began))
		}
	})
}

// TestFetch_OnlyAsOneself: clients are no replicas, and a broker is one only.
func TestFetch_OnlyAsOneself(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		id := c.topic("t", 1, 2, 3)
		for what, try := range map[string]func() bool{
			"a client as a replica": func() bool {
				q := wire.NewFetchRequest()
				q.ReplicaState.ID = 2
				return c.visit().sayAt(18, &q, &wire.FetchResponse{})
			},
			"a client as a replica of an old version": func() bool {
				q := wire.NewFetchRequest()
				q.ReplicaID = 2
				return c.visit().sayAt(12, &q, &wire.FetchResponse{})
			},
			"a broker as another one": func() bool {
				q := wire.NewFetchRequest()
				q.ReplicaState.ID = 3
				return c.follower(2).sayAt(18, &q, &wire.FetchResponse{})
			},
			"progress of another broker": func() bool {
				return c.follower(2).say(&wire.ReplicaProgressRequest{BrokerID: 3}, &wire.ReplicaProgressResponse{})
			},
		} {
			if try() {
				t.Errorf("%s was answered", what)
			}
		}
		stranger := c.follower(9) // knows the secret, and hosts nothing
		stranger.epoch = 1
		if _, p := stranger.fetch(id, 0); p.ErrorCode != int16(kafka.ErrUnknownLeaderEpoch) {
			t.Errorf("a broker that is no replica: %s", kafka.ErrorCode(p.ErrorCode))
		}
	})
}

// TestHints_SayWhoLeads: produce and fetch requests for partitions that others lead
// are told who does, and where (KIP-951).
func TestHints_SayWhoLeads(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		client := c.client()
		for name, brokers := range map[string][]kafka.BrokerID{"followed": {2, 1, 3}, "elsewhere": {2, 3}} {
			id := c.topic(name, brokers...)
			for version := int16(9); version <= 13; version++ {
				q := produceTo(version, -1, name, one("a"))
				q.Topics[0].TopicID = id
				p := ask[*kmsg.ProduceResponse](client, q)
				x := p.Topics[0].Partitions[0]
				if x.ErrorCode != int16(kafka.ErrNotLeaderOrFollower) {
					t.Errorf("%s, produce version %d: %s", name, version, kafka.ErrorCode(x.ErrorCode))
				}
				if named := x.CurrentLeader.LeaderID == 2 && x.CurrentLeader.LeaderEpoch == 0 && len(p.Brokers) == 1 && p.Brokers[0].Host == "b2" && p.Brokers[0].Port == 9092; named != (version >= 10) {
					t.Errorf("%s, produce version %d: leader %+v, brokers %+v", name, version, x.CurrentLeader, p.Brokers)
				}
			}
			silent := c.client()
			silent.send(produceTo(9, 0, name, one("a")))
			if _, _, err := silent.read(); err != errClosed {
				t.Errorf("%s: acks=0 at the wrong broker: %v, want a closed connection", name, err)
			}
			for version := int16(12); version <= 18; version++ {
				q := fetchFrom(0, nil)
				q.Version, q.Topics[0].Topic, q.Topics[0].TopicID = version, name, id
				p := ask[*kmsg.FetchResponse](client, q)
				x := p.Topics[0].Partitions[0]
				if x.ErrorCode != int16(kafka.ErrNotLeaderOrFollower) {
					t.Errorf("%s, fetch version %d: %s", name, version, kafka.ErrorCode(x.ErrorCode))
				}
				if named := x.CurrentLeader.LeaderID == 2 && len(p.Brokers) == 1 && p.Brokers[0].Host == "b2" && *p.Brokers[0].Rack == "b"; named != (version >= 16) {
					t.Errorf("%s, fetch version %d: leader %+v, brokers %+v", name, version, x.CurrentLeader, p.Brokers)
				}
			}
		}
	})
}

func TestHints_AreNotForConsumersWithARack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		q := fetchFrom(0, nil)
		q.Version, q.Rack, q.Topics[0].TopicID = 16, "a", c.topic("t", 2, 3)
		p := ask[*kmsg.FetchResponse](c.client(), q)
		x := p.Topics[0].Partitions[0]
		if x.ErrorCode != int16(kafka.ErrNotLeaderOrFollower) || x.CurrentLeader.LeaderID != -1 || len(p.Brokers) > 0 {
			t.Errorf("%s, leader %+v, brokers %+v", kafka.ErrorCode(x.ErrorCode), x.CurrentLeader, p.Brokers)
		}
	})
}

func TestFetch_ANonReplicaRedirectsAConsumerWhoseMetadataIsCurrent(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		id := c.topic("t", 3, 2)
		c.decide(controller.FenceBroker{Broker: 3, Epoch: c.epochs[3], Reason: "test"}) // Broker 2 leads in epoch 1.
		for _, tc := range []struct {
			rack             string
			epoch, preferred int32
			code             kafka.ErrorCode
		}{
			{"a", 1, 2, kafka.ErrNone},
			{"a", 0, -1, kafka.ErrNotLeaderOrFollower},
			{"a", 2, -1, kafka.ErrNotLeaderOrFollower},
			{"a", -1, -1, kafka.ErrNotLeaderOrFollower},
			{"", 1, -1, kafka.ErrNotLeaderOrFollower},
		} {
			for _, version := range []int16{11, 16} {
				q := fetchFrom(0, nil)
				q.Version, q.Rack, q.Topics[0].TopicID = version, tc.rack, id
				q.Topics[0].Partitions[0].CurrentLeaderEpoch = tc.epoch
				x := ask[*kmsg.FetchResponse](c.client(), q).Topics[0].Partitions[0]
				if kafka.ErrorCode(x.ErrorCode) != tc.code || x.PreferredReadReplica != tc.preferred || x.HighWatermark != -1 {
					t.Errorf("version %d, %+v: got %+v", version, tc, x)
				}
			}
		}
	})
}

// TestFetch_NearestFollower: a consumer in the rack of an in-sync follower that has
// what it wants is sent there (KIP-392).
func TestFetch_NearestFollower(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		id := c.topic("t", 1, 2, 3)
		client := c.client()
		preferred := func(rack string) int32 {
			q := fetchFrom(0, func(q *kmsg.FetchRequest) { q.Rack, q.MaxWaitMillis = rack, 0 })
			return ask[*kmsg.FetchResponse](client, q).Topics[0].Partitions[0].PreferredReadReplica
		}
		if got := preferred("b"); got != -1 {
			t.Errorf("before the follower has fetched: %d", got)
		}
		two := c.follower(2)
		two.fetch(id, 0)
		if got := preferred("b"); got != -1 {
			t.Errorf("before the follower has shown that it gets answers: %d", got)
		}
		two.fetchTelling(id, 0, 0)
		for rack, want := range map[string]int32{"": -1, "a": -1, "b": 2, "c": -1, "nowhere": -1} {
			if got := preferred(rack); got != want {
				t.Errorf("rack %q: %d, want %d", rack, got, want)
			}
		}
		c.decide(controller.FenceBroker{Broker: 2, Epoch: c.epochs[2], Reason: "test"})
		if got := preferred("b"); got != -1 {
			t.Errorf("a fenced follower is preferred: %d", got)
		}
		c.topic("followed", 3, 1)
		for rack, want := range map[string]kafka.ErrorCode{"": kafka.ErrNotLeaderOrFollower, "a": kafka.ErrNone} {
			began := time.Now()
			q := fetchFrom(0, func(q *kmsg.FetchRequest) { q.Rack, q.MaxWaitMillis, q.Topics[0].Topic = rack, 1000, "followed" })
			got := kafka.ErrorCode(ask[*kmsg.FetchResponse](client, q).Topics[0].Partitions[0].ErrorCode)
			if parked := time.Since(began) == time.Second; got != want || parked != (want == kafka.ErrNone) {
				t.Errorf("at a follower, with rack %q: %s after %v", rack, got, time.Since(began))
			}
		}
	})
}

// A follower whose session goes on while one partition stands still gets no consumers for that partition.
func TestFetch_AFollowerThatStandsStillIsNotPreferred(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		id, two := c.topic("t", 1, 2, 3), c.follower(2)
		two.fetchTelling(id, 0, 0)
		c.client().send(produceTo(9, -1, "t", one("a")))
		two.fetch(id, 0)
		for _, want := range []int32{2, -1} {
			q := fetchFrom(0, func(q *kmsg.FetchRequest) { q.Rack, q.MaxWaitMillis = "b", 0 })
			if got := ask[*kmsg.FetchResponse](c.client(), q).Topics[0].Partitions[0].PreferredReadReplica; got != want {
				t.Errorf("the preferred replica is %d, want %d", got, want)
			}
			<-time.After(3 * time.Second)
		}
	})
}

// TestMetadata_OfSeveralBrokers: clients see who is there, on their listener.
func TestMetadata_OfSeveralBrokers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		c.topic("t", 3, 1, 2)
		c.topic("alone", 3)
		client := c.client()
		see := func() (brokers []int32, topics map[string]kmsg.MetadataResponseTopicPartition) {
			q := kmsg.NewPtrMetadataRequest()
			q.Version = 12
			p := ask[*kmsg.MetadataResponse](client, q)
			for _, b := range p.Brokers {
				brokers = append(brokers, b.NodeID)
			}
			topics = map[string]kmsg.MetadataResponseTopicPartition{}
			for _, x := range p.Topics {
				topics[*x.Topic] = x.Partitions[0]
			}
			if p.ControllerID != 1 {
				t.Errorf("controller %d", p.ControllerID)
			}
			return brokers, topics
		}
		brokers, topics := see()
		if !slices.Equal(brokers, []int32{1, 2, 3}) || topics["t"].Leader != 3 || !slices.Equal(topics["t"].ISR, []int32{3, 1, 2}) || len(topics["t"].OfflineReplicas) > 0 {
			t.Errorf("at first: %v %+v", brokers, topics["t"])
		}
		c.decide(controller.FenceBroker{Broker: 3, Epoch: c.epochs[3], Reason: "test"})
		brokers, topics = see()
		if !slices.Equal(brokers, []int32{1, 2}) || topics["t"].Leader != 1 || !slices.Equal(topics["t"].ISR, []int32{1, 2}) || !slices.Equal(topics["t"].OfflineReplicas, []int32{3}) {
			t.Errorf("without broker 3: %v %+v", brokers, topics["t"])
		}
		if p := topics["alone"]; p.Leader != -1 || p.ErrorCode != int16(kafka.ErrLeaderNotAvailable) || !slices.Equal(p.OfflineReplicas, []int32{3}) {
			t.Errorf("the topic of broker 3: %+v", p)
		}
		c.decide(controller.FenceBroker{Broker: 2, Epoch: c.epochs[2], Reason: "test"})
		d := kmsg.NewPtrDescribeTopicPartitionsRequest()
		d.Topics, d.ResponsePartitionLimit = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "t"}}, 10
		x := ask[*kmsg.DescribeTopicPartitionsResponse](client, d).Topics[0].Partitions[0]
		if x.LeaderID != 1 || !slices.Equal(x.ISR, []int32{1}) || !slices.Equal(x.EligibleLeaderReplicas, []int32{2}) {
			t.Errorf("described: %+v", x)
		}
		for include, want := range map[bool]int{false: 1, true: 3} {
			q := kmsg.NewPtrDescribeClusterRequest()
			q.Version, q.EndpointType, q.IncludeFencedBrokers = 2, 1, include
			if got := ask[*kmsg.DescribeClusterResponse](client, q).Brokers; len(got) != want {
				t.Errorf("with fenced ones %v: %+v", include, got)
			}
		}
	})
}

// TestReassignments_BeginAreListedAndEnd: over the wire and through the controller.
func TestReassignments_BeginAreListedAndEnd(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		c.topic("t", 1, 2)
		client := c.client()
		alter := func(replicas []int32) int16 {
			q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
			q.Version, q.TimeoutMillis, q.AllowReplicationFactorChange = 1, 5000, true
			q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}}}}
			p := ask[*kmsg.AlterPartitionAssignmentsResponse](client, q)
			if p.ErrorCode != 0 {
				t.Fatal(kafka.ErrorCode(p.ErrorCode))
			}
			return p.Topics[0].Partitions[0].ErrorCode
		}
		list := func(topics ...kmsg.ListPartitionReassignmentsRequestTopic) []kmsg.ListPartitionReassignmentsResponseTopic {
			q := kmsg.NewPtrListPartitionReassignmentsRequest()
			q.Topics = topics
			return ask[*kmsg.ListPartitionReassignmentsResponse](client, q).Topics
		}
		if code := alter([]int32{1, 3}); code != 0 {
			t.Fatalf("begin: %s", kafka.ErrorCode(code))
		}
		for what, got := range map[string][]kmsg.ListPartitionReassignmentsResponseTopic{
			"all": list(), "by name": list(kmsg.ListPartitionReassignmentsRequestTopic{Topic: "t", Partitions: []int32{0}})} {
			if len(got) != 1 || !slices.Equal(got[0].Partitions[0].AddingReplicas, []int32{3}) || !slices.Equal(got[0].Partitions[0].RemovingReplicas, []int32{2}) {
				t.Errorf("%s: %+v", what, got)
			}
		}
		if got := list(kmsg.ListPartitionReassignmentsRequestTopic{Topic: "t", Partitions: []int32{7}}); len(got) > 0 {
			t.Errorf("of another partition: %+v", got)
		}
		if code := alter(nil); code != 0 {
			t.Errorf("cancel: %s", kafka.ErrorCode(code))
		}
		if got := list(); len(got) > 0 {
			t.Errorf("after the end: %+v", got)
		}
		if code := alter(nil); code != int16(kafka.ErrNoReassignmentInProgress) {
			t.Errorf("cancel again: %s", kafka.ErrorCode(code))
		}
		q := kmsg.NewPtrUnregisterBrokerRequest()
		q.BrokerID = 3
		if p := ask[*kmsg.UnregisterBrokerResponse](client, q); p.ErrorCode == 0 {
			t.Error("a live broker was forgotten")
		}
		c.decide(controller.FenceBroker{Broker: 3, Epoch: c.epochs[3], Reason: "test"})
		if p := ask[*kmsg.UnregisterBrokerResponse](client, q); p.ErrorCode != 0 {
			t.Errorf("forget a broker: %s %s", kafka.ErrorCode(p.ErrorCode), *p.ErrorMessage)
		}
	})
}

// TestElectLeaders_Preferred: the preferred leader takes over, and is told by the
// answer when it leads already.
func TestElectLeaders_Preferred(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		c.topic("t", 2, 1)
		client := c.client()
		elect := func() kafka.ErrorCode {
			q := kmsg.NewPtrElectLeadersRequest()
			q.Version, q.TimeoutMillis = 2, 5000
			q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{0}}}
			return kafka.ErrorCode(ask[*kmsg.ElectLeadersResponse](client, q).Topics[0].Partitions[0].ErrorCode)
		}
		if code := elect(); code != kafka.ErrElectionNotNeeded {
			t.Errorf("it leads: %s", code)
		}
		c.decide(controller.FenceBroker{Broker: 2, Epoch: c.epochs[2], Reason: "test"})
		if code := elect(); code != kafka.ErrPreferredLeaderNotAvailable {
			t.Errorf("it is gone: %s", code)
		}
	})
}

// TestBrokers_SendNothingBehindRequests: what is ignored behind a client's request ends the
// connection of a broker, also where both may ask: it is damage, or a field that this one
// does not know.
func TestBrokers_SendNothingBehindRequests(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		client, two := c.visit(), c.follower(2)
		client.behind, two.behind = []byte{1, 0, 0}, []byte{1, 0, 0}
		if !client.sayAt(12, wire.NewRequest(wire.KeyMetadata), &wire.MetadataResponse{}) {
			t.Error("a client was not answered")
		}
		if two.sayAt(12, wire.NewRequest(wire.KeyMetadata), &wire.MetadataResponse{}) {
			t.Error("a broker was answered")
		}
	})
}
