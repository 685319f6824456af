// Package mirrorsource defines the values that describe a mirror's source cluster: its topics, its groups and its
// fetch responses. The package is pure. Package mirrorclient reads these values from a cluster that speaks Kafka's
// protocol.
package mirrorsource

import (
	"cmp"
	"slices"

	"holdfast/internal/platform/caused"
	"holdfast/internal/protocol/kafka"
)

// Cause says why a link is not copying. The values appear in reports and metrics.
type Cause string

// These are the values of Cause. All except Diverged may clear without intervention.
const (
	NoSettings   Cause = "no-settings"   // the link's settings are missing or unusable on this broker
	Unreachable  Cause = "unreachable"   // no broker of the source responds
	LoginRefused Cause = "login-refused" // TLS or SASL authentication failed
	Forbidden    Cause = "forbidden"     // the link's user lacks a permission at the source
	OtherCluster Cause = "other-cluster" // the link's address leads to a cluster with another id
	Missing      Cause = "missing"       // the source has no such topic or partition
	Recreated    Cause = "recreated"     // the source's topic with that name has another topic id
	NoLeader     Cause = "no-leader"     // the source partition has no leader, or its leader just changed
	OldFormat    Cause = "old-format"    // the source has messages in a format from before Kafka 0.11
	Corrupt      Cause = "corrupt"       // a fetched or local batch cannot be read
	// Shorter means that the source seems to lack records that were copied. After a minute, the cause becomes
	// Diverged.
	Shorter Cause = "shorter"
	// Refused means that the local partition accepts no writes, because of too few replicas, a full disk, or a
	// group in retention.groups.
	Refused  Cause = "refused"
	Diverged Cause = "diverged"
	// AwaitsEviction means that a tiered partition waits until records that were copied earlier have left the disks.
	AwaitsEviction Cause = "awaits-eviction"
	// NameTaken means that a standby's pattern matches a source topic whose name is used by another local topic.
	NameTaken  Cause = "name-taken"
	HasMembers Cause = "has-members"
	// GroupsUnlisted means that the source's list of groups is incomplete, because a coordinator is down or is changing.
	GroupsUnlisted Cause = "groups-unlisted"
	Failed         Cause = "failed" // any other error
)

// Error is an error that carries a Cause.
type Error = caused.Error[Cause]

// Errorf returns an Error with the given cause and a formatted text.
func Errorf(cause Cause, format string, args ...any) *Error {
	return caused.Errorf(cause, format, args...)
}

// ErrorOf converts any error to an Error, with the cause Failed if it has none. It returns nil for nil.
func ErrorOf(err error) *Error { return caused.Of(err, Failed) }

// Cluster is the metadata of a source cluster, with the topics that were requested.
type Cluster struct {
	ID      string           `json:"id"` // the cluster id; empty if the source reports none
	Brokers int              `json:"brokers"`
	Topics  map[string]Topic `json:"topics"` // a topic that does not exist has no entry
}

// Topic is the metadata of a source topic that is visible to the link's user.
type Topic struct {
	ID         kafka.TopicID `json:"id"` // zero if the source reports no topic ids
	Internal   bool          `json:"internal,omitzero"`
	Partitions []Partition   `json:"partitions"`
	Error      *Error        `json:"error,omitzero"` // if set, nothing else is known about the topic
}

// Partition holds the leader address and leader epoch of a source partition.
type Partition struct {
	Leader string            `json:"leader"` // HOST:PORT, or empty if the partition has no leader
	Epoch  kafka.LeaderEpoch `json:"epoch"`
}

// Find returns the source topic that a mirror was created from, or the reason why the source does not have it.
// `cluster` and `id` are the source's cluster id and topic id from the local metadata. An empty or zero value is
// not checked.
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

// OffsetKind selects one of a partition's offsets: the log start offset, the last stable offset or the high
// watermark.
type OffsetKind uint8

// These are the values of OffsetKind.
const (
	Start  OffsetKind = iota // the log start offset
	Stable                   // the last stable offset
	End                      // the high watermark
)

// Offsets holds one offset per partition, by topic name. An entry is NoOffset if the partition's leader did not
// report it.
type Offsets map[string][]kafka.Offset

