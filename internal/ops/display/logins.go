package display

import (
	"fmt"
	"time"

	"holdfast/internal/platform/units"
	"holdfast/internal/serving/userstats"
)

// FailedLogins describes a series of failed logins, without a final period.
func FailedLogins(f userstats.Failures) string {
	return fmt.Sprintf("%s since %s, the latest at %s from %s on listener %s", units.Plural(f.Count, "failed login"),
		f.First.UTC().Format(time.RFC3339), f.Last.UTC().Format(time.RFC3339), Clean(f.Address), Clean(f.Listener))
}
