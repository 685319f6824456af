package grouppages

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/console/charts"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/resend"
	"holdfast/internal/security/access"
)

// These constants limit the members shown on a group's page, and the partitions that are read to explain its lag.
const (
	membersShown   = 100
	probesPerGroup = 256
)

// groupReport holds one group's lag and its causes. It is cached and shared between requests.
type groupReport struct {
	lag.Group
	gaps []lag.FailedLookup
}

type groupView struct {
	*lag.Group
	Causes     []cause
	MoreCauses int
	Gaps       []console.Problem
	// Unnamed lists partitions with pending offset commits from a transaction that could not be identified.
	Unnamed     []lag.TopicPartition
	Positions   []lag.PartitionLag
	LargestLag  int64
	Pager       console.Pager
	ByLag       bool
	PlaceURL    string
	LagURL      string
	Members     []member
	MoreMembers int
	Events      []event
	Letters     *lag.DeadLetterCounts // Letters is nil unless the group has dead letters.
	Chart       charts.Hour
}

type cause struct {
	lag.Cause
	Next     *lag.PartitionLag // Next is the affected partition with the oldest unconsumed record.
	Text     lag.Explanation
	IsPart   bool // IsPart is true if the lag of some partition of the group is unknown.
	IsAtMost bool // IsAtMost is true if the lag of some partition is only an upper bound.
}

type event struct {
	Time            time.Time
	Text, Member    string
	StartsRebalance bool
}

type member struct {
	lag.Member
	Places []lag.TopicPartition
	Share  lag.Group // Share is the lag summed over this member's partitions.
}

func showGroup(r *console.Request) error {
	q := r.URL.Query()
	name := q.Get("name")
	e, err := console.Cached(r, "group/"+name, refreshInterval, func(ctx context.Context) (*groupReport, error) {
		return explain(ctx, source(r), name)
	})
	if err != nil {
		return err
	}
	v := groupView{Group: &e.Group, ByLag: q.Get("sort") == "lag", PlaceURL: r.With("sort", ""), LagURL: r.With("sort", "lag")}
	v.Causes, v.MoreCauses = causesOf(&e.Group)
	v.Events = eventsOf(&e.Group)
	v.Members, v.MoreMembers = membersOf(&e.Group)
	for _, gap := range e.gaps {
		if v.Unnamed = append(v.Unnamed, gap.Partitions...); gap.Err != nil {
			v.Gaps = append(v.Gaps, console.Explain(gap.Err))
		}
	}
	positions := slices.Clone(e.Offsets)
	if v.ByLag {
		slices.SortStableFunc(positions, func(x, y lag.PartitionLag) int { return cmp.Compare(y.Lag, x.Lag) })
	}
	for _, p := range positions {
		v.LargestLag = max(v.LargestLag, p.Lag)
	}
	v.Positions, v.Pager = console.Paginate(r, positions)
	v.Chart = charts.Lag(r, &e.Group)
	query := "?name=" + url.QueryEscape(name)
	template := "group"
	actions := []console.Link{
		{Title: "Reset offsets", URL: "/change/move-group" + query, If: console.Allowed(access.Read, access.Group, name)},
		{Title: "Delete", URL: "/change/delete-group" + query, Class: "danger", If: console.Allowed(access.Delete, access.Group, name)}}
	if e.IsShare() {
		template, v.Letters = "queue", countDeadLetters(r, e.Group)
		actions = slices.Insert(actions, 0, console.Link{Title: "Resend dead letters", URL: "/change/resend-letters" + query,
			If: console.Allowed(access.Write, access.Topic, console.AnyName)})
	}
	return r.Render(console.Page{Title: display.Clean(name), Template: template, Data: v, Section: listURL, Live: refreshInterval,
		Actions: actions, Plots: true})
}

// Counting a group's dead letters reads the dead letter topic. It is repeated after countInterval, or when the group's total
// changes. A page waits countWait for the result.
const countInterval, countWait = 30 * time.Second, time.Second

// countDeadLetters returns counts that were made at the group's current total of dead letters.
func countDeadLetters(r *console.Request, g lag.Group) *lag.DeadLetterCounts {
	key := fmt.Sprint("dead-letters/", g.LeastQueue.DeadLetters, "/", g.Group)
	counts, err := console.CachedWithin(r, key, countInterval, countWait, func(ctx context.Context) (*lag.DeadLetterCounts, error) {
		list := []lag.Group{g}
		resend.AddCounts(ctx, source(r).Conn, list)
		return list[0].DeadLetterCounts, nil
	})
	if err != nil && g.LeastQueue.DeadLetters > 0 {
		return new(lag.UnknownDeadLetters("they have not been counted yet"))
	}
	return counts
}

func explain(ctx context.Context, s lag.Source, name string) (*groupReport, error) {
	list := s.Lags(ctx, []string{name})
	gaps := s.FindHistory(ctx, list)
	s.FindRefused(ctx, list)
	switch g := list[0]; {
	case g.IsNotFound() && g.LastRefusal() != "":
		return nil, console.NotFound("There is no group %s. %s", display.Clean(name), g.LastRefusal())
	case g.IsNotFound():
		return nil, console.NotFound("There is no group %s.", display.Clean(name))
	case g.Err != nil:
		return nil, g.Err
	}
	gaps = append(gaps, s.Explain(ctx, list, lag.ReadBudget{Partitions: probesPerGroup, Bytes: ageBytes})...)
	return &groupReport{list[0], gaps}, nil
}

// causesOf returns the lag causes to show and the number omitted.
func causesOf(g *lag.Group) (list []cause, more int) {
	all, more := g.ShownCauses()
	positions := make(map[lag.TopicPartition]*lag.PartitionLag, len(g.Offsets))
	for i := range g.Offsets {
		positions[g.Offsets[i].TopicPartition] = &g.Offsets[i]
	}
	for _, c := range all {
		shown := cause{Cause: c, Text: g.ExplainCause(c), IsPart: !g.IsLagWhole(), IsAtMost: g.IsLagAtMost()}
		for _, place := range c.Places {
			if p := positions[place]; p != nil && (shown.Next == nil || p.BehindMs > shown.Next.BehindMs) {
				shown.Next = p
			}
		}
		list = append(list, shown)
	}
	return list, more
}

// membersOf sums the lag of each member's partitions. It returns up to membersShown members, largest lag first, and
// the number omitted.
func membersOf(g *lag.Group) (list []member, more int) {
	owned := map[string][]lag.PartitionLag{}
	for _, p := range g.Offsets {
		owned[p.Member] = append(owned[p.Member], p)
	}
	for _, m := range g.Members {
		row := member{Member: m, Share: lag.Sum(owned[m.Member])}
		for _, p := range row.Share.Offsets {
			row.Places = append(row.Places, p.TopicPartition)
		}
		list = append(list, row)
	}
	slices.SortStableFunc(list, func(x, y member) int { return byLag(&x.Share, &y.Share) })
	return list[:min(membersShown, len(list))], max(0, len(list)-membersShown)
}

// eventsOf returns the group's recent events, newest first.
func eventsOf(g *lag.Group) (list []event) {
	if g.History == nil {
		return nil
	}
	for _, e := range slices.Backward(g.History.Events) {
		list = append(list, event{time.UnixMilli(int64(e.Time)), lag.EventText(e), e.Member, e.StartsRebalance})
	}
	return list
}
