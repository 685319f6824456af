package overview

import (
	"context"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/mirrored"
	"holdfast/internal/serving/admin"
)

// linksEvery is long, because every leader of a mirror is asked. Without links nobody is.
const linksEvery = 10 * time.Second

// linkLine is the line about a link.
type linkLine struct {
	Name    string
	State   mirrored.State
	Standby bool
	Window  time.Duration
}

// linksNow is empty while they are not known: the verdict says why.
func linksNow(r *console.Request) []linkLine {
	lines, err := console.CachedIfReady(r, "", linksEvery, func(ctx context.Context) (lines []linkLine, _ error) {
		all, err := console.Planned[mirrorcall.Links](ctx, r, admin.MirrorsRoute)
		for _, l := range mirrored.All(all) {
			lines = append(lines, linkLine{l.Name, l.State, l.Pattern != "", l.Window})
		}
		return lines, err
	})
	if err != nil {
		return nil
	}
	return lines
}
