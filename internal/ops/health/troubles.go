package health

import (
	"slices"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/backups"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/mirrored"
	"holdfast/internal/ops/trouble"
)

// reasonsOf makes lines of a feature's troubles. They are no checks of a broker, so no source and no store can make one unready
// or keep it from stopping.
func reasonsOf[C ~string](prefix string, troubles []trouble.Trouble[C]) (reasons []verdict.Reason) {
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

func unanswered(err error) []verdict.Reason {
	return []verdict.Reason{{Severity: verdict.Unknown, Text: display.Clean(err.Error())}}
}

// ofMirrors are the lines about links. mayPass: a leader or a controller that is new may answer the next time.
func ofMirrors(links []mirrored.Link, err error) (reasons []verdict.Reason, mayPass bool) {
	if err != nil {
		return unanswered(err), true
	}
	for _, l := range links {
		reasons = append(reasons, reasonsOf("mirror: link "+l.Name+": ", l.Troubles)...)
		mayPass = mayPass || slices.ContainsFunc(l.Troubles, func(t mirrored.Trouble) bool { return t.Cause == mirrored.Unanswered })
	}
	return reasons, mayPass
}

// ofBackups are the lines about the archive.
func ofBackups(troubles []backups.Trouble, err error) (reasons []verdict.Reason, mayPass bool) {
	if err != nil {
		return unanswered(err), true
	}
	return reasonsOf("archive: ", troubles), false
}
