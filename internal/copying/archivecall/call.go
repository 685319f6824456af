package archivecall

import (
	"cmp"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Kind is the operation that a Call requests. The comment on each kind names the fields of Call that it uses, and
// the fields of Reply that it sets.
type Kind string

// These calls only read an object store. archivestore.Reader handles them, inside a broker or in a command without
// a cluster.
const (
	// List lists archives and restore points. It uses Choice.Store, Choice.Archive and Page. The reply has Archives
	// and, if an archive is selected, Archive, Points, Earlier and Conflict.
	List Kind = "list"
	// Show describes one restore point. It uses Choice and Topics (empty for all). The reply has Archive, Point,
	// Topics, Groups and Skipped. Its Topics also include the schema registry's topic, so use Reply.Topic to find one.
	Show Kind = "show"
	// Verify reads a restore point for a few seconds. It uses Choice with Point set, Topics and Position. The reply
	// has Verified.
	Verify Kind = "verify"
)

// These calls need a running cluster.
const (
	Init Kind = "init" // Init creates an archive. It uses Beside and DryRun. The reply has Archive, Archives and Checks.
	// Claim makes the cluster the owner of an existing archive. It uses Choice.Archive, Force and DryRun. The reply
	// has Archive, Points, Conflict, Checks, Lacking, Judged, OwnerWarning and Carried.
	Claim Kind = "claim"
	Check Kind = "check" // Check tests the object store from every broker. The reply has Checks.
	// Point requests a new restore point. It uses After, which is 0 in the first call. The reply has After for the
	// next call, and Point once a restore point that began later is stored.
	Point Kind = "point"
	// Restore plans and starts a restore. It uses Choice, Topics, Restore and DryRun. The reply has Plan.
	Restore Kind = "restore"
	// Finish ends a restore early, and opens its topics with the records copied so far. It uses Number and DryRun.
	// The reply has Lacking and Shortfall.
	Finish Kind = "finish"

	Throttle Kind = "throttle" // Throttle changes the rate limit of a running restore. It uses Throttling.
	// PreviewExpiry shows what a shorter backup history would delete. It uses HistoryChange. The reply has
	// Expiring.
	PreviewExpiry Kind = "foresee"
)

// Only brokers send these calls, to other brokers or to the controller.
const (
	GetBrokerStatus     Kind = "work"  // GetBrokerStatus requests a broker's backup status, in Reply.Broker.
	GetControllerStatus Kind = "watch" // GetControllerStatus requests the active controller's backup status, in Reply.Controller.
	// GetOffsets requests the offsets of all partitions that the broker leads, in Reply.Offsets. Number is the
	// restore point being created, and Metadata is the metadata offset that the broker must apply first. The reply also
	// has Defaults.
	GetOffsets Kind = "marks"
	// GetGroups requests the committed offsets in the __consumer_offsets partition Number, in Reply.Groups.
	GetGroups Kind = "groups"
	// UploadTo asks a leader to upload partitions as far as Targets says, for the restore point Number.
	UploadTo Kind = "reach"
	// CheckLocal makes the receiver test its own access to the store. It uses Choice.Archive and Sentinel. The
	// reply has Checks.
	CheckLocal Kind = "check-here"
	// ReadBack makes a broker read and verify objects. It uses Choice with the newest restore point, Tasks and
	// NextRestore, and optionally Speedup. The reply has Outcomes.
	ReadBack Kind = "read-here"
	Compare  Kind = "compare" // Compare makes a leader compare Samples with its logs. The reply has Compared.
	// SkipFailing passes the IncludeFailing of a Finish call on to a broker. It uses Number.
	SkipFailing Kind = "skip-failing"
	PointLocal  Kind = "point-here" // PointLocal is a Point call that was forwarded to the active controller.
)

// Choice selects a restore point. The zero value selects the newest point of the cluster's own archive, or of the
// only archive in the store.
type Choice struct {
	// Store is the NAME in the setting archive.store.NAME.url. Empty means archive.url.
	Store   string          `json:"store,omitzero"`
	Archive string          `json:"archive,omitzero"`
	Point   string          `json:"point,omitzero"`
	Time    kafka.Timestamp `json:"time,omitzero"` // Time selects the newest restore point that had finished by this time.
	// TopicID selects one of several topics that have had the same name. The call must then name exactly one topic.
	TopicID archive.TopicID `json:"topic_id,omitzero"`
	// Group selects only restore points that have committed offsets of this group. A Restore call with Group restores
	// nothing, and replies with Plan.GroupOffsets.
	Group string `json:"group,omitzero"`
	// SkipUnreadable lets the search continue past restore points that cannot be read. A caller may set it only if
	// the caller reports the skipped points to the user.
	SkipUnreadable bool `json:"pass_over,omitzero"`
}

// Page selects which restore points a List call returns. The zero value selects the newest points, as many as fit
// into one reply.
type Page struct {
	Before string `json:"before,omitzero"` // Before is the id of a restore point; only older points are listed.
	Most   int    `json:"most,omitzero"`
}

// Call is a request about backups or restores. It is sent in the tagged field Backup of DescribeCluster.
type Call struct {
	Kind   Kind     `json:"kind"`
	Choice Choice   `json:"choice,omitzero"`
	Topics []string `json:"topics,omitzero"`
	DryRun bool     `json:"dry_run,omitzero"`

	// Beside allows creating a new archive in a store that already has archives.
	Beside bool `json:"beside,omitzero"`
	// Force allows claiming an archive even if the cluster lacks some of the archive's records, or the owner is alive.
	Force bool `json:"force,omitzero"`
	// IncludeFailing extends SkipDamage to objects with the cause objects.Failing, which may be intact.
	IncludeFailing bool `json:"include_failing,omitzero"`
	// SkipDamage asks Finish to copy the records after damaged objects before the restore ends. A dry run
	// tells in Shortfall.GoesOn whether damage has stopped the restore.
	SkipDamage bool            `json:"skip_damage,omitzero"`
	After      kafka.Timestamp `json:"after,omitzero"`
	Position   VerifyPosition  `json:"place,omitzero"`
	Page       Page            `json:"page,omitzero"`
	Restore    RestoreOptions  `json:"restore,omitzero"`
	Number     int64           `json:"number,omitzero"`
	Metadata   kafka.Offset    `json:"metadata,omitzero"`
	// Sentinel names an object that the sender has just stored. A receiver that finds the object uses the same
	// store.
	Sentinel string            `json:"witness,omitzero"`
	Targets  []PartitionTarget `json:"wants,omitzero"`
	Tasks    []ReadTask        `json:"jobs,omitzero"`
	Samples  []Sample          `json:"samples,omitzero"`
	Ticket   Ticket            `json:"ticket,omitzero"`
	// NextRestore is the number of the first restore that the sender does not know of. The read-back tasks pause
	// when that restore begins. With 0 they never pause.
	NextRestore int64 `json:"next_restore,omitzero"`
	// Speedup is the factor by which the read-back tasks may exceed the default rate limits. 0 means 1.
	Speedup int `json:"speedup,omitzero"`

	Throttling    ThrottleChange `json:"throttling,omitzero"`
	HistoryChange HistoryChange  `json:"shorter,omitzero"`
}

// ThrottleChange sets a new rate limit for a running restore.
type ThrottleChange struct {
	Restore int64 `json:"restore"`
	Rate    int64 `json:"rate"` // Rate is in bytes per second for each broker; 0 means no limit.
}

// Ticket identifies a read-only call that a broker is still working on. Repeating the call with the ticket, to the
// same broker, waits for that work instead of starting it again.
type Ticket struct {
	Broker kafka.BrokerID `json:"broker"`
	Number uint64         `json:"number"`
}

// RestoreOptions are the user's options for a restore.
type RestoreOptions struct {
	All             bool   `json:"all,omitzero"` // All restores every topic, and also users, ACLs, quotas and group settings.
	As              string `json:"as,omitzero"`  // As is a new name for the restored topic. It requires exactly one topic.
	Replicas        int    `json:"replicas,omitzero"`
	SkipExisting    bool   `json:"skip_existing,omitzero"`
	AllowIncomplete bool   `json:"allow_incomplete,omitzero"`
	// By default, every restore merges the restore point's schemas into the schema registry. OnlySchemas restores
	// the schemas and no topics. SkipSchemas restores topics without the schemas.
	OnlySchemas bool `json:"only_schemas,omitzero"`
	SkipSchemas bool `json:"skip_schemas,omitzero"`
	// GroupOffsets restores the committed offsets of groups even if the topic is restored under another name.
	GroupOffsets bool `json:"group_offsets,omitzero"`
	// Throttle is how many bytes per second each broker may copy; 0 means no limit. If it is nil, a resumed restore
	// keeps its current limit.
	Throttle *int64 `json:"throttle,omitzero"`
}

// VerifyPosition is where the verification of a restore point continues. The zero value is the beginning.
type VerifyPosition struct {
	Topic     int                  `json:"topic"` // Topic is an index into the topics being verified.
	Partition kafka.PartitionIndex `json:"partition"`
	Offset    kafka.Offset         `json:"offset"`
}

// PartitionTarget tells a leader how far to upload the partition ID.
type PartitionTarget struct {
	ID kafka.TopicIDPartition `json:"id"`
	archive.UploadTarget
}

// PartitionOffsets holds the offsets that a leader reports for the partition ID while a restore point is created.
type PartitionOffsets struct {
	ID kafka.TopicIDPartition `json:"id"`
	archive.LeaderOffsets
}

// Sample is a fingerprint of the batch that a restore point has at the offsets [From, To). ID is the live partition
// that is expected to have the same batch.
type Sample struct {
	ID     kafka.TopicIDPartition `json:"id"`
	From   kafka.Offset           `json:"from"`
	To     kafka.Offset           `json:"to"`
	Count  int32                  `json:"count"`
	Latest kafka.Timestamp        `json:"latest"`
	Sum    uint32                 `json:"crc32c"` // Sum is the checksum of the batch's records.
}

// SampleResult is a leader's reply to a Sample: whether the leader's log matches the sampled batch.
type SampleResult struct {
	ID     kafka.TopicIDPartition `json:"id"`
	IsSame bool                   `json:"same"`
}

// These are the error causes that do not come from the object store.
const (
	Refused    objects.Cause = "refused"    // Refused means that the request is rejected. The error's text says what to do.
	Incomplete objects.Cause = "incomplete" // Incomplete means that a restore point lacks records of a partition.
	Unreadable objects.Cause = "unreadable" // Unreadable means that a local log cannot be read.
	Expired    objects.Cause = "expired"    // Expired means that a restore point expired while it was being read.
	// AwaitsEviction means that the restore of a tiered topic waits until earlier records have left the disks.
	AwaitsEviction objects.Cause = "awaits-eviction"
	// Retriable means that the cluster is waiting, for example for a leader, followers or disk space. The call is
	// worth repeating.
	Retriable objects.Cause = "waits"
)

// Reply is the response to a Call. The call's Kind determines which fields are set. Archives and Checks may be set
// even if Error is set.
type Reply struct {
	Error  *objects.Error `json:"error,omitzero"`
	Ticket Ticket         `json:"ticket,omitzero"` // Ticket is set only if Error has the cause Retriable.

	Archive  string           `json:"archive,omitzero"`
	Archives []archive.Marker `json:"archives,omitzero"`
	Points   []PointInfo      `json:"points,omitzero"`  // Points is sorted oldest first.
	Earlier  int              `json:"earlier,omitzero"` // Earlier is the number of restore points older than those in Points.
	// Skipped lists unreadable restore points that the search skipped, newest first, up to ItemsMax.
	Skipped  []PointInfo     `json:"passed,omitzero"`
	Conflict bool            `json:"conflict,omitzero"`
	Point    *archive.Head   `json:"point,omitzero"`
	Topics   []archive.Topic `json:"topics,omitzero"`
	Verified VerifyResult    `json:"verified,omitzero"`
	// Repaired names the lost objects that Init or Claim has rewritten: "marker" or "claim".
	Repaired []string `json:"mended,omitzero"`
	// Judged lists restore points of an earlier owner that the current owner's first claim had not seen, and that
	// this claim checks.
	Judged  []string         `json:"judged,omitzero"`
	Checks  []CheckResult    `json:"checks,omitzero"`
	After   kafka.Timestamp  `json:"after,omitzero"`
	Plan    *Plan            `json:"plan,omitzero"`
	Lacking []PartitionError `json:"lacking,omitzero"`

	// OwnerWarning says why the cluster from which a claim takes the archive may still run. Carried counts the tiered
	// partitions whose objects the claim keeps in use.
	OwnerWarning string `json:"owner_warning,omitzero"`
	Carried      int    `json:"carried,omitzero"`

	Shortfall Shortfall      `json:"shortfall,omitzero"`
	Expiring  *ExpiryPreview `json:"expiring,omitzero"`

	// Health is the verification state of Point. It is set if the replying cluster reads that restore point back,
	// or if the point has expired.
	Health *PointHealth `json:"proof,omitzero"`

	Outcomes   []ReadResult       `json:"outcomes,omitzero"`
	Broker     BrokerStatus       `json:"work,omitzero"`
	Controller ControllerStatus   `json:"watch,omitzero"`
	Compared   []SampleResult     `json:"compared,omitzero"`
	Offsets    []PartitionOffsets `json:"marks,omitzero"`
	Groups     []archive.Group    `json:"groups,omitzero"`
	// Defaults holds the replying broker's config.Broker.ArchivedDefaults.
	Defaults map[string]string `json:"defaults,omitzero"`
}

// Topic returns the topic with the given name from the reply to a Show call that named it, or nil if there is none.
func (r Reply) Topic(name string) *archive.Topic {
	for i := range r.Topics {
		if r.Topics[i].Name == name {
			return &r.Topics[i]
		}
	}
	return nil
}

// PointInfo describes one restore point in a listing. If Error is set, the header contains only the point's id.
type PointInfo struct {
	archive.Head
	Error *objects.Error `json:"error,omitzero"`
	// Health is nil unless the replying cluster reads the restore point back, or the point has expired.
	Health *PointHealth `json:"proof,omitzero"`
}

// PartitionError is an error together with the topic and partition that it concerns.
type PartitionError struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	objects.Error
}

