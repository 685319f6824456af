package erasure

import "holdfast/internal/protocol/kafka"

// Report is the answer to a client's Call.
type Report struct {
	Topic  string          `json:"topic"`
	CutOff kafka.Timestamp `json:"cut_off_ms"`
	// Exists, IsMirror and IsCompacted describe the topic that has the name now. Only the step Begin sets IsCompacted.
	Exists      bool `json:"exists"`
	IsMirror    bool `json:"mirror,omitzero"`
	IsCompacted bool `json:"compacted,omitzero"`
	// Places can still hold deleted records. Unknown says what could not be checked, and NotSeen what is never checked.
	Places  []Place  `json:"places"`
	Unknown []string `json:"unknown"`
	NotSeen []string `json:"not_seen"`
	Notes   []string `json:"notes,omitzero"`
}

// Place is one kind of copy, with the brokers and partitions that have it.
type Place struct {
	Kind       Kind                   `json:"kind"`
	Detail     string                 `json:"detail"`
	Brokers    []kafka.BrokerID       `json:"brokers,omitzero"`
	Partitions []kafka.PartitionIndex `json:"partitions,omitzero"`
	// Until is about when the copy goes by itself, or 0. Remedy is what the operator can do, and Suspended what holds it up.
	Until     kafka.Timestamp `json:"until_ms,omitzero"`
	Remedy    string          `json:"remedy,omitzero"`
	Suspended string          `json:"suspended,omitzero"`
	// Offset is that of the tombstone for LastTombstone, and the one to trim to for TrimmedRecords and AbortedRecords.
	Offset kafka.Offset `json:"offset,omitzero"`
	// Key is the key of a LastTombstone. The command adds it if its user may read the topic.
	Key string `json:"key,omitzero"`
}

// Kind names a kind of copy.
type Kind string

// The kinds of copies.
const (
	Uncompacted    Kind = "replica"
	StaleReplica   Kind = "stale-replica"
	DeletedFiles   Kind = "deleted-files"
	TrimmedRecords Kind = "trimmed-records"
	AbortedRecords Kind = "aborted-records"
	TombstoneKeys  Kind = "tombstones"
	LastTombstone  Kind = "last-tombstone"
	Journal        Kind = "journal"
	SetAside       Kind = "set-aside"
	DeletedTopic   Kind = "deleted-topic"
	Backup         Kind = "backup"
	RestorePoints  Kind = "restore-points"
)

// notSeen returns the places that are never checked.
func notSeen(hasArchive bool) []string {
	list := []string{"other clusters", "removed brokers", "derived and dead letter topics", "disk snapshots",
		"blocks that a file system has freed"}
	if hasArchive {
		list = append(list, "other archives", "restored topics", "a bucket's old versions")
	}
	return list
}
