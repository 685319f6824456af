package brokers_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// rackRig is a cluster with one rack per broker, and a topic "t" with one record. `near` is the follower in the
// consumer's rack. The controller is neither `leader` nor `near`.
type rackRig struct {
	*flock
	c            *kgo.Client
	leader, near *box
	topic        kadm.TopicID
}

func withRacks(t *testing.T, test func(r *rackRig)) {
	bubble(t, func(t *testing.T) {
		r := &rackRig{flock: newFlock(t, 1, 3)}
		for _, b := range r.boxes {
			b.extra = append(b.extra, setting("broker.rack", b.host))
		}
		r.startAll()
		defer r.stopAll()
		r.c = r.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer r.c.Close()
		m, err := metadata(r.c)
		if err != nil {
			t.Fatal(err)
		}
		boss := r.boxes[m.Controller-1]
		r.leader, r.near = r.boxes[boss.id%3], r.boxes[(boss.id+1)%3]
		r.createOn(r.c, "t", 1, "2", int32(r.leader.id), int32(r.near.id), int32(boss.id))
		r.produce(r.c, "t", 0, 0, 1)
		if m, err = metadata(r.c, "t"); err != nil {
			t.Fatal(err)
		}
		r.topic = m.Topics["t"].ID
		<-time.After(time.Second)
		test(r)
	})
}

// sentTo fetches from broker b as a consumer in the near rack, and returns the preferred read replica and the bytes
// fetched. If `session` is true, the waiting fetch is the second of a fetch session.
func (r *rackRig) sentTo(b *box, from int64, wait time.Duration, session bool) (replica int32, bytes int) {
	c := r.client()
	defer c.Close()
	ask := func(q *kmsg.FetchRequest) *kmsg.FetchResponse {
		answer, err := c.Broker(int(b.id)).Request(r.t.Context(), q)
		if err != nil {
			r.t.Errorf("fetch from broker %d: %v", b.id, err)
			return kmsg.NewPtrFetchResponse()
		}
		return answer.(*kmsg.FetchResponse)
	}
	q, in := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	in.FetchOffset, in.PartitionMaxBytes = from, 1<<20
	q.Rack, q.MinBytes, q.MaxBytes, q.SessionEpoch = r.near.host, 1, 1<<20, -1
	q.Topics = []kmsg.FetchRequestTopic{{Topic: "t", TopicID: r.topic, Partitions: []kmsg.FetchRequestTopicPartition{in}}}
	if session {
		q.SessionEpoch = 0
		q.SessionID, q.SessionEpoch, q.Topics = ask(q).SessionID, 1, nil
	}
	q.MaxWaitMillis = int32(wait.Milliseconds())
	for _, t := range ask(q).Topics {
		if p := t.Partitions[0]; p.ErrorCode == 0 {
			return p.PreferredReadReplica, len(p.RecordBatches)
		}
		r.t.Errorf("broker %d answers with error %d", b.id, t.Partitions[0].ErrorCode)
	}
	return -1, 0
}

func (r *rackRig) wantSent(when string, from *box, offset int64, want int32) {
	r.t.Helper()
	if got, _ := r.sentTo(from, offset, 0, false); got != want {
		r.t.Fatalf("%s, broker %d sends a consumer at offset %d to %d, want %d", when, from.id, offset, got, want)
	}
}

func TestNearest_AFollowerOutOfTouchSendsConsumersBack(t *testing.T) {
	for name, breakLink := range map[string]func(r *rackRig, on bool){
		"cut": func(r *rackRig, on bool) {
			r.world.Network.Partition([]string{r.leader.host}, []string{r.near.host}, on)
		},
		"to follower":   func(r *rackRig, on bool) { r.world.Network.Cut(r.leader.host, r.near.host, on) },
		"from follower": func(r *rackRig, on bool) { r.world.Network.Cut(r.near.host, r.leader.host, on) },
		"large packets": func(r *rackRig, on bool) {
			r.world.Network.LimitPackets(r.leader.host, r.near.host, map[bool]int{true: 1400}[on])
			if on {
				r.c.Produce(context.Background(), &kgo.Record{Topic: "t", Value: make([]byte, 5000)}, nil)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRacks(t, func(r *rackRig) {
				leader, near := int32(r.leader.id), int32(r.near.id)
				parked := make(chan string, 2)
				for _, session := range []bool{false, true} {
					go func() {
						to, _ := r.sentTo(r.near, 1, 20*time.Second, session)
						parked <- fmt.Sprint(to)
					}()
				}
				<-time.After(time.Second)
				began := time.Now()
				breakLink(r, true)
				got := []string{<-parked, <-parked}
				if slices.ContainsFunc(got, func(to string) bool { return to != fmt.Sprint(leader) }) ||
					time.Since(began) > 8*time.Second {
					r.t.Fatalf("after %v, the parked fetches are sent to %v, want %d", time.Since(began), got, leader)
				}
				if to, bytes := r.sentTo(r.near, 0, 0, false); to != -1 || bytes == 0 {
					r.t.Fatalf("a consumer that is behind gets %d bytes, and is sent to %d", bytes, to)
				}
				r.wantSent("beyond the follower's end", r.near, 2, leader)
				for range 20 { // the follower retries its fetch during this loop
					r.wantSent("while the link is broken", r.leader, 1, -1)
					<-time.After(500 * time.Millisecond)
				}
				breakLink(r, false)
				<-time.After(2 * time.Minute)
				r.wantSent("when the link is back", r.leader, 1, near)
				r.wantSent("when the link is back", r.near, 1, -1)
			})
		})
	}
}

func TestNearest_AnIdleFollowerKeepsItsConsumers(t *testing.T) {
	withRacks(t, func(r *rackRig) {
		if to, _ := r.sentTo(r.near, 1, time.Minute, true); to != -1 {
			r.t.Errorf("the follower sends its consumer to %d", to)
		}
		r.wantSent("after an idle minute", r.leader, 1, int32(r.near.id))
	})
}

func TestNearest_AConsumerGoesOn(t *testing.T) {
	withRacks(t, func(r *rackRig) {
		consumer := r.client(kgo.Rack(r.near.host), kgo.ConsumeTopics("t"))
		defer consumer.Close()
		poll := func(want int64) {
			ctx, cancel := context.WithTimeout(r.t.Context(), 3*time.Second)
			defer cancel()
			if got := consumer.PollFetches(ctx).Records(); len(got) != 1 || got[0].Offset != want {
				r.t.Fatalf("%d records, want the one at %d", len(got), want)
			}
		}
		poll(0)
		r.world.Network.Partition([]string{r.leader.host}, []string{r.near.host}, true)
		defer r.world.Network.Partition([]string{r.leader.host}, []string{r.near.host}, false)
		r.produce(r.c, "t", 0, 1, 2)
		poll(1)
	})
}
