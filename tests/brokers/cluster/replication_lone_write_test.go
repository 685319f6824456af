package cluster_test

import (
	"bytes"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/brokertest"
)

// answerWatch is a clock that notices when the reader of a follower's reports finishes a response. Only the stack shows which
// goroutine does that, and the server reads the clock for each response.
type answerWatch struct {
	clock.Clock
	isOn, hasSeen atomic.Bool
}

func (w *answerWatch) Now() time.Time {
	if w.isOn.Load() {
		stack := debug.Stack()
		if bytes.Contains(stack, []byte(".answerHere(")) && bytes.Contains(stack, []byte(".readReports(")) {
			w.hasSeen.Store(true)
		}
	}
	return w.Clock.Now()
}

func TestLoneWrite_IsAnsweredByTheReaderOfTheLastReport(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 1})
		f.World.Network.SetUsualLink(vnet.Link{Latency: time.Millisecond}) // The reports come after the handler has returned.
		watch := &answerWatch{Clock: f.Brokers[0].Env.Env.Clock}
		f.Brokers[0].Env.Env.Clock = watch
		f.StartAll()
		c := f.Client(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
		f.CreateOn(c, "orders", 1, "2", 1, 2, 3)
		f.Produce(c, "orders", 0, 0, 50) // The followers change from fetches to pushes.
		watch.isOn.Store(true)
		defer watch.isOn.Store(false)
		for size, want := range map[int]bool{100: true, 8000: false} {
			for range 5 {
				f.Must(brokertest.ProduceOne(c, "orders", strings.Repeat("v", size)))
			}
			if got := watch.hasSeen.Swap(false); got != want {
				t.Errorf("a write of %d bytes is answered by the reader of the reports: %t, want %t", size, got, want)
			}
		}
	})
}
