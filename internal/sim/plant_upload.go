package sim

import (
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
)

// uploadFaults are planted between a leader and its uploads.
type uploadFaults struct{ ignoreUsed, ignoreReaped, passStable, keepAborted bool }

func (f uploadFaults) bend(told compaction.Told) compaction.Told {
	if f.ignoreUsed {
		told.Used = 0
	}
	if f.ignoreReaped {
		told.Reaped = 0
	}
	return told
}

// bentReplica is a leader with them.
type bentReplica struct {
	p *partition.Partition
	uploadFaults
}

// Read implements archive.Replica.
func (b bentReplica) Read(r partition.ReadRequest) partition.ReadResult {
	isOpen := b.passStable && r.From >= b.p.Offsets().LastStable
	r.Committed = r.Committed && !isOpen
	result := b.p.Read(r)
	if result.Told = b.bend(result.Told); b.keepAborted {
		result.Aborted = nil
	}
	return result
}
