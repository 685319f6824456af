package brokers_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/sizetest"
)

// TestCluster_Overlap: each of five brokers has troubles of its own, several at a time, while
// a producer writes, replicas move, and a topic is deleted and made again by clients that
// give up soon. Soon after the last trouble every partition takes writes turning, and nothing
// that was acknowledged is lost or twice.
func TestCluster_Overlap(t *testing.T) {
	for seed := range sizetest.Pick[uint64](1, 200) {
		busyBubble(t, func(t *testing.T) {
			o := &overlap{mix: newMixOf(t, 5, seed, "", "leader.imbalance.check.interval.seconds", "10")}
			o.run()
			if t.Failed() {
				t.Fatalf("seed %d:\n%s", seed, strings.Join(o.trail, "\n"))
			}
		})
	}
}

type overlap struct {
	*mix
	guard sync.Mutex // of trail
}

func (o *overlap) tell(format string, args ...any) {
	o.guard.Lock()
	defer o.guard.Unlock()
	o.note(time.Now().Format("04:05.000 ")+format, args...)
}

func (o *overlap) run() {
	defer o.stopAll()
	defer o.c.Close()
	stop, over := make(chan struct{}), make(chan struct{})
	var writing, working, troubles sync.WaitGroup
	writing.Go(func() { o.write(stop) })
	for i, b := range o.boxes {
		rng := rand.New(rand.NewPCG(o.rng.Uint64(), uint64(i)))
		troubles.Go(func() {
			for n := range uint64(4) {
				<-time.After(time.Duration(rng.IntN(4000)) * time.Millisecond)
				o.trouble(b, rng, o.lives+100*uint64(b.id)+10*n)
			}
		})
	}
	working.Go(func() { o.turns(over) })
	working.Go(func() { o.moves(over) })
	troubles.Wait()
	close(over)
	began := time.Now()
	working.Wait()
	close(stop)
	writing.Wait()
	if took := time.Since(began); took > 2*settled || o.fault != nil {
		o.t.Errorf("all was written %v after the last trouble; %v", took, o.fault)
	}
	for i := range 3 {
		o.assign(o.boxes[i].id, o.boxes[i+1].id, o.boxes[i+2].id)
		o.until("a leader that has everything", func(ctx context.Context) bool {
			m, err := o.admin.Metadata(ctx, mixed, turning)
			p := m.Topics[mixed].Partitions[0]
			return err == nil && len(p.ISR) == 3 && len(p.Replicas) == 3 && p.Leader == int32(o.boxes[i].id) && m.Topics[turning].Err == nil
		})
		o.judge(o.boxes[i])
	}
}

// trouble does something to a broker, and mends it after a while.
func (o *overlap) trouble(b *box, rng *rand.Rand, life uint64) {
	away := time.Duration(rng.IntN(1+rng.IntN(6000))) * time.Millisecond
	network, next := o.world.Network, o.boxes[rng.IntN(len(o.boxes))]
	switch rng.IntN(5) {
	case 0, 1:
		o.tell("broker %d ends for %v", b.id, away)
		if rng.IntN(2) == 0 {
			b.kill(life)
		} else {
			b.powerCut(life)
		}
		<-time.After(away)
		for err := b.start(context.Background()); err != nil; err = b.start(context.Background()) {
			o.tell("broker %d does not start: %v", b.id, err) // too few others are there
			<-time.After(300 * time.Millisecond)
		}
	case 2, 3:
		o.tell("broker %d is cut off for %v", b.id, away)
		network.Partition([]string{b.host}, o.others(b), true)
		<-time.After(away)
		network.Partition([]string{b.host}, o.others(b), false)
	case 4:
		o.tell("broker %d does not reach %d for %v", b.id, next.id, away)
		network.Cut(b.host, next.host, true)
		<-time.After(away)
		network.Cut(b.host, next.host, false)
	}
	o.tell("broker %d is well", b.id)
}

const turning = "turning"

// turns deletes a topic and makes it anew. Who asks in vain goes to another broker.
func (o *overlap) turns(over chan struct{}) {
	for n := 0; ; n++ {
		o.until("topic "+turning, func(ctx context.Context) bool {
			_, err := o.admin.CreateTopic(ctx, 1, 3, nil, turning)
			return err == nil || errors.Is(err, kerr.TopicAlreadyExists)
		})
		o.tell("topic %s is there", turning)
		select {
		case <-over:
			o.until("a record in "+turning, func(ctx context.Context) bool {
				w := o.client() // a new one each time: it goes on with the first topic id that it hears
				defer w.Close()
				return w.ProduceSync(ctx, &kgo.Record{Topic: turning, Value: []byte("x")}).FirstErr() == nil
			})
			return
		case <-time.After(300 * time.Millisecond):
		}
		for !deleteOn(o.flock, o.boxes[n%len(o.boxes)], turning) {
			n++
			<-time.After(50 * time.Millisecond)
		}
		o.tell("topic %s is deleted", turning)
	}
}

// moves has other brokers keep the topic that is written to.
func (o *overlap) moves(over chan struct{}) {
	for n := 0; ; n++ {
		select {
		case <-over:
			return
		case <-time.After(2 * time.Second):
		}
		five := len(o.boxes)
		o.assign(o.boxes[n%five].id, o.boxes[(n+1)%five].id, o.boxes[(n+3)%five].id)
		o.tell("replicas move")
	}
}
