package grouppages

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/scan"
)

// filter selects a subset of the group list. Its key is the value of the query parameter "show".
type filter struct {
	key, title string
	matches    func(*summary) bool
}

var filters = []filter{
	{"", "All", func(*summary) bool { return true }},
	{"lagging", "Lagging", func(g *summary) bool { return g.LeastLag > 0 && !g.keepsUp }},
	{"empty", "No members", func(g *summary) bool { return g.Err == nil && g.members == 0 }},
	{"expired", "Expired unread", func(g *summary) bool { return g.Unread > 0 }},
	{"share", "Share groups", func(g *summary) bool { return g.IsShare() }},
	{"unknown", "Lag unknown", func(g *summary) bool { return g.Lag == lag.Unknown }},
}

type segment struct {
	Title, URL string
	Count      int
	IsCurrent  bool
}

type listView struct {
	Total               int // Total is the number of groups before filtering.
	Silent              []int32
	Made                time.Time
	Pace                time.Duration
	Uncoordinated       string
	Unlisted, Uncounted int
	// Topic is the topic that the list is restricted to. AllTopics is the URL without that restriction.
	Topic, AllTopics string
	IsTab            bool // IsTab is true on the Consumers tab of Topic.
	Segments         []segment
	ByName           bool
	NameURL, LagURL  string
	Rows             []row
	Pager            console.Pager
}

// row is one group in the group list. It omits the group's offsets and members to save memory, because the rows of
// many pages are cached.
type row struct {
	lag.Group
	Size       int // Size is the number of members.
	Reasons    []lag.Reason
	FirstTopic string
	MoreTopics int
}

func (x *snapshotLimiter) list(r *console.Request) error {
	return x.renderList(r, console.Page{Title: "Groups", Lead: "How far consumers are behind, and why."})
}

// listConsumers renders the Consumers tab of a topic.
func (x *snapshotLimiter) listConsumers(r *console.Request) error {
	topic, err := scan.OpenTopic(r.Context(), r.Conn.Client, r.PathValue("topic"))
	if err != nil {
		return err
	}
	return x.renderList(r, console.Page{Topic: topic.Topic})
}

func (x *snapshotLimiter) renderList(r *console.Request, page console.Page) error {
	all, pace, err := x.snapshotFor(r)
	if err != nil {
		return err
	}
	q := r.URL.Query()
	v := listView{Total: len(all.groups), Silent: all.unresponsive, Uncoordinated: all.uncoordinated,
		Unlisted: all.unlisted, Uncounted: all.uncounted,
		Made: all.made, Pace: pace, Topic: cmp.Or(page.Topic, q.Get("topic")), IsTab: page.Topic != "", AllTopics: r.With("topic", ""),
		ByName: q.Get("sort") == "name", NameURL: r.With("sort", "name"), LagURL: r.With("sort", "")}
	var matching []*summary
	for i := range all.groups {
		if g := &all.groups[i]; r.Matches(g.Group.Group) && (v.Topic == "" || slices.Contains(g.topics, v.Topic)) {
			matching = append(matching, g)
		}
	}
	chosen := matching
	for _, f := range filters {
		taken := slices.DeleteFunc(slices.Clone(matching), func(g *summary) bool { return !f.matches(g) })
		s := segment{Title: f.title, URL: r.With("show", f.key), Count: len(taken), IsCurrent: f.key == q.Get("show")}
		if s.IsCurrent {
			chosen = taken
		}
		if s.IsCurrent || s.Count > 0 || f.key == "" {
			v.Segments = append(v.Segments, s)
		}
	}
	if !v.ByName {
		slices.SortStableFunc(chosen, func(x, y *summary) int { return byLag(&x.Group, &y.Group) })
	}
	chosen, v.Pager = console.Paginate(r, chosen)
	if v.Rows, err = rowsOf(r, all, chosen); err != nil {
		return err
	}
	page.Template, page.Data, page.Live = "list", v, refreshInterval
	return r.Render(page)
}

// byLag orders groups by descending lag. A group with unknown lag sorts before a group with zero lag.
func byLag(x, y *lag.Group) int {
	return cmp.Or(cmp.Compare(y.LeastLag, x.LeastLag), cmp.Compare(x.Lag, y.Lag))
}

// probesPerPage limits how many partitions one page of the group list reads to find the oldest unconsumed record.
const probesPerPage = 400

// rowsOf builds the list rows for `groups`, including the age of each group's oldest unconsumed record. Each age
// requires a fetch, so ages are computed for only one page of groups.
func rowsOf(r *console.Request, of groupsSnapshot, groups []*summary) ([]row, error) {
	if len(groups) == 0 {
		return nil, nil
	}
	// The cache key includes the snapshot's time, so each snapshot has its own rows.
	names := fmt.Append(nil, of.made.UnixNano())
	for _, g := range groups {
		names = strconv.AppendQuote(names, g.Group.Group)
	}
	return console.Cached(r, fmt.Sprintf("groups/%x", sha256.Sum256(names)), time.Minute, func(ctx context.Context) ([]row, error) {
		listed := make([]lag.Group, len(groups))
		for i, g := range groups {
			listed[i] = g.Group
			listed[i].Offsets = slices.Clone(g.Offsets)
		}
		pieces := slices.Values([][]lag.Group{listed})
		if !of.hasDetails {
			pieces = source(r).LagsInBatches(ctx, lag.Names(listed))
		}
		// All batches of groups share one timeout, so that a hung leader delays the page only once.
		aging, cancel := context.WithTimeout(ctx, 2*queryTimeout)
		defer cancel()
		rows := make([]row, 0, len(groups))
		for piece := range pieces {
			effort := lag.ReadBudget{Partitions: probesPerPage / len(groups), Bytes: ageBytes / len(groups) * len(piece), LocalOnly: true}
			source(r).FindAges(aging, piece, effort)
			source(r).FindHistory(aging, piece) // The page of a group reports a failure.
			source(r).FindHotPartitions(aging, piece)
			for _, g := range piece {
				rows = append(rows, rowOf(new(g.WithListing(&listed[len(rows)]))))
			}
		}
		return rows, nil
	})
}

func rowOf(g *lag.Group) row {
	r := row{Group: *g, Size: len(g.Members)}
	r.Offsets, r.Members, r.History = nil, nil, nil
	for _, c := range g.Causes() {
		r.Reasons = append(r.Reasons, c.Reason)
	}
	r.Reasons = slices.Compact(r.Reasons)
	if topics := g.Topics(); len(topics) > 0 {
		r.FirstTopic, r.MoreTopics = topics[0], len(topics)-1
	}
	return r
}
