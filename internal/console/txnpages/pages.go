package txnpages

import (
	"context"
	"embed"
	"fmt"
	"html/template"
	"net/url"
	"strconv"
	"time"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/console"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/txns"
)

//go:embed *.html
var templates embed.FS

const (
	listURL         = "/transactions"
	refreshInterval = 2 * time.Second
)

// Pages returns the page set with the transaction list and the page of a single transaction.
func Pages() console.PageSet {
	return console.PageSet{
		Templates: templates,
		Funcs: template.FuncMap{"spell": txns.MillisOrDash, "millis": time.UnixMilli, "txnURL": urlOf, "tone": tone,
			"timeout": func(t *txns.Transaction) string { return txns.MillisOrDash(int64(t.TimeoutMs)) }},
		Nav:    []console.Link{{Title: "Transactions", URL: listURL}},
		Routes: map[string]func(*console.Request) error{"GET " + listURL: list, "GET /transaction": showTransaction},
	}
}

// urlOf returns the URL of a transaction's page. If the transactional id is unknown, the URL uses the producer id.
func urlOf(t *txns.Transaction) string {
	if t.ID == "" {
		return fmt.Sprintf("/transaction?producer=%d", t.Producer)
	}
	return "/transaction?id=" + url.QueryEscape(t.ID)
}

// tone returns the CSS class that colours the transaction's state.
func tone(t *txns.Transaction) string {
	switch {
	case t.IsInDoubt():
		return "bad"
	case t.Stuck, t.Weak, t.Coordinator < 0:
		return "warn"
	case t.IsFinished():
		return ""
	}
	return "info"
}

// caveats tells the user what may be missing from the transactions shown, and which ids two producers use.
type caveats struct {
	Lacks     []string
	Conflicts []healthcheck.ProducerConflict
	// Partly is true if the partition leaders were not queried, because the user may not describe the cluster.
	Partly bool
}

// loadTransactions returns the transactions that match q. The result is cached and shared with other requests.
func loadTransactions(r *console.Request, q txns.ListOptions) (*txns.Findings, caveats, error) {
	sees, err := r.MaySeeCluster()
	if err != nil {
		return nil, caveats{}, err
	}
	q.NoReports = !sees
	load := func(ctx context.Context) (*txns.Findings, error) {
		return txns.List(ctx, r.Conn, r.Admin, q)
	}
	f, err := console.Cached(r, fmt.Sprintf("transactions %t %t %q", q.Idle, q.NoReports, q.ID), refreshInterval, load)
	if err != nil {
		return nil, caveats{}, err
	}
	return f, caveats{Lacks: f.Lacks(), Conflicts: f.Conflicts, Partly: q.NoReports}, nil
}

type listPage struct {
	caveats
	List  []*txns.Transaction
	Pager console.Pager
	// These statistics cover all unfinished transactions, regardless of the filter.
	Open, Stuck, InDoubt int
	OldestMs             int64

	Idle, IsFiltered                 bool
	Topic                            string
	UnfinishedURL, AllURL, TopicsURL string
}

func list(r *console.Request) error {
	data := listPage{Idle: r.FormValue("all") != "", Topic: r.FormValue("topic"), OldestMs: -1,
		UnfinishedURL: r.With("all", ""), AllURL: r.With("all", "1"), TopicsURL: r.With("topic", "")}
	data.IsFiltered = data.Topic != "" || r.FormValue("q") != ""
	f, what, err := loadTransactions(r, txns.ListOptions{Idle: data.Idle})
	if err != nil {
		return err
	}
	var chosen []*txns.Transaction
	for _, t := range f.List {
		data.count(t)
		if r.Matches(t.Name()) && (data.Topic == "" || t.HasJoined(data.Topic)) {
			chosen = append(chosen, t)
		}
	}
	data.caveats = what
	data.List, data.Pager = console.Paginate(r, chosen)
	return r.Render(console.Page{Title: "Transactions",
		Lead:     "Consumers with read_committed wait at the first record of each unfinished transaction.",
		Template: "transactions", Data: data, Live: refreshInterval})
}

func (p *listPage) count(t *txns.Transaction) {
	if t.IsFinished() {
		return
	}
	p.Open++
	p.OldestMs = max(p.OldestMs, t.AgeMs)
	if t.IsInDoubt() {
		p.InDoubt++
	} else if t.Stuck {
		p.Stuck++
	}
}

type transactionPage struct {
	caveats
	List []txnView
}

// txnView is a transaction with one page of its partitions.
type txnView struct {
	*txns.Transaction
	Page  []*txns.Partition
	Pager console.Pager
}

// showTransaction renders the newest transaction of a transactional id, plus older ones that are still open in some
// partition. Given a producer id instead, it renders that producer's transactions.
func showTransaction(r *console.Request) error {
	id := r.FormValue("id")
	title, takes := display.Clean(id), func(*txns.Transaction) bool { return true }
	if id == "" {
		producer, err := strconv.ParseInt(r.FormValue("producer"), 10, 64)
		if err != nil {
			return failure.Usagef("the address names no transaction; expected ?id=ID or ?producer=NUMBER")
		}
		title, takes = fmt.Sprintf("Producer %d", producer), func(t *txns.Transaction) bool { return t.Producer == producer }
	}
	f, what, err := loadTransactions(r, txns.ListOptions{ID: id, Idle: id != ""})
	if err != nil {
		return err
	}
	data := transactionPage{caveats: what}
	for _, t := range f.List {
		if takes(t) {
			page, pager := console.Paginate(r, t.Partitions)
			data.List = append(data.List, txnView{t, page, pager})
		}
	}
	return r.Render(console.Page{Title: title, Section: listURL, Template: "transaction", Data: data, Live: refreshInterval})
}
