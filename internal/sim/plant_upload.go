package sim

import (
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
)

// uploadFaults are planted between a leader and its uploads.
type uploadFaults struct {
	ignoreUsed, ignoreReaped, passStable, keepAborted bool
	// meanwhile: the first two are only of what changes during an upload.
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

// bentReplica is a leader with them.
type bentReplica struct {
	p *partition.Partition
	uploadFaults
	began compaction.Told
}

// Read implements archive.Replica.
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
