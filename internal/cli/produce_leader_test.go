package cli_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// twoBrokers is a cluster in which broker 0 leads the topic, and answers no produce
// request before thaw is closed, if frozen nothing else either. produced counts those that
// came to it; the first one calls begun.
func twoBrokers(t *testing.T, thaw chan struct{}, frozen bool, begun func(c *kfake.Cluster)) (addr string, produced *atomic.Int32) {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	if err := c.MoveTopicPartition("t", 0, 0); err != nil {
		t.Fatal(err)
	}
	produced = new(atomic.Int32)
	c.Control(func(q kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if c.CurrentNode() != 0 {
			return nil, nil, false
		}
		if q.Key() == int16(kmsg.Produce) && produced.Add(1) == 1 {
			begun(c)
		}
		if frozen && produced.Load() > 0 || q.Key() == int16(kmsg.Produce) {
			c.SleepControl(func() { <-thaw })
		}
		return nil, nil, false
	})
	return strings.Join(c.ListenAddrs(), ","), produced
}

// noTimeout lets no produce request time out while a test runs.
const noTimeout = "request.timeout.ms=3600000"

// A leader that is frozen is replaced within seconds; the records go to the new one at
// once, and not when a request to the old one has timed out.
func TestProduce_LeavesAFrozenLeader(t *testing.T) {
	t.Parallel()
	thaw := make(chan struct{})
	defer close(thaw)
	addr, _ := twoBrokers(t, thaw, true, func(c *kfake.Cluster) {
		time.AfterFunc(1500*time.Millisecond, func() { _ = c.MoveTopicPartition("t", 0, 1) })
	})
	hf(t, "a\n", "produce", "t", "-b", addr, "-X", noTimeout, "--give-up-after", "5m").
		want(t, 0, "acknowledged=1 failed=0 unknown=0", "broker 0 (", "does not answer, and broker 1 leads now")
}

// A leader that is only slow is waited for: its connection stays, and the record is sent
// once.
func TestProduce_WaitsForASlowLeader(t *testing.T) {
	t.Parallel()
	thaw, long := make(chan struct{}), make(chan struct{})
	addr, produced := twoBrokers(t, thaw, false, func(*kfake.Cluster) {
		time.AfterFunc(4*time.Second, func() { close(long) }) // other requests are given up after 3
	})
	c := newCall("a\n")
	done := make(chan int, 1)
	go func() { done <- c.run(t, "produce", "t", "-b", addr, "-X", noTimeout) }()
	c.err.wait(t, "still leads, according to broker 1")
	<-long
	close(thaw)
	result{<-done, c.out.String(), c.err.String()}.want(t, 0, "acknowledged=1 failed=0 unknown=0", "waiting for broker 0 (")
	if n := produced.Load(); n != 1 {
		t.Errorf("the record was sent %d times", n)
	}
}
