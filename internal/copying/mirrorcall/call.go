package mirrorcall

import (
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

// FailbackMember is the member id with which a failback commits offsets at the source, from outside the group. It tells a
// Holdfast source that the group has read up to these offsets in another cluster.
const FailbackMember = "holdfast-failback"

// Kind is the operation that a Call requests. The comment on each kind names the Call fields that it reads and the
// Reply fields that it sets.
type Kind string

// These calls make a broker query the source cluster with the link's credentials, which are never given to a
// client.
const (
	// GetTopics returns the source's metadata for Call.Topics, or for all topics if that is empty, in
	// Reply.Cluster.
	GetTopics   Kind = "topics"
	GetSettings Kind = "settings" // GetSettings returns the source's configs of Call.Topics in Reply.Settings.
	// GetOffsets returns the source's offsets of the kind Call.Mark for Call.Topics in Reply.Offsets.
	GetOffsets Kind = "offsets"
	// GetGroups returns the source's groups Call.Groups, or all groups if that is empty, in Reply.Groups, with
	// members and stable offsets. It fails if groups are known to be missing, and may set Reply.GroupsUnchecked.
	GetGroups Kind = "groups"
	GetSizes  Kind = "sizes" // GetSizes returns the sizes of Call.Topics at the source in Reply.Sizes.
	// GetProducers returns the producers that have written to Call.Topics at the source in Reply.Writers.
	GetProducers Kind = "writers"
	GetAccess    Kind = "access" // GetAccess returns the source's ACLs, users and quotas in Reply.Access.
	// Compare returns record digests of both clusters in Reply.Here and Reply.There. They cover the first offsets
	// of [Call.From, Call.To) in Call.Partition of the single topic in Call.Topics.
	Compare Kind = "compare"
	// CompareCopy is like Compare, but for the local topic with the id Call.ID, which may be deleted. If Call.To is
	// 0, Reply.Here.To is the high watermark of that local partition.
	CompareCopy Kind = "compare-copy"
)

// GetGroupOffsets returns the committed offsets of this cluster, not of the source, in Reply.GroupOffsets. It
// covers Call.Topics, or all of the link's topics if that is empty.
const GetGroupOffsets Kind = "positions"

// AwaitSchemas makes the link copy the source's schemas now. It reads Call.Schemas and sets Reply.Schemas. A broker
// forwards the call to the active controller as AwaitSchemasHere.
const (
	AwaitSchemas     Kind = "schemas"
	AwaitSchemasHere Kind = "schemas-here"
)

// These calls change the state of this cluster.
const (
	// Create creates mirrors of Call.Topics, using Call.Replicas, Call.Throttle and Call.DryRun. It sets
	// Reply.Results.
	Create Kind = "create"
	// SetStandby makes the link a standby for the topics that match Call.Pattern, with Call.Throttle.
	SetStandby Kind = "standby"
	Throttle   Kind = "throttle" // Throttle sets the link's throttle to Call.Throttle.
	// MigrateGroups commits Call.Commits locally, unless Call.DryRun is set, and sets Reply.CommitResults. It never
	// lowers an offset.
	MigrateGroups Kind = "move-groups"
	// CopyGroupSettings gives Call.Groups the source's group settings that they lack. It also reads Call.All and
	// Call.DryRun, and sets Reply.SettingsResults.
	CopyGroupSettings Kind = "settle"
	Promote           Kind = "promote"   // Promote turns the mirrors in Call.Promotion into writable topics, and sets Reply.Results.
	StoreFailbackStep Kind = "step-back" // StoreFailbackStep stores Call.Step in the metadata.
	Remove            Kind = "remove"
	Accept            Kind = "accept" // Accept marks the loss ranges Call.Losses as accepted by an operator.
	// Save appends late records of the single range in Call.Losses to Call.Partition of the single topic in
	// Call.Topics. It honors Call.DryRun and sets Reply.Saving.
	Save Kind = "save"
	// Expect makes a new mirror verify the source's record at Call.To, the highest offset that a group inherits.
	// The call names one topic in Call.Topics, and Call.Partition.
	Expect Kind = "expect"
)

// Only brokers send these calls.
const (
	GetBrokerStatus Kind = "work" // GetBrokerStatus returns the receiving broker's copy progress in Reply.BrokerStatus.
	// GetControllerStatus returns the active controller's view of the link in Reply.ControllerStatus.
	GetControllerStatus Kind = "watch"
	// CopyGroups commits Call.Commits for a standby's sync round, and may lower offsets. It reads Call.Renew and
	// sets Reply.CommitResults.
	CopyGroups Kind = "copy"
	RaiseHere  Kind = "raise" // RaiseHere is MigrateGroups, forwarded to the groups' coordinator.
	// GetGroupOffsetsHere is GetGroupOffsets, forwarded to the coordinator of Call.Shards. It returns the offsets
	// in every mirror of a topic, deleted or current.
	GetGroupOffsetsHere Kind = "positions-here"
	DigestHere          Kind = "digest"      // Compare, forwarded to the partition's leader
	DigestCopy          Kind = "digest-copy" // CompareCopy, forwarded to the partition's leader
	SaveHere            Kind = "save-here"   // Save, forwarded to the partition's leader
	ExpectHere          Kind = "expect-here" // Expect, forwarded to the partition's leader
)

// Call is a query or a command about one link. It is sent in the tagged field Call of a DescribeCluster request.
type Call struct {
	Kind Kind   `json:"kind"`
	Link string `json:"link"`

	Topics    []string                `json:"topics,omitzero"`
	ID        kafka.TopicID           `json:"id,omitzero"`
	Mark      mirrorsource.OffsetKind `json:"mark,omitzero"`
	Groups    []string                `json:"groups,omitzero"`
	Partition kafka.PartitionIndex    `json:"partition,omitzero"`
	Shards    []kafka.PartitionIndex  `json:"shards,omitzero"` // partitions of __consumer_offsets
	From      kafka.Offset            `json:"from,omitzero"`
	To        kafka.Offset            `json:"to,omitzero"`

	Replicas  int                  `json:"replicas,omitzero"` // replication factor; 0 means the default
	Throttle  *int64               `json:"throttle,omitzero"` // nil leaves the throttle unchanged
	Pattern   string               `json:"pattern,omitzero"`
	Commits   []mirrorsource.Group `json:"commits,omitzero"`
	Promotion *Promotion           `json:"promotion,omitzero"`
	Step      *FailbackStep        `json:"step,omitzero"`
	Schemas   SchemasCall          `json:"schemas,omitzero"`
	Losses    []Loss               `json:"losses,omitzero"`
	// Renew also commits the offsets that are unchanged, so that they do not expire.
	Renew bool `json:"renew,omitzero"`
	// All also copies the settings of source groups that have no committed offset yet.
	All    bool `json:"all,omitzero"`
	DryRun bool `json:"dry_run,omitzero"`
}

// Promotion asks for mirrors to become writable topics. It is the JSON form of controller.PromoteMirrors.
type Promotion struct {
	Topics []PromotedTopic `json:"topics"`
	All    bool            `json:"all,omitzero"`
	Force  bool            `json:"force,omitzero"`
	Skip   int64           `json:"skip,omitzero"`
	SkipIn []kafka.TopicID `json:"skip_in,omitzero"`

	PauseDeletion bool `json:"pause_deletion,omitzero"`
}

// PromotedTopic names a mirror to promote, with the end offset of each of its partitions.
type PromotedTopic struct {
	ID   kafka.TopicID  `json:"id"`
	Ends []kafka.Offset `json:"ends"`
	// The remaining fields have the same meaning as in controller.PromotedTopic.
	Hold        bool           `json:"hold,omitzero"`
	Groups      string         `json:"groups,omitzero"`
	GroupsMax   string         `json:"groups_max,omitzero"`
	SourceEnds  []kafka.Offset `json:"source_ends,omitzero"`
	Unvalidated []schema.Part  `json:"unvalidated,omitzero"`
}

// Reply is the result of a Call. Either Error is set, or the fields that the call's Kind documents.
type Reply struct {
	Error *mirrorsource.Error `json:"error,omitzero"`

	Cluster mirrorsource.Cluster `json:"cluster,omitzero"`
	// Settings holds the effective configs at the source, by topic. A topic whose configs the link's user may not
	// read has no entry.
	Settings         map[string]map[string]string    `json:"settings,omitzero"`
	Offsets          mirrorsource.Offsets            `json:"offsets,omitzero"`
	Groups           []mirrorsource.Group            `json:"groups,omitzero"`
	GroupsUnchecked  string                          `json:"groups_unchecked,omitzero"` // see mirrorsource.GroupList
	GroupsUntagged   bool                            `json:"groups_untagged,omitzero"`  // see mirrorsource.GroupList
	Sizes            map[string]int64                `json:"sizes,omitzero"`            // size of one replica in bytes, by topic
	Writers          map[string]mirrorsource.Writers `json:"writers,omitzero"`
	Access           mirrorsource.Access             `json:"access,omitzero"`
	Here             mirror.DigestRange              `json:"here,omitzero"`
	There            mirror.DigestRange              `json:"there,omitzero"`
	Results          []Result                        `json:"results,omitzero"`
	GroupOffsets     []GroupOffset                   `json:"positions,omitzero"`
	CommitResults    []CommitResult                  `json:"moved,omitzero"`
	SettingsResults  []SettingsResult                `json:"settled,omitzero"`
	Saving           SaveProgress                    `json:"saving,omitzero"`
	Schemas          Schemas                         `json:"schemas,omitzero"`
	BrokerStatus     BrokerStatus                    `json:"work,omitzero"`
	ControllerStatus ControllerStatus                `json:"watch,omitzero"`
}

// Result is the outcome of creating or promoting one mirror topic, or the expected outcome in a dry run.
type Result struct {
	Topic      string              `json:"topic"`
	Partitions int                 `json:"partitions,omitzero"`
	Replicas   int                 `json:"replicas,omitzero"`
	Existed    bool                `json:"existed,omitzero"` // true if the mirror already existed
	Warning    string              `json:"warning,omitzero"`
	Error      *mirrorsource.Error `json:"error,omitzero"`
}

// CommitResult is the outcome of committing one group's offsets in this cluster, or the expected outcome in a dry
// run.
type CommitResult struct {
	Group     string `json:"group"`
	Committed int    `json:"committed,omitzero"`
	// Higher holds the local offsets that were already higher than the source's, and are kept.
	Higher []mirrorsource.Commit `json:"higher,omitzero"`
	// OtherMetadata holds the offsets that were already committed locally with different metadata. The local
	// metadata is kept.
	OtherMetadata []mirrorsource.Commit `json:"other_metadata,omitzero"`
	Error         *mirrorsource.Error   `json:"error,omitzero"`
}

// SettingsResult is the outcome of copying one group's settings, or the expected outcome in a dry run.
type SettingsResult struct {
	Group string            `json:"group"`
	Set   map[string]string `json:"set,omitzero"`
	// RetentionTopics holds the mirrors to whose retention.groups the group was added, so that retention waits for
	// the group as it does at the source.
	RetentionTopics []string `json:"named_in,omitzero"`
	// Subscribed holds the topics that the share group reads but gets no start offset in. In this cluster the group
	// reads them from the log start offset.
	Subscribed []string `json:"awaited,omitzero"`
	// NotCopied has an error for each thing that the group has at the source but did not get in this cluster.
	NotCopied []mirrorsource.Error `json:"left,omitzero"`
}
