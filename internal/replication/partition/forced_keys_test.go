package partition_test

import (
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/compaction"
)

// halfCopied is a partition whose leader is lost for good. It had removed "old" for the sake of "new". One
// replica has stopped before that, and has "old". The other one has copied the compacted log as far.
func halfCopied(t *testing.T) (c *cluster, older, partial *node) {
	c = newCluster(t, "ABC", 1)
	a, older, partial := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a)
	a.produce("old")
	a.produce("other")
	c.catchUp(older)
	older.fenced = true
	c.tell()
	a.produce("new")
	a.flush()
	a.clean(1, 2)
	c.must(a.Log().ChangeLedger(func(x compaction.Ledger) compaction.Ledger { return x.Inherit(3, 0) }))
	f := partial.ask()
	for records, end := f.answer.Records, 0; ; { // the answer has room for two batches
		h, err := record.ParseHeader(records[end:])
		c.must(err)
		if h.BaseOffset == 2 {
			f.answer.Records = records[:end]
			break
		}
		end += h.Size()
	}
	c.must(f.arrive())
	partial.flush()
	partial.wantHolds("other@1")
	a.powerCut()
	older.fenced = false
	return c, older, partial
}

// force goes on with one replica.
func (c *cluster) force(chosen *node) {
	for _, n := range c.nodes {
		n.surrender = isr.Surrender{Epoch: c.epoch + 1, Cut: chosen.Offsets().HighWatermark}
	}
	c.elect(chosen, chosen)
}

func TestForced_APartialCopyGetsTheKeysThatItLacks(t *testing.T) {
	for _, restart := range []bool{false, true} {
		c, older, partial := halfCopied(t)
		if restart {
			partial.powerCut()
			partial.start()
		}
		c.force(older)
		c.catchUp(partial)
		partial.wantHolds("old@1 other@1")
		// Nothing was written since, so the log still looks as if it were from before.
		partial.powerCut()
		partial.start()
		partial.fetch()
		partial.wantHolds("old@1 other@1")
	}
}

func TestForced_NobodyKeepsKeysThatTheChosenCopyLacks(t *testing.T) {
	for _, full := range []bool{false, true} {
		c, older, partial := halfCopied(t)
		if full {
			partial.ground.Disk.SetCapacity(1)
		}
		c.force(partial)
		c.catchUp(older)
		older.wantHolds("other@1")
		partial.ground.Disk.SetCapacity(1 << 30)
		partial.produce("next")
		c.catchUp(older)
		older.wantHolds("other@1 next@2")
	}
}

// A copy that begins anew is empty, so the leader must not have counted on it.
func TestForced_WhoBeginsAnewIsNotProposed(t *testing.T) {
	c, older, partial := halfCopied(t)
	c.settings.Durability = config.DurabilityPageCache // a fetch counts there, without a report
	c.force(older)
	partial.fetch()
	partial.wantHolds("")
	if len(older.proposals) > 0 {
		t.Errorf("an empty replica is proposed: %v", older.proposals)
	}
	c.catchUp(partial)
	older.wantProposal(older, partial)
}

func TestForced_WhoMayBeProposedDoesNotBeginAnew(t *testing.T) {
	c, older, partial := halfCopied(t)
	c.force(partial)
	c.catchUp(older)
	c.elect(partial, partial, older)
	c.catchUp(older)
	c.setISR(partial) // it is asked back at once
	partial.wantProposal(older, partial)
	older.fetch()
	older.wantHolds("other@1")
}

// The chosen copy tells that all is reaped up to the record after its end, and a complete follower inherits that.
func TestForced_ACompleteCopyIsKeptWhenItBeginsAnew(t *testing.T) {
	c, older, partial := halfCopied(t)
	c.force(partial)
	c.catchUp(older)
	older.flush()
	copies := func() (names []string) {
		entries, err := older.ground.Disk.ReadDir("/data")
		c.must(err)
		for _, e := range entries {
			names = append(names, e.Name)
		}
		return names
	}
	older.kill()
	older.start()
	c.elect(partial, partial)
	before := copies()
	older.fetch()
	older.wantHolds("")
	if after := copies(); len(after) != len(before)+1 { // the one with "old" stays
		t.Errorf("the log was emptied, and its copy was not added to %v: %v", before, after)
	}
}
