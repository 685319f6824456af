package auditevents

import (
	"fmt"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/operation"
	"holdfast/internal/security/audit"
)

// ForLogLevel returns the event of a change of a broker's log level.
func ForLogLevel(q operation.LogLevelChange, _ operation.LogLevel, err error) []audit.Change {
	change := audit.Change{Kind: audit.Settings, Action: "alter", Name: fmt.Sprint("log level of broker ", q.Broker), Result: resultOf(err)}
	change.Detail = fmt.Sprintf("%.10q for %s", q.Level, units.Millis(q.ForMs))
	if q.Level == "" {
		change.Detail = "reset"
	}
	return []audit.Change{change}
}
