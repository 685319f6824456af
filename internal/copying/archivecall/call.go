package archivecall

import (
	"cmp"

	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Kind is what a Call wants. The comments name the fields of the Call that count, and those of the Answer.
type Kind string

// These only read a store. archive.Reader answers them, in a broker or without one.
const (
	List   Kind = "list"   // Choice.Store, Choice.Archive, Page: Archives; and if one is chosen, Archive, Points, Earlier, Conflict
	Show   Kind = "show"   // Choice, Topics (none for all): Archive, Point, Topics, Groups, Passed
	Verify Kind = "verify" // Choice with its Point, Topics, Place: Verified, for some seconds' work
)

// These need a cluster.
const (
	Init    Kind = "init"    // Beside, DryRun: Archive, Archives, Checks
	Claim   Kind = "claim"   // Choice.Archive, Force, DryRun: Archive, Points, Conflict, Checks, Lacking, Judged
	Check   Kind = "check"   // Checks
	Point   Kind = "point"   // After, 0 the first time: After, and Point once one is stored that began later
	Restore Kind = "restore" // Choice, Topics, Restore, DryRun: Plan
	Finish  Kind = "finish"  // Number, DryRun: Lacking, Shortfall. It opens the topics of a restore as they are

	Throttle Kind = "throttle" // Throttling
	Foresee  Kind = "foresee"  // Shorter: Expiring
)

// Only brokers send these.
const (
	TellWork   Kind = "work"       // Work
	TellWatch  Kind = "watch"      // Watch
	TellMarks  Kind = "marks"      // Number of the point, Metadata that it has to have: Marks, of all that it leads
	TellGroups Kind = "groups"     // Number, a partition of __consumer_offsets: Groups
	Reach      Kind = "reach"      // Number of the point, Wants
	CheckHere  Kind = "check-here" // Choice.Archive, Witness: Checks
	ReadHere   Kind = "read-here"  // Choice with the newest point, Jobs, NextRestore: Outcomes
	Compare    Kind = "compare"    // Samples: Compared
	PointHere  Kind = "point-here" // as Point
)

// Choice says which point is meant. The zero value is the newest of the cluster's own archive, or of the only one in its store.
type Choice struct {
	Store   string          `json:"store,omitzero"` // NAME of archive.store.NAME.url; empty: archive.url
	Archive string          `json:"archive,omitzero"`
	Point   string          `json:"point,omitzero"`
	Time    kafka.Timestamp `json:"time,omitzero"` // the newest that was finished by then
	// TopicID chooses among the topics that have had the one name of the call.
	TopicID catalog.TopicID `json:"topic_id,omitzero"`
	// PassOver lets the search go on behind points that cannot be read. Only a caller that tells its user of them sets it.
	PassOver bool `json:"pass_over,omitzero"`
}

// Page is the part of the points that a list has. The zero value is the newest, as many as fit into an answer.
type Page struct {
	Before string `json:"before,omitzero"` // a point
	Most   int    `json:"most,omitzero"`
}

// Call is a question or an order. It is the tag Backup of DescribeCluster.
type Call struct {
	Kind   Kind     `json:"kind"`
	Choice Choice   `json:"choice,omitzero"`
	Topics []string `json:"topics,omitzero"`
	DryRun bool     `json:"dry_run,omitzero"`

	Beside   bool            `json:"beside,omitzero"` // a new archive may begin where there are others
	Force    bool            `json:"force,omitzero"`  // a cluster may claim an archive whose records it lacks
	After    kafka.Timestamp `json:"after,omitzero"`
	Place    Place           `json:"place,omitzero"`
	Page     Page            `json:"page,omitzero"`
	Restore  Wish            `json:"restore,omitzero"`
	Number   int64           `json:"number,omitzero"`
	Metadata kafka.Offset    `json:"metadata,omitzero"`
	Witness  string          `json:"witness,omitzero"` // an object that the sender has just stored
	Wants    []Want          `json:"wants,omitzero"`
	Jobs     []Job           `json:"jobs,omitzero"`
	Samples  []Sample        `json:"samples,omitzero"`
	Ticket   Ticket          `json:"ticket,omitzero"`
	// NextRestore is the number of the first restore that the sender does not know. The Jobs pause when that begins; 0: never.
	NextRestore int64 `json:"next_restore,omitzero"`

	Throttling Throttling `json:"throttling,omitzero"`
	Shorter    Shorter    `json:"shorter,omitzero"`
}

// Throttling changes the rate of a restore that runs.
type Throttling struct {
	Restore int64 `json:"restore"`
	Rate    int64 `json:"rate"` // see Wish.Throttle
}

// Ticket stands for a call that only reads, and that a broker is still working on. The same call with it, sent to that broker, waits
// for that work.
type Ticket struct {
	Broker kafka.BrokerID `json:"broker"`
	Number uint64         `json:"number"`
}

// Wish is how topics are restored.
type Wish struct {
	All             bool   `json:"all,omitzero"` // every topic, and users, ACLs, quotas and the settings of groups
	As              string `json:"as,omitzero"`  // the name of the only topic
	Replicas        int    `json:"replicas,omitzero"`
	SkipExisting    bool   `json:"skip_existing,omitzero"`
	AllowIncomplete bool   `json:"allow_incomplete,omitzero"`
	// Every restore merges the schemas of its point. OnlySchemas stands in place of topics, and SkipSchemas leaves them out.
	OnlySchemas bool `json:"only_schemas,omitzero"`
	SkipSchemas bool `json:"skip_schemas,omitzero"`
	// GroupOffsets gives groups their offsets also in a topic that gets another name.
	GroupOffsets bool `json:"group_offsets,omitzero"`
	// Throttle is the bytes a second that each broker may copy; 0: no limit; nil: that of a restore that is resumed stays.
	Throttle *int64 `json:"throttle,omitzero"`
}

// Place is where a verification goes on. The zero value is its beginning.
type Place struct {
	Topic     int                  `json:"topic"` // in the point
	Partition kafka.PartitionIndex `json:"partition"`
	Offset    kafka.Offset         `json:"offset"`
}

// Want is catalog.Want of a partition.
type Want struct {
	ID kafka.TopicIDPartition `json:"id"`
	catalog.Want
}

// Mark is catalog.Mark of a partition.
type Mark struct {
	ID kafka.TopicIDPartition `json:"id"`
	catalog.Mark
}

// Sample stands for the batch that a point has at the offsets [From, To). ID is the partition that should have it, too.
type Sample struct {
	ID     kafka.TopicIDPartition `json:"id"`
	From   kafka.Offset           `json:"from"`
	To     kafka.Offset           `json:"to"`
	Count  int32                  `json:"count"`
	Latest kafka.Timestamp        `json:"latest"`
	Sum    uint32                 `json:"crc32c"` // of its records
}

// Compared is what a leader says of a Sample.
type Compared struct {
	ID     kafka.TopicIDPartition `json:"id"`
	IsSame bool                   `json:"same"`
}

// The causes that are not the store's.
const (
	Refused    objects.Cause = "refused"    // its text says what to do
	Incomplete objects.Cause = "incomplete" // a partition of a point
	Unreadable objects.Cause = "unreadable" // a log here
	Expired    objects.Cause = "expired"    // a point, while it was read
	Waits      objects.Cause = "waits"      // for a leader, followers or room here; it is worth asking again
)

// Answer has the fields that the Kind names. With Error it may still have Archives and Checks.
type Answer struct {
	Error  *objects.Error `json:"error,omitzero"`
	Ticket Ticket         `json:"ticket,omitzero"` // only with the cause Waits

	Archive  string           `json:"archive,omitzero"`
	Archives []catalog.Marker `json:"archives,omitzero"`
	Points   []Listed         `json:"points,omitzero"`  // the oldest first
	Earlier  int              `json:"earlier,omitzero"` // so many points come before them
	Passed   []Listed         `json:"passed,omitzero"`  // the first points that were passed over, the newest first
	Conflict bool             `json:"conflict,omitzero"`
	Point    *catalog.Head    `json:"point,omitzero"`
	Topics   []catalog.Topic  `json:"topics,omitzero"`
	Verified Verified         `json:"verified,omitzero"`
	Mended   []string         `json:"mended,omitzero"` // what Init or Claim has put back: marker, claim
	Judged   []string         `json:"judged,omitzero"` // points that the owner's first claim had not seen
	Checks   []Checked        `json:"checks,omitzero"`
	After    kafka.Timestamp  `json:"after,omitzero"`
	Plan     *Plan            `json:"plan,omitzero"`
	Lacking  []Note           `json:"lacking,omitzero"`

	Shortfall Shortfall `json:"shortfall,omitzero"`
	Expiring  *Expiring `json:"expiring,omitzero"`

	// Proof is that of Point, where the cluster that answers reads it back.
	Proof *Proof `json:"proof,omitzero"`

	Outcomes []Outcome       `json:"outcomes,omitzero"`
	Work     Work            `json:"work,omitzero"`
	Watch    Watch           `json:"watch,omitzero"`
	Compared []Compared      `json:"compared,omitzero"`
	Marks    []Mark          `json:"marks,omitzero"`
	Groups   []catalog.Group `json:"groups,omitzero"`
}

// Listed is a point in a store. With Error, its head has only the name.
type Listed struct {
	catalog.Head
	Error *objects.Error `json:"error,omitzero"`
	// Proof is nil unless the cluster that answers reads the point back, or it has expired.
	Proof *Proof `json:"proof,omitzero"`
}

// Note is a partition that something is wrong with.
type Note struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	objects.Error
}

