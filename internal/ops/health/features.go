package health

import (
	"slices"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/ops/trouble"
)

// reasonsOf converts a feature's problems into health messages, skipping transient ones. They are not broker health
// checks, so a mirror source or an object store can never make a broker unready or block its stop.
func reasonsOf[C ~string](prefix string, problems []trouble.Issue[C]) (reasons []healthcheck.Reason) {
	for _, t := range problems {
		r := healthcheck.Reason{Severity: healthcheck.Warning, Text: display.Clean(prefix + t.String())}
		if t.Severity == trouble.Problem {
			r.Severity = healthcheck.Problem
		}
		if t.Severity != trouble.Passing {
			reasons = append(reasons, r)
		}
	}
	return reasons
}

func unknownReason(err error) []healthcheck.Reason {
	return []healthcheck.Reason{{Severity: healthcheck.Unknown, Text: display.Clean(err.Error())}}
}

// mirrorReasons returns the health messages about mirror links. `transient` is true if a response was missing,
// which a new leader or controller may give on a retry.
func mirrorReasons(links []mirrorstatus.Link, err error) (reasons []healthcheck.Reason, transient bool) {
	if err != nil {
		return unknownReason(err), true
	}
	for _, l := range links {
		reasons = append(reasons, reasonsOf("mirror: link "+l.Name+": ", l.Problems)...)
		transient = transient ||
			slices.ContainsFunc(l.Problems, func(t mirrorstatus.Problem) bool { return t.Cause == mirrorstatus.Unanswered })
	}
	return reasons, transient
}

// backupReasons returns the health messages about backups. `transient` is true if the backup status could not be
// fetched.
func backupReasons(problems []archivestatus.Finding, err error) (reasons []healthcheck.Reason, transient bool) {
	if err != nil {
		return unknownReason(err), true
	}
	return reasonsOf("archive: ", problems), false
}