// Compare orders errors by topic name, and then by partition.
func (n PartitionError) Compare(o PartitionError) int {
	return cmp.Or(cmp.Compare(n.Topic, o.Topic), cmp.Compare(n.Partition, o.Partition))
}

// ItemsMax is the maximum length of each list of errors, warnings or names in a reply or status.
const ItemsMax = 100

// VerifyResult is the result of one step of a verification. Verification continues after a damaged object, so one
// partition may have several errors.
type VerifyResult struct {
	Next        VerifyPosition   `json:"next"`
	Done        bool             `json:"done,omitzero"`
	Partitions  int              `json:"partitions"` // Partitions counts the partitions that this step finished.
	Records     int64            `json:"records"`
	Bytes       int64            `json:"bytes"`
	Damaged     []PartitionError `json:"damaged,omitzero"`
	FailedReads []FailedRead     `json:"-"` // FailedReads has one element for each element of Damaged.
}

// FailedRead identifies the partition, manifest version and offset at which a verification could not read records.
type FailedRead struct {
	ID      kafka.TopicIDPartition
	Version int64
	Offset  kafka.Offset
	Err     error // Err is the error from archivestore.Cursor.
}

// CheckResult is the result of one broker's or controller's test of the object store.
type CheckResult struct {
	Broker   kafka.BrokerID `json:"broker"`
	URL      string         `json:"url,omitzero"`
	Error    *objects.Error `json:"error,omitzero"`
	Warnings []string       `json:"warnings,omitzero"`
}

