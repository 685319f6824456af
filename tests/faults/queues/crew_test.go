//go:build rig

package queues_test

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/queues"
	"holdfast/tests/harness/rig"
)

// A record's value begins with one of these words, which determines how a share consumer handles the record.
const (
	plain    = "plain"
	flaky    = "flaky" // released on its first delivery
	bad      = "bad"
	poisoned = "poison"
)

const workers = 4

// crew is a set of share consumers. A consumer that dies is restarted.
type crew struct {
	queues.Recorder
	addr    string
	stop    func()
	kills   chan struct{}
	running sync.WaitGroup

	killed, poisoned atomic.Int64
}

func startCrew(t *testing.T, addr string) *crew {
	ctx, cancel := context.WithCancel(context.Background())
	c := &crew{addr: addr, kills: make(chan struct{})}
	c.stop = func() {
		cancel()
		c.running.Wait()
	}
	t.Cleanup(c.stop)
	for range workers {
		c.running.Go(func() {
			for ctx.Err() == nil {
				if err := c.runConsumer(ctx); err != nil {
					t.Errorf("a worker does not start: %v", err)
					return
				}
			}
		})
	}
	return c
}

// killOne kills one share consumer, and blocks until a running consumer is available to kill.
func (c *crew) killOne() {
	c.kills <- struct{}{}
	c.killed.Add(1)
}

// runConsumer runs one share consumer until it is killed or receives a poison pill. After that, the consumer sends
// no more bytes.
func (c *crew) runConsumer(ctx context.Context) error {
	ctx, die := context.WithCancel(ctx)
	dial := func(limit context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(limit, network, address)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		return killableConn{c.Tap(conn), ctx}, nil
	}
	defer die()
	client, err := kgo.NewClient(rig.Options(c.addr, kgo.WithContext(ctx), kgo.Dialer(dial), kgo.ShareGroup(group),
		kgo.ConsumeTopics(topic), kgo.ShareMaxRecords(200), kgo.FetchMaxWait(200*time.Millisecond))...)
	if err != nil {
		return err
	}
	c.running.Go(func() {
		select {
		case <-ctx.Done():
		case <-c.kills:
			die()
		}
		client.Close()
	})
	for ctx.Err() == nil {
		for _, r := range client.PollFetches(ctx).Records() {
			switch kind, _, _ := strings.Cut(string(r.Value), " "); {
			case kind == poisoned:
				c.poisoned.Add(1)
				return nil
			case kind == bad:
				r.Ack(kgo.AckReject)
			case kind == flaky && r.DeliveryCount() == 1:
				r.Ack(kgo.AckRelease)
			default:
				r.Ack(kgo.AckAccept)
			}
		}
	}
	return nil
}

// killableConn is a connection that rejects writes once its consumer is killed, so that the client cannot shut down
// cleanly.
type killableConn struct {
	net.Conn
	life context.Context
}

func (m killableConn) Write(b []byte) (int, error) {
	if m.life.Err() != nil {
		return 0, net.ErrClosed
	}
	return m.Conn.Write(b)
}
