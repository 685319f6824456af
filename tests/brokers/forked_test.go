package brokers_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
)

// TestForked_ALaterLossOfTheTailHidesNothing: the queue has finished broker 2's records at the offsets 20 to 49, and stays stopped
// while broker 3 comes back with others, becomes the only copy, and loses power.
func TestForked_ALaterLossOfTheTailHidesNothing(t *testing.T) {
	inCutYard(t, func(y cutYard) {
		y.cut()
		h := y.hire("worker")
		h.gets(100, "0-49x1")
		h.says(queue.Accept, 0, 49, kafka.ErrNone)
		h.close()
		y.gaps.must(y.boxes[1].stop())
		y.gaps.must(y.boxes[2].start(y.t.Context()))
		y.force("jobs", 3)
		y.move(y.adm, "jobs", 3)
		y.within(time.Minute, "broker 3 has the only copy", func() bool { return len(y.replicas(y.adm, "jobs")) == 1 })
		y.setTopic("jobs", "durability", "page-cache")
		cutPower := func(seed uint64) {
			y.boxes[2].powerCut(seed)
			y.gaps.must(y.boxes[2].start(y.t.Context()))
			<-time.After(10 * time.Second)
		}
		cutPower(1)
		cutPower(2)
		h = y.hire("next")
		from := y.figures(0).Start
		if from > 20 {
			y.t.Fatalf("the queue goes on at %d, and has never had broker 3's records from 20 on", from)
		}
		h.gets(100, fmt.Sprintf("%d-39x1", from))
		h.accepts(from, 39)
		h.close()
		cutPower(3)
		y.hire("last").gets(100, "") // what it has finished since the fork stays finished
	})
}

// TestForked_NoElectionBringsAnOldTailBack: broker 3 has records at the offsets 20 to 39 that were never committed. The others
// have written theirs there, and lost them with their page caches.
func TestForked_NoElectionBringsAnOldTailBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 3)
		f.begin()
		y, old, must := yardOf(f), f.boxes[2], gapShop{flock: f.flock}.must
		y.createOn(y.admin, "jobs", 1, "2", 3, 2, 1)
		y.setTopic("jobs", "durability", "page-cache")
		y.produce(y.admin, "jobs", 0, 0, 20)
		y.lineToGroups()
		y.appendUncommitted(old, 20)
		y.world.Network.Partition([]string{old.host}, y.others(old), false)
		<-time.After(20 * time.Second)
		c := y.client()
		defer c.Close()
		y.produce(c, "jobs", 0, 100, 130)
		wantRefusal(t, "a commit", y.lineToGroups().commit(commitAt(8, "g", "jobs", 45)), kafka.ErrNone)
		y.boxes[0].powerCut(1)
		y.boxes[1].powerCut(1)
		y.startAll()
		<-time.After(time.Minute)
		topics, err := y.adm.ListTopics(t.Context(), "jobs")
		must(err)
		if leader := topics["jobs"].Partitions[0].Leader; leader != -1 {
			t.Fatalf("broker %d is elected", leader)
		}
		y.force("jobs", 3)
		<-time.After(5 * time.Second)
		if _, end := y.ends("jobs"); end != 40 {
			t.Fatalf("the log ends at %d, and lacks the old tail", end)
		}
		if at, code := y.lineToGroups().offset("g", "jobs", false); at < 0 || at > 20 || code != kafka.ErrNone {
			t.Errorf("the group stands at %d (%v), want 20 at most", at, code)
		}
	})
}

// appendUncommitted cuts the leader of jobs off, has it append so many records, and kills it.
func (y yard) appendUncommitted(leader *box, n int) {
	c := y.client(kgo.ManualFlushing(), kgo.DisableIdempotentWrite())
	defer c.Close()
	gapShop{flock: y.flock}.must(c.Ping(y.t.Context()))
	y.world.Network.Partition([]string{leader.host}, y.others(leader), true)
	for range n {
		c.Produce(y.t.Context(), &kgo.Record{Topic: "jobs", Value: []byte("old")}, nil)
	}
	ctx, cancel := context.WithTimeout(y.t.Context(), 300*time.Millisecond)
	defer cancel()
	if c.Flush(ctx) == nil {
		y.t.Fatal("a leader without followers has acknowledged records")
	}
	leader.kill(1)
}
