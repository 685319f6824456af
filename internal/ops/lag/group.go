package lag

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/serving/drop"
)

// Unknown is the value of an offset, a lag or an age that could not be determined.
const Unknown = -1

// The values of Group.Type.
const (
	Classic  = "classic"
	Consumer = "consumer" // Consumer is a group that uses the consumer protocol of KIP-848.
	Streams  = "streams"  // Streams is a Kafka Streams application that uses the streams protocol of KIP-1071.
	Share    = sharesettings.Type
)

// Group holds everything that is known about a consumer group or share group. Its JSON form is the output of `group
// describe`.
type Group struct {
	Group       string   `json:"group"`
	State       string   `json:"state"`
	Type        string   `json:"type"`                  // Type is Classic, Consumer, Streams or Share.
	Epoch       int32    `json:"group_epoch,omitempty"` // Epoch is the group epoch. Classic groups have none.
	Protocol    string   `json:"protocol_type"`
	Assignor    string   `json:"assignor"`
	Coordinator int32    `json:"coordinator"`
	Members     []Member `json:"members"`
	Lag         int64    `json:"lag"`        // Lag is the number of unconsumed records in all partitions, or Unknown.
	StableLag   int64    `json:"stable_lag"` // StableLag is the lag counted only up to the last stable offsets.
	// BehindMs is the age of the oldest unconsumed record: that of its timestamp, unless the coordinator's history shows
	// that the record arrived at another time. It is 0 if there is no such record, and may be Unknown.
	BehindMs int64 `json:"behind_ms"`
	// Unread is the number of offsets that were deleted before the group read them.
	Unread  int64          `json:"expired_unread"`
	Offsets []PartitionLag `json:"offsets"`
	Pending []Pending      `json:"pending_offsets,omitempty"`
	// Missed holds the offset ranges that the group has missed. FindMissed sets it.
	Missed []Missed `json:"missed,omitempty"`
	// History holds the group's recent rebalances and refused requests. FindHistory sets it.
	History *clienthistory.Report `json:"history,omitempty"`
	// Refused holds the requests of the group's consumers that any broker keeps refusing. FindRefused sets it.
	Refused []drop.Refusal `json:"refused_clients,omitempty"`
	// Explanations holds the causes of a consumer group's lag in words, if the caller has added them with ExplainCause.
	Explanations []Explanation `json:"causes,omitempty"`
	// Unlisted counts the assigned partitions that Offsets omits in order to limit memory. None of these partitions
	// is known to exist.
	Unlisted int `json:"unlisted_partitions,omitempty"`

	// Queue holds the record counts of a share group. It is nil for other groups.
	Queue *ShareStats `json:"queue,omitempty"`
	// DeadLetterCounts says what has become of a share group's dead letters. It is nil unless the caller has counted
	// them with package resend.
	DeadLetterCounts *DeadLetterCounts `json:"dead_letter_counts,omitempty"`
	// Settings holds a share group's settings, or nil if they are unknown. Explain sets it.
	Settings *sharesettings.Settings `json:"settings,omitempty"`

	// LeastLag, LeastBehindMs and LeastQueue cover only the partitions whose values are known, so they are lower
	// bounds.
	LeastLag      int64      `json:"-"`
	LeastBehindMs int64      `json:"-"`
	LeastQueue    ShareStats `json:"-"`
	// HasUnstarted is true if Lag omits partitions that hold records but have no committed offset.
	HasUnstarted bool `json:"-"`
	// Err is the reason why the coordinator did not return the group's description or offsets.
	Err error `json:"-"`

	hasUnseen    bool // hasUnseen is true if the group may read partitions that Offsets omits.
	payloadBytes int  // payloadBytes is the size of the members' subscriptions and assignments.
	// subscriptions has a sentence for each of the first few different subscriptions.
	subscriptions []string
	subscribed    map[string]bool // subscribed has the existing topics that the members name.

	// maySeeRefusals is true if the coordinator keeps a history, and has said that the user may describe the cluster.
	maySeeRefusals bool
	// refusalsUnknown is a sentence that says why Refused may be incomplete, or "".
	refusalsUnknown string
}

// IsLagWhole reports whether Lag is known and includes every partition that has records.
func (g Group) IsLagWhole() bool { return g.Lag >= 0 && !g.HasUnstarted }

// Member is one member of a group.
type Member struct {
	Member       string   `json:"member"`
	Instance     string   `json:"instance,omitempty"`
	Client       string   `json:"client"`
	Host         string   `json:"host"`
	Partitions   int      `json:"partitions"`
	Topics       []string `json:"topics,omitempty"` // Topics are the subscribed topics. They are set only in share groups.
	*Reconciling          // Reconciling is nil unless the group's type is Consumer or Streams.
}

