package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/sizetest"
)

// TestCluster_AlteredInTheOpenSegment: nobody has looked at what the leader wrote. A consumer
// meets the wrong checksum and asks again: the leader looks, fetches another replica's copy, and
// the consumer gets every record.
func TestCluster_AlteredInTheOpenSegment(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f, c, leader := altered(t, 61, func(leader *box, _ []int32) []int32 { return []int32{int32(leader.id)} })
		defer f.stopAll()
		defer c.Close()
		began := time.Now()
		wantValues(t, f.readAll("orders", 0, 20), numbers(0, 20))
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("it takes %v", took)
		}
		if text := leader.said.String(); !strings.Contains(text, "corrupt records were replaced") {
			t.Errorf("broker %d has mended nothing:\n%s", leader.id, text)
		}
		if now := f.leader(c, "orders", 0); now != leader {
			t.Errorf("broker %d leads instead of broker %d", now.id, leader.id)
		}
		f.awaitISR(c, "orders", 0, 3)
	})
}

// librdkafka verifies no checksum unless it is told to, and so never asks again.
func TestCluster_AlteredOnTheDiskReachesNoConsumer(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f, c, leader := altered(t, 61, func(leader *box, _ []int32) []int32 { return []int32{int32(leader.id)} })
		defer f.stopAll()
		defer c.Close()
		<-time.After(time.Second)
		if err := leader.ground.Disk.Evict(path.Join(dataDir, "orders-0", fmt.Sprintf("%020d.log", 0))); err != nil {
			t.Fatal(err)
		}
		reader := f.client(kgo.ConsumeTopics("orders"), kgo.DisableFetchCRCValidation(), kgo.FetchMaxPartitionBytes(1))
		defer reader.Close()
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		for got := 0; got < 20; {
			if ctx.Err() != nil {
				t.Fatalf("%d records of 20", got)
			}
			reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				if got++; strings.Trim(string(r.Key), "\x00") != "" {
					t.Errorf("record %d is delivered as the disk has altered it", r.Offset)
				}
			})
		}
		if text := leader.said.String(); !strings.Contains(text, "corrupt records were replaced") {
			t.Errorf("broker %d has mended nothing:\n%s", leader.id, text)
		}
	})
}

// TestCluster_AlteredEverywhere: no replica has a good copy. Health names the offsets and the
// command; until an operator decides, what is around them is read and written; then consumers
// step over them, from whichever replica.
func TestCluster_AlteredEverywhere(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c, leader := altered(t, 62, func(_ *box, held []int32) []int32 { return held })
		defer f.stopAll()
		defer c.Close()
		wantValues(t, f.readAll("orders", 0, 5), numbers(0, 5)) // and it asks for the next, in vain
		f.readInVain("orders", 5)
		const line = "orders-0 offset 5 (no replica has a good copy of it all: `holdfast topic recover orders -p 0`"
		if _, body := f.get(leader, "/healthz"); !strings.Contains(body, line) {
			t.Errorf("health: %s", body)
		}
		if code, _ := f.get(leader, "/readyz"); code != 200 {
			t.Errorf("ready: %d", code)
		}
		if text := goOn(t, c, int32(leader.id), "", false); !strings.HasPrefix(text, "0 ") || !strings.HasSuffix(text, "offset 5") {
			t.Errorf("missing: %s", text)
		}
		<-time.After(sizetest.Pick(2*time.Minute, 10*time.Minute)) // everybody has asked in vain, again and again
		if text := goOn(t, c, int32(leader.id), "three disks", true); !strings.HasPrefix(text, "0 ") {
			t.Errorf("it does not go on: %s", text)
		}
		want := slices.Delete(numbers(0, 20), 5, 6)
		wantValues(t, f.readAll("orders", 0, 19), want)
		if text := goOn(t, c, int32(leader.id), "", false); strings.HasPrefix(text, "0 ") {
			t.Errorf("still missing: %s", text)
		}
		f.produce(c, "orders", 0, 20, 21)
		<-time.After(10 * time.Second) // the others copy it
		for _, b := range f.boxes {
			if _, body := f.get(b, "/healthz"); strings.Contains(body, "corrupt") {
				t.Errorf("health of broker %d afterwards: %s", b.id, body)
			}
			now := f.status(b, "orders").GivenUp
			if len(now) != 1 || now[0].From != 5 || now[0].To != 6 || b == leader && (now[0].Reason != "three disks" || now[0].At <= 0) {
				t.Errorf("broker %d keeps that offset 5 was given up: %+v", b.id, now)
			}
		}
		if err := leader.stop(); err != nil { // another one leads, with a copy of the gap
			t.Fatal(err)
		}
		wantValues(t, f.readAll("orders", 0, 20), append(want, "20"))
		if err := leader.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		f.awaitISR(c, "orders", 0, 3)
	})
}

// TestCluster_AlteredWhereTheGoodCopyIsAway: a replica that is down may have what the others
// have lost. The leader does not go on without it, and gets every record when it is back.
func TestCluster_AlteredWhereTheGoodCopyIsAway(t *testing.T) {
	bubble(t, func(t *testing.T) {
		var good int32
		f, c, leader := altered(t, 63, func(leader *box, held []int32) []int32 {
			held = slices.DeleteFunc(held, func(id int32) bool { return id == int32(leader.id) })
			good = held[0]
			return []int32{int32(leader.id), held[1]}
		})
		defer f.stopAll()
		defer c.Close()
		f.boxes[good-1].kill(1)
		f.awaitISR(c, "orders", 0, 2)
		f.readInVain("orders", 5)
		who := fmt.Sprintf("broker %d may have them", good)
		if text := goOn(t, c, int32(leader.id), "three disks", true); !strings.Contains(text, "nothing was changed") || !strings.Contains(text, who) {
			t.Errorf("it goes on: %s", text)
		}
		if err := f.boxes[good-1].start(context.Background()); err != nil {
			t.Fatal(err)
		}
		wantValues(t, f.readAll("orders", 0, 20), numbers(0, 20))
	})
}

// TestCluster_ASegmentThatWasCutShortIsRepaired, though its broker runs.
func TestCluster_ASegmentThatWasCutShortIsRepaired(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 69, 3, "log.segment.bytes", "1048576")
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		for i := range 20 {
			r := &kgo.Record{Topic: "orders", Key: make([]byte, 100_000), Value: fmt.Append(nil, i)}
			if err := c.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(5 * time.Minute) // a checkpoint seals the segment
		file, err := f.leader(c, "orders", 0).ground.Disk.OpenFile(path.Join(dataDir, "orders-0", fmt.Sprintf("%020d.log", 0)), vfs.Write)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(file.Truncate(550_000), file.Close()); err != nil {
			t.Fatal(err)
		}
		wantValues(t, f.readAll("orders", 0, 20), numbers(0, 20))
	})
}
