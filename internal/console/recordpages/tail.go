package recordpages

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/console"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/clock"
)

// tailing is how far a tail has come.
type tailing struct {
	Search   search
	Seen     scan.Cursor
	Written  int64 // offsets since the page was opened
	Shown    int64
	Troubles []scan.Trouble
	unsearched
}

// Stream is the address of what fills the page.
func (t *tailing) Stream() string {
	return t.Search.URL("/tail", "cursor", t.Seen.String(), "unsearched", t.unsearched.String())
}

// Next is the address of the page that continues.
func (t *tailing) Next() string { return t.Search.URL("", "live", "1", "cursor", t.Seen.String()) }

// skipped stands for what came faster than a tail shows it.
type skipped struct {
	Offsets int64
	URL     string
}

// beginTail begins where the address says, or else at the ends of the partitions.
func beginTail(r *console.Request, topic *scan.Topic, s search) (*tailing, error) {
	if !topic.MayRead() { // or else the page would wait until there is something to be refused
		return nil, fmt.Errorf("topic %s: %w", topic.Topic, kerr.TopicAuthorizationFailed)
	}
	for _, name := range []string{"order", "offset", "time"} {
		s.typed.Del(name)
	}
	seen, err := scan.ParseCursor(r.FormValue("cursor"))
	if err != nil {
		return nil, failure.Usagef("%v", err)
	}
	if len(seen) > 0 {
		return &tailing{Search: s, Seen: seen, unsearched: parseUnsearched(r.FormValue("unsearched"))}, nil
	}
	look := scan.Follow(r.Context(), topic, scan.Ends{Partitions: s.start.Partitions, Stable: s.filter.Committed}, nil)
	return &tailing{Search: s, Seen: look.Seen, Troubles: look.Troubles}, nil
}

// tail streams new records until the browser hangs up. A fetch that waits for them would hold up the other pages of
// the user, which share its connection, so it asks for the ends instead.
func (p *pages) tail(r *console.Request) error {
	topic, err := openTopic(r)
	if err != nil {
		return err
	}
	s, err := searchOf(r, topic)
	if err != nil {
		return err
	}
	t, err := beginTail(r, topic, s)
	if err != nil {
		return err
	}
	out, err := r.Stream()
	if err != nil {
		return err
	}
	now := r.Conn.Clock
	for began := now.Now(); now.Since(began) < p.pace.Tailing; {
		if err := p.look(r, out, t); err != nil {
			return err
		}
		if !clock.Wait(r.Context(), now, p.pace.Look, nil) {
			break
		}
	}
	return nil
}

// look sends the newest page of what was written since the last one.
func (p *pages) look(r *console.Request, out *console.Stream, t *tailing) error {
	ctx, cancel := context.WithTimeout(r.Context(), roundMax)
	defer cancel()
	topic, err := scan.OpenTopic(ctx, r.Conn.Client, t.Search.topic) // leaders change, and partitions are added
	if err != nil {
		return err
	}
	partitions, err := parsePartitions(t.Search.Get("partition"), int32(len(topic.Partitions)))
	if err != nil {
		return err
	}
	look := scan.Follow(ctx, topic, scan.Ends{Partitions: partitions, Stable: t.Search.filter.Committed}, t.Seen)
	wasCalm := len(t.Troubles) == 0
	t.Seen, t.Troubles = look.Seen, look.Troubles
	if len(look.New) == 0 && wasCalm && len(t.Troubles) == 0 {
		return nil
	}
	page, err := p.scanner.Run(ctx, topic, scan.Query{Cursor: look.New, Backward: true, Filter: t.Search.filter, Clip: listClip,
		Decoders: p.decoders(r, t.Search.keys), Limit: pageRecords, Time: p.pace.First})
	if err != nil {
		return fmt.Errorf("topic %s: %w", topic.Topic, err)
	}
	t.note(page)
	t.Written += look.New.Offsets()
	t.Shown += int64(len(page.Entries))
	t.Troubles = append(t.Troubles, page.Troubles...)
	if len(page.Left) > 0 {
		rest := skipped{Offsets: page.Left.Offsets(), URL: t.Search.URL("", "cursor", page.Left.String())}
		if err := out.Prepend("rows", "skipped", rest); err != nil {
			return err
		}
	}
	if err := out.Prepend("rows", "rows", rowsOf(t.Search, page.Entries)); err != nil {
		return err
	}
	return out.Replace("progress", "tailing", t)
}
