package brokers_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/serving/report"
)

// TestCluster_DeathsWhileCopying: a partition moves away from its leader. The broker that
// it goes to is killed while it copies, then the leader, then both are back: the move ends,
// and nothing that was acknowledged is lost.
func TestCluster_DeathsWhileCopying(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const records, size = 100, 100_000
		f := newFlock(t, 43, 4)
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		ctx, adm := context.Background(), kadm.NewClient(c)
		f.createTopic(c, "orders", 1, 3)
		for i := range records {
			if err := c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: make([]byte, size), Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		from := f.leader(c, "orders", 0)
		m, err := adm.Metadata(ctx, "orders")
		if err != nil {
			t.Fatal(err)
		}
		target, to := []int32{}, f.boxes[0]
		for _, b := range f.boxes {
			if !slices.Contains(m.Topics["orders"].Partitions[0].Replicas, int32(b.id)) {
				to = b
			}
			if b != from {
				target = append(target, int32(b.id))
			}
		}
		f.throttle(adm, "leader", "orders", 1_000_000)
		f.move(adm, "orders", target...)
		<-time.After(3 * time.Second)
		to.kill(1)
		f.produce(c, "orders", 0, records, records+10)
		f.startAll()
		<-time.After(3 * time.Second)
		if got := f.replicas(adm, "orders"); !slices.Contains(got, int32(from.id)) {
			t.Fatalf("the replicas are %v already: nothing dies while copying", got)
		}
		from.kill(2)
		f.produce(c, "orders", 0, records+10, records+20)
		f.startAll()
		f.throttle(adm, "leader", "orders", 100<<20)
		for range 1000 {
			if got := f.replicas(adm, "orders"); len(got) == 3 && !slices.Contains(got, int32(from.id)) {
				break
			}
			<-time.After(50 * time.Millisecond)
		}
		f.awaitISR(c, "orders", 0, 3)
		if got := f.replicas(adm, "orders"); !slices.Equal(slices.Sorted(slices.Values(got)), target) {
			t.Errorf("the replicas are %v, want %v", got, target)
		}
		wantValues(t, f.readAll("orders", 0, records+20), numbers(0, records+20))
	})
}

// throttleWarnings are the brokers' words about throttles, as cluster health prints them.
func (f *flock) throttleWarnings() (list []string) {
	for _, b := range f.boxes {
		_, body := (&rig{t: f.t, world: f.world}).getFromAt("operator", b.door(), "/v1/status")
		var s report.BrokerStatus
		if err := json.Unmarshal([]byte(body), &s); err != nil {
			f.t.Fatal(err)
		}
		for _, c := range s.Checks {
			if c.Name == "replication throttle" {
				list = append(list, c.Reason)
			}
		}
	}
	return list
}

// TestCluster_Throttle: a replica that is added copies as fast as the throttle of the
// leader, or its own, lets it, and a write is held up by nothing; when the throttle is
// lifted while it copies, the rest comes at once. A replica in sync is never throttled.
func TestCluster_Throttle(t *testing.T) {
	const records, size, rate = 100, 100_000, 1_000_000 // ten seconds
	for _, side := range []string{"leader", "follower"} {
		t.Run(side, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				f := newFlock(t, 41, 3)
				f.doors = true
				f.startAll()
				defer f.stopAll()
				c := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
				defer c.Close()
				ctx, adm := context.Background(), kadm.NewClient(c)
				f.createTopic(c, "orders", 1, 2)
				for i := range records {
					if err := c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: append(fmt.Appendf(nil, "%d ", i), make([]byte, size)...)}).FirstErr(); err != nil {
						t.Fatal(err)
					}
				}
				f.throttle(adm, side, "orders", rate)
				m, err := adm.Metadata(ctx, "orders")
				if err != nil {
					t.Fatal(err)
				}
				old := m.Topics["orders"].Partitions[0].Replicas
				if said := f.throttleWarnings(); len(said) > 0 {
					t.Errorf("nothing is held back: %q", said)
				}
				began := time.Now()
				f.move(adm, "orders", old[0], old[1], 6-old[0]-old[1])
				var slowest time.Duration
				for range 50 {
					at := time.Now()
					if err := c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("x")}).FirstErr(); err != nil {
						t.Fatal(err)
					}
					slowest = max(slowest, time.Since(at))
					<-time.After(100 * time.Millisecond)
				}
				if slowest > 100*time.Millisecond {
					t.Errorf("a write waited for %v while a replica was copying", slowest)
				}
				if said := f.throttleWarnings(); len(said) != 1 || !strings.Contains(said[0], side+".replication.throttled.rate=1000000 ") || !strings.Contains(said[0], "orders-0") {
					t.Errorf("while a replica is held back: %q", said)
				}
				f.awaitISR(c, "orders", 0, 3)
				if said := f.throttleWarnings(); len(said) > 0 {
					t.Errorf("all are in sync: %q", said)
				}
				took := time.Since(began)
				t.Logf("%d bytes at %d a second took %v; the slowest write %v", records*size, rate, took, slowest)
				if took < 8*time.Second || took > 13*time.Second {
					t.Errorf("%d bytes at %d a second took %v", records*size, rate, took)
				}
				// Again, with next to nothing, which is lifted after three seconds.
				f.throttle(adm, side, "orders", 1000)
				f.move(adm, "orders", old...)
				f.awaitISR(c, "orders", 0, 2)
				f.move(adm, "orders", old[0], old[1], 6-old[0]-old[1])
				<-time.After(3 * time.Second)
				f.throttle(adm, side, "orders", 100<<20)
				began = time.Now()
				f.awaitISR(c, "orders", 0, 3)
				t.Logf("lifted, the rest took %v", time.Since(began))
				if took := time.Since(began); took > 5*time.Second {
					t.Errorf("lifted, the rest took %v", took)
				}
			})
		})
	}
}
