package partition_test

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/fetchwire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
)

// TestConcurrent lets two replicas live with goroutines: producers, followers that
// fetch and report, flush rounds of their own, consumers, and a controller that moves
// the leadership every few milliseconds. For the race detector, and for the one thing
// that counts.
func TestConcurrent(t *testing.T) {
	c := newCluster(t, "AB", 1)
	for _, n := range c.nodes {
		n.gate.auto = true
	}
	c.elect(c.nodes[0], c.nodes...)
	var leader atomic.Pointer[node]
	leader.Store(c.nodes[0])
	var stop atomic.Bool
	heard := make(chan struct{}, 100) // an acknowledgement each
	var mu sync.Mutex
	acked := map[kafka.Offset]string{}
	var all sync.WaitGroup
	for id := range 2 {
		all.Go(func() {
			for i := 0; !stop.Load(); i++ {
				value := fmt.Sprintf("p%d-%d", id, i)
				if base, ok := produceAndWait(t, leader.Load(), value); ok {
					mu.Lock()
					if had, ok := acked[base]; ok {
						t.Errorf("offset %d was acknowledged as %s and as %s", base, had, value)
					}
					acked[base] = value
					mu.Unlock()
					select {
					case heard <- struct{}{}:
					default:
					}
				}
			}
		})
	}
	for _, n := range c.nodes {
		all.Go(func() {
			for !stop.Load() {
				if l := leader.Load(); l != n {
					if err := followOnce(n, l); err != nil {
						t.Error(err)
						return
					}
				}
				_ = n.Describe()
				_, _, _ = n.LookUp(kafka.TimestampLatest, kafka.NoLeaderEpoch, false)
				n.Tick(c.clock.Now())
			}
		})
	}
	tooFew := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(acked) < 20
	}
	for i := 0; i < 40 || i < 2000 && tooFew(); i++ { // a busy machine needs more leaderships
		for range i % 4 { // some leaderships are too short for any
			select {
			case <-heard:
			case <-time.After(100 * time.Millisecond):
			}
		}
		next := c.nodes[(i+1)%2]
		c.elect(next)
		leader.Store(next)
	}
	stop.Store(true)
	all.Wait()
	c.acked = acked
	c.lostNothing()
	t.Logf("%d acknowledged, %d and %d offsets cut", len(acked), c.nodes[0].Counts().OffsetsCut, c.nodes[1].Counts().OffsetsCut)
	if len(acked) < 20 {
		t.Errorf("only %d acknowledged", len(acked))
	}
}

// produceAndWait appends one record and waits a little for its acknowledgement.
func produceAndWait(t *testing.T, n *node, value string) (kafka.Offset, bool) {
	b := record.NewBuilder(record.Options{})
	b.Append(1000, nil, []byte(value))
	data, err := b.Build(nil)
	if err != nil {
		t.Error(err)
		return 0, false
	}
	done := make(chan struct{})
	w := purgatory.New(1, func() { close(done) })
	r := n.Append(partition.AppendRequest{Records: data, Asked: -1, Wait: partition.WaitISR, Waiter: w})
	if r.Code != kafka.ErrNone {
		return 0, false
	}
	if r.Waiting {
		select {
		case <-done:
		case <-time.After(50 * time.Millisecond):
			w.Finish()
		}
		if n.Outcome(r.Receipt, partition.WaitISR) != kafka.ErrNone {
			return 0, false
		}
	}
	return r.Receipt.Base, true
}

// followOnce is one fetch of n from l, and one report. Errors of elections are none.
func followOnce(n, l *node) error {
	at, ok := n.FetchPosition()
	if !ok {
		return n.Err()
	}
	r := l.ReadForFollower(n.readAt(at, n.epoch))
	var records []byte
	if r.Range.Source != nil {
		var err error
		records, err = r.Range.AppendAndRelease(nil)
		if errors.Is(err, io.EOF) && l.Offsets().Epoch != r.Offsets.Epoch { // It has become a follower, and has truncated the range.
			return nil
		}
		if err != nil {
			return err
		}
	}
	response := fetchwire.Encode(&r, records)
	a := fetchwire.Decode(&response, at)
	if err := n.Replicate(a); err != nil && a.Code == kafka.ErrNone {
		return err
	}
	if p, ok := n.Progress(); ok {
		l.ReplicaDurable(n.id, n.epoch, p.Epoch, p.Durable)
	}
	return nil
}
