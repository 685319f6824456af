package restore

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
)

// These constants limit how many archives DescribeOthers reads, for how long, and how many topics it names for each.
const (
	othersReadMax = 20
	othersTimeout = 10 * time.Second
	topicsNamed   = 3
)

// OtherArchive describes an archive in a store, so that an operator can tell which cluster made it.
type OtherArchive struct {
	archive.Marker
	// Newest is the newest restore point. It is nil if the archive has none, or if none was read.
	Newest *archive.Head `json:"newest_point,omitzero"`
	// Topics names the largest topics of that point, and MoreTopics counts the rest.
	Topics     []string `json:"largest_topics,omitzero"`
	MoreTopics int      `json:"more_topics,omitzero"`
}

// DescribeOthers describes the archives of a listing other than the selected one, in the order of the listing. It
// reads the newest archives first.
func DescribeOthers(ctx context.Context, from Source, store string, list archivecall.Reply) (others []OtherArchive) {
	for _, m := range list.Archives {
		if m.ID != list.Archive {
			others = append(others, OtherArchive{Marker: m})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, othersTimeout)
	defer cancel()
	for i := len(others) - 1; i >= max(0, len(others)-othersReadMax) && ctx.Err() == nil; i-- {
		if c, err := Show(ctx, from, archivecall.Choice{Store: store, Archive: others[i].ID}, nil); err == nil {
			others[i].describe(c)
		}
	}
	return others
}

func (x *OtherArchive) describe(c Contents) {
	topics := slices.DeleteFunc(c.Topics, func(t archive.Topic) bool { return t.Deleted || t.IsRegistry })
	slices.SortFunc(topics, func(a, b archive.Topic) int {
		return cmp.Or(cmp.Compare(b.Offsets(), a.Offsets()), cmp.Compare(a.Name, b.Name))
	})
	for _, t := range topics[:min(len(topics), topicsNamed)] {
		x.Topics = append(x.Topics, t.Name)
	}
	x.Newest, x.MoreTopics = &c.Point, len(topics)-len(x.Topics)
}
