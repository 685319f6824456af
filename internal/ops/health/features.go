package health

import (
	"slices"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/backups"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/mirrored"
	"holdfast/internal/ops/trouble"
)

// reasonsOf converts a feature's problems into health messages, skipping transient ones. They are not broker health
// checks, so a mirror source or an object store can never make a broker unready or block its stop.
func reasonsOf[C ~string](prefix string, troubles []trouble.Issue[C]) (reasons []verdict.Reason) {
	for _, t := range troubles {
		r := verdict.Reason{Severity: verdict.Warning, Text: display.Clean(prefix + t.String())}
		if t.Severity == trouble.Problem {
			r.Severity = verdict.Problem
		}
		if t.Severity != trouble.Passing {
			reasons = append(reasons, r)
		}
	}
	return reasons
}

func unknownReason(err error) []verdict.Reason {
	return []verdict.Reason{{Severity: verdict.Unknown, Text: display.Clean(err.Error())}}
}

// mirrorReasons returns the health messages about mirror links. `transient` is true if a response was missing,
// which a new leader or controller may give on a retry.
func mirrorReasons(links []mirrored.Link, err error) (reasons []verdict.Reason, transient bool) {
	if err != nil {
		return unknownReason(err), true
	}
	for _, l := range links {
		reasons = append(reasons, reasonsOf("mirror: link "+l.Name+": ", l.Troubles)...)
		transient = transient || slices.ContainsFunc(l.Troubles, func(t mirrored.Problem) bool { return t.Cause == mirrored.Unanswered })
	}
	return reasons, transient
}

// backupReasons returns the health messages about backups. `transient` is true if the backup status could not be
// fetched.
func backupReasons(troubles []backups.Finding, err error) (reasons []verdict.Reason, transient bool) {
	if err != nil {
		return unknownReason(err), true
	}
	return reasonsOf("archive: ", troubles), false
}
