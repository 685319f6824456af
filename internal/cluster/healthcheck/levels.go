package healthcheck

import "holdfast/internal/cluster/meta"

// LevelFeatures describes, for operators, what a metadata feature level above the minimum brings. It returns nil for
// any other level.
func LevelFeatures(level int) []string {
	if level == int(meta.LevelRelease080) {
		return []string{"erasures that also reach the backups", "streams groups (group.protocol=streams) and their settings",
			"the end of the way back to 0.7.0"}
	}
	return nil
}
