package overview

import (
	"embed"
	"errors"
	"sync/atomic"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/security/access"
)

//go:embed *.html
var templates embed.FS

//go:embed overview.css
var style string

// refreshEvery is the interval at which the browser refreshes the overview page.
const refreshEvery = 2 * time.Second

// pages holds the state that the overview pages of all users of one console share.
type pages struct {
	history    history
	live       liveBrokers
	healthSlot checkSlot
	riskSlot   checkSlot
	topics     atomic.Int64 // topics is the number of topics at the last health check, or 0 for a large cluster.
}

// Pages returns the page set with the overview and the loss ledger.
func Pages() console.PageSet {
	p := &pages{healthSlot: make(checkSlot, 1), riskSlot: make(checkSlot, 1)}
	return console.PageSet{Templates: templates, Style: style,
		Nav:    []console.Link{{Title: "Overview", URL: "/", If: console.AllowedOnCluster(access.Describe)}},
		Routes: map[string]func(*console.Request) error{"GET /{$}": p.overview, "GET /ledger": ledgerPage}}
}

// part is one independently loaded section of the overview. Both fields are nil while the section is still loading.
type part[T any] struct {
	Value   *T
	Problem *console.Problem
}

func partOf[T any](value T, err error) part[T] {
	switch {
	case errors.Is(err, console.ErrPending):
		return part[T]{}
	case err != nil:
		return part[T]{Problem: new(console.Explain(err))}
	}
	return part[T]{Value: &value}
}

type overview struct {
	Verdict part[healthSummary]
	Age     time.Duration // Age is the age of the health summary.
	Traffic traffic
	Ledger  part[ledger]
	Moving  *reassignSummary
	Links   []linkLine
}

func (p *pages) overview(r *console.Request) error {
	sees, err := r.MaySeeCluster()
	if err != nil {
		return err
	}
	if !sees {
		return r.Forward("/topics")
	}
	var o overview
	var all fanout.Group // The sections load concurrently, because each may block briefly.
	all.Go(func() { o.Verdict = partOf(p.checkHealth(r)) })
	all.Go(func() { o.Traffic = p.traffic(r) })
	all.Go(func() { o.Ledger = partOf(newestEntries(r)) })
	all.Go(func() { o.Moving = currentReassignments(r) })
	all.Go(func() { o.Links = linksNow(r) })
	all.Wait()
	if v := o.Verdict.Value; v != nil {
		o.Age = r.Conn.Clock.Since(v.At).Truncate(time.Second)
	}
	return r.Render(console.Page{Title: "Overview", Template: "overview", Data: o, Live: refreshEvery, Plots: true})
}
