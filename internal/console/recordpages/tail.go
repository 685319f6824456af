package recordpages

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/console"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/clock"
)

const (
	// tailListTimeout limits the wait for end offsets in one poll, so that a hung leader does not hold up other partitions.
	tailListTimeout = 2 * time.Second
	// tailPagesMax limits the records of one poll to the 300 rows that the page keeps.
	tailPagesMax = 6
)

// tailState is the progress of a live tail of a topic.
type tailState struct {
	Search   search
	Seen     scan.Cursor
	Written  int64 // Written counts the offsets appended since the page was opened.
	Shown    int64
	Problems []scan.PartitionError
	unsearched
	polled time.Time // polled is when the previous poll of this stream asked for the end offsets.
}

// pagesDue returns how many pages of records a poll may show: one for each second since the previous poll, which a hung
// broker may have prolonged.
func (t *tailState) pagesDue(now time.Time) int {
	if t.polled.IsZero() {
		return 1
	}
	return min(max(int(now.Sub(t.polled)/time.Second), 1), tailPagesMax)
}

// Stream returns the URL of the event stream that delivers new records to the page.
func (t *tailState) Stream() string {
	return t.Search.continuationURL("/tail", t.Seen, "unsearched", t.unsearched.String())
}

// Next returns the URL of the page that resumes the tail at its current position.
func (t *tailState) Next() string { return t.Search.continuationURL("", t.Seen, "live", "1") }

// skippedRecords is a placeholder row for offsets that the live tail does not show.
type skippedRecords struct {
	scan.Cursor
	URL string
}

// noteSkipped adds a row with the given template that links to the offsets, if there are any.
func (t *tailState) noteSkipped(out *console.Stream, template string, offsets scan.Cursor) error {
	if len(offsets) == 0 {
		return nil
	}
	return out.Prepend("rows", template, skippedRecords{offsets, t.Search.continuationURL("", offsets)})
}

// restart moves the tail to the first offsets of a topic that has taken the name of the tail's topic, and says so in a row.
func (t *tailState) restart(out *console.Stream, topic *scan.Topic) error {
	t.Search.topicID, t.unsearched = idOf(topic), unsearched{}
	for i, s := range t.Seen {
		t.Seen[i] = scan.Span{Partition: s.Partition}
	}
	if err := out.Prepend("rows", "recreated", nil); err != nil {
		return err
	}
	return out.Replace("progress", "tailing", t)
}

// beginTail starts a live tail at the cursor in the URL, or at the ends of the partitions if the URL has no cursor.
func beginTail(r *console.Request, topic *scan.Topic, s search) (*tailState, error) {
	if !topic.MayRead() { // Check now, because the denial would otherwise appear only when the first record arrives.
		return nil, fmt.Errorf("topic %s: %w", topic.Topic, kerr.TopicAuthorizationFailed)
	}
	for _, name := range []string{"order", "offset", "time", "until"} {
		s.input.Del(name)
	}
	s.filter.Since, s.filter.Before, s.backward = time.Time{}, time.Time{}, true
	seen, err := scan.ParseCursor(r.FormValue("cursor"))
	if err != nil {
		return nil, failure.Usagef("%v", err)
	}
	if len(seen) > 0 {
		return &tailState{Search: s, Seen: seen, unsearched: parseUnsearched(r.FormValue("unsearched"))}, nil
	}
	s.topicID = idOf(topic)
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

// pollTail sends the records appended since the previous poll. If there are more than pagesDue allows, only the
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
	if t.Search.checkTopic(topic) != nil {
		if err := t.restart(out, topic); err != nil {
			return err
		}
	}
	now := r.Conn.Clock.Now()
	pages := t.pagesDue(now)
	t.polled = now
	listing, stop := context.WithTimeout(ctx, tailListTimeout)
	defer stop()
	poll := scan.Follow(listing, topic, scan.Ends{Partitions: partitions, Stable: t.Search.filter.Committed}, t.Seen)
	if slices.Equal(poll.Seen, t.Seen) && len(t.Problems)+len(poll.Errors) == 0 {
		return nil
	}
	page, err := p.scanner.Run(ctx, topic, scan.Query{Cursor: poll.New, Backward: true, Filter: t.Search.filter, Clip: listClip,
		Decoders: p.decoders(r, t.Search.keys), Limit: pages * pageRecords, Time: time.Duration(pages) * p.timing.First})
	if err != nil {
		return fmt.Errorf("topic %s: %w", topic.Topic, err)
	}
	poll.Postpone(&page)
	t.update(page)
	t.Written += poll.New.Offsets()
	t.Shown += int64(len(page.Entries))
	t.Seen, t.Problems = poll.Seen, slices.Concat(poll.Errors, page.Errors)
	if err := t.noteSkipped(out, "unwatched", poll.Unwatched); err != nil {
		return err
	}
	if page.Deleted > 0 {
		if err := out.Prepend("rows", "deleted", page.Deleted); err != nil {
			return err
		}
	}
	if err := t.noteSkipped(out, "skipped", page.Left); err != nil {
		return err
	}
	if err := out.Prepend("rows", "rows", rowsOf(t.Search, page.Entries)); err != nil {
		return err
	}
	return out.Replace("progress", "tailing", t)
}
