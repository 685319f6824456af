package sim

import (
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
)

// uploadFaults selects planted faults (deliberate bugs) in how a backup upload reads the leader's log.
type uploadFaults struct {
	ignoreUsed, ignoreReaped, passStable, keepAborted bool
	// duringUpload restricts ignoreUsed and ignoreReaped to changes that compaction makes during an upload.
	duringUpload bool
}

func (f uploadFaults) falsify(state compaction.PeerState) compaction.PeerState {
	if f.ignoreUsed {
		state.SupersedeEnd = 0
	}
	if f.ignoreReaped {
		state.Reaped = 0
	}
	return state
}

// faultyReplica wraps a partition leader and applies the planted upload faults to its reads.
type faultyReplica struct {
	p *partition.Partition
	uploadFaults
	began compaction.PeerState
}

// ReadForBackup implements archivestore.Replica.
func (b faultyReplica) ReadForBackup(r partition.CopyRead) partition.CopyResult {
	isOpen := b.passStable && r.From >= b.p.Offsets().LastStable
	r.Committed = r.Committed && !isOpen
	result := b.p.ReadForBackup(r)
	switch {
	case !b.duringUpload:
		result.Told = b.falsify(result.Told)
	case b.ignoreUsed:
		result.Told.SupersedeEnd = b.began.SupersedeEnd
	case b.ignoreReaped:
		result.Told.Reaped, result.Told.ReapCount = b.began.Reaped, b.began.ReapCount
	}
	if b.keepAborted {
		result.Aborted = nil
	}
	return result
}
