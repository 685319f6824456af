package health

import (
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/mirrored"
)

// ofMirrors are the lines about links. They are no checks of a broker, so no source can make one unready or keep it from stopping.
// mayPass: a leader or a controller that is new may answer the next time.
func ofMirrors(links []mirrored.Link, err error) (reasons []verdict.Reason, mayPass bool) {
	if err != nil {
		return []verdict.Reason{{Severity: verdict.Unknown, Text: display.Clean(err.Error())}}, true
	}
	for _, l := range links {
		for _, t := range l.Troubles {
			r := verdict.Reason{Severity: verdict.Warning, Text: display.Clean("mirror: link " + l.Name + ": " + t.String())}
			if t.Severity == mirrored.Problem {
				r.Severity = verdict.Problem
			}
			if t.Severity != mirrored.Passing {
				reasons = append(reasons, r)
			}
			mayPass = mayPass || t.Cause == mirrored.Unanswered
		}
	}
	return reasons, mayPass
}
