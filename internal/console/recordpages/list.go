package recordpages

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
)

const pageRecords = 50

// listClip is what a row shows when it is opened.
var listClip = scan.Clip{Key: 512, Value: 4 << 10, Header: 256, Headers: 16}

// Pace is how long things take. A round of 0 is one fetch.
type Pace struct {
	First   time.Duration // the round before the page is sent
	Round   time.Duration // each of the stream
	Stream  time.Duration // all of them; then the search waits to be continued
	Look    time.Duration // between two looks of a tail
	Tailing time.Duration // all of them
}

var usualPace = Pace{First: 120 * time.Millisecond, Round: 300 * time.Millisecond, Stream: 2 * time.Minute,
	Look: time.Second, Tailing: time.Hour}

// roundMax bounds a round of a stream whose leaders are silent.
const roundMax = 15 * time.Second

// progress is how far a search has come.
type progress struct {
	Search search
	Left   scan.Cursor
	// Total is how many offsets there were when the search began, Shown how many entries this page has.
	Total, Shown int64
	Deleted      int64
	Troubles     []scan.Trouble
	Stuck        bool
	// IsLater says that pages have come before this one.
	IsLater bool
	unsearched
	decoders scan.Decoders
}

// Searched is how many offsets are behind it.
func (g *progress) Searched() int64 { return max(0, g.Total-g.Left.Offsets()) }

// IsComplete reports whether every partition was read to its end.
func (g *progress) IsComplete() bool { return len(g.Left) == 0 }

// IsFull reports whether the rest belongs on another page.
func (g *progress) IsFull() bool { return g.Shown >= pageRecords }

// GoesOn reports whether another round would help.
func (g *progress) GoesOn() bool { return !g.IsComplete() && !g.IsFull() && !g.Stuck }

// Next is the address of the page that continues.
func (g *progress) Next() string {
	return g.Search.URL("", "cursor", g.Left.String(), "total", fmt.Sprint(g.Total), "unsearched", g.unsearched.String())
}

// Stream is the address of what fills this page.
func (g *progress) Stream() string {
	later := ""
	if g.IsLater {
		later = "1"
	}
	return g.Search.URL("/scan", "cursor", g.Left.String(), "total", fmt.Sprint(g.Total), "shown", fmt.Sprint(g.Shown),
		"deleted", fmt.Sprint(g.Deleted), "later", later, "unsearched", g.unsearched.String())
}

// resume takes up where an address says.
func (g *progress) resume(r *console.Request) (err error) {
	if g.Left, err = scan.ParseCursor(r.FormValue("cursor")); err != nil {
		return failure.Usagef("%v", err)
	}
	if len(g.Left) > partitionsMax {
		return failure.Usagef("%v", scan.ErrCursor)
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseUint(r.FormValue(name), 10, 62) // these only make the text below the rows
		return int64(n)
	}
	g.Total, g.Shown, g.Deleted = max(number("total"), g.Left.Offsets()), number("shown"), number("deleted")
	g.unsearched = parseUnsearched(r.FormValue("unsearched"))
	return nil
}

// advance runs a round, and returns its rows.
func (p *pages) advance(ctx context.Context, topic *scan.Topic, g *progress, limit time.Duration) ([]row, error) {
	page, err := p.scanner.Run(ctx, topic, scan.Query{Cursor: g.Left, Backward: g.Search.backward, Filter: g.Search.filter,
		Clip: listClip, Decoders: g.decoders, Limit: int(pageRecords - g.Shown), Time: limit})
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", topic.Topic, err)
	}
	g.Left, g.Troubles, g.Stuck = page.Left, page.Troubles, page.Stuck
	g.Shown += int64(len(page.Entries))
	g.Deleted += page.Deleted
	g.note(page)
	return rowsOf(g.Search, page.Entries), nil
}

// listPage is the data of the template records.
type listPage struct {
	Search   search
	Problem  *console.Problem // with what was typed
	Rows     []row
	Progress *progress
	Tail     *tailing
}

func searchOf(r *console.Request, topic *scan.Topic) (search, error) {
	return parseSearch(topic.Topic, int32(len(topic.Partitions)), r.URL.Query(), r.Conn.Clock.Now())
}

func openTopic(r *console.Request) (*scan.Topic, error) {
	return scan.OpenTopic(r.Context(), r.Conn.Client, r.PathValue("topic"))
}

// list sends the page with what a short round finds. If that is not all, the page opens the stream.
func (p *pages) list(r *console.Request) error {
	topic, err := openTopic(r)
	if err != nil {
		return err
	}
	data := &listPage{}
	page := console.Page{Topic: topic.Topic, Template: "records", Data: data}
	if !topic.IsInternal && console.LinkOf(r, topic.Topic) == "" {
		page.Actions = []console.Link{{Title: "Write a record", URL: recordsURL(topic.Topic) + "/write"}}
	}
	if data.Search, err = searchOf(r, topic); err != nil {
		data.Problem, page.Status = new(console.Explain(err)), http.StatusUnprocessableEntity
		return r.Render(page)
	}
	if r.FormValue("live") != "" {
		if data.Tail, err = beginTail(r, topic, data.Search); err != nil {
			return err
		}
		return r.Render(page)
	}
	g := &progress{Search: data.Search, IsLater: r.URL.Query().Has("cursor"), decoders: p.decoders(r, data.Search.keys)}
	var unasked []scan.Trouble
	if !g.IsLater {
		g.Left, unasked = scan.Begin(r.Context(), topic, g.Search.start)
		g.Total = g.Left.Offsets()
	} else if err := g.resume(r); err != nil {
		return err
	}
	g.Shown = 0
	if data.Rows, err = p.advance(r.Context(), topic, g, p.pace.First); err != nil {
		return err
	}
	if len(unasked) == len(g.Troubles) { // the same partitions, with their causes
		g.Troubles = unasked
	}
	data.Progress = g
	return r.Render(page)
}

// nextRound looks the leaders up again: a search outlasts their changes.
func (p *pages) nextRound(r *console.Request, g *progress) ([]row, error) {
	ctx, cancel := context.WithTimeout(r.Context(), roundMax)
	defer cancel()
	topic, err := scan.OpenTopic(ctx, r.Conn.Client, g.Search.topic)
	if err != nil {
		return nil, err
	}
	return p.advance(ctx, topic, g, p.pace.Round)
}

// stream runs rounds until the page is full, or the browser hangs up.
func (p *pages) stream(r *console.Request) error {
	topic, err := openTopic(r)
	if err != nil {
		return err
	}
	g := &progress{IsLater: r.FormValue("later") != ""}
	if g.Search, err = searchOf(r, topic); err != nil {
		return err
	}
	if err := g.resume(r); err != nil {
		return err
	}
	g.decoders = p.decoders(r, g.Search.keys)
	out, err := r.Stream()
	if err != nil {
		return err
	}
	clock := r.Conn.Clock
	for began := clock.Now(); g.GoesOn(); {
		rows, err := p.nextRound(r, g)
		if err != nil {
			return err
		}
		// The rows go first: who stops between the two gets them again, and misses none.
		if err := out.Append("rows", "rows", rows); err != nil {
			return err
		}
		if err := out.Replace("progress", "progress", g); err != nil {
			return err
		}
		if clock.Since(began) >= p.pace.Stream {
			break
		}
	}
	return nil
}
