package recordpages

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/console"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/clock"
)

// tailState is the progress of a live tail of a topic.
type tailState struct {
	Search   search
	Seen     scan.Cursor
	Written  int64 // Written counts the offsets appended since the page was opened.
	Shown    int64
	Problems []scan.PartitionError
	unsearched
}

// Stream returns the URL of the event stream that delivers new records to the page.
func (t *tailState) Stream() string {
	return t.Search.URL("/tail", "cursor", t.Seen.String(), "unsearched", t.unsearched.String())
}

// Next returns the URL of the page that resumes the tail at its current position.
func (t *tailState) Next() string { return t.Search.URL("", "live", "1", "cursor", t.Seen.String()) }

// skippedRecords is a placeholder row for records that arrived faster than the live tail can show them.
type skippedRecords struct {
	Offsets int64
	URL     string
}

// beginTail starts a live tail at the cursor in the URL, or at the ends of the partitions if the URL has no cursor.
func beginTail(r *console.Request, topic *scan.Topic, s search) (*tailState, error) {
	if !topic.MayRead() { // Check now, because the denial would otherwise appear only when the first record arrives.
		return nil, fmt.Errorf("topic %s: %w", topic.Topic, kerr.TopicAuthorizationFailed)
	}
	for _, name := range []string{"order", "offset", "time", "until"} {
		s.input.Del(name)
	}
	s.filter.Before, s.backward = time.Time{}, true
	seen, err := scan.ParseCursor(r.FormValue("cursor"))
	if err != nil {
		return nil, failure.Usagef("%v", err)
	}
	if len(seen) > 0 {
		return &tailState{Search: s, Seen: seen, unsearched: parseUnsearched(r.FormValue("unsearched"))}, nil
	}
	poll := scan.Follow(r.Context(), topic, scan.Ends{Partitions: s.start.Partitions, Stable: s.filter.Committed}, nil)
	return &tailState{Search: s, Seen: poll.Seen, Problems: poll.Errors}, nil
}

// tail streams new records until the browser disconnects or Timing.TailMax has passed. It polls the end offsets,
// because a long-polling fetch would block the user's other pages, which share the connection.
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
	for began := now.Now(); now.Since(began) < p.timing.TailMax; {
		if err := p.pollTail(r, out, t); err != nil {
			return err
		}
		if !clock.Wait(r.Context(), now, p.timing.PollInterval, nil) {
			break
		}
	}
	return nil
}

// pollTail sends the records appended since the previous poll. If there are more than one page holds, only the
// newest are sent.
func (p *pages) pollTail(r *console.Request, out *console.Stream, t *tailState) error {
	ctx, cancel := context.WithTimeout(r.Context(), roundTimeout)
	defer cancel()
	// Reload the metadata, because leaders can change and partitions can be added.
	topic, err := scan.OpenTopic(ctx, r.Conn.Client, t.Search.topic)
	if err != nil {
		return err
	}
	partitions, err := parsePartitions(t.Search.Get("partition"), int32(len(topic.Partitions)))
	if err != nil {
		return err
	}
	poll := scan.Follow(ctx, topic, scan.Ends{Partitions: partitions, Stable: t.Search.filter.Committed}, t.Seen)
	wasCalm := len(t.Problems) == 0
	t.Seen, t.Problems = poll.Seen, poll.Errors
	if len(poll.New) == 0 && wasCalm && len(t.Problems) == 0 {
		return nil
	}
	page, err := p.scanner.Run(ctx, topic, scan.Query{Cursor: poll.New, Backward: true, Filter: t.Search.filter, Clip: listClip,
		Decoders: p.decoders(r, t.Search.keys), Limit: pageRecords, Time: p.timing.First})
	if err != nil {
		return fmt.Errorf("topic %s: %w", topic.Topic, err)
	}
	t.update(page)
	t.Written += poll.New.Offsets()
	t.Shown += int64(len(page.Entries))
	t.Problems = append(t.Problems, page.Errors...)
	if len(page.Left) > 0 {
		rest := skippedRecords{Offsets: page.Left.Offsets(), URL: t.Search.URL("", "cursor", page.Left.String())}
		if err := out.Prepend("rows", "skipped", rest); err != nil {
			return err
		}
	}
	if err := out.Prepend("rows", "rows", rowsOf(t.Search, page.Entries)); err != nil {
		return err
	}
	return out.Replace("progress", "tailing", t)
}
