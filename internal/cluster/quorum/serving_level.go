package quorum

import (
	"context"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/migration"
)

// A controller decides nothing below meta.MinServingLevel, so a member with such metadata must not take the lead from an older
// version. It still stores entries and votes, because the cluster may have raised its level without this member, and need its vote.

// LacksServingLevel reports whether all metadata here, committed or not, is below meta.MinServingLevel. A member without any
// metadata returns false, and so does one that has stopped.
func (q *Quorum) LacksServingLevel(ctx context.Context) bool {
	answer := make(chan bool, 1)
	return q.call(ctx, func(c *core) { answer <- c.lacksServingLevel() }) == nil && <-answer
}

// lacksServingLevel reports whether the applied metadata is below meta.MinServingLevel, and no later entry of this member's
// Raft log raises it to that level.
//
// Entries that are not applied count, because all members may have crashed before they learned that such an entry is committed.
// Only a new leader can then commit it, so a member that has the entry must be allowed to lead.
func (c *core) lacksServingLevel() bool {
	if !migration.IsNeeded(c.image) {
		return false
	}
	applied := min(uint64(c.image.Offset())+1-c.store.first, uint64(len(c.store.entries)))
	return !slices.ContainsFunc(c.store.entries[applied:], raisesToServingLevel)
}

func raisesToServingLevel(x *pb.Entry) bool {
	if x.GetType() != pb.EntryNormal {
		return false
	}
	records, _ := decodeData(x) // An entry that cannot be read stops this member when it is applied.
	return slices.ContainsFunc(records, func(r meta.Record) bool {
		raise, ok := r.(*meta.FeatureLevelRecord)
		return ok && raise.Level >= meta.MinServingLevel
	})
}

func (c *core) mayLead() bool { return c.o.Config.Migrate || !c.lacksServingLevel() }

// askForVotes campaigns. A member that may not lead only forgets a silent leader, so that it grants its vote to others.
func (c *core) askForVotes() {
	if c.mayLead() {
		_ = c.node.Campaign()
	} else {
		_ = c.node.ForgetLeader()
	}
}