// TopicPartition identifies a partition by topic name and number.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// PartitionLag holds a group's committed offset and lag in one partition. Every offset, lag and age in it may be
// Unknown.
type PartitionLag struct {
	TopicPartition
	// Committed is the committed offset, or -1 if there is none. For a share group it is the first unfinished
	// offset.
	Committed int64        `json:"committed"`
	Start     int64        `json:"start_offset"`
	End       int64        `json:"end_offset"`
	Lag       int64        `json:"lag"`
	BehindMs  int64        `json:"behind_ms"`
	Stable    int64        `json:"last_stable_offset"`
	StableLag int64        `json:"stable_lag"`
	HeldBy    *BlockingTxn `json:"held_by,omitempty"`
	Member    string       `json:"member,omitempty"`
	Client    string       `json:"client,omitempty"`
	Host      string       `json:"host,omitempty"`
	Metadata  string       `json:"metadata,omitempty"`
	Error     string       `json:"error,omitempty"`
	// UnchangedMs is for at least how long the committed offset has had its value. It is 0 if that is unknown.
	UnchangedMs int64 `json:"unchanged_ms,omitempty"`
	// WaitedMs is for at least how long the oldest unconsumed record has been in the log, whatever its timestamp says.
	WaitedMs int64 `json:"waited_ms,omitempty"`
	Hot      *Skew `json:"hot,omitempty"` // Hot is set if the partition gets most records of its topic.

	// Queue holds the record counts of the share-partition. It is nil unless a share group has a state for the
	// partition.
	Queue *ShareStats        `json:"queue,omitempty"`
	Stuck *healthcheck.Stuck `json:"stuck,omitempty"`

	route    leaders.Partition
	progress clienthistory.Progress
	// nextRecord is the offset of the oldest unconsumed record, which may follow transaction markers. FindAges sets it.
	nextRecord int64
	// mayBeAborted is true if that record is transactional, so that a read_committed consumer may never see it.
	mayBeAborted bool
	// isUnreadable is true if BehindMs is unknown because the user may not read the topic.
	isUnreadable bool
	// isCommitPending is true if the log starts after Committed, but a transaction is about to replace that offset.
	isCommitPending bool
	// asOf is when the committed offset was fetched. Ages are measured at that time, because the group may have
	// advanced since.
	asOf time.Time
	// lacksAge is true if the leader did not return the record from which BehindMs is computed.
	lacksAge bool
	// avoidsStore is true if the partition has evicted records, and the ReadBudget does not allow reading them.
	avoidsStore bool
	// isHidden is true if the user may not describe the topic.
	isHidden bool
	// hasNoSubscriber is true if only some members subscribe to the topic, and none of them owns the partition.
	hasNoSubscriber bool
}

// IsHeld reports whether the last stable offset is below the end offset, so that an open transaction blocks
// read_committed consumers.
func (p PartitionLag) IsHeld() bool { return p.Stable >= 0 && p.Stable < p.End }

// Expired returns how many offsets were deleted before the group read them.
func (p PartitionLag) Expired() int64 {
	if p.Queue != nil {
		return max(0, p.Queue.Expired)
	}
	if p.Committed < 0 || p.isCommitPending {
		return 0
	}
	return max(0, p.Start-p.Committed)
}

// hasFailed reports whether the lag is unknown because a request failed.
func (p PartitionLag) hasFailed() bool { return p.Lag == Unknown && p.Error != "" }

// IsIdle reports whether the partition holds no records and has no committed offset of the group.
func (p PartitionLag) IsIdle() bool {
	return p.Lag == Unknown && p.Error == "" && p.End <= max(p.Start, 0)
}

// isUnstarted reports whether the partition may hold records but has no committed offset of the group.
func (p PartitionLag) isUnstarted() bool { return p.Lag == Unknown && p.Error == "" && !p.IsIdle() }

