package txn

import (
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// loseLastRecord replaces the newest log record with a gap, as `holdfast topic recover` does with a corrupt record.
func (d *fixture) loseLastRecord() {
	d.log[len(d.log)-1] = effect.Stored{Kind: effect.Gap, LeaderEpoch: d.settings.Epoch}
}

// If the commit record is lost, the transaction is in doubt and must not time out. One partition may already have
// the commit marker, and a timeout would abort the other.
func TestGap_ALostCommitIsNotAborted(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.must(d.verify("a", p, true, part(0), part(1)))
	d.want("commit", second(d.end(5, "a", p, true)), ok)
	d.loseLastRecord()
	d.load()
	d.pass(2 * millis(testSettings.MaxTimeout))
	if got := d.m.Inquire(p).Value.Outcome; got != InDoubt || len(d.markers) > 0 {
		t.Fatalf("outcome %d, markers %+v", got, d.markers)
	}
	d.want("resolve", d.resolve("a", true), ok)
}

// The lost record began the next transaction in the same producer epoch. Resending the previous commit marker would
// wrongly end that transaction.
func TestGap_AMarkerOfVersion1IsNotRepeated(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.must(d.add("a", p, part(0)))
	d.must(second(d.end(3, "a", p, true)))
	d.deliver()
	d.want("the next transaction", d.add("a", p, part(0)), ok)
	d.loseLastRecord()
	d.load()
	if len(d.markers) > 0 {
		t.Fatalf("markers %+v", d.markers)
	}
}

// A transactional ID last written before a gap gets a new producer ID, because partitions may know higher epochs
// than the log. Later loads trust records written after the gap.
func TestGap_AnIDBeforeItGetsANewProducerID(t *testing.T) {
	d := newFixture(t)
	d.start("a")
	before := d.start("a")
	d.loseLastRecord()
	d.load()
	after := d.start("a")
	if after.ID == before.ID {
		t.Fatalf("producer %+v follows %+v", after, before)
	}
	d.load()
	d.want("the new producer", d.verify("a", after, true, part(0)), kafka.ErrNone)
}
