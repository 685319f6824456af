package movepages

import (
	"context"
	"embed"
	"errors"
	"html/template"
	"strings"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

//go:embed *.html
var templates embed.FS

// Pages returns the page set for reassignments, mirrors, backups and deleted topics.
func Pages() console.PageSet {
	return console.PageSet{
		Templates: templates,
		Funcs: template.FuncMap{"estimate": func(s int64) string { return strings.TrimPrefix(units.Estimate(s), "about ") },
			"millis":       func(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond },
			"stateTone":    func(s mirrorstatus.State) string { return stateTones[s] },
			"severityTone": func(s trouble.Severity) string { return severityTones[s] },
			"moment":       func(at kafka.Timestamp) time.Time { return time.UnixMilli(int64(at)) }},
		Nav: []console.Link{{Title: "Reassignments", URL: "/moves"}, {Title: "Mirrors", URL: "/mirrors"},
			{Title: "Backups", URL: "/backups"}},
		Routes: map[string]func(*console.Request) error{"GET /moves": showReassignments, "GET /mirrors": showMirrors,
			"GET /backups": showBackups, "GET /backups/points": showPoints, "GET /deleted": showDeleted},
	}
}

// report holds the controller's response to an admin route, or the reason why there is none. A live page keeps
// refreshing without a response, for example during a controller election.
type report[T any] struct {
	Value   *T // Value is shared with other requests and must not be modified.
	Older   bool
	Problem *console.Problem
}

// reportOf reads an admin route from the controller and caches the result for the interval `every`. It returns an
// error unless the user may describe the cluster.
func reportOf[T any](r *console.Request, route string, every time.Duration) (report[T], error) {
	if err := r.MustSeeCluster(); err != nil {
		return report[T]{}, err
	}
	value, err := console.Cached(r, route, every,
		func(ctx context.Context) (T, error) { return console.ControllerReport[T](ctx, r, route) })
	switch {
	case errors.Is(err, ops.ErrNoSuchReport):
		return report[T]{Older: true}, nil
	case err != nil:
		return report[T]{Problem: new(console.Explain(err))}, nil
	}
	return report[T]{Value: &value}, nil
}
