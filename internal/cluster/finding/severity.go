package finding

import (
	"fmt"
	"slices"
	"time"
)

// Severity says how serious a finding is. A topic's verdict in the doctor is the highest severity of its findings.
type Severity int

// These are the severities, in increasing order. Only the doctor uses CanStop, Stopped and CanLose.
const (
	Safe     Severity = iota // Nothing was found.
	Passing                  // The finding is advice, recent or routine. It changes no verdict, and health omits it.
	Unknown                  // Information is missing, so the cluster is not known to be healthy or safe.
	Warning                  // The operator should act, but the cluster is healthy.
	CanStop                  // A single failure would stop writes.
	Stopped                  // Writes are stopped now.
	CanLose                  // A single failure can lose an acknowledged record.
	Problem                  // The cluster is not healthy.
	NotReady                 // The cluster is not healthy, and clients should not be sent to the broker.
)

var severityNames = []string{"safe", "passing", "unknown", "warning", "can stop", "stopped", "can lose", "problem", "not ready"}

// String returns the severity's name, such as "can lose".
func (s Severity) String() string { return severityNames[s] }

// MarshalText implements encoding.TextMarshaler.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Severity) UnmarshalText(text []byte) error {
	at := slices.Index(severityNames, string(text))
	if at < 0 {
		return fmt.Errorf("%q is not a severity", text)
	}
	*s = Severity(at)
	return nil
}

// IsUnhealthy reports whether a finding of this severity fails the health check.
func (s Severity) IsUnhealthy() bool { return s == Unknown || s >= Problem }

// WarningAfter returns the severity of a finding that may resolve itself: Passing while it has lasted less than
// `grace`, and Warning after that.
func WarningAfter(lasted, grace time.Duration) Severity {
	if lasted < grace {
		return Passing
	}
	return Warning
}