// groupOf builds a Group from the responses of the coordinator and the partition leaders. The Group lists every
// partition with a committed offset, every partition of the group's topics, and at most `unverified` assigned
// partitions that are not known to exist.
func groupOf(d groupDescription, committed kadm.OffsetResponses, m *logOffsets, asOf time.Time, unverified int) Group {
	g := Group{Group: d.Group, State: d.State, Protocol: d.ProtocolType, Assignor: d.Protocol, Coordinator: d.coordinator,
		Type: Classic, Members: make([]Member, len(d.Members))}
	owners := m.partitionsOf(d, committed)
	for i, member := range d.Members {
		row := &g.Members[i]
		*row = Member{Member: member.MemberID, Instance: display.Deref(member.InstanceID), Client: member.ClientID, Host: member.ClientHost}
		g.payloadBytes += len(member.ProtocolMetadata) + len(member.MemberAssignment)
		if !d.usesConsumerFormat() {
			continue
		}
		for at := range assigned(member.MemberAssignment) {
			row.Partitions++
			if _, listed := owners[at]; !listed && unverified == 0 {
				g.Unlisted++
				g.hasUnseen = g.hasUnseen || !errors.Is(m.endOffsetError(at), errGone)
				continue
			} else if !listed {
				unverified--
			}
			owners[at] = row
		}
	}
	g.Offsets = make([]PartitionLag, 0, len(owners))
	names := map[string]string{} // Clone the topic names, which point into the response and would keep all of it in memory.
	for at, owner := range owners {
		if _, has := names[at.Topic]; !has {
			names[at.Topic] = strings.Clone(at.Topic)
		}
		g.Offsets = append(g.Offsets, partitionLagOf(TopicPartition{names[at.Topic], at.Partition}, owner, committed, m, asOf))
	}
	slices.SortFunc(g.Offsets, byPartition)
	// A coordinator describes no subscriptions during a rebalance, so without offsets the group's topics are not known.
	if d.usesConsumerFormat() && len(g.Offsets) == 0 && (d.State == "PreparingRebalance" || d.State == "CompletingRebalance") {
		g.hasUnseen = true
	}
	g.subscribed = map[string]bool{}
	for topic := range d.topics {
		if name, exists := names[topic]; exists {
			g.subscribed[name] = true
		}
	}
	g.compareSubscriptions(d)
	g.sumUp()
	return g
}

func byPartition(x, y PartitionLag) int {
	return cmp.Or(strings.Compare(x.Topic, y.Topic), cmp.Compare(x.Partition, y.Partition))
}

// partitionsOf returns the partitions that have a committed offset, and all existing partitions of the group's
// topics. The map's values, which are for the owning members, are still nil.
func (m *logOffsets) partitionsOf(d groupDescription, committed kadm.OffsetResponses) map[TopicPartition]*Member {
	owners, seen := map[TopicPartition]*Member{}, map[string]bool{}
	addExisting := func(topic string) {
		if len(m.ends[topic]) == 0 || seen[topic] {
			return
		}
		seen[topic] = true
		for number := range m.ends[topic] {
			owners[TopicPartition{topic, number}] = nil
		}
	}
	for topic, partitions := range committed {
		addExisting(topic)
		for number := range partitions {
			owners[TopicPartition{topic, number}] = nil
		}
	}
	for topic := range d.topics {
		addExisting(topic)
	}
	return owners
}

func partitionLagOf(at TopicPartition, owner *Member, committed kadm.OffsetResponses, m *logOffsets, asOf time.Time) PartitionLag {
	p := m.withoutCommit(at)
	p.route, p.asOf = m.routes[at], asOf
	commit, has := committed.Lookup(at.Topic, at.Partition)
	if has {
		p.Committed, p.Metadata = commit.At, commit.Metadata
	}
	switch err := m.endOffsetError(at); {
	case errors.Is(err, errGone):
		p.Error, p.Lag = err.Error(), 0
	case err != nil:
		p.Error, p.isHidden = err.Error(), IsDenied(err)
	case commit.Err != nil:
		p.Error = commit.Err.Error()
	// Without a committed offset the lag stays unknown, because the members decide where the group starts.
	case p.Committed >= 0:
		p.Lag = max(0, p.End-p.Committed)
	}
	if owner != nil {
		p.Member, p.Client, p.Host = owner.Member, owner.Client, owner.Host
	}
	return p
}

// failedGroup returns a Group with unknown lag and with Err set to err.
func failedGroup(name string, err error) Group {
	return Group{Group: name, Type: Classic, Coordinator: -1, Lag: Unknown, StableLag: Unknown, BehindMs: Unknown, Err: err}
}

// IsNotFound reports whether the group does not exist. Some brokers describe such a group as Dead instead of
// returning an error.
func (g *Group) IsNotFound() bool {
	return errors.Is(g.Err, kerr.GroupIDNotFound) || g.Err == nil && g.State == "Dead" && len(g.Members)+len(g.Offsets)+len(g.Missed) == 0
}

