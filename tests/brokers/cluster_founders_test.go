package brokers_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
)

// leavesWhileFounding starts a broker and ends it when every directory has founded the
// cluster, before it has registered.
func (b *box) leavesWhileFounding() {
	b.f.t.Helper()
	ctx, leave := context.WithTimeout(context.Background(), time.Minute)
	defer leave()
	b.f.world.Network.SetUsualLink(vnet.Link{Latency: 5 * time.Millisecond}) // nobody can register within the next look
	defer b.f.world.Network.SetUsualLink(vnet.Link{})
	ended := make(chan error)
	go func() { ended <- b.start(ctx) }()
	for ctx.Err() == nil {
		missing := slices.ContainsFunc(b.f.boxes, func(x *box) bool {
			identity, err := vfs.ReadFile(x.ground.FS, dataDir+"/meta.properties", 1<<16)
			return err != nil || !strings.Contains(string(identity), "holdfast.founded=true")
		})
		if !missing {
			leave()
			break
		}
		<-time.After(time.Millisecond)
	}
	if err := <-ended; err == nil {
		b.f.t.Fatal("it has registered before it could leave")
	}
	b.node = nil
}

// TestFounders_AreCountedOn: a founder that has agreed to the cluster and is gone counts as
// missing. Topics that are made meanwhile have their full factor, take writes as soon as
// their min ISR is there, and get the missing copy when it comes.
func TestFounders_AreCountedOn(t *testing.T) {
	for n, writes := range map[int]bool{2: false, 3: true, 4: true} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, uint64(700+n), n)
			f.doors = true
			defer f.stopAll()
			late := f.boxes[n-1]
			others := make(chan error)
			for _, b := range f.boxes[:n-1] {
				go func() { others <- b.start(context.Background()) }()
			}
			late.leavesWhileFounding()
			for range n - 1 {
				if err := <-others; err != nil {
					t.Fatal(err)
				}
			}
			<-time.After(5 * time.Second)
			if said := strings.Join(f.trouble(), "; "); !strings.Contains(said, "waiting for founder") {
				t.Errorf("%d brokers, one missing: the brokers say %q", n, said)
			}
			c := f.client()
			defer c.Close()
			q := kmsg.NewPtrDescribeClusterRequest()
			q.EndpointType, q.IncludeFencedBrokers = 1, true
			if got := request[*kmsg.DescribeClusterResponse](t, c, q); len(got.Brokers) != n || !got.Brokers[n-1].IsFenced {
				t.Errorf("%d brokers, one missing: %+v", n, got.Brokers)
			}
			f.createTopic(c, "orders", 4, -1)
			ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
			defer cancel()
			for partition := range int32(4) {
				err := c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: partition, Value: []byte("0")}).FirstErr()
				if (err == nil) != writes {
					t.Errorf("%d brokers, one missing: write to partition %d: %v", n, partition, err)
				}
			}
			if err := late.start(context.Background()); err != nil {
				t.Fatal(err)
			}
			for partition := range int32(4) {
				f.awaitISR(c, "orders", partition, min(3, n))
				f.produce(c, "orders", partition, 1, 2)
			}
			<-time.After(time.Second)
			if said := f.trouble(); len(said) > 0 {
				t.Errorf("%d brokers, all there: %q", n, said)
			}
		})
	}
}

// TestFounders_AreGivenUp: an operator who says that a founder will not come gets topics
// with fewer copies, which take writes.
func TestFounders_AreGivenUp(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 720, 2)
		f.doors = true
		defer f.stopAll()
		first := make(chan error)
		go func() { first <- f.boxes[0].start(context.Background()) }()
		f.boxes[1].leavesWhileFounding()
		if err := <-first; err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, -1)
		q := kmsg.NewPtrUnregisterBrokerRequest()
		q.BrokerID = 2
		if got := request[*kmsg.UnregisterBrokerResponse](t, c, q); got.ErrorCode != 0 {
			t.Fatalf("unregister: %+v", got)
		}
		f.produce(c, "orders", 0, 0, 10)
		if said := f.trouble(); len(said) > 0 {
			t.Errorf("given up: %q", said)
		}
		if m, err := metadata(c, "orders"); err != nil || len(m.Topics["orders"].Partitions[0].Replicas) != 1 {
			t.Errorf("%+v, %v", m.Topics["orders"], err)
		}
	})
}
