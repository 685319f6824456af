package plan

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/shares"
)

// Progress is how far a group of any type has come.
type Progress struct {
	// Committed has the start offsets of a share group: all records before them are finished.
	Committed kadm.OffsetResponses
	Err       error

	queues kadm.ShareOffsets // empty for a consumer group
}

// IsShare reports whether the offsets are those of a share group.
func (p Progress) IsShare() bool { return len(p.queues) > 0 }

// unread is how many of some offsets the group has not read, if it goes on at one. Of a share group it is the most that
// can be unfinished: nobody tells which of the records behind its start offset are.
func (p Progress) unread(topic string, partition int32, some span, at int64) int64 {
	if q, ok := p.queues.Lookup(topic, partition); ok && q.StartOffset >= 0 && q.Lag >= 0 {
		return min(some.countFrom(at), q.Lag)
	}
	return some.countFrom(at)
}

// unfinished is the lag of a share group, or -1.
func (p Progress) unfinished() (records int64) {
	for _, q := range p.queues.Sorted() {
		if q.Err != nil || q.Lag < 0 { // also where it has not begun
			return -1
		}
		records += q.Lag
	}
	return records
}

// progressOf has an entry for each group. One that does not exist has no offsets, and no Err.
func progressOf(ctx context.Context, adm *kadm.Client, groups ...string) map[string]Progress {
	all, answers := map[string]Progress{}, adm.FetchManyOffsets(ctx, groups...)
	var without []string
	for _, group := range groups {
		r, answered := answers[group]
		switch {
		case !answered:
			r.Err = errNoAnswer
		case errors.Is(r.Err, kerr.GroupIDNotFound), r.Err == nil && len(r.Fetched) == 0:
			without = append(without, group)
		}
		all[group] = Progress{Committed: r.Fetched, Err: r.Err}
	}
	for group, r := range shares.Offsets(ctx, adm, without...) {
		all[group] = Progress{Committed: shares.Committed(r.Offsets), Err: r.Err, queues: r.Offsets}
	}
	return all
}

// ProgressOf asks for one group.
func ProgressOf(ctx context.Context, adm *kadm.Client, group string) (Progress, error) {
	p := progressOf(ctx, adm, group)[group]
	if p.Err != nil {
		return p, fmt.Errorf("group %s: %w", display.Clean(group), p.Err)
	}
	return p, nil
}

// describe finds a group of any type. It has the State Dead if there is none.
func describe(ctx context.Context, adm *kadm.Client, name string) (g kadm.DescribedGroup, isShare bool, _ error) {
	groups, err := adm.DescribeGroups(ctx, name)
	if err != nil {
		return g, false, err
	}
	switch g = groups[name]; {
	case errors.Is(g.Err, kerr.GroupIDNotFound):
	case g.Err != nil:
		return g, false, fmt.Errorf("group %s: %w", display.Clean(name), g.Err)
	case g.State != dead && g.State != "": // some brokers call a group dead that never was
		for i := range g.Members { // no plan needs what the client has decoded of these, and one may have many groups
			g.Members[i].Join, g.Members[i].Assigned = kadm.GroupMemberMetadata{}, kadm.GroupMemberAssignment{}
		}
		return g, false, nil
	}
	d, err := shares.Describe(ctx, adm, name)
	if shares.IsAbsent(err) {
		return kadm.DescribedGroup{Group: name, State: dead}, false, nil
	}
	if err != nil {
		return g, false, fmt.Errorf("group %s: %w", display.Clean(name), err)
	}
	g = kadm.DescribedGroup{Group: name, Coordinator: d.Coordinator, State: d.GroupState, ProtocolType: shares.Type}
	for _, m := range d.Members {
		g.Members = append(g.Members, kadm.DescribedGroupMember{MemberID: m.MemberID, ClientID: m.ClientID, ClientHost: m.ClientHost})
	}
	return g, true, nil
}

// The states of a group without members, and of one that does not exist.
const empty, dead = "Empty", "Dead"