// Plan describes what a restore does, or would do in a dry run. If Obstacles is not empty, nothing was done.
type Plan struct {
	Archive string       `json:"archive"`
	Point   archive.Head `json:"point"`
	// Number is the restore's number, once the restore has begun. Resumed is true if an earlier command had begun
	// the restore.
	Number  int64 `json:"number,omitzero"`
	Resumed bool  `json:"resumed,omitzero"`
	// Throttle is the rate limit that will apply, in bytes per second for each broker; 0 means no limit.
	Throttle int64 `json:"throttle,omitzero"`

	Topics  []PlannedTopic `json:"topics"`
	Skipped []SkippedTopic `json:"left,omitzero"`
	// SameName lists other backed-up topics that have had the name of a planned topic, up to ItemsMax. Only a dry
	// run searches for them.
	SameName []FoundTopic `json:"namesakes,omitzero"`
	// Groups counts the groups with committed offsets in the planned topics. Users, ACLs, Quotas and GroupSettings
	// count only the items that the restore adds; existing items stay unchanged.
	Groups        int `json:"groups"`
	Users         int `json:"users"`
	ACLs          int `json:"acls"`
	Quotas        int `json:"quotas"`
	GroupSettings int `json:"group_settings"`
	// GroupsSkipped counts the groups that have committed offsets in the original topic, but get none because the
	// topic is restored under another name.
	GroupsSkipped int `json:"groups_left,omitzero"`
	// GroupOffsets holds the committed offsets of Choice.Group in the topics that this cluster has. The caller commits
	// them.
	GroupOffsets []mirrorsource.Commit `json:"group_offsets,omitzero"`
	// Schemas is nil if the restore point has no schema registry, or if schemas are skipped.
	Schemas *PlannedSchemas `json:"schemas,omitzero"`

	Warnings []string `json:"warnings,omitzero"`
	// Obstacles are the reasons why the restore cannot start. Each text says what to do.
	Obstacles []string `json:"obstacles,omitzero"`
}

