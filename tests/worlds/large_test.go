package worlds_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	largeTopic = "images"
	// Followers write batches of these sizes past the page cache.
	largeBytesMin, largeBytesMax = 300 << 10, 1_000_000
	largeOneIn                   = 100
)

// beginLargeBatches loads a topic with small records and a few large ones. A record is also large if a fault is waiting for one.
func beginLargeBatches(w *world) func() {
	s := w.lasting(largeTopic, 1, "segment.bytes", oneOf(w.dice("large segments"), "1500000", "100000000"))
	s.producerOptions = []kgo.Opt{kgo.ProducerBatchMaxBytes(1 << 20)}
	sendingLarge, large := make(chan struct{}), map[*entry]bool{}
	w.sendingLarge = sendingLarge
	s.rewrite = func(e *entry, r *kgo.Record, dice *rand.Rand) {
		select {
		case sendingLarge <- struct{}{}:
		default:
			if dice.IntN(largeOneIn) != 0 {
				return
			}
		}
		large[e] = true
		name := &r.Headers[0] // Every reader verifies the checksum of the name.
		name.Value = make([]byte, largeBytesMin+dice.IntN(largeBytesMax-largeBytesMin))
		e.value.Encode(name.Value)
	}
	s.load()
	s.follow()
	return func() {
		for e := range s.judge() {
			if large[e] {
				w.meet("large-batches")
			}
		}
		w.judgeNoRepair()
	}
}

// judgeNoRepair fails the world if a broker has found corrupt records in the topic, which no fault alters. judgeReplicas has read
// every replica by now, but a repair from another replica would hide a write that has missed the disk.
func (w *world) judgeNoRepair() {
	events, err := os.ReadFile(filepath.Join(w.dir, eventsName))
	w.must(err)
	if line := corruptLargeTopic.Find(events); line != nil {
		w.fail("a replica of %s was corrupt: %s", largeTopic, line)
	}
}

var corruptLargeTopic = regexp.MustCompile(`corrupt.* topic=` + largeTopic + ` .*`)
