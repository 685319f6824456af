package recordpages

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
	"holdfast/internal/security/access"
)

const pageRecords = 50

// listClip limits how much of a record's key, value and headers an expanded row of the record list shows.
var listClip = scan.Clip{Key: 512, Value: 4 << 10, Header: 256, Headers: 16}

// Timing holds the time limits of record searches and live tails. A search runs in rounds, and a round with a limit
// of 0 makes a single fetch.
type Timing struct {
	First        time.Duration // First limits the search round that runs before the page is sent.
	Round        time.Duration // Round limits each later round, whose results are streamed.
	Unfiltered   time.Duration // Unfiltered replaces both if it is longer and every record matches, so that the page is in order.
	Stream       time.Duration // Stream limits all streamed rounds together. The user must then continue the search.
	PollInterval time.Duration // PollInterval is the pause between two polls of a live tail.
	TailMax      time.Duration // TailMax limits the total duration of a live tail.
	Export       time.Duration // Export limits the search for one download of results.
	ExportBytes  int           // ExportBytes is the size at which that search ends early.
}

var defaultTiming = Timing{First: 120 * time.Millisecond, Round: 300 * time.Millisecond, Unfiltered: 3 * time.Second,
	Stream: 2 * time.Minute, PollInterval: time.Second, TailMax: time.Hour, Export: 8 * time.Second, ExportBytes: 16 << 20}

// roundTimeout is the hard limit for one streamed search round or tail poll, in case partition leaders do not
// respond.
const roundTimeout = 15 * time.Second

// progress is the state of a record search that is under way.
type progress struct {
	Search search
	Left   scan.Cursor
	// Total is the number of offsets to search when the search began. Shown is the number of entries on this page.
	Total, Shown int64
	Deleted      int64
	Problems     []scan.PartitionError
	Stuck        bool
	// Unmerged lists the partitions whose remaining matches may belong before some on this page.
	Unmerged []int32
	// IsLater is true if this is not the first page of the search.
	IsLater bool
	unsearched
	decoders scan.Decoders
}

// Searched returns the number of offsets searched so far.
func (g *progress) Searched() int64 { return max(0, g.Total-g.Left.Offsets()) }

// IsComplete reports whether every partition was read to its end.
func (g *progress) IsComplete() bool { return len(g.Left) == 0 }

// IsFull reports whether the page has its maximum number of records.
func (g *progress) IsFull() bool { return g.Shown >= pageRecords }

// GoesOn reports whether the search should run another round for this page.
func (g *progress) GoesOn() bool { return !g.IsComplete() && !g.IsFull() && !g.Stuck }

// Next returns the URL of the page that continues the search.
func (g *progress) Next() string {
	return g.Search.continuationURL("", g.Left, "total", fmt.Sprint(g.Total), "unsearched", g.unsearched.String())
}

// Stream returns the URL of the event stream that adds further results to this page.
func (g *progress) Stream() string {
	later := ""
	if g.IsLater {
		later = "1"
	}
	return g.Search.continuationURL("/scan", g.Left, "total", fmt.Sprint(g.Total), "shown", fmt.Sprint(g.Shown),
		"deleted", fmt.Sprint(g.Deleted), "later", later, "unsearched", g.unsearched.String())
}

// resume restores the search's progress from the request's query parameters.
func (g *progress) resume(r *console.Request, topic *scan.Topic) (err error) {
	if err := g.Search.checkTopic(topic); err != nil {
		return err
	}
	if g.Left, err = scan.ParseCursor(r.FormValue("cursor")); err != nil {
		return failure.Usagef("%v", err)
	}
	if len(g.Left) > partitionsMax {
		return failure.Usagef("%v", scan.ErrCursor)
	}
	number := func(name string) int64 {
		// Errors are ignored, because these numbers are only progress counters.
		n, _ := strconv.ParseUint(r.FormValue(name), 10, 62)
		return int64(n)
	}
	g.Total, g.Shown, g.Deleted = max(number("total"), g.Left.Offsets()), number("shown"), number("deleted")
	g.unsearched = parseUnsearched(r.FormValue("unsearched"))
	return nil
}

// advance runs one search round of at most the duration `limit`, updates the progress g, and returns the matching
// rows.
func (p *pages) advance(ctx context.Context, topic *scan.Topic, g *progress, limit time.Duration) ([]row, error) {
	if !g.Search.IsFiltered() {
		limit = max(limit, p.timing.Unfiltered)
	}
	page, err := p.scanner.Run(ctx, topic, scan.Query{Cursor: g.Left, Backward: g.Search.backward, Filter: g.Search.filter,
		Clip: listClip, Decoders: g.decoders, Limit: int(pageRecords - g.Shown), Time: limit})
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", topic.Topic, err)
	}
	g.Left, g.Problems, g.Stuck = page.Left, page.Errors, page.Stuck
	if g.Unmerged = page.Unmerged; g.Shown > 0 && len(g.Search.start.Partitions) > 1 {
		g.Unmerged = g.Left.Partitions() // Nothing was compared with the rows of earlier rounds.
	}
	g.Shown += int64(len(page.Entries))
	g.Deleted += page.Deleted
	g.update(page)
	return rowsOf(g.Search, page.Entries), nil
}