// Sum returns a Group with the totals of the given partitions.
func Sum(positions []PartitionLag) Group {
	g := Group{Offsets: slices.Clone(positions)}
	g.sumUp()
	return g
}

// sumUp computes the group's totals from its partitions. A partition whose lag is unknown adds nothing, but
// if it holds records, a total lag of 0 is reported as Unknown.
func (g *Group) sumUp() {
	g.LeastLag, g.LeastBehindMs, g.StableLag, g.Unread = 0, 0, 0, 0
	for i := range g.Offsets {
		p := &g.Offsets[i]
		switch {
		case p.Lag == 0:
			p.StableLag, p.BehindMs = 0, 0
		case p.Lag > 0 && p.Stable >= 0 && p.Committed < 0: // The group begins at the log start.
			p.StableLag = max(0, p.Lag-max(0, p.End-p.Stable))
		case p.Lag > 0 && p.Stable >= 0:
			p.StableLag = min(max(0, p.Stable-p.Committed), p.Lag)
		}
		if p.Lag > 0 && p.End > 0 && p.Start == p.End { // The unread records have all been deleted, so no record is waiting.
			p.BehindMs = 0
		}
		g.LeastLag += max(0, p.Lag)
		g.LeastBehindMs = max(g.LeastBehindMs, p.BehindMs)
		g.StableLag += max(0, p.StableLag)
		g.Unread += p.Expired()
	}
	g.Lag, g.BehindMs = g.LeastLag, g.LeastBehindMs
	if g.has(func(p PartitionLag) bool { return p.Lag > 0 && p.BehindMs == Unknown }) {
		g.BehindMs = Unknown
	}
	if g.has(func(p PartitionLag) bool { return p.Lag > 0 && p.StableLag == Unknown }) {
		g.StableLag = Unknown
	}
	if g.IsShare() {
		g.sumShareStats()
	}
	g.HasUnstarted = g.has(PartitionLag.isUnstarted)
	if g.hasUnseen || g.has(PartitionLag.hasFailed) || g.Lag == 0 && g.HasUnstarted {
		g.Lag, g.StableLag, g.BehindMs = Unknown, Unknown, Unknown
	}
}

func (g *Group) has(is func(PartitionLag) bool) bool { return slices.ContainsFunc(g.Offsets, is) }

// Unanswered counts the partitions whose lag is unknown, and those whose age is unknown, because a broker did not
// respond. Partitions for which the user lacks permission are not counted.
func (g *Group) Unanswered() (lags, ages int) {
	for _, p := range g.Offsets {
		switch {
		case p.hasFailed() && !p.isHidden:
			lags++
		case p.lacksAge, p.Lag > 0 && p.Start == Unknown && p.BehindMs == Unknown:
			ages++
		}
	}
	return lags, ages
}

// WhyLagIsUnknown returns the first reason why the group has no total lag. Call it only for such a group.
func (g *Group) WhyLagIsUnknown() string {
	switch i := slices.IndexFunc(g.Offsets, PartitionLag.hasFailed); {
	case g.Err != nil:
		return "the committed offsets or the members could not be fetched: " + explainTimeout(g.Err).Error()
	case i >= 0:
		return fmt.Sprintf("partition %s-%d: %s", g.Offsets[i].Topic, g.Offsets[i].Partition, g.Offsets[i].Error)
	case g.HasUnstarted:
		return "a partition has records, but no committed offset yet"
	case g.State == stateNotReady:
		return "the streams group is not ready"
	}
	return "the assigned partitions are not known, as during a rebalance"
}

// HasUnreadable reports whether a lag could not be examined, because the user may not read the topic.
func (g *Group) HasUnreadable() bool {
	return g.has(func(p PartitionLag) bool { return p.isUnreadable })
}

// IsDenied reports whether err is an authorization failure.
func IsDenied(err error) bool {
	_, denied := errors.AsType[*kadm.AuthError](err)
	return denied || slices.ContainsFunc([]error{kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
		kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed}, func(code error) bool { return errors.Is(err, code) })
}

// HasStarts reports whether Unread is complete. For a consumer group, that requires the log start offset of every
// partition with a committed offset.
func (g *Group) HasStarts() bool {
	if g.IsShare() {
		return g.Queue.IsKnown()
	}
	return !g.has(func(p PartitionLag) bool { return p.Committed >= 0 && p.Start == Unknown && p.Lag != 0 })
}

// Topics returns the sorted names of the topics that the group reads or has committed offsets for.
func (g *Group) Topics() (topics []string) {
	for _, p := range g.Offsets {
		topics = append(topics, p.Topic)
	}
	return slices.Compact(topics)
}
