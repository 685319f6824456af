package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/display"
)

// GroupsDeletion is the plan for deleting groups.
type GroupsDeletion struct {
	Groups []GroupDeletion
	// MayOmitOffsets is true if ACLs may hide topics from the user. Offsets in those are deleted, but not counted.
	MayOmitOffsets bool

	conn *ops.Conn
}

// GroupDeletion describes the data that deleting a group would lose.
type GroupDeletion struct {
	kadm.DescribedGroup
	Offsets int            // Offsets is the number of the group's committed offsets.
	ByTopic map[string]int // ByTopic is the number of committed offsets in each topic.
	IsShare bool
	// Unfinished is the number of records that a share group has not finished, or -1 if a leader did not report its
	// count.
	Unfinished int64
	// LikelyRefusal is set if the group has members. They may still leave before Apply.
	LikelyRefusal error
	Denied        error // Denied is set if the user lacks DELETE on the group.
}

// DeleteGroups counts the committed offsets that deleting the groups would lose, in the topics that the user may
// describe. It deletes nothing.
func DeleteGroups(ctx context.Context, conn *ops.Conn, names ...string) (_ GroupsDeletion, err error) {
	adm, all := kadm.NewClient(conn.Client), GroupsDeletion{conn: conn}
	for _, name := range names {
		d := GroupDeletion{ByTopic: map[string]int{}}
		if d.DescribedGroup, d.IsShare, err = describe(ctx, adm, name); err != nil {
			return GroupsDeletion{}, err
		}
		p, err := ProgressOf(ctx, adm, name)
		if err != nil {
			return GroupsDeletion{}, err
		}
		p.Committed.Each(func(o kadm.OffsetResponse) {
			d.Offsets++
			d.ByTopic[o.Topic]++
		})
		if d.State == dead && d.Offsets == 0 {
			return GroupsDeletion{}, fmt.Errorf("group %s: %w", display.Clean(name), kerr.GroupIDNotFound)
		}
		d.Unfinished = p.unfinished()
		if d.State != dead && d.State != empty {
			d.LikelyRefusal = fmt.Errorf("group %s cannot be deleted until its consumers have stopped", display.Clean(name))
		}
		if conn.Secret.IsZero() && len(d.AuthorizedOperations) > 0 && !slices.Contains(d.AuthorizedOperations, kadm.OpDelete) {
			d.Denied = fmt.Errorf("this user lacks DELETE on group %s: %w", display.Clean(name), kerr.GroupAuthorizationFailed)
		}
		all.Groups = append(all.Groups, d)
	}
	all.MayOmitOffsets = permissionsOf(ctx, conn).lacks(kadm.OpDescribeConfigs) || accessadmin.LaxMode(ctx, adm) == ""
	return all, nil
}

// Kinds returns the kinds of loss that deleting the group causes.
func (d GroupDeletion) Kinds() (kinds []Kind) {
	for _, topic := range slices.Sorted(maps.Keys(d.ByTopic)) {
		kinds = append(kinds, Kind{GroupOffsets, topic})
	}
	return kinds
}

// GroupResult is the outcome of deleting one group.
type GroupResult struct {
	Group string
	Err   error
}

// Apply deletes the groups, and returns a result for each.
func (d GroupsDeletion) Apply(ctx context.Context) (results []GroupResult, _ error) {
	var names []string
	for _, g := range d.Groups {
		names = append(names, g.Group)
	}
	answers, err := kadm.NewClient(d.conn.Client).DeleteGroups(ctx, names...)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		r, isAnswered := answers[name]
		if !isAnswered {
			r.Err = ErrUnanswered
		}
		results = append(results, GroupResult{name, ops.BrokerErrorOf(r.Err, r.ErrMessage)})
	}
	return results, nil
}

func (r GroupResult) failure() error { return r.Err }
