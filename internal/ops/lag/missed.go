package lag

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/listing"
	"holdfast/internal/protocol/operation"
	"holdfast/internal/protocol/wire"
)

// Missed holds the offset ranges (gaps) that a group has missed in one topic, as stored by the group's coordinator.
type Missed struct {
	Topic string `json:"topic"`
	// Offsets is the total number of missed offsets, including those in older ranges that Gaps omits.
	Offsets int64         `json:"offsets"`
	Gaps    []MissedRange `json:"gaps"` // Gaps holds the most recent missed ranges, in chronological order.
	// HasResumed is true if the group went on reading the topic after a gap.
	HasResumed bool `json:"-"`

	id [16]byte
}

// MissedRange is one gap: a range of offsets that the group had not committed when the records were deleted, or
// when the group's committed offset expired.
type MissedRange struct {
	Partition int32  `json:"partition"`
	Range            // Range holds the missed offsets.
	TimeMs    int64  `json:"time_ms"` // TimeMs is a Unix time in milliseconds.
	Cause     string `json:"cause"`   // Cause is the name of a wire.MissedCause.
	// Skipped is the range that ends at the group's first commit after the gap. The group may have read these
	// records, or may have jumped over them.
	Skipped *Range `json:"possibly_skipped,omitempty"`
	// Seek is a `group seek` command that goes back to the possibly skipped records that still exist. It is set
	// only for the oldest such gap of each partition.
	Seek string `json:"seek,omitempty"`
}

// Range is the offsets from First to Last, inclusive.
type Range struct {
	First int64 `json:"first_offset"`
	Last  int64 `json:"last_offset"`
}

// Text formats the range for display, such as "10 to 19".
func (r Range) Text() string { return fmt.Sprintf("%d to %d", r.First, r.Last) }

// Time returns when the gap was detected or last extended.
func (r MissedRange) Time() time.Time { return time.UnixMilli(r.TimeMs).UTC() }

// Unlisted returns the number of missed offsets in older ranges that m.Gaps omits.
func (m Missed) Unlisted() int64 {
	n := m.Offsets
	for _, x := range m.Gaps {
		n -= x.Last - x.First + 1
	}
	return max(0, n)
}

// Seeks returns the `group seek` commands that go back to the topic's possibly skipped records.
func (m Missed) Seeks() (list []string) {
	for _, x := range m.Gaps {
		if x.Seek != "" {
			list = append(list, x.Seek)
		}
	}
	return list
}

// MissedOffsets returns the number of offsets that the group has missed in all topics.
func (g *Group) MissedOffsets() (n int64) {
	for _, m := range g.Missed {
		n += m.Offsets
	}
	return n
}

// MissedDoubt returns the sentences that say what the brokers cannot know about the group's gaps, and what a seek costs if the
// group has read the records after all. It is empty if no seek is suggested.
func (g *Group) MissedDoubt() string {
	hasSeek, isReused := false, false
	for _, m := range g.Missed {
		for _, x := range m.Gaps {
			hasSeek = hasSeek || x.Seek != ""
			isReused = isReused || x.Cause == wire.MissedByReuse.String()
		}
	}
	const cost = "A seek makes the group process again what it has already read, even in transactions."
	switch {
	case !hasSeek:
		return ""
	case isReused:
		return "The cause offsets-reused can be a false alarm: the brokers have not seen the consumer start from the committed " +
			"offset, but it may have. " + cost
	}
	return cost
}

// AcceptCommand returns the `group accept` command line that clears the group's missed offset ranges.
func (g *Group) AcceptCommand() string { return shell.Holdfast("group accept", g.Group).String() }

// WithMissed returns the sorted names of the groups that have missed records, including groups that otherwise do
// not exist any more.
func (s Source) WithMissed(ctx context.Context) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	q := kmsg.NewPtrListGroupsRequest()
	q.UnknownTags.Set(wire.MissedTag, []byte{1})
	listed, err := listing.GroupsBy(ctx, s.Conn.Client, q)
	// A broker that does not know the tag lists all its groups, and those entries have a state.
	names = slices.DeleteFunc(listed.Names(), func(name string) bool { return listed.ByName[name].GroupState != "" })
	return names, explainTimeout(cmp.Or(err, listed.Missing))
}

// FindMissed sets Missed in groups that Lags has returned, and returns the lookups that failed. If a group was not
// found but has missed ranges, its Err is cleared and its state becomes Dead.
func (s Source) FindMissed(ctx context.Context, list []Group) []FailedLookup {
	return s.describeWithTags(ctx, list, wire.MissedTag)
}

// describeWithTags sends DescribeGroups with Holdfast's tagged fields, and adds the results to the groups.
func (s Source) describeWithTags(ctx context.Context, list []Group, tags ...uint32) (unknown []FailedLookup) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	byName := map[string]*Group{}
	for i := range list {
		if g := &list[i]; g.Err == nil || g.IsNotFound() {
			byName[g.Group] = g
		}
	}
	if len(byName) == 0 {
		return nil
	}
	errs, led := map[string]error{}, map[int32][]*Group{}
	for name, c := range s.admin().FindGroupCoordinators(ctx, slices.Collect(maps.Keys(byName))...) {
		if errs[name] = c.Err; c.Err == nil && byName[name] != nil {
			led[c.NodeID] = append(led[c.NodeID], byName[name])
		}
	}
	var all fanout.Group
	failed := make(chan map[string]error, len(led))
	for coordinator, groups := range led {
		all.Go(func() { failed <- s.fetchTagged(ctx, coordinator, groups, tags) })
	}
	all.Wait()
	for range led {
		maps.Copy(errs, <-failed)
	}
	for _, name := range slices.Sorted(maps.Keys(errs)) {
		if errs[name] != nil {
			unknown = append(unknown, FailedLookup{What: LookupMissed, Group: name, Err: explainTimeout(errs[name])})
		}
	}
	return unknown
}

