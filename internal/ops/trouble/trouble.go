// Package trouble defines the common form in which a feature, such as mirroring or backups, reports a problem and
// its fix. The health check, the doctor, the console and the CLI read these reports. The package does no I/O.
package trouble

import (
	"slices"
	"strings"
	"time"
)

// Severity says how an Issue affects the cluster's health check.
type Severity string

// These are the severities, worst first.
const (
	Problem Severity = "problem" // Problem fails the health check: records are not where the operator expects them to be.
	Warning Severity = "warning" // Warning means that the health check reports the issue but does not fail.
	Passing Severity = "passing" // Passing means that the issue is recent or routine. The health check omits it.
)

// After returns the severity of an issue that may resolve itself: Passing while it has lasted less than `grace`,
// and Warning after that.
func After(lasted, grace time.Duration) Severity {
	if lasted < grace {
		return Passing
	}
	return Warning
}

// Issue is one problem that a feature reports. C is the feature's type for causes.
type Issue[C ~string] struct {
	Severity Severity `json:"severity"`
	Cause    C        `json:"cause"`
	// Topics and Restore (a restore's number) identify what is affected. If both are empty, the issue concerns the
	// whole feature or consumer groups.
	Topics  []string `json:"topics,omitzero"`
	Restore int64    `json:"restore,omitzero"`
	Text    string   `json:"text"` // Text describes the issue, without a final full stop.
	Fix     string   `json:"cure"` // Cure is the suggested fix, with commands in backticks.
}

// String returns the description followed by the suggested fix.
func (t Issue[C]) String() string { return strings.TrimSuffix(t.Text+". "+t.Fix, " ") }

// Sort sorts issues by severity, worst first, keeping the order of equally severe issues.
func Sort[C ~string](all []Issue[C]) {
	order := []Severity{Problem, Warning, Passing}
	slices.SortStableFunc(all, func(x, y Issue[C]) int { return slices.Index(order, x.Severity) - slices.Index(order, y.Severity) })
}

// HasProblem reports whether any of the issues has the severity Problem.
func HasProblem[C ~string](all []Issue[C]) bool {
	return slices.ContainsFunc(all, func(t Issue[C]) bool { return t.Severity == Problem })
}
