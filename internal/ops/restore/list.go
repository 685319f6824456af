package restore

import (
	"context"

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
		page, err = from.Call(ctx, call)
		list.Points, list.Earlier = append(page.Points, list.Points...), page.Earlier
	}
	return list, err
}
