// Package erasure decides which places can still hold the bytes of a topic's deleted records. It is pure: package
// erasuresvc collects the facts from the brokers and the store.
//
// No value is searched. A partition's deleted records are those below its log start offset at the cut-off, and those below
// its log end offset at the cut-off that are superseded, aborted or tombstones. A place is listed unless its offsets show
// that it has none of them.
package erasure

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Call is a request about an erasure. It is sent in the tagged field Erasure of DescribeCluster.
type Call struct {
	Topic string `json:"topic"`
	// CutOff is the time before which the records were deleted. 0 means now.
	CutOff kafka.Timestamp `json:"cut_off_ms,omitzero"`
	Step   Step            `json:"step"`
	// Metadata is set only between brokers. The receiver answers with its Broker once it has applied this offset.
	Metadata kafka.Offset `json:"metadata,omitzero"`
}

// Step says what a Call does.
type Step string

// The steps of an erasure.
const (
	Begin  Step = "begin"  // Begin records the offsets for a cut-off that has none. The Report has no places.
	Finish Step = "finish" // Finish removes the segments below the log start, wipes the journals, and then checks.
	Check  Step = "check"  // Check changes nothing.
)

// Broker is what one broker has of the topics with one name.
type Broker struct {
	ID       kafka.BrokerID `json:"id"`
	Errors   []string       `json:"errors,omitzero"` // Errors say what could not be examined.
	Replicas []Replica      `json:"replicas,omitzero"`
	// SetAside and Trash are paths that belong to no replica in Replicas. The broker is deleting those in Trash.
	SetAside []string `json:"set_aside,omitzero"`
	Trash    []string `json:"trash,omitzero"`
	// Unwiped has, for each partition, the lowest removed offset that the journal may still have. OthersUnwiped is true if
	// it may have records of a purged topic, or from before the broker's start. WipeError says why a wipe has failed.
	Unwiped       map[kafka.PartitionIndex]kafka.Offset `json:"unwiped,omitzero"`
	OthersUnwiped bool                                  `json:"others_unwiped,omitzero"`
	WipeError     string                                `json:"wipe_error,omitzero"`
	// Uploads lists the partitions with an unfinished upload, and -1 for those of purged topics.
	Uploads []kafka.PartitionIndex `json:"uploads,omitzero"`
}

// Replica describes the files of one replica. An offset is kafka.NoOffset if there is no such thing.
type Replica struct {
	Partition kafka.PartitionIndex `json:"partition"`
	Leads     bool                 `json:"leads,omitzero"`
	Bounds    meta.LogBounds       `json:"bounds"`
	First     Span                 `json:"first"`    // First is the oldest segment with records, or empty.
	Unlinked  kafka.Offset         `json:"unlinked"` // See log.Remains for Unlinked and Aborted.
	Aborted   kafka.Offset         `json:"aborted"`
	// SupersedeEnd and Reaped are those of the compaction ledger, also if the topic is not compacted any more.
	SupersedeEnd kafka.Offset `json:"supersede_end,omitzero"`
	Reaped       kafka.Offset `json:"reaped,omitzero"`
	// FileDelayMillis is the longest time from a segment's removal to the deletion of its file.
	FileDelayMillis int64       `json:"file_delay_ms"`
	Compaction      *Compaction `json:"compaction,omitzero"` // Compaction is nil unless the topic is compacted.
}

// Span is the offsets from From to below To.
type Span struct {
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
}

// Compaction says how far a replica is compacted.
type Compaction struct {
	Cleaned kafka.Offset `json:"cleaned"`
	State   string       `json:"state"`          // State says what compaction does or waits for.
	Stuck   bool         `json:"stuck,omitzero"` // Stuck is true if compaction is paused or fails.
	// Tombstones are the ranges with tombstones or transaction markers, without the log's last offset.
	Tombstones []Tombstones `json:"tombstones,omitzero"`
	// LastTombstone is the log's last offset if that is a tombstone, which compaction never removes.
	LastTombstone kafka.Offset `json:"last_tombstone"`
}

// Tombstones begin at the offset From, and their delete.retention.ms ends at Expires.
type Tombstones struct {
	From    kafka.Offset    `json:"from"`
	Expires kafka.Timestamp `json:"expires_ms"`
}

// Erased is what a manifest must have reached so that its chunks have none of a partition's deleted records.
type Erased struct{ Start, Cleaned, Reaped kafka.Offset }

// Store is what the cluster's archive has of the topics with one name.
type Store struct {
	Partitions []StoredPartition
	// Purged counts the purged topics that have objects, and are not known to have had another name.
	Purged int
	// OlderUntil and PurgedUntil are about when those objects are deleted. Suspended says why nothing expires, if so.
	OlderUntil, PurgedUntil kafka.Timestamp
	Suspended               string
}

// StoredPartition describes the objects of a partition that has deleted records.
type StoredPartition struct {
	Partition   kafka.PartitionIndex
	HasManifest bool
	// IsUncompacted and IsUntrimmed are true if the current manifest is behind the log in that respect.
	IsUncompacted, IsUntrimmed bool
	// FirstChunkEnd is the end of the current manifest's first chunk if that chunk has trimmed records, and otherwise 0.
	FirstChunkEnd kafka.Offset
	// HasOlder is true if other objects than those of the current manifest can have deleted records.
	HasOlder bool
}
