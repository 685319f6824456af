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
	// refreshInterval is how often the brokers are queried while a page is open. Most clients do not commit offsets
	// more often.
	refreshInterval = 5 * time.Second
	// queryTimeout is how long a page waits for each round of requests. It exceeds the 3 s after which the client
	// switches from a hung broker to another.
	queryTimeout = 4 * time.Second
	// ageBytes limits the bytes fetched from each leader to find the ages of unconsumed records for one page.
	ageBytes = 8 << 20
)

// Pages returns the page set with the group list and the page of a single group.
func Pages() console.PageSet {
	return console.PageSet{
		Templates: templates,
		Nav:       []console.Link{{Title: "Groups", URL: listURL}},
		Routes:    map[string]func(*console.Request) error{"GET " + listURL: new(snapshotLimiter).list, "GET /group": showGroup},
		Funcs: template.FuncMap{
			"ms":        func(ms int64) time.Duration { return time.Duration(min(ms, agesMax)) * time.Millisecond },
			"label":     func(r lag.Reason) label { return labels[r] },
			"host":      func(host string) string { return display.Clean(strings.TrimPrefix(host, "/")) },
			"names":     func(names []string) string { return display.Clean(display.SomeNames(names)) },
			"limitCure": func() string { return lag.LimitAdvice },
			"places":    placesText,
			"recordURL": recordURL,
			"holderURL": holderURL,
		},
	}
}

// agesMax caps a record's age at 200 years, in milliseconds, so that an absurd timestamp cannot overflow a
// time.Duration.
const agesMax = 200 * 365 * 24 * int64(time.Hour/time.Millisecond)

func source(r *console.Request) lag.Source { return lag.Source{Conn: r.Conn, Timeout: queryTimeout} }

// label is the short text and CSS class for a reason for lag. The "cause" template selects its explanation by Name.
type label struct{ Name, Class string }

var labels = map[lag.Reason]label{
	lag.StuckSharePartition: {"stuck", "bad"},
	lag.DroppedRecords:      {"dropped", "bad"},
	lag.SlowShareGroup:      {"old jobs", "warn"},
	lag.NoShareState:        {"not begun", "info"},
	lag.NoMembers:           {"no members", "warn"},
	lag.OpenTransaction:     {"open transaction", "warn"},
	lag.PendingOffsets:      {"pending offsets", "warn"},
	lag.PendingRevocation:   {"revocation pending", "warn"},
	lag.Rebalancing:         {"rebalancing", "info"},
	lag.Unassigned:          {"not assigned", "warn"},
	lag.Undiscovered:        {"not discovered", "warn"},
	lag.SlowMember:          {"slow member", "warn"},
	lag.ExpiredUnread:       {"expired unread", "bad"},
	lag.MayHaveExpired:      {"may have expired", "bad"},
	lag.BeyondEnd:           {"beyond the end", "bad"},
	lag.NoCommit:            {"nothing committed", "info"},
	lag.NoAnswer:            {"no answer", "bad"},
}

// placesText formats sorted partitions as ranges, such as "orders/0–3, orders/7". Only the first few ranges are
// listed.
func placesText(places []lag.TopicPartition) string {
	var runs []string
	for len(places) > 0 {
		first, n := places[0], 1
		for n < len(places) && places[n] == (lag.TopicPartition{Topic: first.Topic, Partition: first.Partition + int32(n)}) {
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

// recordURL returns the URL of the record list, starting at the first record that the group has not consumed.
func recordURL(p lag.PartitionLag) string {
	return fmt.Sprintf("%s/records?partition=%d&offset=%d", console.TopicURL(p.Topic), p.Partition, max(p.Committed, p.Start))
}

func holderURL(h *lag.BlockingTxn) string {
	if h.ID == "" {
		return fmt.Sprintf("/transaction?producer=%d", h.Producer)
	}
	return "/transaction?id=" + url.QueryEscape(h.ID)
}
