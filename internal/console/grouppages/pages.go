package grouppages

import (
	"embed"
	"fmt"
	"html/template"
	"net/url"
	"strings"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
)

//go:embed *.html
var templates embed.FS

const (
	listURL = "/groups"
	// every is how often the brokers are asked while somebody looks. Most clients commit no more often.
	every = 5 * time.Second
	// patience is how long a page waits for each round of answers. The client leaves a frozen broker for another after 3 s.
	patience = 4 * time.Second
	// ageBytes is how much is read from each leader for the ages on one page.
	ageBytes = 8 << 20
)

// Pages are the list of groups and the page of one.
func Pages() console.Family {
	return console.Family{
		Templates: templates,
		Nav:       []console.Link{{Title: "Groups", URL: listURL}},
		Routes:    map[string]func(*console.Request) error{"GET " + listURL: new(pictures).list, "GET /group": showGroup},
		Funcs: template.FuncMap{
			"ms":        func(ms int64) time.Duration { return time.Duration(min(ms, agesMax)) * time.Millisecond },
			"label":     func(r lag.Reason) label { return labels[r] },
			"host":      func(host string) string { return display.Clean(strings.TrimPrefix(host, "/")) },
			"names":     func(names []string) string { return display.Clean(display.SomeNames(names)) },
			"limitCure": func() string { return lag.LimitCure },
			"places":    placesText,
			"recordURL": recordURL,
			"holderURL": holderURL,
		},
	}
}

// agesMax keeps the age of a record with an absurd timestamp within a Duration: 200 years.
const agesMax = 200 * 365 * 24 * int64(time.Hour/time.Millisecond)

func source(r *console.Request) lag.Source { return lag.Source{Conn: r.Conn, Patience: patience} }

// label is a reason in a few words. The template "cause" goes by its Name.
type label struct{ Name, Class string }

var labels = map[lag.Reason]label{
	lag.StuckQueue:      {"stuck", "bad"},
	lag.GivenUp:         {"given up", "bad"},
	lag.OldJobs:         {"old jobs", "warn"},
	lag.NotBegun:        {"not begun", "info"},
	lag.NoMembers:       {"no members", "warn"},
	lag.OpenTransaction: {"open transaction", "warn"},
	lag.PendingOffsets:  {"pending offsets", "warn"},
	lag.HeldUpMove:      {"move held up", "warn"},
	lag.Rebalancing:     {"rebalancing", "info"},
	lag.Unassigned:      {"not assigned", "warn"},
	lag.SlowMember:      {"slow member", "warn"},
	lag.ExpiredUnread:   {"expired unread", "bad"},
	lag.MayHaveExpired:  {"may have expired", "bad"},
	lag.BeyondEnd:       {"beyond the end", "bad"},
	lag.NoCommit:        {"nothing committed", "info"},
	lag.NoAnswer:        {"no answer", "bad"},
}

// placesText names the first few runs of sorted partitions: orders/0–3, orders/7.
func placesText(places []lag.Place) string {
	var runs []string
	for len(places) > 0 {
		first, n := places[0], 1
		for n < len(places) && places[n] == (lag.Place{Topic: first.Topic, Partition: first.Partition + int32(n)}) {
			n++
		}
		run := fmt.Sprintf("%s/%d", display.Clean(first.Topic), first.Partition)
		if n > 1 {
			run += fmt.Sprintf("–%d", places[n-1].Partition)
		}
		runs, places = append(runs, run), places[n:]
	}
	return display.SomeNames(runs)
}

// recordURL leads to the first record that the group has not consumed.
func recordURL(p lag.Position) string {
	return fmt.Sprintf("%s/records?partition=%d&offset=%d", console.TopicURL(p.Topic), p.Partition, max(p.Committed, p.Start))
}

func holderURL(h *lag.Holder) string {
	if h.ID == "" {
		return fmt.Sprintf("/transaction?producer=%d", h.Producer)
	}
	return "/transaction?id=" + url.QueryEscape(h.ID)
}
