package partition_test

import (
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/compaction"
)

// halfCopied returns a partition whose leader is permanently lost after compacting away "old" in favour of "new".
// The replica `older` stopped before the compaction and still has "old". The replica `partial` copied the compacted
// log up to the same offset, and has neither value.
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
	for records, end := f.answer.Records, 0; ; { // Trim the response to its first two batches.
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

// force simulates a forced recovery that continues with the replica `chosen`.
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
		// With no writes since, the log still looks as if it predates the recovery. It must not be emptied again.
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

// A replica that re-replicates from the start is empty, so the leader must not propose it for the ISR.
func TestForced_WhoBeginsAnewIsNotProposed(t *testing.T) {
	c, older, partial := halfCopied(t)
	c.settings.Durability = config.DurabilityPageCache // In this mode a fetch alone counts as progress.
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
	c.setISR(partial) // the leader proposes `older` again at once
	partial.wantProposal(older, partial)
	older.fetch()
	older.wantHolds("other@1")
}

// The new leader reports tombstones as removed up to the record after its log end, and a complete follower inherits
// that mark. The follower's log must still be set aside, not deleted, when it re-replicates.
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
	if after := copies(); len(after) != len(before)+1 { // the copy with "old" is kept too
		t.Errorf("the log was emptied, and its copy was not added to %v: %v", before, after)
	}
}
