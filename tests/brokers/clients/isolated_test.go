package clients_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// cutOff separates a broker from the others until the returned function is called. Clients still reach it.
func cutOff(f *brokertest.Cluster, b *brokertest.Broker) (repair func()) {
	f.World.Network.Partition([]string{b.Host}, f.OtherHosts(b), true)
	return func() { f.World.Network.Partition([]string{b.Host}, f.OtherHosts(b), false) }
}

// awaitIsolation lets more than the brokers' session timeout pass.
func awaitIsolation() { <-time.After(5 * time.Second) }

// waitingFetch reads the topic of withRacks, and waits for up to a minute.
func waitingFetch(r *fixture.RackCluster, from int64) *kmsg.FetchRequest {
	q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = from, 1<<20
	q.Version, q.MinBytes, q.MaxWaitMillis, q.SessionEpoch = 16, 1, 60_000, -1
	q.Topics = []kmsg.FetchRequestTopic{{TopicID: r.Topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return q
}

func wantClosed(t *testing.T, l *brokertest.Conn, want bool) {
	t.Helper()
	_, err := l.Receive(&kmsg.MetadataRequest{}, time.Millisecond)
	if closed := errors.Is(err, io.EOF); closed != want {
		t.Errorf("the connection is closed: %v (%v), want %v", closed, err, want)
	}
}

func TestIsolated_AWaitingConsumerIsSentAway(t *testing.T) {
	for name, hasSession := range map[string]bool{"without a session": false, "in a session": true} {
		t.Run(name, func(t *testing.T) {
			withRacks(t, func(r *fixture.RackCluster) {
				l, q := r.Dial(r.TopicLeader), waitingFetch(r, 1)
				defer l.Close()
				if hasSession {
					q.SessionEpoch, q.MaxWaitMillis = 0, 0
					q.SessionID = brokertest.RoundTrip[*kmsg.FetchResponse](l, q).SessionID
					q.SessionEpoch, q.MaxWaitMillis, q.Topics = 1, 60_000, nil
				}
				l.Send(q)
				defer cutOff(r.Cluster, r.TopicLeader)()
				answer := brokertest.MustReceive[*kmsg.FetchResponse](l, q, 5*time.Second)
				p := answer.Topics[0].Partitions[0]
				brokertest.WantCode(r.T, "the fetch", kafka.ErrorCode(p.ErrorCode), kafka.ErrNotLeaderOrFollower)
				if p.CurrentLeader.LeaderID != -1 || answer.ThrottleMillis == 0 {
					r.T.Errorf("the hint is %d and the throttle time %d ms, want no hint and a throttle time",
						p.CurrentLeader.LeaderID, answer.ThrottleMillis)
				}
				wantClosed(r.T, l, true)
			})
		})
	}
}

func TestIsolated_AConsumerGoesToTheNewLeader(t *testing.T) {
	withRacks(t, func(r *fixture.RackCluster) {
		consumer := r.Client(kgo.ConsumeTopics("t"))
		defer consumer.Close()
		poll := func(want int64) {
			ctx, cancel := context.WithTimeout(r.T.Context(), 15*time.Second)
			defer cancel()
			if got := consumer.PollFetches(ctx).Records(); len(got) != 1 || got[0].Offset != want {
				r.T.Fatalf("%d records, want the one at %d", len(got), want)
			}
		}
		poll(0)
		defer cutOff(r.Cluster, r.TopicLeader)()
		r.Produce(r.Admin, "t", 0, 1, 2)
		poll(1)
	})
}

func TestIsolated_AProducerIsSentAway(t *testing.T) {
	withRacks(t, func(r *fixture.RackCluster) {
		l := r.Dial(r.TopicLeader)
		defer l.Close()
		batch := brokertest.RoundTrip[*kmsg.FetchResponse](l, waitingFetch(r, 0)).Topics[0].Partitions[0].RecordBatches
		defer cutOff(r.Cluster, r.TopicLeader)()
		awaitIsolation()
		q := &kmsg.ProduceRequest{Version: 11, Acks: -1, TimeoutMillis: 1000,
			Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
		answer := brokertest.RoundTrip[*kmsg.ProduceResponse](l, q)
		p := answer.Topics[0].Partitions[0]
		brokertest.WantCode(r.T, "the write", kafka.ErrorCode(p.ErrorCode), kafka.ErrNotLeaderOrFollower)
		if p.CurrentLeader.LeaderID != -1 || answer.ThrottleMillis == 0 {
			r.T.Errorf("the hint is %d and the throttle time %d ms, want no hint and a throttle time",
				p.CurrentLeader.LeaderID, answer.ThrottleMillis)
		}
		wantClosed(r.T, l, true)
	})
}

// The survivor of a dead quorum is isolated too, and its clients have nobody else to ask.
func TestIsolated_StoredRecordsAndMetadataAreStillServed(t *testing.T) {
	withRacks(t, func(r *fixture.RackCluster) {
		for _, b := range r.Brokers {
			if b != r.TopicLeader {
				defer cutOff(r.Cluster, b)()
			}
		}
		awaitIsolation()
		l := r.Dial(r.TopicLeader)
		defer l.Close()
		answer := brokertest.RoundTrip[*kmsg.FetchResponse](l, waitingFetch(r, 0))
		if p := answer.Topics[0].Partitions[0]; p.ErrorCode != 0 || len(p.RecordBatches) == 0 || answer.ThrottleMillis != 0 {
			r.T.Errorf("a fetch of stored records gets %+v, want the records", answer)
		}
		brokertest.RoundTrip[*kmsg.MetadataResponse](l, &kmsg.MetadataRequest{Version: 12})
		<-time.After(2 * time.Second)
		brokertest.RoundTrip[*kmsg.FetchResponse](l, waitingFetch(r, 0)) // A consumer that gets records keeps its connection.
		for _, isRepeated := range []bool{false, true} {
			if m := brokertest.RoundTrip[*kmsg.MetadataResponse](l, &kmsg.MetadataRequest{Version: 12}); len(m.Topics) == 0 {
				r.T.Errorf("Metadata lists no topic: %+v", m)
			}
			wantClosed(r.T, l, isRepeated)
			<-time.After(2 * time.Second)
		}
		command := r.Client(kgo.SeedBrokers(r.TopicLeader.Address()))
		defer command.Close()
		for range 3 { // These requests are not retried.
			_, err := kmsg.NewPtrMetadataRequest().RequestWith(r.T.Context(), command.SeedBrokers()[0])
			r.Must(err)
			<-time.After(2 * time.Second)
		}
	})
}

func TestIsolated_NoCoordinatorIsNamed(t *testing.T) {
	withRacks(t, func(r *fixture.RackCluster) {
		coordinator := r.Coordinator(r.Admin, "g")
		r.AwaitISR(r.Admin, kafka.OffsetsTopic, 0, 3)
		l := r.Dial(coordinator)
		defer func() { l.Close() }()
		find := func(when string, want kafka.ErrorCode) {
			answer := brokertest.RoundTrip[*kmsg.FindCoordinatorResponse](l, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"})
			brokertest.WantCode(r.T, "FindCoordinator "+when, kafka.ErrorCode(answer.ErrorCode), want)
		}
		repair := cutOff(r.Cluster, coordinator)
		awaitIsolation()
		find("at an isolated broker", kafka.ErrCoordinatorNotAvailable)
		<-time.After(2 * time.Second)
		find("again", kafka.ErrCoordinatorNotAvailable)
		wantClosed(r.T, l, true)
		l.Close()

		repair()
		<-time.After(30 * time.Second)
		l = r.Dial(coordinator)
		find("after the repair", kafka.ErrNone)
	})
}

func TestIsolated_AnIdleShareConsumerIsSentAway(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.Fill(1)
		h := y.JoinConsumer("a")
		h.WaitsFor("0-0x1")
		h.Accepts(0, 0)
		defer cutOff(y.Cluster, y.Leader(y.Admin, "jobs", 0))()
		awaitIsolation()
		answer := brokertest.RoundTrip[*kmsg.ShareFetchResponse](h.Conn, h.FetchRequest(1))
		if len(answer.Topics) != 1 || answer.ThrottleMillis == 0 {
			y.T.Fatalf("the fetch gets %+v, want an error for the partition and a throttle time", answer)
		}
		brokertest.WantCode(y.T, "the fetch", kafka.ErrorCode(answer.Topics[0].Partitions[0].ErrorCode), kafka.ErrNotLeaderOrFollower)
	})
}

// A coordinator loads its groups again after a failed write, and cannot finish that while it is cut off. Clients would
// retry COORDINATOR_LOAD_IN_PROGRESS at the same broker until their sessions have ended.
func TestIsolated_ACoordinatorWithAnUncommittedWriteSendsClientsAway(t *testing.T) {
	withRacks(t, func(r *fixture.RackCluster) {
		r.CommitOffset(r.Admin, "g", "t", 0)
		coordinator := r.Coordinator(r.Admin, "g")
		l := r.Dial(coordinator)
		defer l.Close()
		defer cutOff(r.Cluster, coordinator)()
		for _, what := range []string{"the commit that waits for the followers", "the next commit"} {
			brokertest.WantCode(r.T, what, l.Commit(brokertest.CommitRequest(8, "g", "t", 1)), kafka.ErrNotCoordinator)
			awaitIsolation()
		}
	})
}