// listPage is the data of the "records" template.
type listPage struct {
	Search   search
	Problem  *console.Problem // Problem is the error in the search input, if any.
	Rows     []row
	Progress *progress
	Tail     *tailState
	// Download says how much of a tiered topic the search may download, or is empty.
	Download string
}

func searchOf(r *console.Request, topic *scan.Topic) (search, error) {
	s, err := parseSearch(topic.Topic, int32(len(topic.Partitions)), r.URL.Query(), r.Conn.Clock.Now())
	s.writes, s.topicID = writePermissionOf(r), idOf(topic)
	if r.URL.Query().Has("cursor") {
		s.topicID = cmp.Or(r.FormValue(topicIDField), s.topicID)
	}
	return s, err
}

func openTopic(r *console.Request) (*scan.Topic, error) {
	return scan.OpenTopic(r.Context(), r.Conn.Client, r.PathValue("topic"))
}

// list renders the record list with the results of one short search round. If more rounds are needed, the page
// opens an event stream to receive their results.
func (p *pages) list(r *console.Request) error {
	topic, err := openTopic(r)
	if err != nil {
		return err
	}
	data := &listPage{}
	page := console.Page{Topic: topic.Topic, Template: "records", Data: data}
	if !topic.IsInternal && console.LinkOf(r, topic.Topic) == "" {
		page.Actions = []console.Link{{Title: "Write a record", URL: recordsURL(topic.Topic) + "/write",
			If: console.AllowedOnTopic(access.Write)}}
	}
	isLive := r.FormValue("live") != ""
	data.Search, err = searchOf(r, topic)
	if err == nil && !isLive {
		err = data.Search.checkTopic(topic) // The page with the form lets the user search again.
	}
	if err != nil {
		data.Problem, page.Status = new(console.Explain(err)), http.StatusUnprocessableEntity
		return r.Render(page)
	}
	if isLive {
		if data.Tail, err = beginTail(r, topic, data.Search); err != nil {
			return err
		}
		return r.Render(page)
	}
	g := &progress{Search: data.Search, IsLater: r.URL.Query().Has("cursor"), decoders: p.decoders(r, data.Search.keys)}
	var beginErrs []scan.PartitionError
	if !g.IsLater {
		g.Left, beginErrs = scan.Begin(r.Context(), topic, g.Search.start)
		g.Total = g.Left.Offsets()
	} else if err := g.resume(r, topic); err != nil {
		return err
	}
	if g.Search.IsFiltered() {
		data.Download = ops.DownloadText(r.Context(), r.Conn, topic.ID, scan.Evicted(r.Context(), topic, g.Left))
	}
	g.Shown = 0
	if data.Rows, err = p.advance(r.Context(), topic, g, p.timing.First); err != nil {
		return err
	}
	if len(beginErrs) == len(g.Problems) { // scan.Begin failed on the same partitions, and its errors include the causes.
		g.Problems = beginErrs
	}
	data.Progress = g
	return r.Render(page)
}

// nextRound runs one streamed search round. It reloads the topic's metadata first, because leaders can change
// during a search.
func (p *pages) nextRound(r *console.Request, g *progress) ([]row, error) {
	ctx, cancel := context.WithTimeout(r.Context(), roundTimeout)
	defer cancel()
	topic, err := scan.OpenTopic(ctx, r.Conn.Client, g.Search.topic)
	if err == nil {
		err = g.Search.checkTopic(topic)
	}
	if err != nil {
		return nil, err
	}
	return p.advance(ctx, topic, g, p.timing.Round)
}

// stream runs search rounds and streams their results until the search ends, the page is full, the time limit is
// reached or the browser disconnects.
func (p *pages) stream(r *console.Request) error {
	topic, err := openTopic(r)
	if err != nil {
		return err
	}
	g := &progress{IsLater: r.FormValue("later") != ""}
	if g.Search, err = searchOf(r, topic); err != nil {
		return err
	}
	if err := g.resume(r, topic); err != nil {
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
		// Send the rows before the progress. If the stream breaks in between, the resumed search repeats rows
		// instead of skipping them.
		if err := out.Append("rows", "rows", rows); err != nil {
			return err
		}
		if err := out.Replace("missing", "missing", g); err != nil {
			return err
		}
		if err := out.Replace("progress", "progress", g); err != nil {
			return err
		}
		if clock.Since(began) >= p.timing.Stream {
			break
		}
	}
	return nil
}
