package machine

import (
	"path/filepath"

	"holdfast/internal/config"
)

// Ephemeral returns why the data directory may not survive a reboot or the removal of its container, or "" if no
// such risk is known. The directory need not exist yet.
func Ephemeral(dir string) string {
	at := existingPart(dir)
	target, err := filepath.EvalSymlinks(at)
	if config.Temporary(dir) || err == nil && config.Temporary(target) {
		return "the data directory is in a temporary location: the system may delete it, and all records, at boot or after some days"
	}
	return withoutVolume(at)
}

// existingPart returns dir if it exists, and otherwise its nearest existing ancestor.
func existingPart(dir string) string {
	for dir != filepath.Dir(dir) && !exists(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}
