package api_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// TestProduce_WaitsForAMoment: a client without idempotence sends ahead. While the disk is
// full its first batch waits, and what is behind it too: all are stored in order when there
// is room soon. Where there is none the client hears it, once late and then at once.
func TestProduce_WaitsForAMoment(t *testing.T) {
	for _, timestampType := range []string{"CreateTime", "LogAppendTime"} {
		t.Run(timestampType, func(t *testing.T) { waitsForAMoment(t, timestampType) })
	}
}

func waitsForAMoment(t *testing.T, timestampType string) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c, other := l.dial(), l.dial()
		defer c.c.Close()
		defer other.c.Close()
		c.createTopic("t", 1, "durability", "page-cache", "message.timestamp.type", timestampType)
		large := func() *kmsg.ProduceRequest { return produceTo(9, -1, "t", one(strings.Repeat("x", 900_000))) }
		fill := func() {
			free, total, err := l.ground.Disk.Space("/")
			if err != nil {
				t.Fatal(err)
			}
			l.ground.Disk.SetCapacity(total - free)
		}
		fill()
		began := time.Now()
		go func() {
			for range 3 {
				c.send(large())
			}
		}()
		<-time.After(300 * time.Millisecond)
		ask[*kmsg.MetadataResponse](other, kmsg.NewPtrMetadataRequest())
		if took := time.Since(began); took > 400*time.Millisecond {
			t.Errorf("another connection waits for %v", took)
		}
		l.ground.Disk.SetCapacity(0)
		for range 3 {
			if _, _, err := c.read(); err != nil {
				t.Fatal(err)
			}
		}
		if end := c.end("t"); end != 3 {
			t.Errorf("%d of 3 batches are stored", end)
		}
		fill()
		var took []time.Duration
		for range 20 { // some may still fit into what the log has reserved
			began := time.Now()
			if code := codes(ask[*kmsg.ProduceResponse](c, large()))[0]; code == kafka.ErrNotEnoughReplicas {
				took = append(took, time.Since(began).Round(100*time.Millisecond))
			} else if code != kafka.ErrNone {
				t.Errorf("refused with %v", code)
			}
		}
		if len(took) < 3 || took[0] != 2*time.Second || slices.Max(took[1:]) > 0 {
			t.Errorf("refused after %v", took)
		}
		l.ground.Disk.SetCapacity(0)
	})
}

// TestProduce_WaitsOnceForMany: what a client writes to many partitions that take nothing
// does not add up to minutes in which its connection stands still.
func TestProduce_WaitsOnceForMany(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		const many = 20
		for i := range many {
			c.createTopic(fmt.Sprintf("t%d", i), 1, "durability", "page-cache")
		}
		free, total, err := l.ground.Disk.Space("/")
		if err != nil {
			t.Fatal(err)
		}
		l.ground.Disk.SetCapacity(total - free)
		defer l.ground.Disk.SetCapacity(0)
		began, refused := time.Now(), 0
		for i := range many {
			for range 3 { // some may still fit into what the log has reserved
				if codes(ask[*kmsg.ProduceResponse](c, produceTo(9, -1, fmt.Sprintf("t%d", i), one(strings.Repeat("x", 900_000)))))[0] == kafka.ErrNotEnoughReplicas {
					refused++
				}
			}
		}
		if took := time.Since(began); refused < many || took > 5*time.Second {
			t.Errorf("%d refusals took %v", refused, took)
		}
	})
}
