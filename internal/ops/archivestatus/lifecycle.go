package archivestatus

import (
	"cmp"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/storage/objects"
)

// These causes concern the lifecycle rules, the versioning and the credentials of the store.
const (
	LifecycleRule  objects.Cause = "lifecycle-rule"
	RulesUnchecked objects.Cause = "rules-unchecked"
	Unversioned    objects.Cause = "unversioned"
	RetrievalFees  objects.Cause = "retrieval-fees"
	TokenExpires   objects.Cause = "token-expires"
)

// lifecycleFindings reports what any broker has found in the store's rules. Missing versioning and unchecked rules
// are reported only with tiered topics, for which the store has the only copy of old records.
func lifecycleFindings(s archivecall.Status) (all []Finding) {
	var rules objects.Rules
	for _, b := range s.Brokers {
		rules.Hazard, rules.Unchecked = cmp.Or(rules.Hazard, b.Rules.Hazard), cmp.Or(rules.Unchecked, b.Rules.Unchecked)
		rules.Unversioned = rules.Unversioned || b.Rules.Unversioned
		rules.Fee, rules.Expiry = cmp.Or(rules.Fee, b.Rules.Fee), cmp.Or(rules.Expiry, b.Rules.Expiry)
	}
	if rules.Hazard != "" {
		f := Finding{Severity: trouble.Warning, Cause: LifecycleRule, Text: "a lifecycle rule endangers the archive: " + rules.Hazard,
			Fix: "Remove the rule, or limit it to other prefixes, and then run `holdfast archive verify`."}
		if rules.Unchecked != "" { // A failed reading does not clear the hazard of a rule that is gone.
			f.Fix += " The rule counts until the brokers can read the rules again; `holdfast archive check` says what that needs."
		}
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
			Fix: "Turn on the bucket's versioning, and add a lifecycle rule that expires noncurrent versions after some days " +
				"and removes expired delete markers. R2 and Garage have no versioning, so let only the brokers delete there."})
	}
	if rules.Fee != "" {
		all = append(all, Finding{Severity: trouble.Passing, Cause: RetrievalFees, Text: rules.Fee, Fix: objects.FeeAdvice})
	}
	if rules.Expiry != "" {
		all = append(all, Finding{Severity: trouble.Warning, Cause: TokenExpires, Text: rules.Expiry, Fix: objects.ExpiryAdvice})
	}
	return all
}
