package archivestatus

import (
	"cmp"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/storage/objects"
)

// These causes concern the lifecycle rules and the versioning of the store.
const (
	LifecycleRule  objects.Cause = "lifecycle-rule"
	RulesUnchecked objects.Cause = "rules-unchecked"
	Unversioned    objects.Cause = "unversioned"
)

// lifecycleFindings reports what any broker has found in the store's rules. Missing versioning and unchecked rules
// are reported only with tiered topics, for which the store has the only copy of old records.
func lifecycleFindings(s archivecall.Status) (all []Finding) {
	var rules objects.Rules
	for _, b := range s.Brokers {
		rules.Hazard, rules.Unchecked = cmp.Or(rules.Hazard, b.Rules.Hazard), cmp.Or(rules.Unchecked, b.Rules.Unchecked)
		rules.Unversioned = rules.Unversioned || b.Rules.Unversioned
	}
	if rules.Hazard != "" {
		f := Finding{Severity: trouble.Warning, Cause: LifecycleRule, Text: "a lifecycle rule endangers the archive: " + rules.Hazard,
			Fix: "Remove the rule, or limit it to other prefixes, and then run `holdfast archive verify`."}
		if s.IsTiered {
			f.Severity, f.Text = trouble.Problem, f.Text+", and the bucket has the only copy of the old records of tiered topics"
		}
		all = append(all, f)
	}
	if s.IsTiered && rules.Unchecked != "" {
		all = append(all, Finding{Severity: trouble.Passing, Cause: RulesUnchecked, Text: rules.Unchecked,
			Fix: "Make sure that no lifecycle rule deletes or freezes the archive's objects, and that the store keeps deleted objects " +
				"for some days."})
	}
	if s.IsTiered && rules.Unversioned {
		all = append(all, Finding{Severity: trouble.Passing, Cause: Unversioned,
			Text: "the bucket has no versioning, and has the only copy of the old records of tiered topics",
			Fix:  "Turn on the bucket's versioning, and add a lifecycle rule that expires noncurrent versions after some days."})
	}
	return all
}
