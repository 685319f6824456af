package mirrorcall

import (
	"cmp"
	"time"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// State is what the leader of a mirror's partition does.
type State string

// The states.
const (
	Checking State = "checking" // compares its end with the source, before it copies
	Copying  State = "copying"
	Paused   State = "paused"   // tries again; Trouble says why it has to
	Diverged State = "diverged" // has stopped for good
	Unknown  State = "unknown"  // has no leader here, or that has not answered
)

// CopyingKey is a read-only entry among the settings of a topic that a restore or a link still fills. Its value is "restore"
// or "mirror". It tells the mirrors of that topic that its end is not the end of the records.
const CopyingKey = "holdfast.copying"

// Never is the age of what has not happened.
const Never time.Duration = -1

// Progress is one partition of a mirror.
type Progress struct {
	ID        kafka.TopicID        `json:"id"`
	Partition kafka.PartitionIndex `json:"partition"`
	Leader    kafka.BrokerID       `json:"leader"`
	Epoch     kafka.LeaderEpoch    `json:"epoch"`
	State     State                `json:"state"`
	Trouble   *source.Error        `json:"trouble,omitzero"`
	// Stopped is how long it has not copied; 0 while it does.
	Stopped time.Duration `json:"stopped_ns,omitzero"`
	// Resumed is how long it has copied without an interruption. An older broker says 0.
	Resumed time.Duration `json:"resumed_ns,omitzero"`
	// Blocked is how long an open transaction at the source has been all that it waits for.
	Blocked time.Duration `json:"blocked_ns,omitzero"`
	// Withheld is how long the source has answered without a record, although it says that it has more.
	Withheld time.Duration `json:"withheld_ns,omitzero"`
	// Heard is how long ago the last fetch was sent that the source has answered while it was copying, or Never.
	Heard time.Duration `json:"heard_ns"`

	Start kafka.Offset `json:"start"`
	End   kafka.Offset `json:"end"` // of what is committed here
	// Reached is End, for programs that read it. Nothing goes by it: an older broker raises it when its source is silent.
	Reached   kafka.Offset `json:"reached"`
	SourceEnd kafka.Offset `json:"source_end"` // its high watermark; NoOffset: it has not told it
	// Skipped counts the offsets that the source had deleted before this leader could copy them.
	Skipped int64 `json:"skipped,omitzero"`
	Bytes   int64 `json:"bytes,omitzero"`   // of the log here
	Crowded bool  `json:"crowded,omitzero"` // a standby has trimmed it early, for want of disk space
}

// Lag is how many offsets are left to copy, as far as the source has told.
func (p Progress) Lag() int64 { return max(0, int64(p.SourceEnd-p.End)) }

// Patience is how long a partition may pause, be checked, or wait for records or a transaction before anybody is told.
// Elections and restarts on either side take less.
const Patience = time.Minute

// HasReached reports whether the partition has all that the source had below an offset, which was read so long before
// the progress was asked for. An answer from before may be one of a source that has lost records since.
func (p Progress) HasReached(offset kafka.Offset, readAgo time.Duration) bool {
	return p.State == Copying && offset != kafka.NoOffset && p.End >= offset && p.Heard != Never && p.Heard <= readAgo
}

// Work is what one broker does for a link.
type Work struct {
	Partitions []Progress `json:"partitions"`
	Rate       int64      `json:"rate"`   // bytes a second, lately
	Copied     int64      `json:"copied"` // bytes since the broker started
}

// Note is a topic, partition or group that something is wrong with.
type Note struct {
	Topic     string               `json:"topic,omitzero"`
	Partition kafka.PartitionIndex `json:"partition"` // -1: the whole topic, or a group
	Group     string               `json:"group,omitzero"`
	source.Error
}

// The causes for which a standby lacks something, although nothing is wrong with its link. A round ends them.
const (
	FirstCopy   source.Cause = "first-copy"   // the topic is new here, or back
	DeletedHere source.Cause = "deleted-here" // a mirror, or offsets of a group
)

// Place names the topic, partition or group.
func (n Note) Place() string {
	switch {
	case n.Group != "":
		return "group " + n.Group
	case n.Partition < 0:
		return n.Topic
	}
	return kafka.TopicPartition{Topic: n.Topic, Partition: n.Partition}.String()
}

// Crowded is the cause of a note about a partition with Progress.Crowded.
const Crowded source.Cause = "crowded"

// Limited is the cause of a note about an offset of a group that a round has lowered to the end of its partition.
const Limited source.Cause = "limited"

// Unsettled is the cause of a note about a group whose settings are not those of the source.
const Unsettled source.Cause = "group-settings"

// Omitted is something that the last round of a standby does not vouch for.
type Omitted struct {
	Note
	// For is how long no round has. Older records and offsets may be missing, too.
	For time.Duration `json:"for_ns"`
}

// Late is offsets that the source has beyond where a partition ended when it was promoted.
type Late struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	From      kafka.Offset         `json:"from"`
	To        kafka.Offset         `json:"to"`
}

// NotesMax bounds each list of notes in a Watch.
const NotesMax = 100

// WidestKept is how long a wide loss window is remembered after it has closed.
const WidestKept = 24 * time.Hour

