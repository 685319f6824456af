package cutover

import (
	"context"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
)

// copyGroupSettings gives the migrated groups the source's settings that they lack locally. If the call fails, the
// migration continues, and the failure is reported for each share group.
func (l Link) settleGroups(ctx context.Context, moves []GroupMigration, call mirrorcall.Call) (settled []mirrorcall.Settled) {
	moves = slices.DeleteFunc(slices.Clone(moves), func(m GroupMigration) bool { return m.Error != nil })
	for _, m := range moves {
		call.Groups = append(call.Groups, m.Group)
	}
	if call.Kind = mirrorcall.Settle; len(moves) == 0 && !call.All {
		return nil
	}
	a, err := l.call(ctx, call)
	if err == nil {
		return a.Settled
	}
	for _, m := range moves {
		if m.Share {
			settled = append(settled, mirrorcall.Settled{Group: m.Group,
				Left: []source.Error{*source.Errorf(source.Failed, "its settings and subscriptions are not copied: %v", err)}})
		}
	}
	return settled
}

// attachGroupSettings copies the settings of the migrated groups, and stores each result in the group's migration.
func (l Link) attachGroupSettings(ctx context.Context, moves []GroupMigration, dryRun bool) {
	for _, settled := range l.settleGroups(ctx, moves, mirrorcall.Call{DryRun: dryRun}) {
		if i := slices.IndexFunc(moves, func(m GroupMigration) bool { return m.Group == settled.Group }); i >= 0 {
			moves[i].Settings = &settled
		}
	}
}

func unsettled(status mirrorcall.Status) (list []mirrorcall.Settled) {
	for _, n := range status.Unsettled {
		list = append(list, mirrorcall.Settled{Group: n.Group, Left: []source.Error{n.Error}})
	}
	return list
}