// Of returns the offset of one partition, or NoOffset if it is unknown.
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
	// ShareMemberTopics holds the topics that the current members of a share group subscribe to.
	ShareMemberTopics []string `json:"shares,omitzero"`
	// ShareTopics holds all topics that a share group is known to read, sorted. The topics need not exist, and the
	// group need not have offsets in them.
	ShareTopics []string `json:"queues,omitzero"`
	// Backlogs holds a share group's unfinished records in the partitions for which the cluster reports any.
	Backlogs []Backlog `json:"backlogs,omitzero"`
	// Subscribed holds the topics that the members of a consumer group subscribe to. It is empty if the group has
	// no members, or if some member does not report its topics.
	Subscribed []string `json:"subscribed,omitzero"`
	Error      *Error   `json:"error,omitzero"` // set if some of the group's offsets could not be read
	// Pending holds the topics in which an open transaction has pending offsets of the group. If Pending is not
	// empty, Error refers only to these topics.
	Pending []string `json:"pending,omitzero"`
}

// GroupList holds groups of a source, sorted by name, and says whether any may be missing.
type GroupList struct {
	Groups []Group
	// Missing has the cause GroupsUnlisted if some coordinators have not listed their groups.
	Missing *Error
	// Unchecked says why it is unknown whether all coordinators have. It is empty if that is known.
	Unchecked string
	// Untagged is true if a broker does not report in which partitions a group without an offset begins at the log start.
	Untagged bool
}

// Complete returns the groups, or an error if some are known to be missing.
func (l GroupList) Complete() ([]Group, error) {
	if l.Missing != nil {
		return nil, l.Missing
	}
	return l.Groups, nil
}

// GroupSettings holds the config overrides of one group.
type GroupSettings struct {
	Values map[string]string // nil if the cluster has not answered
	Error  *Error            // set if the settings could not be read
}

// Writers holds the producers that a source remembers for a topic. The source keeps no state for non-idempotent
// producers, and does not know which group's application a producer belongs to.
type Writers struct {
	Transactional []string `json:"transactional_ids,omitzero"` // the producers' transactional ids, sorted
	// Unnamed counts the producers that have no transactional id, or whose transactional id the link's user may not
	// see.
	Unnamed int    `json:"unnamed,omitzero"`
	Error   *Error `json:"error,omitzero"` // set if the list of producers may be incomplete
}

// Commit is a group's committed offset in one partition.
type Commit struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Offset    kafka.Offset         `json:"offset"`
	Metadata  string               `json:"metadata,omitzero"`
	// Share is true if Offset is the start offset of a share group. Records above it that were already acknowledged
	// are delivered again after a migration.
	Share bool `json:"share,omitzero"`
	// Unstarted is true if a standby's source or a restore point has no such offset. Offset then stands for the log start.
	Unstarted bool `json:"unstarted,omitzero"`
}

// ByPartition orders commits by topic and partition.
func ByPartition(a, b Commit) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// GroupIndex holds groups by their names. ByName builds it, and sorts each group's commits with ByPartition.
type GroupIndex map[string]Group

// ByName indexes groups. It does not change them.
func ByName(groups []Group) GroupIndex {
	all := GroupIndex{}
	for _, g := range groups {
		g.Commits = slices.SortedFunc(slices.Values(g.Commits), ByPartition)
		all[g.Name] = g
	}
	return all
}

// OffsetAt returns a group's offset in a partition, or NoOffset.
func (x GroupIndex) OffsetAt(group, topic string, index kafka.PartitionIndex) kafka.Offset {
	if i, found := slices.BinarySearchFunc(x[group].Commits, Commit{Topic: topic, Partition: index}, ByPartition); found {
		return x[group].Commits[i].Offset
	}
	return kafka.NoOffset
}

// IsShare reports whether the group's subscriptions or offsets show that it is a share group.
func (g *Group) IsShare() bool {
	return len(g.ShareMemberTopics)+len(g.ShareTopics) > 0 || len(g.Commits) > 0 && g.Commits[0].Share
}

// FetchPartition is one partition of a fetch request, with the offset to fetch from.
type FetchPartition struct {
	Topic     string
	ID        kafka.TopicID
	Partition kafka.PartitionIndex
	Epoch     kafka.LeaderEpoch
	From      kafka.Offset
}

// Fetched is the source's response for one partition of a read_committed fetch.
type Fetched struct {
	Error *Error
	// OutOfRange is true if the fetch offset is outside the source's log. Of the three offsets below, only Start is
	// then known.
	OutOfRange bool
	// These are the log start offset, last stable offset and high watermark. Each is NoOffset if the source did not
	// report it.
	Start, Stable, End kafka.Offset
	Batches            []byte // the last batch may be incomplete
	Aborted            []Aborted
}

// Aborted is an aborted transaction in Fetched.Batches. It covers the producer's records from the offset First up
// to that producer's next abort marker.
type Aborted struct {
	Producer kafka.ProducerID
	First    kafka.Offset
}
