// Package backups stands in for ops/backups until that is merged.
package backups

import (
	"holdfast/internal/copying/backup"
	"holdfast/internal/storage/objects"
)

// Problem makes health fail.
const Problem = "problem"

// Trouble is what is wrong.
type Trouble struct{ Severity, Text, Cure string }

// Cure says what to do.
func Cure(objects.Cause) string { return "See `holdfast archive check`" }

// Troubles judges a status.
func Troubles(backup.Status) []Trouble { return nil }
