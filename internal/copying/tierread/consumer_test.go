package tierread_test

import (
	"bytes"
	"slices"
	"sync"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// client is a connection that always fetches its partitions in the same order.
type client struct {
	partition.EvictedConsumer
	r          *rig
	gone       chan struct{}
	first      int
	offsets    []kafka.Offset
	replyBytes int
	errors     int
}

// connect returns a client of the partitions [first, first+count).
func (r *rig) connect(first, count int) *client {
	c := &client{r: r, gone: make(chan struct{}), first: first, offsets: make([]kafka.Offset, count), replyBytes: 50 << 20}
	c.EvictedConsumer = r.NewConsumer(c.gone)
	return c
}

// scan is a fetch that does not wait.
func (c *client) scan() (reply []partition.EvictedPart, downloading <-chan struct{}) {
	left := c.replyBytes
	for i, from := range c.offsets {
		if from == c.r.end {
			continue
		}
		q := c.r.request(c.first+i, from)
		q.Consumer, q.MaxBytes, q.MinOne = c.EvictedConsumer, min(q.MaxBytes, left), reply == nil
		got := c.r.Read(q)
		if got.Err != nil {
			c.errors++
		}
		if downloading == nil {
			downloading = got.Downloading
		}
		for _, part := range got.Parts {
			reply, left, c.offsets[i] = append(reply, part), left-part.Len(), got.End
		}
	}
	c.EndScan(c.replyBytes)
	return reply, downloading
}

// fetch waits for records.
func (c *client) fetch() []partition.EvictedPart {
	for {
		reply, downloading := c.scan()
		if reply != nil || downloading == nil {
			return reply
		}
		<-downloading
	}
}

// receive returns the bytes of a reply, and releases it.
func (c *client) receive(reply []partition.EvictedPart) (all []byte) {
	for _, part := range reply {
		at := len(all)
		all = append(all, make([]byte, part.Len())...)
		if err := part.CopyTo(all[at:], 0); err != nil {
			c.r.t.Error(err)
		}
		part.Release()
	}
	return all
}

// poll makes fetches that do not wait, as those of a consumer with a local backlog.
func (c *client) poll(times int, pause time.Duration) {
	for range times {
		reply, _ := c.scan()
		c.receive(reply)
		time.Sleep(pause)
	}
}

// replay reads all records, with a pause before it receives each reply, and disconnects. It returns the time that took.
func (c *client) replay(pause time.Duration) time.Duration {
	defer close(c.gone)
	began := time.Now()
	for slices.Min(c.offsets) < c.r.end && c.errors == 0 {
		reply := c.fetch()
		time.Sleep(pause)
		c.receive(reply)
	}
	if c.errors > 0 {
		c.r.t.Errorf("the replay has failed at the offsets %v: %v", c.offsets, c.r.Failures())
	}
	return time.Since(began)
}

func TestRead_DescendsTheTreeForASlowReaderInsideTheBroker(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(1, 600_000, "r", "r")
		r.Read(r.request(0, 0))
		time.Sleep(time.Minute)
		if got := r.Read(r.request(0, 0)); len(got.Batches) == 0 {
			t.Errorf("the second read has %+v", got)
		}
	})
}

func TestFetch_EveryPartitionProgressesAtAnyPace(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, 32 * time.Second, 9 * time.Minute} {
		inBubble(t, 0, func(t *testing.T, r *rig) {
			r.addChunks(4, 600_000, "r", "r")
			c := r.connect(0, 12)
			c.replyBytes = 3 << 20
			if c.poll(7, pause); slices.Min(c.offsets) < 2 {
				t.Errorf("with pauses of %v, the offsets are %v", pause, c.offsets)
			}
		})
	}
}

func TestFetch_SlowConsumersProgressInACacheThatCannotHoldThemAll(t *testing.T) {
	inBubble(t, 200_000, func(t *testing.T, r *rig) {
		r.addChunks(20, 20_000, "r")
		var clients sync.WaitGroup
		for i := range 20 {
			clients.Go(func() { r.connect(100+i*4, 4).replay(time.Second) })
			clients.Go(func() {
				c := r.connect(i, 1)
				if c.poll(12, 20*time.Second); c.offsets[0] == 0 {
					t.Errorf("consumer %d has got nothing", i)
				}
			})
		}
		clients.Wait()
	})
}

