package brokers_test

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
)

// whileOneCatchesUp runs `test` on three brokers, of which the last is 10 MB behind and replicates at `rate` bytes
// per second.
func whileOneCatchesUp(t *testing.T, rate int, test func(t *testing.T, f *flock, c *kgo.Client)) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 71, 3)
		f.doors, f.boxes[0].said = true, &journal{}
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.throttle(kadm.NewClient(c), "leader", "orders", rate)
		if err := f.boxes[2].stop(); err != nil {
			t.Fatal(err)
		}
		for range 50 {
			if err := c.ProduceSync(context.Background(), &kgo.Record{Topic: "orders", Key: make([]byte, 200_000)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		f.startAll()
		f.awaitISR(c, "orders", 0, 2)
		test(t, f, c)
	})
}

// stopping stops a broker in the background, and returns a channel that receives how long the stop took.
func stopping(b *box) <-chan time.Duration {
	took, began := make(chan time.Duration, 1), time.Now()
	go func() {
		if err := b.stop(); err != nil {
			b.f.t.Errorf("stop broker %d: %v", b.id, err)
		}
		took <- time.Since(began)
	}()
	return took
}

func TestStopWait_WritesGoOnUntilTheOtherHasCaughtUp(t *testing.T) {
	whileOneCatchesUp(t, 1_000_000, func(t *testing.T, f *flock, c *kgo.Client) {
		took := stopping(f.boxes[0])
		var slowest time.Duration
		for range 150 {
			slowest = max(slowest, f.produce(c, "orders", 0, 0, 1))
			<-time.After(100 * time.Millisecond)
		}
		if waited := <-took; waited < 3*time.Second || waited > 15*time.Second || slowest > time.Second {
			t.Errorf("it stopped after %v, and a write waited for %v", waited, slowest)
		}
		if said := f.boxes[0].said.String(); !strings.Contains(said, "orders-0 would refuse writes until broker 3 has caught up") {
			t.Errorf("its log does not say why:\n%s", said)
		}
	})
}

func TestStopWait_Ends(t *testing.T) {
	const told = 3 * time.Second // time since the stop began
	for name, x := range map[string]struct {
		then func(f *flock, waiting *node.Node)
		at   time.Duration
	}{
		"after two thirds of the time": {func(*flock, *node.Node) {}, 20 * time.Second},
		"at a second signal":           {func(_ *flock, n *node.Node) { n.EndStopWait() }, told},
		"when the other dies":          {func(f *flock, _ *node.Node) { f.boxes[2].kill(1) }, told},
		"when the one in sync stops":   {func(f *flock, _ *node.Node) { <-stopping(f.boxes[1]) }, told},
	} {
		t.Run(name, func(t *testing.T) {
			whileOneCatchesUp(t, 10_000, func(t *testing.T, f *flock, _ *kgo.Client) {
				n, began := f.boxes[0].node, time.Now()
				took := stopping(f.boxes[0])
				<-time.After(told)
				if code, body := f.get(f.boxes[0], "/readyz"); code == 200 || !strings.Contains(body, "it waits before it stops") {
					t.Errorf("/readyz: %d %s", code, body)
				}
				x.then(f, n)
				for !strings.Contains(f.boxes[0].said.String(), "waited=") && len(took) == 0 {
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
	whileOneCatchesUp(t, 10_000, func(t *testing.T, f *flock, _ *kgo.Client) {
		began := time.Now()
		f.stopAll()
		// the last broker searches for a controller for 1.5 s after the others have stopped
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("they stopped after %v", took)
		}
	})
}

// A stopping broker must not wait for a new controller, because with its listeners closed it could not learn of an
// election.
func TestStop_DoesNotWaitForAControllerThatItCannotHear(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 73, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.boxes[1].kill(1)
		f.boxes[2].kill(2)
		<-time.After(5 * time.Second)
		q := kmsg.NewPtrCreateTopicsRequest()
		q.TimeoutMillis, q.Topics = 60_000, []kmsg.CreateTopicsRequestTopic{{Topic: "late", NumPartitions: 1, ReplicationFactor: 1}}
		took := stopping(f.boxes[0])
		answer, err := q.RequestWith(t.Context(), c.Broker(1))
		if err != nil || !kerr.IsRetriable(kerr.ErrorForCode(answer.Topics[0].ErrorCode)) {
			t.Errorf("the client is told %+v, %v", answer, err)
		}
		if waited := <-took; waited > 2*time.Second { // the broker searches for a controller for 1.5 s
			t.Errorf("it stopped after %v", waited)
		}
	})
}
