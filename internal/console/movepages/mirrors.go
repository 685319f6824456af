package movepages

import (
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/console"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/serving/report"
)

// mirrorsEvery is the refresh interval of the mirrors page. It is long because each refresh queries every leader
// about each mirrored partition.
const mirrorsEvery = 5 * time.Second

type mirrorsPage struct {
	response[mirrorcall.Links]
	Links  []mirrorstatus.Link
	Topics []mirror
	Pager  console.Pager
}

type mirror struct {
	mirrorstatus.Topic
	Link string
}

func showMirrors(r *console.Request) error {
	got, err := reportOf(r, report.MirrorsRoute, mirrorsEvery)
	if err != nil {
		return err
	}
	page := mirrorsPage{response: got}
	if got.Value != nil {
		page.Links = mirrorstatus.All(*got.Value)
	}
	var all []mirror
	for _, l := range page.Links {
		for _, t := range l.Topics {
			if r.Matches(t.Name) {
				all = append(all, mirror{t, l.Name})
			}
		}
	}
	page.Topics, page.Pager = console.Paginate(r, all)
	return r.Render(console.Page{Title: "Mirrors", Template: "mirrors", Data: page, Live: mirrorsEvery,
		Lead: "Topics that are copied from another cluster, with the same offsets."})
}

var (
	stateTones = map[mirrorstatus.State]string{mirrorstatus.CaughtUp: "ok", mirrorstatus.Copying: "info", mirrorstatus.Checking: "info",
		mirrorstatus.Unknown: "warn", mirrorstatus.Paused: "warn", mirrorstatus.Diverged: "bad"}
	severityTones = map[finding.Severity]string{finding.Problem: "bad", finding.Warning: "warn", finding.Passing: "info"}
)