func TestFetch_ADamagedPartitionFailsAndGivesUpItsTurn(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(2, 10, "r")
		r.store.change(func() { r.store.objects[r.chunks[0].Name] = nil })
		c := r.connect(0, 2)
		c.replyBytes, c.offsets[1] = 1, 1
		if c.poll(2, time.Minute); c.errors != 1 || !slices.Equal(c.offsets, []kafka.Offset{0, 2}) {
			t.Errorf("the offsets are %v after %d errors", c.offsets, c.errors)
		}
	})
}

func TestFetch_ReservesNoMoreThanItsReplyCanHold(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(1, 1_000_000, "r")
		c := r.connect(0, 1000)
		c.replyBytes = 4 << 20
		if c.poll(1, time.Minute); r.store.bytes.Load() > 4<<20 || r.Stats().CacheBytes < 4_000_000 {
			t.Errorf("the fetch has caused %+v", r.Stats())
		}
	})
}

func TestFetch_KeepsNobodyWaitingAfterItsClientHasLeft(t *testing.T) {
	inBubble(t, 200_000, func(t *testing.T, r *rig) {
		r.addChunks(1, 20_000, "r")
		for i := range 100 {
			c := r.connect(1+i*10, 10)
			c.scan()
			// The reader has a timer at the full second, and may start downloads for the clients that are still there.
			time.AfterFunc(time.Second-time.Millisecond, func() { close(c.gone) })
		}
		time.Sleep(time.Second)
		if took := r.connect(0, 1).replay(0); took > 500*time.Millisecond {
			t.Errorf("the next consumer took %v", took)
		}
		if time.Sleep(time.Minute); r.Stats().CacheBytes != 0 || r.store.bytes.Load() > 300_000 {
			t.Errorf("the reader ends with %+v", r.Stats())
		}
	})
}

func TestFetch_UnreadRepliesStopNobodyAndKeepTheirRecords(t *testing.T) {
	inBubble(t, 200_000, func(t *testing.T, r *rig) {
		r.addChunks(20, 20_000, "r")
		var clients sync.WaitGroup
		for i := range 20 {
			clients.Go(func() {
				c := r.connect(1+i, 1)
				c.offsets[0] = kafka.Offset(i)
				reply := c.fetch()
				time.Sleep(25 * time.Second)
				want, _ := r.buildChunk(kafka.Offset(i), 20_000, "r")
				if got := c.receive(reply); len(got) < 20_000 || !bytes.HasPrefix(want, got) {
					t.Errorf("the reply at offset %d has wrong bytes", i)
				}
			})
		}
		time.Sleep(10 * time.Second)
		if took := r.connect(0, 1).replay(0); took > 4*time.Second || r.Stats().CacheBytes > 200_000 {
			t.Errorf("the replay took %v, with %+v", took, r.Stats())
		}
		clients.Wait()
	})
}

func TestFetch_ADisplacedReplyOutlastsOnlyAShortOutage(t *testing.T) {
	inBubble(t, 30_000, func(t *testing.T, r *rig) {
		r.addChunks(1, 20_000, "r")
		part := r.connect(0, 1).fetch()[0]
		defer part.Release()
		r.connect(1, 1).replay(0)
		r.store.change(func() { r.store.isDown = true })
		time.AfterFunc(15*time.Second, func() { r.store.change(func() { r.store.isDown = false }) })
		got := make([]byte, part.Len())
		if err := part.CopyTo(got, 0); err == nil {
			t.Error("the reply has outlasted an outage of 15 s")
		}
		want, _ := r.buildChunk(0, 20_000, "r")
		if err := part.CopyTo(got, 0); err != nil || !bytes.HasPrefix(want, got) {
			t.Errorf("after the last 5 s of the outage, the reply has wrong bytes or the error %v", err)
		}
	})
}

// The cache has room for 128 downloads, as a broker's has.
func TestFetch_ConsumersOfMixedSpeedsDownloadEachByteOnce(t *testing.T) {
	inBubble(t, 128*20_000, func(t *testing.T, r *rig) {
		r.addChunks(8, 5000, "rrrr")
		r.maxBytes = 11_000
		var clients sync.WaitGroup
		for i := range 50 {
			clients.Go(func() { r.connect(i*4, 4).replay(time.Duration(i%5*i) * 100 * time.Millisecond) })
		}
		clients.Wait()
		if ratio := float64(r.store.bytes.Load()) / float64(200*8*r.chunks[0].Size); ratio > 1.1 {
			t.Errorf("each byte was downloaded %.2f times", ratio)
		}
	})
}

func TestFetch_ReadsAheadOfAConsumerThatKeepsUp(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(1000, 10, "r")
		if took := r.connect(0, 1).replay(0); took > 5*time.Second {
			t.Errorf("1,000 small chunks took %v", took)
		}
	})
}
