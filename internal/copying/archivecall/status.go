package archivecall

import (
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Never is the value of an age field if the event has not happened.
const Never time.Duration = -1

// Summary is the part of the backup status that one broker derives from its metadata and settings, without asking
// other brokers.
type Summary struct {
	URL string `json:"url,omitzero"` // URL is the broker's archive.url, or empty if that is not set.
	// Archive is the archive's id. It is empty before `archive init`, and the fields about the archive are then
	// unset.
	Archive string `json:"archive,omitzero"`
	// Ownership is "owner", "recovered", "conflict" or "displaced". The cluster makes backups only in the state
	// "owner".
	Ownership string        `json:"ownership,omitzero"`
	Owned     time.Duration `json:"owned_ns,omitzero"` // Owned is the time since `archive init` or `archive claim`.
	Interval  time.Duration `json:"interval_ns,omitzero"`
	History   time.Duration `json:"history_ns,omitzero"`

	Points int `json:"points"` // Points counts the restore points stored under the current ownership claim.
	// Adopted is true if the store may also have restore points from before this cluster claimed the archive.
	Adopted bool `json:"adopted,omitzero"`
	// IsTiered is true if any partition is tiered, so that the store may have the only copy of some records.
	IsTiered bool `json:"tiered,omitzero"`
	// OldestAge, Age and CompleteAge are the times since the oldest restore point, the newest point, and the newest
	// complete and undamaged point began. Each is Never if there is no such point.
	OldestAge   time.Duration `json:"oldest_age_ns"`
	Age         time.Duration `json:"age_ns"`
	CompleteAge time.Duration `json:"complete_age_ns"`
	// Lacking counts the incomplete partitions of the newest restore point, plus the __consumer_offsets partitions
	// whose offsets the point could not get.
	Lacking int `json:"lacking"`
	// Reading is nil if the cluster does not read backups back, because it does not own the archive.
	Reading *ReadBackStatus `json:"reading,omitzero"`
	// ExpiryBlocked says why no restore point expires. It is empty if expiry works normally.
	ExpiryBlocked string `json:"kept,omitzero"`
	// Restoring is the number of running restores.
	Restoring int `json:"restoring,omitzero"`
	// Attached counts the tiered partitions that read old records from a restore point of an archive that the cluster
	// does not own. Recovered counts those that wait for the newest restore point after `cluster recover`.
	Attached  int `json:"attached,omitzero"`
	Recovered int `json:"recovered,omitzero"`
}

// AgeMax returns the highest healthy age of the newest restore point. Each point may wait one interval for uploads,
// and the limit also allows the next point to fail once.
func (o Summary) AgeMax() time.Duration {
	return 3*EffectiveInterval(o.Points, o.Interval, o.History) + time.Minute
}

// Exposure returns how much recent data would be lost with the cluster: the age of the newest restore point that is
// complete and undamaged. Without such a point, it returns how long the cluster has owned the archive.
func (o Summary) Exposure() time.Duration {
	if o.CompleteAge == Never {
		return o.Owned
	}
	return o.CompleteAge
}

// BrokerStatus is the backup status of one broker or controller.
type BrokerStatus struct {
	Broker kafka.BrokerID `json:"broker"`
	// StoreError is the broker's latest failure to use the object store, and FailingFor is how long the failures
	// have lasted. Silent is true if the broker did not reply to the status request.
	StoreError *objects.Error `json:"trouble,omitzero"`
	FailingFor time.Duration  `json:"troubled_ns,omitzero"`
	Silent     bool           `json:"silent,omitzero"`
	// Failing lists up to ItemsMax partitions whose last upload or audit failed for a reason specific to the
	// partition.
	Failing []PartitionError `json:"failing,omitzero"`
	Backlog int64            `json:"backlog"` // Backlog estimates the bytes that are not uploaded yet.
	// UploadLimit is the operator's limit in bytes per second while an upload waits for it, and otherwise 0.
	UploadLimit int64 `json:"upload_limit,omitzero"`
	// Deletions lists the kinds of deletion that are in progress or failing.
	Deletions []Deletion `json:"deletions,omitzero"`
	// Uploaded counts bytes, Deleted counts objects, and Failures counts failed store calls, all since the broker
	// started.
	Uploaded int64 `json:"uploaded"`
	Deleted  int64 `json:"deleted"`
	Failures int64 `json:"failures"`
	// ReadBytes and ReadRequests count the bytes and requests with which this broker has read back or scrubbed
	// backups.
	ReadBytes    int64 `json:"read_bytes"`
	ReadRequests int64 `json:"read_requests"`
	// SharesDisk is true if the store is a directory on the same disk as the broker's data directory.
	SharesDisk bool `json:"shares_disk,omitzero"`
	// Rules is what the broker has last learned about the store's lifecycle rules and versioning.
	Rules objects.Rules `json:"rules,omitzero"`
	// Tier is nil if the cluster has no tiered partition.
	Tier *TierWork `json:"tiering,omitzero"`
}

// DeletionKind says what is being deleted from the archive. The values appear in reports to users.
type DeletionKind string

// The kinds of deletion. The active controller runs the first two, and partition leaders run the others.
const (
	ExpiredPoints   DeletionKind = "expired points"
	PurgedTopics    DeletionKind = "purged topics"
	OldObjects      DeletionKind = "old objects"
	OrphanedObjects DeletionKind = "leftovers of failed uploads"
)

// Deletion reports a broker's backlog and errors for one kind of deletion.
type Deletion struct {
	Kind DeletionKind `json:"of"`
	// Left counts the remaining items: restore points, partitions or failed uploads, depending on Kind. Behind is
	// how long the backlog has been non-empty.
	Left   int           `json:"left"`
	Behind time.Duration `json:"behind_ns"`
	// Error is the first failure in the last attempt, and FailingFor is how long the attempts have been failing.
	Error      *objects.Error `json:"trouble,omitzero"`
	FailingFor time.Duration  `json:"troubled_ns,omitzero"`
}

// FailureGrace is how long the object store may fail before the failure is reported as a warning.
const FailureGrace = time.Minute

// ControllerStatus is the part of the backup status that only the active controller knows.
type ControllerStatus struct {
	// PointError says why the last attempt to create a restore point failed.
	PointError *objects.Error `json:"trouble,omitzero"`
	Newest     *archive.Head  `json:"newest,omitzero"`
	// Incomplete lists up to ItemsMax partitions for which the newest restore point lacks records.
	Incomplete []PartitionError `json:"incomplete,omitzero"`
	// BuildingFor is how long the controller has been working on the next restore point, or 0 if none is in
	// progress. Waiting counts the partitions that the point waits for, and WaitsFor lists up to ItemsMax of them.
	BuildingFor time.Duration    `json:"making_ns,omitzero"`
	Waiting     int              `json:"waiting,omitzero"`
	WaitsFor    []PartitionError `json:"waits_for,omitzero"`
	// ReadError says why backups are not being read back, and ReadFailingFor is how long that has lasted.
	ReadError      *objects.Error `json:"read_trouble,omitzero"`
	ReadFailingFor time.Duration  `json:"read_troubled_ns,omitzero"`
	// AttachError says why a restore point cannot be attached, or why an attached point cannot be read any more.
	AttachError *objects.Error `json:"attach_error,omitzero"`
	// Stalled maps the number of a restore to the reason why the restore cannot finish.
	Stalled map[int64]*objects.Error `json:"stalled,omitzero"`
}

// RestoreStatus describes a running or recently ended restore.
type RestoreStatus struct {
	Number  int64  `json:"number"`
	Store   string `json:"store,omitzero"`
	Archive string `json:"archive"`
	Point   string `json:"point"`
	// Phase is "creating" or "restoring" while Running is true, and afterwards "restored", "cut-short" or
	// "cancelled". If the restore command was interrupted, the phase stays "creating" until the command is run
	// again.
	Phase   string          `json:"phase"`
	Running bool            `json:"running"`
	Began   kafka.Timestamp `json:"began"`
	Ended   kafka.Timestamp `json:"ended,omitzero"`
	Topics  int             `json:"topics"`

	// The following fields show the progress of a running restore, as far as leaders have reported it. Copied
	// counts finished partitions, Bytes is the size copied so far, and Left counts the offsets still to copy.
	Names      []string `json:"names,omitzero"` // Names has the names of up to ItemsMax topics.
	Partitions int      `json:"partitions,omitzero"`
	Copied     int      `json:"copied,omitzero"`
	Bytes      int64    `json:"bytes,omitzero"`
	Left       int64    `json:"left,omitzero"`
	Rate       int64    `json:"rate,omitzero"` // Rate is the recent speed in bytes per second.
	// Throttle is the limit in bytes per second for each broker; 0 means no limit.
	Throttle int64 `json:"throttle,omitzero"`
	// Problems lists up to ItemsMax partitions that are not copying because of an error. Stopped is the longest
	// time for which one of them has been stopped.
	Problems []PartitionError `json:"troubles,omitzero"`
	Stopped  time.Duration    `json:"stopped_ns,omitzero"`
	// Unevicted lists up to ItemsMax tiered partitions that are copied without waiting for eviction, with the reasons.
	Unevicted []PartitionError `json:"unevicted,omitzero"`
	// Stalled says why the restore cannot finish, if the reason is not specific to a partition.
	Stalled *objects.Error `json:"stalled,omitzero"`

	// SkipsDamage is true if `archive finish` has told the restore to go on after damaged objects. Skipped lists up to ItemsMax
	// ranges that the restore has given up since, of SkippedOffsets offsets in SkippedPartitions partitions.
	SkipsDamage       bool             `json:"skips_damage,omitzero"`
	Skipped           []PartitionError `json:"skipped,omitzero"`
	SkippedPartitions int              `json:"skipped_partitions,omitzero"`
	SkippedOffsets    int64            `json:"skipped_offsets,omitzero"`

	// Groups, Notes and NoteCount are set when the restore has ended. Groups counts the groups whose committed
	// offsets were restored. Notes has the first of NoteCount messages about anything that was not restored.
	Groups    int      `json:"groups,omitzero"`
	Notes     []string `json:"notes,omitzero"`
	NoteCount int      `json:"note_count,omitzero"`
}

// Status is the response of the admin route /v1/archive.
type Status struct {
	Summary
	Watch    *ControllerStatus `json:"watch,omitzero"` // Watch is nil if the active controller did not reply.
	Brokers  []BrokerStatus    `json:"brokers,omitzero"`
	Restores []RestoreStatus   `json:"restores,omitzero"`
	Tier     *TierStatus       `json:"tiering,omitzero"` // Tier is nil if the cluster has no tiered partition.
}
