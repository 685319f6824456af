package mirrorcall

import (
	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Kind is what a Call wants. The comments name the fields of the Call that count, and those of the Answer.
type Kind string

// The source is asked with the link's login, which no client gets.
const (
	AskTopics   Kind = "topics"   // Topics, none for all: Cluster
	AskSettings Kind = "settings" // Topics: Settings
	AskOffsets  Kind = "offsets"  // Topics, Mark: Offsets
	AskGroups   Kind = "groups"   // Groups, none for all: Groups, with members and stable offsets
	AskSizes    Kind = "sizes"    // Topics: Sizes
	AskWriters  Kind = "writers"  // Topics: Writers
	AskAccess   Kind = "access"   // Access
	Compare     Kind = "compare"  // Topics with one, Partition, From, To: Here and There, of the first offsets
	// CompareCopy is Compare for the topic with the ID, which may be deleted. With a To of 0, Here.To is the end of that copy.
	CompareCopy Kind = "compare-copy"
)

// AskPositions asks this cluster, and not the source. Topics, none for all: Positions.
const AskPositions Kind = "positions"

// AwaitSchemas has the link copy them now. Schemas: Schemas. A broker passes it on to the controller as AwaitSchemasHere.
const (
	AwaitSchemas     Kind = "schemas"
	AwaitSchemasHere Kind = "schemas-here"
)

// Orders change this cluster.
const (
	Create     Kind = "create"      // Topics, Replicas, Throttle, DryRun: Results
	Stand      Kind = "standby"     // Pattern, Throttle
	Throttle   Kind = "throttle"    // Throttle
	MoveGroups Kind = "move-groups" // Commits, DryRun: Moved. It only raises offsets
	Settle     Kind = "settle"      // Groups, All, DryRun: Settled. It gives groups the source's settings that they lack
	Promote    Kind = "promote"     // Promotion: Results
	StepBack   Kind = "step-back"   // Step
	Remove     Kind = "remove"
	Accept     Kind = "accept" // Losses
	Save       Kind = "save"   // Topics with one, Partition, Losses with one, DryRun: Saving
	Expect     Kind = "expect" // Topics with one, Partition, To: the highest offset that a group inherits
)

// Only brokers send these.
const (
	TellWork      Kind = "work"           // Work
	TellWatch     Kind = "watch"          // Watch
	CopyGroups    Kind = "copy"           // Commits, Renew: Moved. It is a standby's, and also lowers offsets
	RaiseHere     Kind = "raise"          // Commits, DryRun: Moved
	TellPositions Kind = "positions-here" // Topics, Shards: Positions, in every copy
	DigestHere    Kind = "digest"         // as Compare
	DigestCopy    Kind = "digest-copy"    // as CompareCopy
	SaveHere      Kind = "save-here"      // as Save
	ExpectHere    Kind = "expect-here"    // as Expect
)

// Call is a question or an order about one link. It is the tag Call of DescribeCluster.
type Call struct {
	Kind Kind   `json:"kind"`
	Link string `json:"link"`

	Topics    []string               `json:"topics,omitzero"`
	ID        kafka.TopicID          `json:"id,omitzero"`
	Mark      source.Mark            `json:"mark,omitzero"`
	Groups    []string               `json:"groups,omitzero"`
	Partition kafka.PartitionIndex   `json:"partition,omitzero"`
	Shards    []kafka.PartitionIndex `json:"shards,omitzero"` // of __consumer_offsets
	From      kafka.Offset           `json:"from,omitzero"`
	To        kafka.Offset           `json:"to,omitzero"`

	Replicas  int            `json:"replicas,omitzero"` // 0: the default
	Throttle  *int64         `json:"throttle,omitzero"` // nil: it stays
	Pattern   string         `json:"pattern,omitzero"`
	Commits   []source.Group `json:"commits,omitzero"`
	Promotion *Promotion     `json:"promotion,omitzero"`
	Step      *ReturnStep    `json:"step,omitzero"`
	Schemas   SchemasCall    `json:"schemas,omitzero"`
	Losses    []Loss         `json:"losses,omitzero"`
	Renew     bool           `json:"renew,omitzero"` // commits offsets that are here already, too
	All       bool           `json:"all,omitzero"`   // also the groups that have settings at the source, and no offset yet
	DryRun    bool           `json:"dry_run,omitzero"`
}

// Promotion is controller.PromoteMirrors.
type Promotion struct {
	Topics []Ends          `json:"topics"`
	All    bool            `json:"all,omitzero"`
	Force  bool            `json:"force,omitzero"`
	Skip   int64           `json:"skip,omitzero"`
	SkipIn []kafka.TopicID `json:"skip_in,omitzero"`
}

// Ends are those of a mirror's partitions.
type Ends struct {
	ID   kafka.TopicID  `json:"id"`
	Ends []kafka.Offset `json:"ends"`
	// These are those of controller.PromotedTopic.
	Hold       bool           `json:"hold,omitzero"`
	Groups     string         `json:"groups,omitzero"`
	GroupsMax  string         `json:"groups_max,omitzero"`
	SourceEnds []kafka.Offset `json:"source_ends,omitzero"`
}

// Answer has the fields that the Kind names, or Error.
type Answer struct {
	Error *source.Error `json:"error,omitzero"`

	Cluster source.Cluster `json:"cluster,omitzero"`
	// Settings are those in effect, by topic. One whose settings the link's user may not see has no entry.
	Settings  map[string]map[string]string `json:"settings,omitzero"`
	Offsets   source.Offsets               `json:"offsets,omitzero"`
	Groups    []source.Group               `json:"groups,omitzero"`
	Sizes     map[string]int64             `json:"sizes,omitzero"` // bytes of one copy, by topic
	Writers   map[string]source.Writers    `json:"writers,omitzero"`
	Access    source.Access                `json:"access,omitzero"`
	Here      convert.Side                 `json:"here,omitzero"`
	There     convert.Side                 `json:"there,omitzero"`
	Results   []Result                     `json:"results,omitzero"`
	Positions []Position                   `json:"positions,omitzero"`
	Moved     []Moved                      `json:"moved,omitzero"`
	Settled   []Settled                    `json:"settled,omitzero"`
	Saving    Saving                       `json:"saving,omitzero"`
	Schemas   Schemas                      `json:"schemas,omitzero"`
	Work      Work                         `json:"work,omitzero"`
	Watch     Watch                        `json:"watch,omitzero"`
}

// Result is what has become of a topic, or would.
type Result struct {
	Topic      string        `json:"topic"`
	Partitions int           `json:"partitions,omitzero"`
	Replicas   int           `json:"replicas,omitzero"`
	Existed    bool          `json:"existed,omitzero"` // it was this mirror already
	Warning    string        `json:"warning,omitzero"`
	Error      *source.Error `json:"error,omitzero"`
}

// Moved is what has become of the offsets of a group, or would.
type Moved struct {
	Group     string          `json:"group"`
	Committed int             `json:"committed,omitzero"`
	Higher    []source.Commit `json:"higher,omitzero"` // were here already, and stay
	// OtherMetadata are offsets that were here already with other metadata, which stays.
	OtherMetadata []source.Commit `json:"other_metadata,omitzero"`
	Error         *source.Error   `json:"error,omitzero"`
}

// Settled is what has become of the settings of a group, or would.
type Settled struct {
	Group string            `json:"group"`
	Set   map[string]string `json:"set,omitzero"`
	// Named are mirrors whose retention waits for the group from now on, as at the source.
	Named []string `json:"named_in,omitzero"`
	// Awaited are topics that the share group reads, and gets no offset in. It reads them from their starts here.
	Awaited []string `json:"awaited,omitzero"`
	// Left is what the group does not have here as it has it at the source.
	Left []source.Error `json:"left,omitzero"`
}
