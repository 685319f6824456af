package machine

import (
	"path/filepath"

	"holdfast/internal/config"
)

// Ephemeral says why a data directory may not outlast a boot or its container; empty: nothing is known against it.
// The directory need not exist yet.
func Ephemeral(dir string) string {
	at := existingPart(dir)
	target, err := filepath.EvalSymlinks(at)
	if config.Temporary(dir) || err == nil && config.Temporary(target) {
		return "the data directory is in a temporary location: the system may delete it, and all records, at boot or after some days"
	}
	return withoutVolume(at)
}

// existingPart is dir, or the nearest directory above it that exists.
func existingPart(dir string) string {
	for dir != filepath.Dir(dir) && !exists(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}
