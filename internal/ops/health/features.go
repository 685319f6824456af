package health

import (
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/mirrorstatus"
)

// reasonsOf converts a feature's problems into health messages, skipping transient ones. They are not broker health
// checks, so a mirror source or an object store can never make a broker unready or block its stop.
func reasonsOf(prefix string, problems []finding.Finding) (reasons []finding.Finding) {
	for _, f := range problems {
		if f.Severity != finding.Passing {
			f.Text = display.Clean(prefix + f.TextAndFix())
			reasons = append(reasons, f)
		}
	}
	return reasons
}

func unknownReason(kind *finding.Kind, err error) []finding.Finding {
	return []finding.Finding{kind.New(display.Clean(err.Error())).As(finding.Unknown)}
}

// mirrorReasons returns the health messages about mirror links. `transient` is true if a response was missing,
// which a new leader or controller may give on a retry.
func mirrorReasons(links []mirrorstatus.Link, err error) (reasons []finding.Finding, transient bool) {
	if err != nil {
		return unknownReason(finding.MirrorUnanswered, err), true
	}
	for _, l := range links {
		reasons = append(reasons, reasonsOf("mirror: link "+l.Name+": ", l.Problems)...)
		transient = transient ||
			slices.ContainsFunc(l.Problems, func(t finding.Finding) bool { return t.Kind == finding.MirrorUnanswered })
	}
	return reasons, transient
}

// backupReasons returns the health messages about backups. `transient` is true if the backup status could not be
// fetched.
func backupReasons(problems []finding.Finding, err error) (reasons []finding.Finding, transient bool) {
	if err != nil {
		return unknownReason(finding.BackupUnanswered, err), true
	}
	return reasonsOf("archive: ", problems), false
}
