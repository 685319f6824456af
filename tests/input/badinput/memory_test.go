//go:build rig

package badinput_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

const (
	cageBytes   = 512 << 20 // for each broker
	clientBytes = 128 << 20 // queued.max.request.bytes
	fillBytes   = 200 << 20 // that the follower has to copy
)

// TestCluster_MemoryIsHeld takes all memory for clients' requests on a leader with
// 512 MiB, while writes with acks=all wait for its follower. The follower lost its
// directory and starts anew: what it fetches has memory of its own, so that it catches
// up, and the writes are acknowledged.
func TestCluster_MemoryIsHeld(t *testing.T) {
	began := time.Now()
	cages := map[kafka.BrokerID]*rig.Cage{} // they end after the brokers
	for id := range kafka.BrokerID(3) {
		cages[id+1] = rig.NewCage(t, "memory", map[string]string{"memory.limit_in_bytes": fmt.Sprint(cageBytes)})
	}
	dir := rig.TempDir(t)
	c := cluster.Run(t, cluster.Options{Dir: filepath.Join(dir, "c"), Target: rig.DefaultTarget(t), Env: []string{"GOMEMLIMIT=400MiB"},
		Set: []string{fmt.Sprintf("queued.max.request.bytes=%d", clientBytes), "broker.session.timeout.ms=30000", "replica.lag.time.max.ms=60000"}})
	for _, n := range c.Nodes {
		if err := cages[n.ID].Take(n.Process()); err != nil {
			t.Fatal(err)
		}
	}
	const name = "held"
	if err := c.CreateTopics(rig.Topic{Name: name, Partitions: 1, Replicas: 2}); err != nil {
		t.Fatal(err)
	}
	p, err := c.WaitPartition(30*time.Second, kafka.TopicPartition{Topic: name}, "two in sync", func(p cluster.Partition) bool { return len(p.ISR) == 2 })
	if err != nil {
		t.Fatal(err)
	}
	leader, follower := c.Node(p.Leader), c.Node(p.Follower())
	fill(t, c, name, fillBytes)

	if err := follower.Pause(); err != nil {
		t.Fatal(err)
	}
	writes := parkWrites(t, leader.Place.Addr, name, 32, 16, 64<<10)
	h := holdMemory(t, leader.Place.Addr, name)
	defer h.release()
	// The control: what would be refused at once gets no memory to be read into.
	probe := dial(t, leader.Place.Addr)
	if _, err := probe.Write(probe.frame(produce("unknown", 0, -1, plain(1, 8<<10).bytes()))); err != nil {
		t.Fatal(err)
	}
	_ = probe.SetDeadline(time.Now().Add(3 * time.Second))
	if _, err := probe.read(); !errors.Is(err, errSilent) {
		t.Errorf("there is memory left for clients: %v", err)
	}

	follower.Kill()
	if err := follower.Wipe(); err != nil {
		t.Fatal(err)
	}
	started := time.Now()
	if err := follower.Launch(); err != nil {
		t.Fatal(err)
	}
	if err := cages[follower.ID].Take(follower.Process()); err != nil {
		t.Fatal(err)
	}
	_, err = c.WaitPartition(90*time.Second, kafka.TopicPartition{Topic: name}, "two in sync", func(p cluster.Partition) bool { return len(p.ISR) == 2 })
	if err != nil {
		t.Fatalf("the follower does not catch up: %v", err)
	}
	if failed := writes(); len(failed) > 0 {
		t.Errorf("%d writes that waited were not acknowledged, the first: %v", len(failed), failed[0])
	}
	caughtUp := time.Since(started)
	if held, err := follower.Holds(context.Background(), name); err != nil || len(held) != 1 || held[0].Bytes < fillBytes {
		t.Errorf("the follower holds %+v, %v", held, err)
	}
	most, err := cages[leader.ID].Read("memory.max_usage_in_bytes")
	resident, err2 := leader.Process().ResidentBytes()
	if err != nil || err2 != nil || !leader.Alive() {
		t.Fatalf("the leader: %v, %v, alive %v", err, err2, leader.Alive())
	}
	rig.Record(t, rig.Result{What: "three brokers of 512 MiB each: all memory for requests held, 512 writes with acks=all wait; a wiped follower catches up and they are acknowledged",
		Acknowledged: 32 * 16, Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("%d MiB copied %v after its start; the leader holds %d MiB, with its page cache at most %d MiB", fillBytes>>20, caughtUp.Round(100*time.Millisecond), resident>>20, most>>20)})
}

// fill writes so many bytes, all acknowledged.
func fill(t *testing.T, c *cluster.Cluster, topic string, size int) {
	t.Helper()
	cl := rig.NewClient(t, c.Addr(), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	value := make([]byte, 100<<10)
	for range size / len(value) {
		cl.Produce(ctx, kgo.SliceRecord(value), func(_ *kgo.Record, err error) {
			if err != nil {
				t.Errorf("fill: %v", err)
			}
		})
	}
	if err := cl.Flush(ctx); err != nil {
		t.Fatal(err)
	}
}

// parkWrites sends writes with acks=all that nobody can acknowledge yet, each
// connection several of size bytes. What it returns waits for the answers.
func parkWrites(t *testing.T, addr, topic string, conns, each, size int) (failed func() []error) {
	t.Helper()
	var group sync.WaitGroup
	var mu sync.Mutex
	var errs []error
	for range conns {
		c := dial(t, addr)
		q := produce(topic, 0, -1, plain(1, size).bytes())
		q.TimeoutMillis = 150_000
		for range each {
			if _, err := c.Write(c.frame(q)); err != nil {
				t.Fatal(err)
			}
		}
		group.Go(func() {
			_ = c.SetDeadline(time.Now().Add(160 * time.Second))
			for range each {
				if err := acknowledged(c, q); err != nil {
					mu.Lock()
					errs = append(errs, err)
					mu.Unlock()
					return
				}
			}
		})
	}
	return func() []error { group.Wait(); return errs }
}

func acknowledged(c *conn, q *kmsg.ProduceRequest) error {
	body, err := c.read()
	if err != nil {
		return err
	}
	r := q.ResponseKind().(*kmsg.ProduceResponse)
	r.SetVersion(q.Version)
	if err := r.ReadFrom(body[1:]); err != nil {
		return err
	}
	if code := r.Topics[0].Partitions[0].ErrorCode; code != 0 {
		return kafka.ErrorCode(code)
	}
	return nil
}

// holders send all but the last byte of large produce requests, again and again:
// the broker closes a connection whose frame takes too long.
type holders struct {
	cancel context.CancelFunc
	group  sync.WaitGroup
}

func (h *holders) release() { h.cancel(); h.group.Wait() }

func holdMemory(t *testing.T, addr, topic string) *holders {
	t.Helper()
	const size = 8 << 20
	whole := (&conn{}).frame(produce(topic, 0, -1, plain(1, size).bytes()))
	binary.BigEndian.PutUint32(whole, uint32(len(whole)-4))
	ctx, cancel := context.WithCancel(context.Background())
	h := &holders{cancel: cancel}
	for range clientBytes/size + 8 { // some always wait for what others had
		h.group.Go(func() {
			for ctx.Err() == nil {
				c, err := net.DialTimeout("tcp", addr, time.Second)
				if err != nil {
					continue
				}
				stop := context.AfterFunc(ctx, func() { c.Close() })
				if _, err := c.Write(whole[:len(whole)-1]); err == nil {
					_, _ = c.Read(make([]byte, 1)) // until the broker has enough
				}
				stop()
				c.Close()
			}
		})
	}
	time.Sleep(2 * time.Second)
	return h
}
