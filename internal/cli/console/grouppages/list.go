package grouppages

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/cli/console"
	"holdfast/internal/cli/lag"
)

// picture is all groups that a user may see, by name. It is shared between requests.
type picture struct {
	made          time.Time
	groups        []lag.Group
	silent        []int32 // brokers whose groups are missing
	uncoordinated int     // partitions whose groups are missing
}

// paceOf is how often the picture is made. That costs in proportion to the groups, so 1,000 of them get 20 s.
func paceOf(r *console.Request) time.Duration {
	const perGroup, slowest, recount = 20 * time.Millisecond, 30 * time.Second, time.Minute
	// Without a count the pace is that of few groups, and the picture has the error.
	n, _ := console.CachedIfReady(r, "number of groups", recount, func(ctx context.Context) (int, error) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		listed, err := r.Admin.ListGroups(ctx)
		return len(listed), err
	})
	return min(max(time.Duration(n)*perGroup, every), slowest).Round(time.Second)
}

func pictureOf(r *console.Request, pace time.Duration) (picture, error) {
	return console.Cached(r, "groups", pace, func(ctx context.Context) (picture, error) {
		groups, silent, err := source(r).List(ctx, patience)
		p := picture{groups: groups, made: r.App.Streams.Clock.Now()}
		for _, s := range silent {
			p.silent = append(p.silent, s.Broker.NodeID)
		}
		if err == nil && r.SeesCluster() {
			p.uncoordinated, err = lag.Uncoordinated(ctx, r.Admin)
		}
		return p, err
	})
}

// filter is a choice of groups. Its key is the value of the parameter show.
type filter struct {
	key, title string
	takes      func(*lag.Group) bool
}

var filters = []filter{
	{"", "All", func(*lag.Group) bool { return true }},
	{"lagging", "Lagging", func(g *lag.Group) bool { return g.LeastLag > 0 }},
	{"empty", "No members", func(g *lag.Group) bool { return g.Err == nil && len(g.Members) == 0 }},
	{"expired", "Expired unread", func(g *lag.Group) bool { return g.Unread > 0 }},
	{"unknown", "Lag unknown", func(g *lag.Group) bool { return g.Lag == lag.Unknown }},
}

type segment struct {
	Title, URL string
	Count      int
	IsCurrent  bool
}

type listView struct {
	Total            int // without any filter
	Silent           []int32
	Made             time.Time
	Pace             time.Duration
	Uncoordinated    int
	Topic, AllTopics string // the only topic, and the address without it
	Segments         []segment
	ByName           bool
	NameURL, LagURL  string
	Rows             []row
	Pager            console.Pager
}

// row is a group without its partitions and members: the cache keeps the rows of many pages.
type row struct {
	lag.Group
	Size       int // members
	Reasons    []lag.Reason
	FirstTopic string
	MoreTopics int
}

func listGroups(r *console.Request) error {
	pace := paceOf(r)
	all, err := pictureOf(r, pace)
	if err != nil {
		return err
	}
	q := r.URL.Query()
	v := listView{Total: len(all.groups), Silent: all.silent, Uncoordinated: all.uncoordinated,
		Made: all.made, Pace: pace, Topic: q.Get("topic"), AllTopics: r.With("topic", ""),
		ByName: q.Get("sort") == "name", NameURL: r.With("sort", "name"), LagURL: r.With("sort", "")}
	var matching []*lag.Group
	for i := range all.groups {
		reads := func(p lag.Position) bool { return p.Topic == v.Topic }
		if g := &all.groups[i]; r.Matches(g.Group) && (v.Topic == "" || slices.ContainsFunc(g.Offsets, reads)) {
			matching = append(matching, g)
		}
	}
	chosen := matching
	for _, f := range filters {
		taken := slices.DeleteFunc(slices.Clone(matching), func(g *lag.Group) bool { return !f.takes(g) })
		s := segment{Title: f.title, URL: r.With("show", f.key), Count: len(taken), IsCurrent: f.key == q.Get("show")}
		if s.IsCurrent {
			chosen = taken
		}
		if s.IsCurrent || s.Count > 0 || f.key == "" {
			v.Segments = append(v.Segments, s)
		}
	}
	if !v.ByName {
		slices.SortStableFunc(chosen, byLag)
	}
	chosen, v.Pager = console.Paginate(r, chosen)
	if v.Rows, err = rowsOf(r, all, chosen); err != nil {
		return err
	}
	return r.Render(console.Page{Title: "Groups", Lead: "How far consumers are behind, and why.", Template: "list", Data: v, Live: every})
}

// byLag has the largest lags first, and an unknown one before none.
func byLag(x, y *lag.Group) int {
	return cmp.Or(cmp.Compare(y.LeastLag, x.LeastLag), cmp.Compare(x.Lag, y.Lag))
}

// probesPerPage is in how many partitions one page of the list looks for the oldest unread record.
const probesPerPage = 400

// rowsOf adds the ages. They take a read each, so only the groups of one page get them.
func rowsOf(r *console.Request, of picture, groups []*lag.Group) ([]row, error) {
	if len(groups) == 0 {
		return nil, nil
	}
	names := fmt.Append(nil, of.made.UnixNano()) // rows belong to one picture
	for _, g := range groups {
		names = strconv.AppendQuote(names, g.Group)
	}
	return console.Cached(r, fmt.Sprintf("groups/%x", sha256.Sum256(names)), time.Minute, func(ctx context.Context) ([]row, error) {
		aged := make([]lag.Group, len(groups))
		for i, g := range groups {
			aged[i] = *g
			aged[i].Offsets = slices.Clone(g.Offsets)
		}
		source(r).FindAges(ctx, aged, lag.Effort{Partitions: probesPerPage / len(groups), Bytes: ageBytes})
		rows := make([]row, len(aged))
		for i := range aged {
			rows[i] = rowOf(&aged[i])
		}
		return rows, nil
	})
}

func rowOf(g *lag.Group) row {
	r := row{Group: *g, Size: len(g.Members)}
	r.Offsets, r.Members = nil, nil
	for _, c := range g.Causes() {
		r.Reasons = append(r.Reasons, c.Reason)
	}
	r.Reasons = slices.Compact(r.Reasons)
	if topics := g.Topics(); len(topics) > 0 {
		r.FirstTopic, r.MoreTopics = topics[0], len(topics)-1
	}
	return r
}
