package cutover

import (
	"context"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
)

// copyGroupSettings gives the migrated groups the source's settings that they lack locally. If the call fails, the
// migration continues, and the failure is reported for each share group.
func (l Link) copyGroupSettings(ctx context.Context, moves []GroupMigration, call mirrorcall.Call) (settled []mirrorcall.SettingsResult) {
	moves = slices.DeleteFunc(slices.Clone(moves), func(m GroupMigration) bool { return m.Error != nil })
	for _, m := range moves {
		call.Groups = append(call.Groups, m.Group)
	}
	if call.Kind = mirrorcall.CopyGroupSettings; len(moves) == 0 && !call.All {
		return nil
	}
	a, err := l.call(ctx, call)
	if err == nil {
		return a.SettingsResults
	}
	for _, m := range moves {
		if m.Share {
			settled = append(settled, mirrorcall.SettingsResult{Group: m.Group,
				NotCopied: []mirrorsource.Error{*mirrorsource.Errorf(mirrorsource.Failed,
					"its settings and subscriptions are not copied: %v", err)}})
		}
	}
	return settled
}

// attachGroupSettings copies the settings of the migrated groups, and stores each result in the group's migration.
func (l Link) attachGroupSettings(ctx context.Context, migrations []GroupMigration, dryRun bool) {
	for _, settled := range l.copyGroupSettings(ctx, migrations, mirrorcall.Call{DryRun: dryRun}) {
		if i := slices.IndexFunc(migrations, func(m GroupMigration) bool { return m.Group == settled.Group }); i >= 0 {
			migrations[i].Settings = &settled
		}
	}
}

func uncopiedGroupSettings(status mirrorcall.Status) (list []mirrorcall.SettingsResult) {
	for _, n := range status.SettingsDiffer {
		list = append(list, mirrorcall.SettingsResult{Group: n.Group, NotCopied: []mirrorsource.Error{n.Error}})
	}
	return list
}
