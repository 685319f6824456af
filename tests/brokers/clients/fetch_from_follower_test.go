package clients_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func withRacks(t *testing.T, test func(r *fixture.RackCluster)) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := &fixture.RackCluster{Cluster: brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 1})}
		for _, b := range r.Brokers {
			b.Settings = append(b.Settings, brokertest.Setting("broker.rack", b.Host))
		}
		r.StartAll()
		defer r.StopAll()
		r.Admin = r.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer r.Admin.Close()
		m, err := brokertest.Metadata(r.Admin)
		if err != nil {
			t.Fatal(err)
		}
		boss := r.Brokers[m.Controller-1]
		r.TopicLeader, r.Near = r.Brokers[boss.ID%3], r.Brokers[(boss.ID+1)%3]
		r.CreateOn(r.Admin, "t", 1, "2", int32(r.TopicLeader.ID), int32(r.Near.ID), int32(boss.ID))
		r.Produce(r.Admin, "t", 0, 0, 1)
		if m, err = brokertest.Metadata(r.Admin, "t"); err != nil {
			t.Fatal(err)
		}
		r.Topic = m.Topics["t"].ID
		<-time.After(time.Second)
		test(r)
	})
}

func TestNearest_AFollowerOutOfTouchSendsConsumersBack(t *testing.T) {
	for name, breakLink := range map[string]func(r *fixture.RackCluster, on bool){
		"cut": func(r *fixture.RackCluster, on bool) {
			r.World.Network.Partition([]string{r.TopicLeader.Host}, []string{r.Near.Host}, on)
		},
		"to follower":   func(r *fixture.RackCluster, on bool) { r.World.Network.Cut(r.TopicLeader.Host, r.Near.Host, on) },
		"from follower": func(r *fixture.RackCluster, on bool) { r.World.Network.Cut(r.Near.Host, r.TopicLeader.Host, on) },
		"large packets": func(r *fixture.RackCluster, on bool) {
			r.World.Network.LimitPackets(r.TopicLeader.Host, r.Near.Host, map[bool]int{true: 1400}[on])
			if on {
				r.Admin.Produce(context.Background(), &kgo.Record{Topic: "t", Value: make([]byte, 5000)}, nil)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRacks(t, func(r *fixture.RackCluster) {
				leader, near := int32(r.TopicLeader.ID), int32(r.Near.ID)
				parked := make(chan string, 2)
				for _, session := range []bool{false, true} {
					go func() {
						to, _ := r.SentTo(r.Near, 1, 20*time.Second, session)
						parked <- fmt.Sprint(to)
					}()
				}
				<-time.After(time.Second)
				began := time.Now()
				breakLink(r, true)
				got := []string{<-parked, <-parked}
				if slices.ContainsFunc(got, func(to string) bool { return to != fmt.Sprint(leader) }) ||
					time.Since(began) > 8*time.Second {
					r.T.Fatalf("after %v, the parked fetches are sent to %v, want %d", time.Since(began), got, leader)
				}
				if to, bytes := r.SentTo(r.Near, 0, 0, false); to != -1 || bytes == 0 {
					r.T.Fatalf("a consumer that is behind gets %d bytes, and is sent to %d", bytes, to)
				}
				r.WantSent("beyond the follower's end", r.Near, 2, leader)
				for range 20 { // the follower retries its fetch during this loop
					r.WantSent("while the link is broken", r.TopicLeader, 1, -1)
					<-time.After(500 * time.Millisecond)
				}
				breakLink(r, false)
				<-time.After(2 * time.Minute)
				r.WantSent("when the link is back", r.TopicLeader, 1, near)
				r.WantSent("when the link is back", r.Near, 1, -1)
			})
		})
	}
}

func TestNearest_AnIdleFollowerKeepsItsConsumers(t *testing.T) {
	withRacks(t, func(r *fixture.RackCluster) {
		if to, _ := r.SentTo(r.Near, 1, time.Minute, true); to != -1 {
			r.T.Errorf("the follower sends its consumer to %d", to)
		}
		r.WantSent("after an idle minute", r.TopicLeader, 1, int32(r.Near.ID))
	})
}

func TestNearest_AConsumerThatIgnoresRedirectionsIsServed(t *testing.T) {
	withRacks(t, func(r *fixture.RackCluster) {
		r.Produce(r.Admin, "t", 0, 1, 2)
		<-time.After(time.Second)
		for name, x := range map[string]struct {
			from         int64
			minBytes     int32
			sessionEpoch int32
			pause        time.Duration
			want         string // Each fetch is a dot if it is redirected, and otherwise the offset that it gets.
		}{
			"without a session": {sessionEpoch: -1, want: "...0...1....."},
			"in a session":      {want: "...0...1....."},
			"with a minimum":    {from: 1, minBytes: 1 << 20, sessionEpoch: -1, want: "...1."},
			"every few minutes": {sessionEpoch: -1, pause: 2 * time.Minute, want: "....."},
		} {
			c, q, got := r.Dial(r.TopicLeader), kmsg.NewPtrFetchRequest(), ""
			q.Version, q.Rack, q.MinBytes, q.MaxWaitMillis, q.SessionEpoch = 11, r.Near.Host, x.minBytes, 500, x.sessionEpoch
			wanted := kmsg.NewFetchRequestTopicPartition()
			wanted.FetchOffset, wanted.PartitionMaxBytes = x.from, 1 // A response has one batch.
			for range x.want {
				q.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
				response := brokertest.RoundTrip[*kmsg.FetchResponse](c, q)
				if response.SessionID != 0 {
					q.SessionID, q.SessionEpoch = response.SessionID, q.SessionEpoch+1
				}
				switch p := response.Topics[0].Partitions[0]; {
				case p.PreferredReadReplica == int32(r.Near.ID) && len(p.RecordBatches) == 0:
					got += "."
				case p.PreferredReadReplica == -1 && len(p.RecordBatches) > 0:
					got += fmt.Sprint(wanted.FetchOffset)
					wanted.FetchOffset++
				default:
					got += "?"
				}
				<-time.After(x.pause)
			}
			c.Close()
			if got != x.want {
				r.T.Errorf("%s: the fetches get %s, want %s", name, got, x.want)
			}
		}
	})
}

func TestNearest_AConsumerGoesOn(t *testing.T) {
	withRacks(t, func(r *fixture.RackCluster) {
		consumer := r.Client(kgo.Rack(r.Near.Host), kgo.ConsumeTopics("t"))
		defer consumer.Close()
		poll := func(want int64) {
			ctx, cancel := context.WithTimeout(r.T.Context(), 3*time.Second)
			defer cancel()
			if got := consumer.PollFetches(ctx).Records(); len(got) != 1 || got[0].Offset != want {
				r.T.Fatalf("%d records, want the one at %d", len(got), want)
			}
		}
		poll(0)
		r.World.Network.Partition([]string{r.TopicLeader.Host}, []string{r.Near.Host}, true)
		defer r.World.Network.Partition([]string{r.TopicLeader.Host}, []string{r.Near.Host}, false)
		r.Produce(r.Admin, "t", 0, 1, 2)
		poll(1)
	})
}
