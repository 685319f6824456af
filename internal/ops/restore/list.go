package restore

import (
	"context"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
)

// List has the newest points that fit into one answer, or all.
func List(ctx context.Context, from Source, choice archivecall.Choice, all bool) (archivecall.Answer, error) {
	call := archivecall.Call{Kind: archivecall.List, Choice: choice}
	list, err := from.Call(ctx, call)
	for err == nil && all && list.Earlier > 0 && len(list.Points) > 0 {
		call.Choice.Archive, call.Page.Before = list.Archive, list.Points[0].Point
		var page archivecall.Answer
		if page, err = from.Call(ctx, call); err == nil && !isBefore(page.Points, call.Page.Before) {
			return list, nil // a broker of an older version has answered with the newest ones again
		}
		list.Points, list.Earlier = append(page.Points, list.Points...), page.Earlier
	}
	return list, err
}

func isBefore(points []archivecall.Listed, name string) bool {
	if len(points) == 0 {
		return true
	}
	last, _ := catalog.ParsePointID(points[len(points)-1].Point) // both were listed by these names
	limit, _ := catalog.ParsePointID(name)
	return last.Compare(limit) < 0
}
