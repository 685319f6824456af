package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/protocol/listing"
)

// Progress holds the committed offsets of a consumer group, or the start offsets and lags of a share group.
type Progress struct {
	// Committed holds the committed offsets. For a share group it holds the start offsets, before which all records
	// are finished.
	Committed kadm.OffsetResponses
	Err       error

	shareOffsets kadm.ShareOffsets // shareOffsets is empty for a consumer group.
	// unstarted holds the sorted partitions in which the group would begin at the log start. Committed has -1 for them.
	unstarted listing.Unstarted
}

func (p Progress) isUnstarted(topic string, partition int32) bool {
	_, found := slices.BinarySearch(p.unstarted[topic], partition)
	return found
}

// IsShare reports whether the offsets belong to a share group.
func (p Progress) IsShare() bool { return len(p.shareOffsets) > 0 }

// unread returns how many offsets in the span `some` the group has not read, if it continues at the offset `at`.
// For a share group the result is an upper bound, because brokers do not report which records after the start
// offset are finished.
func (p Progress) unread(topic string, partition int32, some span, at int64) int64 {
	if q, ok := p.shareOffsets.Lookup(topic, partition); ok && q.StartOffset >= 0 && q.Lag >= 0 {
		return min(some.countFrom(at), q.Lag)
	}
	return some.countFrom(at)
}

// unfinished returns the total lag of a share group, or -1 if the lag of any partition is unknown.
func (p Progress) unfinished() (records int64) {
	for _, q := range p.shareOffsets.Sorted() {
		if q.Err != nil || q.Lag < 0 { // The lag is also negative for a partition that has no share state yet.
			return -1
		}
		records += q.Lag
	}
	return records
}

// progressOf fetches the offsets of groups of any type, and returns an entry for each group. The entry of a group
// that does not exist has no offsets and no Err.
func progressOf(ctx context.Context, adm *kadm.Client, groups ...string) map[string]Progress {
	return progressFrom(ctx, adm, groups, adm.FetchManyOffsets(ctx, groups...), nil)
}

// progressWithUnstarted is like progressOf, but also finds where the groups would begin at the log start.
func progressWithUnstarted(ctx context.Context, cl *kgo.Client, groups ...string) map[string]Progress {
	adm := kadm.NewClient(cl)
	answers := adm.FetchManyOffsets(ctx, groups...)
	return progressFrom(ctx, adm, groups, answers, lag.AddUnstarted(ctx, cl, answers))
}

func progressFrom(ctx context.Context, adm *kadm.Client, groups []string, answers kadm.FetchOffsetsResponses,
	unstarted map[string]listing.Unstarted) map[string]Progress {
	all := map[string]Progress{}
	var without []string
	for _, group := range groups {
		r, answered := answers[group]
		switch {
		case !answered:
			r.Err = errNoAnswer
		case errors.Is(r.Err, kerr.GroupIDNotFound), r.Err == nil && len(r.Fetched) == 0:
			without = append(without, group)
		}
		all[group] = Progress{Committed: r.Fetched, Err: r.Err, unstarted: unstarted[group]}
	}
	for group, r := range sharesettings.Offsets(ctx, adm, without...) {
		all[group] = Progress{Committed: sharesettings.Committed(r.Offsets), Err: r.Err, shareOffsets: r.Offsets}
	}
	return all
}

// ProgressOf fetches the offsets of one consumer group or share group.
func ProgressOf(ctx context.Context, adm *kadm.Client, group string) (Progress, error) {
	p := progressOf(ctx, adm, group)[group]
	if p.Err != nil {
		return p, fmt.Errorf("group %s: %w", display.Clean(group), p.Err)
	}
	return p, nil
}

// describe describes a group of any type. If the group does not exist, the result has the state Dead.
func describe(ctx context.Context, adm *kadm.Client, name string) (g kadm.DescribedGroup, isShare bool, _ error) {
	groups, err := adm.DescribeGroups(ctx, name)
	if err != nil {
		return g, false, err
	}
	switch g = groups[name]; {
	case errors.Is(g.Err, kerr.GroupIDNotFound):
	case g.Err != nil:
		return g, false, fmt.Errorf("group %s: %w", display.Clean(name), g.Err)
	case g.State != dead && g.State != "": // Some brokers describe a nonexistent group as Dead instead of returning an error.
		// Drop the decoded subscriptions and assignments to save memory. No plan needs them, and a plan may cover
		// many groups.
		for i := range g.Members {
			g.Members[i].Join, g.Members[i].Assigned = kadm.GroupMemberMetadata{}, kadm.GroupMemberAssignment{}
		}
		return g, false, nil
	}
	d, err := sharesettings.Describe(ctx, adm, name)
	if sharesettings.IsAbsent(err) {
		return kadm.DescribedGroup{Group: name, State: dead}, false, nil
	}
	if err != nil {
		return g, false, fmt.Errorf("group %s: %w", display.Clean(name), err)
	}
	g = kadm.DescribedGroup{Group: name, Coordinator: d.Coordinator, State: d.GroupState, ProtocolType: sharesettings.Type,
		AuthorizedOperations: d.AuthorizedOperations}
	for _, m := range d.Members {
		g.Members = append(g.Members, kadm.DescribedGroupMember{MemberID: m.MemberID, ClientID: m.ClientID, ClientHost: m.ClientHost})
	}
	return g, true, nil
}

// empty is the state of a group without members, and dead the state of a group that does not exist.
const empty, dead = "Empty", "Dead"
