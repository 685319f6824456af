package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/node"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// whileOneCatchesUp runs `test` on three brokers, of which the last is 10 MB behind and replicates at `rate` bytes
// per second.
func whileOneCatchesUp(t *testing.T, rate int, test func(t *testing.T, f *brokertest.Cluster, c *kgo.Client)) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 71})
		f.AdminListeners, f.Brokers[0].Log = true, &logtest.Buffer{}
		f.StartAll()
		c := f.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		f.CreateTopic(c, "orders", 1, 3)
		f.Throttle(kadm.NewClient(c), "leader", "orders", rate)
		if err := f.Brokers[2].Stop(); err != nil {
			t.Fatal(err)
		}
		for range 50 {
			if err := c.ProduceSync(context.Background(), &kgo.Record{Topic: "orders", Key: make([]byte, 200_000)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		f.StartAll()
		f.AwaitISR(c, "orders", 0, 2)
		test(t, f, c)
	})
}

// stopping stops a broker in the background, and returns a channel that receives how long the stop took.
func stopping(b *brokertest.Broker) <-chan time.Duration {
	took, began := make(chan time.Duration, 1), time.Now()
	go func() {
		if err := b.Stop(); err != nil {
			b.Cluster.T.Errorf("stop broker %d: %v", b.ID, err)
		}
		took <- time.Since(began)
	}()
	return took
}

func TestStopWait_WritesGoOnUntilTheOtherHasCaughtUp(t *testing.T) {
	whileOneCatchesUp(t, 1_000_000, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client) {
		took := stopping(f.Brokers[0])
		var slowest time.Duration
		for range 150 {
			slowest = max(slowest, f.Produce(c, "orders", 0, 0, 1))
			<-time.After(100 * time.Millisecond)
		}
		if waited := <-took; waited < 3*time.Second || waited > 15*time.Second || slowest > time.Second {
			t.Errorf("it stopped after %v, and a write waited for %v", waited, slowest)
		}
		if said := f.Brokers[0].Log.String(); !strings.Contains(said, "orders-0 would refuse writes until broker 3 has caught up") {
			t.Errorf("its log does not say why:\n%s", said)
		}
	})
}

func TestStopWait_Ends(t *testing.T) {
	const told = 3 * time.Second // time since the stop began
	for name, x := range map[string]struct {
		then func(f *brokertest.Cluster, waiting *node.Node)
		at   time.Duration
	}{
		"after two thirds of the time": {func(*brokertest.Cluster, *node.Node) {}, 20 * time.Second},
		"at a second signal":           {func(_ *brokertest.Cluster, n *node.Node) { n.EndStopWait() }, told},
		"when the other dies":          {func(f *brokertest.Cluster, _ *node.Node) { f.Brokers[2].Kill(1) }, told},
		"when the one in sync stops":   {func(f *brokertest.Cluster, _ *node.Node) { <-stopping(f.Brokers[1]) }, told},
	} {
		t.Run(name, func(t *testing.T) {
			whileOneCatchesUp(t, 10_000, func(t *testing.T, f *brokertest.Cluster, _ *kgo.Client) {
				n, began := f.Brokers[0].Node, time.Now()
				took := stopping(f.Brokers[0])
				<-time.After(told)
				if code, body := f.Brokers[0].Get("/readyz"); code == 200 || !strings.Contains(body, "it waits before it stops") {
					t.Errorf("/readyz: %d %s", code, body)
				}
				x.then(f, n)
				for !strings.Contains(f.Brokers[0].Log.String(), "waited=") && len(took) == 0 {
					<-time.After(100 * time.Millisecond)
				}
				if waited := time.Since(began); waited < x.at || waited > x.at+time.Second {
					t.Errorf("it waited for %v, want about %v", waited, x.at)
				}
				if <-took; n.EndStopWait() {
					t.Error("it still waits")
				}
			})
		})
	}
}

func TestStopWait_NotWhenAllStopAtOnce(t *testing.T) {
	whileOneCatchesUp(t, 10_000, func(t *testing.T, f *brokertest.Cluster, _ *kgo.Client) {
		began := time.Now()
		f.StopAll()
		// the last broker searches for a controller for 1.5 s after the others have stopped
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("they stopped after %v", took)
		}
	})
}

// A stopping broker must not wait for a new controller, because with its listeners closed it could not learn of an
// election.
func TestStop_DoesNotWaitForAControllerThatItCannotHear(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 73})
		c := f.Client()
		f.CreateTopic(c, "orders", 1, 3)
		f.Brokers[1].Kill(1)
		f.Brokers[2].Kill(2)
		<-time.After(5 * time.Second)
		q := kmsg.NewPtrCreateTopicsRequest()
		q.TimeoutMillis, q.Topics = 60_000, []kmsg.CreateTopicsRequestTopic{{Topic: "late", NumPartitions: 1, ReplicationFactor: 1}}
		took := stopping(f.Brokers[0])
		answer, err := q.RequestWith(t.Context(), c.Broker(1))
		if err != nil || !kerr.IsRetriable(kerr.ErrorForCode(answer.Topics[0].ErrorCode)) {
			t.Errorf("the client is told %+v, %v", answer, err)
		}
		if waited := <-took; waited > 2*time.Second { // the broker searches for a controller for 1.5 s
			t.Errorf("it stopped after %v", waited)
		}
	})
}
