package finding

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Finding is one occurrence of a Kind. A check that has found nothing returns the zero value.
type Finding struct {
	Severity Severity `json:"severity"`
	// Cause tells findings of one kind apart, for example by the error of a store or of a mirror's source.
	Cause string `json:"cause,omitempty"`
	// Topics, Partitions, Names (of groups, users and the like) and Restore (its number) say what is affected.
	Topics     []string               `json:"topics,omitzero"`
	Partitions []kafka.PartitionIndex `json:"partitions,omitempty"`
	Names      []string               `json:"names,omitzero"`
	Restore    int64                  `json:"restore,omitzero"`
	// Subject identifies what the finding is about, such as a mirror link. Health prints a check of the brokers once for
	// each subject.
	Subject string `json:"subject,omitempty"`

	Kind *Kind  `json:"code"`
	Text string `json:"text"`          // Text says what was found, without a final full stop.
	Why  string `json:"why,omitempty"` // Why is the evidence, if Text names only the effect.
	// LostIf is the single event, such as "host a is lost", by which the finding says that records can be lost.
	LostIf string `json:"-"`
	// Fix describes manual steps, with commands in backticks. They come before the Commands.
	Fix      string   `json:"cure"`
	Commands []string `json:"commands,omitempty"`
}

// As returns the finding with another of its kind's severities.
func (f Finding) As(s Severity) Finding {
	f.Severity = s
	return f
}

// About returns the finding with a subject.
func (f Finding) About(subject string) Finding {
	f.Subject = subject
	return f
}

// TextAndFix returns the text, followed by the fix.
func (f Finding) TextAndFix() string { return strings.TrimSuffix(f.Text+". "+f.Fix, " ") }

// Found returns the results of those checks that have found something, and therefore have a text.
func Found(results ...Finding) (list []Finding) {
	for _, f := range results {
		if f.Text != "" {
			list = append(list, f)
		}
	}
	return list
}

// Sort sorts findings by severity, the worst first, and keeps the order of equally severe ones.
func Sort(all []Finding) {
	slices.SortStableFunc(all, func(x, y Finding) int { return cmp.Compare(y.Severity, x.Severity) })
}

// AnyUnhealthy reports whether any of the findings fails the health check.
func AnyUnhealthy(all []Finding) bool {
	return slices.ContainsFunc(all, func(f Finding) bool { return f.Severity.IsUnhealthy() })
}
