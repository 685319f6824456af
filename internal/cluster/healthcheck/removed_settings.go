package healthcheck

import (
	"strings"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
)

// removedTopicsShown is the number of topics whose removed settings get a line of their own.
const removedTopicsShown = 20

// removedSettings warns of the removed topic settings that still keep records.
func removedSettings(image *meta.Image) (list []finding.Finding) {
	var others []string
	for t := range image.Served().WithRemovedSettings() {
		if len(list) == removedTopicsShown {
			others = append(others, t.Name)
			continue
		}
		var values []string
		restore, until := shell.Holdfast("topic alter", t.Name), t.Removed[0].Until
		for _, s := range t.Removed {
			value := s.Key + "=" + s.Value
			values, restore, until = append(values, value), restore.With("--set", value), min(until, s.Until)
		}
		list = append(list, finding.RemovedSettings.Newf("a client removed %s from topic %s. The records that this would delete are kept "+
			"until %s, or until a disk is nearly full. To undo the removal, run `%s`", strings.Join(values, " and "), t.Name,
			time.UnixMilli(int64(until)).UTC().Format(time.RFC3339), restore))
	}
	if len(others) > 0 {
		list = append(list, finding.RemovedSettings.Newf("settings were also removed from %s. Their values appear here when you have "+
			"restored or confirmed the others", ListNames(others)))
	}
	return list
}
