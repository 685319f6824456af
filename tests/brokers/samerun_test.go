package brokers_test

import (
	"testing"
	"time"
)

// TestOlderCopy_OfTheSameRun: a broker's disk is copied while it runs, records are
// written, the metadata does not change, and the copy comes back. Term, entries and
// start counter are those of before: only the journal tells.
func TestOlderCopy_OfTheSameRun(t *testing.T) {
	for name, c := range map[string]struct {
		brokers int
		voter   bool // the copied one leads the partition; otherwise it is the fourth broker
		all     bool // the witnesses die with it
	}{
		"a voter":                        {3, true, false},
		"a voter, and all are killed":    {3, true, true},
		"without a vote":                 {4, false, false},
		"without a vote, all are killed": {4, false, true},
	} {
		t.Run(name, func(t *testing.T) { bubble(t, func(t *testing.T) { copyOfTheSameRun(t, c.brokers, c.voter, c.all) }) })
	}
}

func copyOfTheSameRun(t *testing.T, brokers int, voter, all bool) {
	f := newFlock(t, 380, brokers)
	f.startAll()
	defer f.stopAll()
	c := f.client()
	defer c.Close()
	f.createTopic(c, "orders", 1, int16(brokers))
	f.produce(c, "orders", 0, 0, 30)
	<-time.After(20 * time.Second) // leaders are balanced, and the metadata is quiet
	b := f.boxes[brokers-1]
	if voter {
		b = f.leader(c, "orders", 0)
	}
	was, backup := b.node.Identity(), b.copyDisk()
	f.produce(c, "orders", 0, 30, 60)
	<-time.After(15 * time.Second) // the others write down what they recall
	for i, other := range f.boxes {
		if all || other == b {
			other.kill(uint64(i))
		}
	}
	b.restore(backup)
	f.startAll()
	if is := b.node.Identity(); is.DirectoryID == was.DirectoryID {
		t.Errorf("the copy was not found out: it is %+v", is)
	}
	f.awaitISR(c, "orders", 0, brokers)
	f.produce(c, "orders", 0, 60, 70)
	wantValues(t, f.readAll("orders", 0, 70), numbers(0, 70))
}
