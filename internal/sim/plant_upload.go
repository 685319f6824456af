package sim

import (
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
)

// uploadFaults selects planted faults (deliberate bugs) in how a backup upload reads the leader's log.
type uploadFaults struct {
	ignoreUsed, ignoreReaped, passStable, keepAborted bool
	// duringUpload restricts ignoreUsed and ignoreReaped to changes that compaction makes during an upload.
	meanwhile bool
}

func (f uploadFaults) bend(told compaction.Told) compaction.Told {
	if f.ignoreUsed {
		told.Used = 0
	}
	if f.ignoreReaped {
		told.Reaped = 0
	}
	return told
}

// faultyReplica wraps a partition leader and applies the planted upload faults to its reads.
type bentReplica struct {
	p *partition.Partition
	uploadFaults
	began compaction.Told
}

// Read implements archivestore.Replica.
func (b bentReplica) Read(r partition.ReadRequest) partition.ReadResult {
	isOpen := b.passStable && r.From >= b.p.Offsets().LastStable
	r.Committed = r.Committed && !isOpen
	result := b.p.Read(r)
	switch {
	case !b.meanwhile:
		result.Told = b.bend(result.Told)
	case b.ignoreUsed:
		result.Told.Used = b.began.Used
	case b.ignoreReaped:
		result.Told.Reaped, result.Told.Reapings = b.began.Reaped, b.began.Reapings
	}
	if b.keepAborted {
		result.Aborted = nil
	}
	return result
}
