// Package source is what another cluster says of itself, as values: its topics, its groups, and the answers to fetches.
// It is pure. Package remote gets them from a cluster that speaks Kafka's protocol.
package source

import (
	"holdfast/internal/platform/caused"
	"holdfast/internal/protocol/kafka"
)

// Cause says why a link does not copy. The words are in reports and metrics.
type Cause string

// The causes. All but Diverged may pass by themselves.
const (
	NoSettings   Cause = "no-settings"   // this broker's file does not have the link, or it cannot be used
	Unreachable  Cause = "unreachable"   // no broker of the source answers
	LoginRefused Cause = "login-refused" // by TLS or SASL
	Forbidden    Cause = "forbidden"     // the link's user lacks a right
	OtherCluster Cause = "other-cluster" // the address leads to another cluster id
	Missing      Cause = "missing"       // the source has no such topic or partition
	Recreated    Cause = "recreated"     // its topic of that name has another id
	NoLeader     Cause = "no-leader"     // at the source, or its leader has just changed
	OldFormat    Cause = "old-format"    // messages from before Kafka 0.11
	Corrupt      Cause = "corrupt"       // a batch from the source, or one here, cannot be read
	Shorter      Cause = "shorter"       // the source seems to lack what was copied; after a minute that is Diverged
	Refused      Cause = "refused"       // the partition here takes no writes: too few replicas, a full disk, a named group
	Diverged     Cause = "diverged"
	NameTaken    Cause = "name-taken" // a standby's pattern matches a topic whose name another one has here
	HasMembers   Cause = "has-members"
	Failed       Cause = "failed" // anything else
)

// Error is a failure with one of these causes.
type Error = caused.Error[Cause]

// Errorf makes one.
func Errorf(cause Cause, format string, args ...any) *Error {
	return caused.Errorf(cause, format, args...)
}

// ErrorOf gives any error a cause. It is nil for nil.
func ErrorOf(err error) *Error { return caused.Of(err, Failed) }

// Cluster is a source with some of its topics.
type Cluster struct {
	ID      string           `json:"id"` // empty: it tells none
	Brokers int              `json:"brokers"`
	Topics  map[string]Topic `json:"topics"` // one that does not exist has no entry
}

// Topic is one that the link's user may know of.
type Topic struct {
	ID         kafka.TopicID `json:"id"` // zero: the source tells none
	Internal   bool          `json:"internal,omitzero"`
	Partitions []Partition   `json:"partitions"`
	Error      *Error        `json:"error,omitzero"` // nothing else is known
}

// Partition says where to fetch.
type Partition struct {
	Leader string            `json:"leader"` // HOST:PORT; empty: it has none
	Epoch  kafka.LeaderEpoch `json:"epoch"`
}

// Find is the topic that a mirror was made of, or why the source has none. cluster and id are what the metadata here has.
func (c Cluster) Find(cluster, name string, id kafka.TopicID) (Topic, *Error) {
	t, exists := c.Topics[name]
	switch {
	case cluster != "" && c.ID != cluster:
		return t, Errorf(OtherCluster, "the link was made with cluster %s, and now leads to %q", cluster, c.ID)
	case !exists:
		return t, Errorf(Missing, "the source has no topic %s, or hides it from the link's user", name)
	case t.Error != nil:
		return t, t.Error
	case !id.IsZero() && !t.ID.IsZero() && t.ID != id:
		return t, Errorf(Recreated, "topic %s was deleted at the source and created again", name)
	}
	return t, nil
}

// Mark is a place in a partition.
type Mark uint8

// The marks.
const (
	Start  Mark = iota // the log start
	Stable             // the last stable offset
	End                // the high watermark
)

// Offsets has a mark for each partition, by topic; NoOffset where its leader has not told it.
type Offsets map[string][]kafka.Offset

// Of is that of one partition.
func (o Offsets) Of(topic string, index kafka.PartitionIndex) kafka.Offset {
	if int(index) >= len(o[topic]) {
		return kafka.NoOffset
	}
	return o[topic][index]
}

// Group is a consumer group with its committed offsets, or a share group with its start offsets.
type Group struct {
	Name    string   `json:"name"`
	Members int      `json:"members,omitzero"`
	Commits []Commit `json:"commits,omitzero"`
	// Shares are the topics that the members of a share group read.
	Shares []string `json:"shares,omitzero"`
	// Queues are all that a share group is known to read, sorted. They need not exist, and it need not have offsets in them.
	Queues []string `json:"queues,omitzero"`
	// Subscribed are the topics that the members of a consumer group read; empty: it has none, or they do not all tell.
	Subscribed []string `json:"subscribed,omitzero"`
	// Streams: it uses the protocol of streams groups.
	Streams bool   `json:"streams,omitzero"`
	Error   *Error `json:"error,omitzero"` // not all of its offsets are known
	// Pending are the topics in which an open transaction has offsets of it. Error is then about these alone.
	Pending []string `json:"pending,omitzero"`
}

// GroupSettings are those that a group has of its own.
type GroupSettings struct {
	Values map[string]string
	Error  *Error // they are not known
}

// Writers is what a source remembers of who has written to a topic. It keeps no trace of a producer without idempotence,
// and does not know to which group a producer belongs.
type Writers struct {
	Transactional []string `json:"transactional_ids,omitzero"` // sorted
	// Unnamed counts the producers that have no transactional id, or one that the link's user may not see.
	Unnamed int    `json:"unnamed,omitzero"`
	Error   *Error `json:"error,omitzero"` // there may be more
}

// Commit is a committed offset.
type Commit struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Offset    kafka.Offset         `json:"offset"`
	Metadata  string               `json:"metadata,omitzero"`
	// Share: it is the start offset of a share group. The records above it that were finished come again.
	Share bool `json:"share,omitzero"`
}

// IsShare reports whether it is a share group, as far as that shows.
func (g *Group) IsShare() bool {
	return len(g.Shares)+len(g.Queues) > 0 || len(g.Commits) > 0 && g.Commits[0].Share
}

// Want is one partition of a fetch.
type Want struct {
	Topic     string
	ID        kafka.TopicID
	Partition kafka.PartitionIndex
	Epoch     kafka.LeaderEpoch
	From      kafka.Offset
}

// Fetched is what a source has answered for one partition to a fetch with read_committed.
type Fetched struct {
	Error *Error
	// OutOfRange: the offset is not in its log. Of the marks, only Start is then known.
	OutOfRange         bool
	Start, Stable, End kafka.Offset // NoOffset: not told
	Batches            []byte       // the last may be cut short
	Aborted            []Aborted
}

// Aborted is a transaction whose records in Fetched.Batches do not count, from First up to the producer's next abort marker.
type Aborted struct {
	Producer kafka.ProducerID
	First    kafka.Offset
}
