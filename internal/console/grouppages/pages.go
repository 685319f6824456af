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
	limiter := new(snapshotLimiter)
	return console.PageSet{
		Templates: templates,
		Nav:       []console.Link{{Title: "Groups", URL: listURL}},
		TopicTabs: []console.Link{{Title: "Consumers", URL: "/consumers"}},
		Routes: map[string]func(*console.Request) error{"GET " + listURL: limiter.list, "GET /group": showGroup,
			"GET /topics/{topic}/consumers": limiter.listConsumers},
		Funcs: template.FuncMap{
			"ms":        func(ms int64) time.Duration { return time.Duration(min(ms, agesMax)) * time.Millisecond },
			"label":     labelOf,
			"host":      func(host string) string { return display.Clean(strings.TrimPrefix(host, "/")) },
			"names":     func(names []string) string { return display.Clean(display.SomeNames(names)) },
			"limitCure": func() string { return lag.LimitAdvice },
			"places":    lag.PartitionsText,
			"recordURL": recordURL,
			"holderURL": holderURL,
		},
	}
}

// agesMax caps a record's age at 200 years, in milliseconds, so that an absurd timestamp cannot overflow a
// time.Duration.
const agesMax = 200 * 365 * 24 * int64(time.Hour/time.Millisecond)

func source(r *console.Request) lag.Source { return lag.Source{Conn: r.Conn, Timeout: queryTimeout} }

// label is the short text and CSS class for a reason for lag.
type label struct{ Name, Class string }

func labelOf(r lag.Reason) label {
	switch r {
	case lag.StuckSharePartition, lag.ConsumerRefused, lag.DroppedRecords, lag.ExpiredUnread, lag.MayHaveExpired,
		lag.BeyondEnd, lag.NoAnswer:
		return label{r.String(), "bad"}
	}
	if r.IsObservation() {
		return label{r.String(), "info"}
	}
	return label{r.String(), "warn"}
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
