package overview

import (
	"context"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/serving/report"
)

// linksEvery is how long the state of the mirror links is cached. It is long because loading the state queries
// every leader of a mirror topic. If there are no links, no leader is queried.
const linksEvery = 10 * time.Second

// linkLine is the overview's summary line for one mirror link.
type linkLine struct {
	Name    string
	State   mirrorstatus.State
	Standby bool
	Window  time.Duration
}

// linksNow returns a summary line for each mirror link. It returns nil while the links are unknown; the health
// section of the page shows the reason.
func linksNow(r *console.Request) []linkLine {
	lines, err := console.CachedIfReady(r, "", linksEvery, func(ctx context.Context) (lines []linkLine, _ error) {
		all, err := report.MirrorsRoute.Read(ctx, r.Reports())
		for _, l := range mirrorstatus.All(all) {
			lines = append(lines, linkLine{l.Name, l.State, l.Pattern != "", l.Window})
		}
		return lines, err
	})
	if err != nil {
		return nil
	}
	return lines
}
