package health

import (
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/backups"
	"holdfast/internal/ops/display"
)

// ofBackups are the lines about the archive. Like those about links, they make no broker unready, and keep none from stopping.
func ofBackups(troubles []backups.Trouble, err error) (reasons []verdict.Reason, mayPass bool) {
	if err != nil {
		return []verdict.Reason{{Severity: verdict.Unknown, Text: display.Clean(err.Error())}}, true
	}
	for _, t := range troubles {
		r := verdict.Reason{Severity: verdict.Warning, Text: display.Clean("archive: " + t.String())}
		if t.Severity == backups.Problem {
			r.Severity = verdict.Problem
		}
		if t.Severity != backups.Passing {
			reasons = append(reasons, r)
		}
	}
	return reasons, false
}
