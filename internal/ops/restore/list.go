package restore

import (
	"context"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
)

// List returns the newest restore points that fit into one reply. If `all` is true, it fetches further pages until
// it has every point.
func List(ctx context.Context, from Source, choice archivecall.Choice, all bool) (archivecall.Reply, error) {
	call := archivecall.Call{Kind: archivecall.List, Choice: choice}
	list, err := from.Call(ctx, call)
	for err == nil && all && list.Earlier > 0 && len(list.Points) > 0 {
		call.Choice.Archive, call.Page.Before = list.Archive, list.Points[0].Point
		var page archivecall.Reply
		if page, err = from.Call(ctx, call); err == nil && !isBefore(page.Points, call.Page.Before) {
			return list, nil // An older broker ignores paging, and has returned the newest points again.
		}
		list.Points, list.Earlier = append(page.Points, list.Points...), page.Earlier
	}
	return list, err
}

func isBefore(points []archivecall.PointInfo, name string) bool {
	if len(points) == 0 {
		return true
	}
	last, _ := archive.ParsePointID(points[len(points)-1].Point) // Both names come from a listing, so they parse.
	limit, _ := archive.ParsePointID(name)
	return last.Compare(limit) < 0
}