// Watch is what the active controller knows of a link.
type Watch struct {
	// Looked is how long ago it has last got the source's topics, or Never.
	Looked  time.Duration `json:"looked_ns"`
	Trouble *source.Error `json:"trouble,omitzero"` // of its last try
	// Listed is what it cannot follow, and what the last round of a standby has left out.
	Listed []Note `json:"listed,omitzero"`
	// WaitsFor are partitions that the round under way waits for.
	WaitsFor []Note `json:"waits_for,omitzero"`
	// Late are the offsets that only the source has, and that nobody has saved or accepted; LateOffsets counts them.
	Late        []Late `json:"late,omitzero"`
	LateOffsets int64  `json:"late_offsets,omitzero"`
	// Watched is how long ago it began to read the ends that Late goes by; 0: it has not.
	Watched time.Duration `json:"watched_ns,omitzero"`
	// Uncompared counts the promoted partitions whose last records are yet to be compared with the source's.
	Uncompared    int           `json:"uncompared,omitzero"`
	UncomparedFor *source.Error `json:"uncompared_for,omitzero"` // nil: their turn has not come
	// Widest is the longest loss window that a round of this controller has closed, for WidestKept; 0: none, or ranges are stored.
	Widest time.Duration `json:"widest_ns,omitzero"`
	// Schemas is nil from a version that copies none.
	Schemas *Schemas `json:"schemas,omitzero"`
}

// Status is a link with its topics.
type Status struct {
	Name     string `json:"name"`
	Source   string `json:"source,omitzero"` // its cluster id
	Throttle int64  `json:"throttle,omitzero"`
	Pattern  string `json:"pattern,omitzero"` // of a standby
	// Window is the loss window of a standby: it has all that was committed at the source so long ago, in every topic
	// and group. It is Never if that is not known: before the first round, and while something is omitted.
	Window time.Duration `json:"window_ns"`
	// Omitted is all that a standby has no complete copy of, or had none of at its fail-over.
	Omitted []Omitted `json:"omitted,omitzero"`
	// Limited are the offsets that its last round has lowered. They do not widen the window.
	Limited []Note `json:"limited,omitzero"`
	// Unsettled are the groups that would work otherwise here than at the source. Nor do they.
	Unsettled []Note `json:"unsettled,omitzero"`
	// Rest is the window of what is not omitted, while Window is Never; 0: there is none.
	Rest time.Duration `json:"rest_window_ns,omitzero"`
	// Stale: the broker that answers has not heard whether its metadata is current, so it states no window.
	Stale bool `json:"stale,omitzero"`
	// WindowMax is the longest that is healthy, by the settings of the broker that answers.
	WindowMax time.Duration `json:"window_max_ns,omitzero"`
	// Standing is how long it has been a standby, or how long ago the last round of its earlier pattern began.
	Standing time.Duration `json:"standing_ns,omitzero"`
	// Crowded: a disk of this cluster is nearly full.
	Crowded bool    `json:"crowded,omitzero"`
	Rounds  int64   `json:"rounds,omitzero"`
	Listed  int     `json:"listed,omitzero"` // by the last round
	Rate    int64   `json:"rate"`            // bytes a second, lately
	Watch   *Watch  `json:"watch,omitzero"`  // nil: the controller has not answered
	Topics  []Topic `json:"topics"`
	// Deleted are the names of mirrors that were deleted before a promotion, and still hold the offsets of their groups.
	Deleted []string `json:"deleted,omitzero"`
}

// Exposure is what WindowMax limits: the loss window, and while that is not known, the longest time for which something
// has had no complete copy.
func (s Status) Exposure() time.Duration {
	if s.Window != Never {
		return s.Window
	}
	longest := cmp.Or(s.Rest, s.Standing)
	for _, o := range s.Omitted {
		longest = max(longest, o.For)
	}
	return longest
}

// Topic is a mirror, or what was one.
type Topic struct {
	Name     string        `json:"name"`
	ID       kafka.TopicID `json:"id"`
	SourceID kafka.TopicID `json:"source_id"`
	// Phase is mirror, standby, promoted or forced.
	Phase string `json:"phase"`
	// Settings are its own, with those that it follows.
	Settings   map[string]string `json:"settings,omitzero"`
	Partitions []Progress        `json:"partitions,omitzero"` // while it is copied
	Ends       []kafka.Offset    `json:"ends,omitzero"`       // once it is promoted
	Back       Back              `json:"back,omitzero"`       // likewise
	// WasCompacted: it was as a mirror, and its policy has changed since.
	WasCompacted bool            `json:"was_compacted,omitzero"`
	HeldUntil    kafka.Timestamp `json:"held_until,omitzero"`
	// Since is when it was made, and after its promotion when that was; 0: not known.
	Since  kafka.Timestamp `json:"since,omitzero"`
	Losses []Loss          `json:"losses,omitzero"`
}

// IsCopying reports whether the topic has not been promoted.
func (t Topic) IsCopying() bool { return len(t.Partitions) > 0 }

// Links is what the route /v1/mirrors answers.
type Links struct {
	Links []Status `json:"links"`
	// Unused are links that the answering broker has settings for, and that copy nothing yet.
	Unused []string `json:"unused,omitzero"`
	// Unlinked are the losses of topics that have outlived their links.
	Unlinked []Loss `json:"unlinked_losses,omitzero"`
}
