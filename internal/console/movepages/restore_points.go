package movepages

import (
	"context"
	"net/url"
	"slices"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/ops"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Each listed restore point costs an object store request, which may be billed. The page therefore lists few
// restore points and does not refresh itself.
const (
	pointsShown = 50
	pointsEvery = 5 * time.Second
)

type pointsPage struct {
	archivecall.Reply
	Newest  []pointRow // Newest lists the page's restore points, newest first.
	IsFirst bool
	Older   string // Older is the URL of the next page, with older restore points.
}

type pointRow struct {
	archivecall.PointInfo
	State, Tone, Read, Damage string
}

func rowOf(p archivecall.PointInfo, ago func(kafka.Timestamp) string) pointRow {
	row := pointRow{PointInfo: p, State: archivestatus.StateText(p.Head, p.Health), Tone: "ok", Read: archivestatus.ReadText(p.Health, ago)}
	switch {
	case p.Health != nil && len(p.Health.Damage) > 0:
		row.Tone, row.Damage = "bad", archivestatus.DamageText(p.Health.Damage, p.Health.DamageCount)
	case !p.IsComplete(), p.Health != nil &&
		(p.Health.Verdict == archivecall.VerdictSuspect || p.Health.Verdict == archivecall.VerdictExpired):
		row.Tone = "warn"
	}
	return row
}

func showPoints(r *console.Request) error {
	before := r.URL.Query().Get("before")
	if _, isPoint := archive.ParsePointID(before); before != "" && !isPoint {
		return console.NotFound("%.60q is not the name of a restore point", before)
	}
	call := archivecall.Call{Kind: archivecall.List, Page: archivecall.Page{Before: before, Most: pointsShown}}
	list, err := console.Cached(r, "points before "+before, pointsEvery, func(ctx context.Context) (archivecall.Reply, error) {
		return ops.CallArchive(ctx, r.SlowConn, call)
	})
	if err != nil && objects.CauseOf(err) != objects.NoSettings { // If no object store is configured, show an empty list.
		return err
	}
	page := pointsPage{Reply: list, IsFirst: before == ""}
	ago := func(at kafka.Timestamp) string {
		return units.Duration(max(r.Conn.Clock.Since(time.UnixMilli(int64(at))), 0))
	}
	for _, p := range slices.Backward(list.Points) {
		page.Newest = append(page.Newest, rowOf(p, ago))
	}
	if list.Earlier > 0 && len(list.Points) > 0 {
		page.Older = "/backups/points?" + url.Values{"before": {list.Points[0].Point}}.Encode()
	}
	return r.Render(console.Page{Title: "Restore points", Section: "/backups", Template: "points", Data: page,
		Lead: "The restore points in the backup storage, newest first."})
}
