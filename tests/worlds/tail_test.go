package worlds_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/node"
	"holdfast/tests/harness/flock"
	"holdfast/tests/harness/sizetest"
)

const (
	tailFault = "uncommitted-tail"
	// pausedHost is the machine of the producer whose records form the tail. It is cut off until the old leader leads again.
	pausedHost = "paused-client"
)

// strandTail deposes the leader of a new topic while it has records that no follower has. Other records, and sometimes a
// transaction's marker, then get those offsets, and the topic is trimmed to the end of the old leader's log. When the
// fault ends, that replica returns and leads again, and only then does the producer of the tail retry.
func strandTail(w *world, b faultTarget) func() {
	dice := b.dice
	s := w.main.newStream(fmt.Sprintf("tail%x", dice.Uint32()), 1, "segment.bytes", smallSegments)
	t := s.newTrims()
	s.mayLack, w.tails = t.cover, append(w.tails, s)
	paused, writer := w.main.producer(flock.Seeds(w.ground.Network.Host(pausedHost), w.main.addresses)...), s.newWriter()
	s.send(paused, writer, 0, dice)
	w.insist("the first record of "+s.topic+" is acknowledged", paused.Flush)
	commit := nothing
	if dice.IntN(2) == 0 {
		commit = s.openTransaction(dice)
	}

	running := w.main.running()
	leader, ok := newestLeader(peekAll(running, s.at(0)))
	if !ok {
		w.fail("%s has no leader, although it has just acknowledged a record", s.topic)
	}
	rejoin := isolate(w, faultTarget{broker: leader.broker})
	tail := 1 + dice.Int32N(3)
	for range tail {
		s.send(paused, writer, 0, dice)
	}
	<-time.After(50 * time.Millisecond)
	resume := w.cut([]string{pausedHost}, hostsOf(w.main.members()...))
	how := oneOf(dice, "is killed", "loses power", "stays isolated")
	w.note("%s leads %s, is sent %d records that it cannot commit, and %s", leader.broker.Host, s.topic, tail, how)
	switch how {
	case "is killed":
		leader.broker.Kill(dice.Uint64())
	case "loses power":
		leader.broker.PowerCut(dice.Uint64())
	}

	commit()
	s.writeRecords(tail+oneOf[int32](dice, 0, 0, 2), dice) // With more records, the trim mostly lands inside their batch.
	// An isolated leader may have appended more than the tail.
	for !t.trimToLaggard(context.Background(), running, dice) && s.endsAfter(running[leader.broker]) {
		s.writeRecords(1, dice)
	}
	return func() {
		rejoin()
		w.refill()
		w.judgeReplicasOf(s.at(0))
		w.insist("the first replica of "+s.topic+" leads", func(ctx context.Context) error { return s.electPreferred(ctx, w.main.admin) })
		resume()
		w.insist("the retries for "+s.topic+" are acknowledged", paused.Flush)
		paused.Close()
		s.judge()
		w.judgeReplicasOf(s.at(0))
	}
}

// endsAfter reports whether the process has a log of partition 0 that ends after the last acknowledged record.
func (s *stream) endsAfter(n *node.Node) bool {
	p, ok := n.Peek(s.topic)
	return ok && int64(p.Replica.LogEnd) > s.endOf(0)
}

// openTransaction writes one record in a transaction. The returned function commits it, and waits for its marker.
func (s *stream) openTransaction(dice *rand.Rand) (commit func()) {
	c := s.site.producer(kgo.TransactionalID(s.topic), kgo.TransactionTimeout(30*time.Second))
	s.w.must(c.BeginTransaction())
	e, r := s.next(s.newWriter(), 0, dice)
	if err := c.ProduceSync(context.Background(), r).FirstErr(); err != nil {
		s.w.fail("%s: %v has failed without a fault: %v", s.topic, e, err)
	}
	s.noteWritten(r)
	return func() {
		defer c.Close()
		if err := c.EndTransaction(context.Background(), kgo.TryCommit); err != nil {
			s.w.record("%s: the outcome of the transaction is unknown: %v", s.topic, err)
		} else {
			s.acknowledge(e, r.Offset)
		}
		s.site.read(s.topic, 0, r.Offset+2)
	}
}

// A world with the fault "uncommitted-tail" must pass, and must really trim to the end of such a tail.
func TestWorlds_TrimToAnUncommittedTail(t *testing.T) {
	sizetest.Slow(t)
	c := &campaign{first: tailSeed, count: 1, repeats: 1, with: []string{tailFault, string(threeBrokers)}, findingsMax: 1}
	c.run(t)
	c.report(t)
	for _, o := range c.ended {
		if o.Tried[trimToTail] == 0 {
			t.Errorf("the world has tried %v, want %q at least once", o.Tried, trimToTail)
		}
	}
}

// tailSeed draws few features, so that its world is short.
const tailSeed = 127