// fetchTagged requests the tagged fields of some groups from their coordinator, and returns the errors by group
// name. It addresses the broker directly, because the client would drop Holdfast's tagged field when it splits the
// request by coordinator.
func (s Source) fetchTagged(ctx context.Context, coordinator int32, groups []*Group, tags []uint32) map[string]error {
	q := kmsg.NewPtrDescribeGroupsRequest()
	for _, tag := range tags {
		q.UnknownTags.Set(tag, []byte{1})
	}
	for _, g := range groups {
		q.Groups = append(q.Groups, g.Group)
	}
	var answer wire.DescribeGroupsResponse
	raw, err := s.Conn.Client.Broker(int(coordinator)).RetriableRequest(ctx, q)
	if err == nil {
		err = answer.Decode(raw.AppendTo(nil), raw.GetVersion())
	}
	errs := map[string]error{}
	for i, g := range groups {
		switch {
		case err != nil:
			errs[g.Group] = err
		case i >= len(answer.Groups) || answer.Groups[i].Group != g.Group:
			errs[g.Group] = errNoAnswer
		case answer.Groups[i].ErrorCode != 0 && answer.Groups[i].ErrorCode != kerr.GroupIDNotFound.Code:
			errs[g.Group] = kerr.ErrorForCode(answer.Groups[i].ErrorCode)
		default:
			g.applyMissed(coordinator, answer.Groups[i].Missed)
			errs[g.Group] = g.applyHistory(answer.Groups[i].History)
		}
	}
	return errs
}

func (g *Group) applyMissed(coordinator int32, topics []wire.DescribeGroupsResponseGroupMissed) {
	if len(topics) > 0 && g.Err != nil {
		*g = Group{Group: g.Group, State: "Dead", Type: Classic, Coordinator: coordinator, Members: []Member{}, Offsets: []PartitionLag{}}
	}
	for _, t := range topics {
		m := Missed{Topic: t.Topic, Offsets: t.Total, HasResumed: healthcheck.HasResumed(t.Gaps), id: t.TopicID}
		sought := map[int32]bool{}
		for _, x := range t.Gaps {
			r := MissedRange{Partition: x.Partition, Range: Range{x.From, x.To - 1}, TimeMs: x.Timestamp,
				Cause: wire.MissedCause(x.Cause).String()}
			if x.SkippedTo > x.SkippedFrom {
				r.Skipped = &Range{x.SkippedFrom, x.SkippedTo - 1}
			}
			if !sought[x.Partition] {
				r.Seek = g.seekBack(t.Topic, x)
				sought[x.Partition] = r.Seek != ""
			}
			m.Gaps = append(m.Gaps, r)
		}
		g.Missed = append(g.Missed, m)
	}
}

// seekBack returns the `group seek` command that goes back to the possibly skipped records of a gap, or "" if none
// of those records still exists.
func (g *Group) seekBack(topic string, x wire.DescribeGroupsResponseGroupMissedGap) string {
	to, end := x.SkippedFrom, x.SkippedTo
	// The group has not committed since the gap, and the gap's own records may still exist.
	if end < 0 && wire.MissedCause(x.Cause).MayKeepRecords() {
		end = x.To
	}
	if i := slices.IndexFunc(g.Offsets,
		func(p PartitionLag) bool { return p.TopicPartition == TopicPartition{topic, x.Partition} }); i >= 0 {
		to = max(to, g.Offsets[i].Start)
	}
	if to >= end {
		return ""
	}
	return g.seekCommand(topic, x.Partition, to).String()
}

// seekCommand returns a command that only shows its plan, because a seek erases the metadata of the offsets.
func (g *Group) seekCommand(topic string, partitions, to any) shell.Command {
	return shell.Holdfast("group seek", g.Group).With("--topic", topic, "-p", partitions, "--to", to)
}

// Accept clears the missed offset ranges in g.Missed at the coordinator. The ranges of a topic are kept if the
// group has missed more of that topic since they were fetched.
func (s Source) Accept(ctx context.Context, g *Group) error {
	q := operation.Missed{Group: g.Group}
	for _, m := range g.Missed {
		q.Topics = append(q.Topics, wire.DeleteGroupsRequestAccepted{TopicID: m.id, Total: m.Offsets})
	}
	_, err := ops.Do(ctx, s.Conn.Client.Broker(int(g.Coordinator)), 0, operation.AcceptMissed, q)
	if errors.Is(err, ops.ErrNoSuchReport) {
		return errors.New("its coordinator keeps no gaps")
	}
	if refusal, ok := errors.AsType[*ops.BrokerError](err); ok {
		return refusal.Err
	}
	return err
}
