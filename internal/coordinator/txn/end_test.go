package txn

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

// A client may discover transaction version 2 between its first batch and its commit. It then continues with the
// epoch in the EndTxn response, and relies on that epoch being bumped.
func TestEndTxn_Version5RaisesTheEpochOfATransactionOfVersion1(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.must(d.add("a", p, part(0)))
	next, code := d.end(5, "a", p, true)
	if code != ok || next != (Producer{ID: p.ID, Epoch: p.Epoch + 1}) {
		t.Fatalf("%v goes on as %v: %v", p, next, code)
	}
	d.deliver()
	d.want("a delayed request of the old epoch", d.add("a", p, part(0)), kafka.ErrProducerFenced)
}

func TestRecovery_AReplacedProducerStaysFenced(t *testing.T) {
	d := newFixture(t)
	old := d.start("a")
	d.must(d.verify("a", old, true, part(0)))
	d.must(second(d.end(5, "a", old, true)))
	d.deliver()
	d.start("a")
	d.recoverWhole()
	d.want("the old instance repeats its commit", second(d.end(5, "a", old, true)), kafka.ErrProducerFenced)
}
