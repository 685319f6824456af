package archivestatus

import (
	"cmp"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

// lifecycleFindings reports what any broker has found in the store's rules. Missing versioning and unchecked rules
// are reported only with tiered topics, for which the store has the only copy of old records.
func lifecycleFindings(s archivecall.Status) (all []finding.Finding) {
	var rules objects.Rules
	for _, b := range s.Brokers {
		rules.Hazard, rules.Unchecked = cmp.Or(rules.Hazard, b.Rules.Hazard), cmp.Or(rules.Unchecked, b.Rules.Unchecked)
		rules.Unversioned = rules.Unversioned || b.Rules.Unversioned
		rules.Fee, rules.Expiry = cmp.Or(rules.Fee, b.Rules.Fee), cmp.Or(rules.Expiry, b.Rules.Expiry)
	}
	if rules.Hazard != "" {
		f := finding.BackupLifecycleRule.With(finding.Finding{Text: "a lifecycle rule endangers the archive: " + rules.Hazard,
			Fix: "Remove the rule, or limit it to other prefixes, and then run `holdfast archive verify`."})
		if rules.Unchecked != "" { // A failed reading does not clear the hazard of a rule that is gone.
			f.Fix += " The rule counts until the brokers can read the rules again; `holdfast archive check` says what that needs."
		}
		if s.IsTiered {
			f.Severity, f.Text = finding.Problem, f.Text+", and the bucket has the only copy of the old records of tiered topics"
		}
		all = append(all, f)
	}
	if s.IsTiered && rules.Unchecked != "" {
		all = append(all, finding.TierRulesUnchecked.With(finding.Finding{Severity: finding.Passing, Text: rules.Unchecked,
			Fix: "Make sure that no lifecycle rule deletes or freezes the archive's objects, and that the store keeps deleted objects " +
				"for some days."}))
	}
	if s.IsTiered && rules.Unversioned {
		all = append(all, finding.TierUnversioned.With(finding.Finding{Severity: finding.Passing,
			Text: "the bucket has no versioning, and has the only copy of the old records of tiered topics",
			Fix: "Turn on the bucket's versioning, and add a lifecycle rule that expires noncurrent versions after some days " +
				"and removes expired delete markers. R2 and Garage have no versioning, so let only the brokers delete there."}))
	}
	if rules.Fee != "" {
		all = append(all,
			finding.BackupRetrievalFees.With(finding.Finding{Severity: finding.Passing, Text: rules.Fee, Fix: objects.FeeAdvice}))
	}
	if rules.Expiry != "" {
		all = append(all, finding.BackupTokenExpires.With(finding.Finding{Text: rules.Expiry, Fix: objects.ExpiryAdvice}))
	}
	return all
}
