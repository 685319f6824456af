package movepages

import (
	"context"
	"embed"
	"html/template"
	"strings"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/console"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/report"
)

//go:embed *.html
var templates embed.FS

// Pages returns the page set for reassignments, mirrors, backups and deleted topics.
func Pages() console.PageSet {
	seesCluster := console.AllowedOnCluster(access.Describe)
	return console.PageSet{
		Templates: templates,
		Funcs: template.FuncMap{"estimate": func(s int64) string { return strings.TrimPrefix(units.Estimate(s), "about ") },
			"millis":       func(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond },
			"stateTone":    func(s mirrorstatus.State) string { return stateTones[s] },
			"severityTone": func(s finding.Severity) string { return severityTones[s] },
			"moment":       func(at kafka.Timestamp) time.Time { return time.UnixMilli(int64(at)) }},
		Nav: []console.Link{{Title: "Reassignments", URL: "/moves", If: seesCluster}, {Title: "Mirrors", URL: "/mirrors", If: seesCluster},
			{Title: "Backups", URL: "/backups", If: seesCluster}},
		Routes: map[string]func(*console.Request) error{"GET /moves": showReassignments, "GET /mirrors": showMirrors,
			"GET /backups": showBackups, "GET /backups/points": showPoints, "GET /deleted": showDeleted},
	}
}

// response holds the controller's response to an admin route, or the reason why there is none. A live page keeps
// refreshing without a response, for example during a controller election.
type response[T any] struct {
	Value   *T // Value is shared with other requests and must not be modified.
	Problem *console.Problem
}

// reportOf reads an admin route from the controller and caches the result for the interval `every`. It returns an
// error unless the user may describe the cluster.
func reportOf[T any](r *console.Request, route report.Route[T], every time.Duration) (response[T], error) {
	if err := r.MustSeeCluster(); err != nil {
		return response[T]{}, err
	}
	value, err := console.Cached(r, route.Path, every,
		func(ctx context.Context) (T, error) { return route.Read(ctx, r.Reports()) })
	if err != nil {
		return response[T]{Problem: new(console.Explain(err))}, nil
	}
	return response[T]{Value: &value}, nil
}
