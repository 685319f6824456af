package archivecall

import (
	"time"

	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Never is the age of what has not happened.
const Never time.Duration = -1

// Outline is what the metadata and the settings of one broker say.
type Outline struct {
	URL     string `json:"url,omitzero"`     // archive.url; empty: this broker has none
	Archive string `json:"archive,omitzero"` // empty: `archive init` has not run, and what follows is zero
	// Ownership is owner, recovered, conflict or displaced. Only an owner makes backups.
	Ownership string        `json:"ownership,omitzero"`
	Owned     time.Duration `json:"owned_ns,omitzero"` // since `archive init` or the claim
	Interval  time.Duration `json:"interval_ns,omitzero"`
	History   time.Duration `json:"history_ns,omitzero"`

	Points int `json:"points"` // of this generation
	// Adopted: the store may also have points from before the claim.
	Adopted bool `json:"adopted,omitzero"`
	// These say how long ago the oldest, the newest and the newest complete point began, or Never.
	OldestAge   time.Duration `json:"oldest_age_ns"`
	Age         time.Duration `json:"age_ns"`
	CompleteAge time.Duration `json:"complete_age_ns"`
	// Lacking is meta.Point.Lacking of the newest.
	Lacking int `json:"lacking"`
	// Reading is nil in a cluster that reads nothing back: it is no owner, or has not finalised its upgrade.
	Reading *Reading `json:"reading,omitzero"`
	// Kept says why no point expires; empty: they do.
	Kept string `json:"kept,omitzero"`
	// Restoring counts the restores that run.
	Restoring int `json:"restoring,omitzero"`
}

// AgeMax is the highest healthy age of a point. Each may wait for an interval, and the next one must be able to fail once.
func (o Outline) AgeMax() time.Duration { return 3*Pace(o.Points, o.Interval, o.History) + time.Minute }

// Exposure is how much a loss of the cluster would take: the age of the newest complete point, and before the first the time
// for which that has been awaited.
func (o Outline) Exposure() time.Duration {
	if o.CompleteAge == Never {
		return o.Owned
	}
	return o.CompleteAge
}

// Work is what one member does for the archive.
type Work struct {
	Broker kafka.BrokerID `json:"broker"`
	// Trouble is its last failure with the store, and Troubled how long that has lasted. Silent: it has not answered.
	Trouble  *objects.Error `json:"trouble,omitzero"`
	Troubled time.Duration  `json:"troubled_ns,omitzero"`
	Silent   bool           `json:"silent,omitzero"`
	// Failing are the first partitions whose last upload or sweep has failed for a reason of their own.
	Failing []Note `json:"failing,omitzero"`
	Backlog int64  `json:"backlog"` // about so many bytes are not uploaded yet
	// Deletions are those that are under way, or fail.
	Deletions []Deletion `json:"deletions,omitzero"`
	// These count since the broker started: bytes, objects and calls.
	Uploaded int64 `json:"uploaded"`
	Deleted  int64 `json:"deleted"`
	Failures int64 `json:"failures"`
	// ReadBytes were read back or scrubbed here, with ReadRequests.
	ReadBytes    int64 `json:"read_bytes"`
	ReadRequests int64 `json:"read_requests"`
	// SharesDisk: the store is a directory on the disk of its data directory.
	SharesDisk bool `json:"shares_disk,omitzero"`
}

// Chore is a kind of deletion. The words are in reports.
type Chore string

// The chores. The first two are the active controller's.
const (
	ExpiredPoints Chore = "expired points"
	PurgedTopics  Chore = "purged topics"
	OldObjects    Chore = "old objects"
	Leftovers     Chore = "leftovers of failed uploads"
)

// Deletion is how far a member is behind with a chore.
type Deletion struct {
	Of Chore `json:"of"`
	// Left counts points, partitions, or the uploads that have left something. Behind is how long some have been left.
	Left   int           `json:"left"`
	Behind time.Duration `json:"behind_ns"`
	// Trouble is the first failure of its last try, and Troubled how long the tries have failed.
	Trouble  *objects.Error `json:"trouble,omitzero"`
	Troubled time.Duration  `json:"troubled_ns,omitzero"`
}

// Patience is how long a store may fail before anybody is told.
const Patience = time.Minute

// Watch is what the active controller knows.
type Watch struct {
	// Trouble is why its last point has failed.
	Trouble *objects.Error `json:"trouble,omitzero"`
	Newest  *catalog.Head  `json:"newest,omitzero"`
	// Incomplete are the first such partitions of the newest point.
	Incomplete []Note `json:"incomplete,omitzero"`
	// Making is how long it has worked on the next point, 0 between two; that waits for so many partitions, of which these are the first.
	Making   time.Duration `json:"making_ns,omitzero"`
	Waiting  int           `json:"waiting,omitzero"`
	WaitsFor []Note        `json:"waits_for,omitzero"`
	// ReadTrouble is why nothing is read back, and ReadTroubled how long that has lasted.
	ReadTrouble  *objects.Error `json:"read_trouble,omitzero"`
	ReadTroubled time.Duration  `json:"read_troubled_ns,omitzero"`
	// Stalled says why a restore cannot end, by its number.
	Stalled map[int64]*objects.Error `json:"stalled,omitzero"`
}

// Restoration is a restore that runs, or one of the last.
type Restoration struct {
	Number  int64  `json:"number"`
	Store   string `json:"store,omitzero"`
	Archive string `json:"archive"`
	Point   string `json:"point"`
	// Phase is creating or restoring while it is Running, then restored, cut-short or cancelled. It stays at creating
	// if its command was interrupted, until that is run again.
	Phase   string          `json:"phase"`
	Running bool            `json:"running"`
	Began   kafka.Timestamp `json:"began"`
	Ended   kafka.Timestamp `json:"ended,omitzero"`
	Topics  int             `json:"topics"`

	// While it runs: partitions, those that are copied, the bytes here and the offsets that are left, as far as leaders have told.
	Names      []string `json:"names,omitzero"` // of its first topics
	Partitions int      `json:"partitions,omitzero"`
	Copied     int      `json:"copied,omitzero"`
	Bytes      int64    `json:"bytes,omitzero"`
	Left       int64    `json:"left,omitzero"`
	Rate       int64    `json:"rate,omitzero"`     // bytes a second, lately
	Throttle   int64    `json:"throttle,omitzero"` // see Wish
	// Troubles are the first partitions that do not copy, and Stopped the longest time for which one has not.
	Troubles []Note        `json:"troubles,omitzero"`
	Stopped  time.Duration `json:"stopped_ns,omitzero"`
	// Stalled is why it cannot end, though that is not for a partition.
	Stalled *objects.Error `json:"stalled,omitzero"`

	// Once it has ended: the groups that got their offsets, and the first of NoteCount lines on what did not come back.
	Groups    int      `json:"groups,omitzero"`
	Notes     []string `json:"notes,omitzero"`
	NoteCount int      `json:"note_count,omitzero"`
}

// Status is what the route /v1/archive answers.
type Status struct {
	Outline
	Watch    *Watch        `json:"watch,omitzero"` // nil: the controller has not answered
	Brokers  []Work        `json:"brokers,omitzero"`
	Restores []Restoration `json:"restores,omitzero"`
}
