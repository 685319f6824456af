// Package trouble is the form in which a feature says what is wrong with it, and what cures that. Health, the doctor, the console
// and the commands read it. It is pure.
package trouble

import (
	"slices"
	"strings"
	"time"
)

// Severity is what a trouble means for health.
type Severity string

// The severities, the worst first.
const (
	Problem Severity = "problem" // health fails: records are not where the operator believes them to be
	Warning Severity = "warning" // nothing is lost, and it may pass by itself
	Passing Severity = "passing" // young, or usual: health leaves it out
)

// After is the severity of what may pass by itself, and has lasted so long.
func After(lasted, patience time.Duration) Severity {
	if lasted < patience {
		return Passing
	}
	return Warning
}

// Trouble is one thing that is wrong. C is the feature's type of causes.
type Trouble[C ~string] struct {
	Severity Severity `json:"severity"`
	Cause    C        `json:"cause"`
	// Topics and the number of a Restore say what it is about. Without either, it is about the whole feature, or groups.
	Topics  []string `json:"topics,omitzero"`
	Restore int64    `json:"restore,omitzero"`
	Text    string   `json:"text"` // without a full stop
	Cure    string   `json:"cure"` // commands stand in backticks
}

// String is the text with its cure.
func (t Trouble[C]) String() string { return strings.TrimSuffix(t.Text+". "+t.Cure, " ") }

// Sort puts the worst first, and keeps the order of the rest.
func Sort[C ~string](all []Trouble[C]) {
	order := []Severity{Problem, Warning, Passing}
	slices.SortStableFunc(all, func(x, y Trouble[C]) int { return slices.Index(order, x.Severity) - slices.Index(order, y.Severity) })
}

// HasProblem reports whether any is a Problem.
func HasProblem[C ~string](all []Trouble[C]) bool {
	return slices.ContainsFunc(all, func(t Trouble[C]) bool { return t.Severity == Problem })
}