// Compare orders notes by their partitions.
func (n Note) Compare(o Note) int {
	return cmp.Or(cmp.Compare(n.Topic, o.Topic), cmp.Compare(n.Partition, o.Partition))
}

// NotesMax bounds each list of notes.
const NotesMax = 100

// Verified is a part of a verification. It goes on behind a damaged object, so a partition may have several notes.
type Verified struct {
	Next       Place     `json:"next"`
	Done       bool      `json:"done,omitzero"`
	Partitions int       `json:"partitions"` // that it has finished
	Records    int64     `json:"records"`
	Bytes      int64     `json:"bytes"`
	Damaged    []Note    `json:"damaged,omitzero"`
	Spoiled    []Spoiled `json:"-"` // one for each of Damaged
}

// Spoiled is where the records of a manifest could not be read.
type Spoiled struct {
	ID      kafka.TopicIDPartition
	Version int64
	Offset  kafka.Offset
	Err     error // of the Cursor
}

// Checked is how one member has fared with the store.
type Checked struct {
	Broker   kafka.BrokerID `json:"broker"`
	URL      string         `json:"url,omitzero"`
	Error    *objects.Error `json:"error,omitzero"`
	Warnings []string       `json:"warnings,omitzero"`
}

// Plan is what a restore does. With Obstacles nothing was done.
type Plan struct {
	Archive string       `json:"archive"`
	Point   catalog.Head `json:"point"`
	// Number is that of the restore once it has begun. Resumed: an earlier command had begun it.
	Number  int64 `json:"number,omitzero"`
	Resumed bool  `json:"resumed,omitzero"`
	// Throttle is that of Wish, as it will be in force.
	Throttle int64 `json:"throttle,omitzero"`

	Topics []Planned `json:"topics"`
	Left   []Left    `json:"left,omitzero"`
	// Namesakes are the first other topics that have had the names of these. Only a dry run looks for them.
	Namesakes []Sighting `json:"namesakes,omitzero"`
	// Groups have offsets in these topics. The others count what is added here; what exists already stays as it is.
	Groups        int `json:"groups"`
	Users         int `json:"users"`
	ACLs          int `json:"acls"`
	Quotas        int `json:"quotas"`
	GroupSettings int `json:"group_settings"`
	// GroupsLeft have offsets in the original, and get none in a copy under another name.
	GroupsLeft int `json:"groups_left,omitzero"`
	// Schemas is nil where the point has no registry, or that is left out.
	Schemas *PlannedSchemas `json:"schemas,omitzero"`

	Warnings  []string `json:"warnings,omitzero"`
	Obstacles []string `json:"obstacles,omitzero"` // each says what to do
}