// PlannedSchemas counts the schema ids in a restore point, and the ids and subjects that the restore adds to this
// cluster.
type PlannedSchemas struct {
	InPoint  int `json:"in_point"`
	Added    int `json:"added"`
	Subjects int `json:"subjects_added"`
}

// AddsAny reports whether the restore adds any schema or subject. `s` may be nil.
func (s *PlannedSchemas) AddsAny() bool { return s != nil && s.Added+s.Subjects > 0 }

// Shortfall totals the records that an unfinished restore has not copied. Reply.Lacking gives details, but only for
// the first ItemsMax partitions.
type Shortfall struct {
	Partitions int   `json:"partitions"`
	Offsets    int64 `json:"offsets"`
	// ReadError says why the restore point cannot be read. In that case the end offsets are unknown, and no group
	// gets its committed offsets.
	ReadError string `json:"unread,omitzero"`
	// GoesOn is true if the restore does not end at once. It gives up only the records of damaged objects, copies the
	// others, and then ends by itself.
	GoesOn bool `json:"goes_on,omitzero"`
}

// PlannedTopic describes a topic that a restore will create.
type PlannedTopic struct {
	ID         archive.TopicID `json:"id,omitzero"` // ID is the topic's id in the restore point.
	Name       string          `json:"name"`
	As         string          `json:"as"`
	Partitions int             `json:"partitions"`
	Replicas   int             `json:"replicas"`
	Offsets    int64           `json:"offsets"`
	Bytes      int64           `json:"bytes"` // Bytes is the size of one replica.
	// Settings holds the topic's own settings, plus the defaults at backup time that differ from this cluster's
	// defaults.
	Settings   map[string]string `json:"settings,omitzero"`
	Incomplete []PartitionError  `json:"incomplete,omitzero"`
	// Evicts is true if the topic is tiered, and its records are evicted while they are copied.
	Evicts bool `json:"evicts,omitzero"`
	// Attached is true if the topic is tiered, and its records stay in the store instead of being copied.
	Attached bool `json:"attached,omitzero"`
}

// SkippedTopic is a topic in the restore point that the restore leaves out, with the reason.
type SkippedTopic struct {
	Name string `json:"name"`
	Why  string `json:"why"`
	// IsMissing is true if the cluster still lacks what was asked for after the restore, because it has only a different
	// topic with this name, or an incomplete copy.
	IsMissing bool `json:"missing,omitzero"`
}

// FoundTopic describes a topic as it appears in the newest restore point in which a search found it.
type FoundTopic struct {
	Name     string          `json:"name"`
	ID       archive.TopicID `json:"id"`
	Offsets  int64           `json:"offsets"`
	Point    string          `json:"point"`
	Finished kafka.Timestamp `json:"finished"`
}
