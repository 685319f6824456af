package txn

import (
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// giveUpLast puts a gap in the place of the newest record, as `holdfast topic recover` does with a corrupt one.
func (d *desk) giveUpLast() {
	d.log[len(d.log)-1] = effect.Stored{Kind: effect.Gap, LeaderEpoch: d.settings.Epoch}
}

// One partition may have the commit marker already. A timeout would abort the other.
func TestGap_ALostCommitIsNotAborted(t *testing.T) {
	d := newDesk(t)
	p := d.start("a")
	d.must(d.verify("a", p, true, part(0), part(1)))
	d.want("commit", second(d.end(5, "a", p, true)), ok)
	d.giveUpLast()
	d.load()
	d.pass(2 * millis(testSettings.MaxTimeout))
	if got := d.m.Inquire(p).Value.Outcome; got != InDoubt || len(d.markers) > 0 {
		t.Fatalf("outcome %d, markers %+v", got, d.markers)
	}
	d.want("resolve", d.resolve("a", true), ok)
}

// The lost record has begun the next transaction of the same epoch, which the old commit marker would end.
func TestGap_AMarkerOfVersion1IsNotRepeated(t *testing.T) {
	d := newDesk(t)
	p := d.start("a")
	d.must(d.add("a", p, part(0)))
	d.must(second(d.end(3, "a", p, true)))
	d.deliver()
	d.want("the next transaction", d.add("a", p, part(0)), ok)
	d.giveUpLast()
	d.load()
	if len(d.markers) > 0 {
		t.Fatalf("markers %+v", d.markers)
	}
}

// Partitions may know higher epochs than the log does. What is written behind the gap is trusted by every later load.
func TestGap_AnIDBeforeItGetsANewProducerID(t *testing.T) {
	d := newDesk(t)
	d.start("a")
	before := d.start("a")
	d.giveUpLast()
	d.load()
	after := d.start("a")
	if after.ID == before.ID {
		t.Fatalf("producer %+v follows %+v", after, before)
	}
	d.load()
	d.want("the new producer", d.verify("a", after, true, part(0)), kafka.ErrNone)
}