// PlannedSchemas counts the ids of a point, and the ids and subjects that are added here.
type PlannedSchemas struct {
	InPoint  int `json:"in_point"`
	Added    int `json:"added"`
	Subjects int `json:"subjects_added"`
}

// AddsAny takes nil, too.
func (s *PlannedSchemas) AddsAny() bool { return s != nil && s.Added+s.Subjects > 0 }

// Shortfall is all that the topics of a restore lack. Answer.Lacking has only the first partitions.
type Shortfall struct {
	Partitions int   `json:"partitions"`
	Offsets    int64 `json:"offsets"`
	// Unread says why the point cannot be read. Its ends are then unknown, and no group gets its offsets.
	Unread string `json:"unread,omitzero"`
}

// Planned is a topic that comes back.
type Planned struct {
	ID         catalog.TopicID `json:"id,omitzero"` // in the point
	Name       string          `json:"name"`
	As         string          `json:"as"`
	Partitions int             `json:"partitions"`
	Replicas   int             `json:"replicas"`
	Offsets    int64           `json:"offsets"`
	Bytes      int64           `json:"bytes"` // of one copy
	// Settings are its own, and those defaults of then that differ here.
	Settings   map[string]string `json:"settings,omitzero"`
	Incomplete []Note            `json:"incomplete,omitzero"`
}

// Left is a topic of the point that a restore of all leaves out.
type Left struct {
	Name string `json:"name"`
	Why  string `json:"why"`
}

// Sighting is a topic in the newest point that it was found in.
type Sighting struct {
	Name     string          `json:"name"`
	ID       catalog.TopicID `json:"id"`
	Offsets  int64           `json:"offsets"`
	Point    string          `json:"point"`
	Finished kafka.Timestamp `json:"finished"`
}
