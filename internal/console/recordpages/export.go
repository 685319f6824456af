package recordpages

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/recordjson"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/units"
)

const (
	// exportRecordsMax limits the records of one download of search results. Timing has its other limits.
	exportRecordsMax = 10_000
	// exportRound is the number of matches that one search round of a download returns.
	exportRound = 250
	// omissionsMax limits the sentences that say what a download lacks.
	omissionsMax = 20
)

// exportClip bounds the memory of a search round, which buffers many matches. A larger record is read again on its own.
var exportClip = scan.Clip{Key: 1 << 10, Value: 16 << 10, Header: 256, Headers: 32}

// ExportLimits describes the limits of a download.
func (*listPage) ExportLimits() string {
	return fmt.Sprintf("A file holds up to %d records or %d MiB. If it lacks a match, its name and its last line say so.",
		exportRecordsMax, defaultTiming.ExportBytes>>20)
}

// exportedRecord is one line of a download.
type exportedRecord struct {
	recordjson.Record
	// Transaction is set if a read_committed consumer would not receive the record because of its transaction.
	Transaction string `json:"transaction,omitempty"`
}

// exportTrailer is the last line of a download that may lack matches.
type exportTrailer struct {
	Incomplete []string `json:"incomplete"`
	// Continue is the path of the download with the remaining matches, if the search has not reached its end.
	Continue string `json:"continue,omitempty"`
}

// exporter collects the results of one search as JSON lines.
type exporter struct {
	progress
	scanner *scan.Scanner
	began   time.Time // began precedes the wait for other downloads, because the request's timeout includes that wait.
	out     bytes.Buffer
	records int
	trailer exportTrailer
	omitted int // omitted counts the sentences that did not fit into the trailer.
}

// export sends the matches of a search as a file with one JSON object on each line, as `holdfast consume -f jsonl`
// prints them. The file is built in memory, because its name says whether it is complete.
func (p *pages) export(r *console.Request) error {
	x := &exporter{scanner: p.scanner, began: r.Conn.Clock.Now()}
	topic, err := openTopic(r)
	if err == nil {
		err = r.NeedOnTopic(topic.TopicDetail, kadm.OpRead)
	}
	if err != nil {
		return err
	}
	if x.Search, err = searchOf(r, topic); err != nil {
		return err
	}
	x.decoders = p.decoders(r, x.Search.keys)
	if !r.URL.Query().Has("cursor") {
		x.Left, _ = scan.Begin(r.Context(), topic, x.Search.start) // Each round reports the partitions that failed here.
	} else {
		if err := x.resume(r, topic); err != nil {
			return err
		}
		x.Left = scan.Resume(r.Context(), topic, x.Search.start, x.Left)
	}
	if err := p.beginDownload(r); err != nil {
		return err
	}
	defer p.endDownload()
	stop, err := x.run(r, topic, p.timing)
	if err != nil {
		return err
	}
	x.noteOmissions(stop)
	if len(x.trailer.Incomplete) == 0 {
		return r.Download(topic.Topic+".jsonl", x.out.Bytes())
	}
	if !x.IsComplete() {
		x.trailer.Continue = r.PublicPath(x.Search.continuationURL("/download", x.Left))
	}
	if err := recordjson.NewEncoder(&x.out).Encode(x.trailer); err != nil {
		return err
	}
	return r.Download(topic.Topic+"-incomplete.jsonl", x.out.Bytes())
}

// run searches until the end or a limit. It returns the limit that was reached, or "".
func (x *exporter) run(r *console.Request, topic *scan.Topic, t Timing) (stop string, _ error) {
	limit := func() string {
		switch {
		case x.records >= exportRecordsMax:
			return fmt.Sprintf("%d records", exportRecordsMax)
		case x.out.Len() >= t.ExportBytes:
			return fmt.Sprintf("%d MiB", t.ExportBytes>>20)
		case r.Conn.Clock.Since(x.began) >= t.Export:
			return "the time that one download may search"
		}
		return ""
	}
	for !x.IsComplete() && !x.Stuck && stop == "" {
		page, err := x.scanner.Run(r.Context(), topic, scan.Query{Cursor: x.Left, Backward: x.Search.backward, Filter: x.Search.filter,
			Clip: exportClip, Decoders: x.decoders, Limit: min(exportRound, exportRecordsMax-x.records), Time: t.Round})
		if err != nil {
			return "", fmt.Errorf("topic %s: %w", topic.Topic, err)
		}
		x.Problems, x.Deleted = page.Errors, x.Deleted+page.Deleted
		x.update(page)
		for i, e := range page.Entries {
			if stop = limit(); stop != "" && i > 0 { // The first entry is always added, so that every download advances.
				return stop, nil
			}
			if err := x.add(r.Context(), topic, e); err != nil {
				return "", err
			}
			x.Left.Skip(e, x.Search.backward)
		}
		x.Left, x.Stuck, stop = page.Left, page.Stuck, limit()
	}
	return stop, nil
}

// add appends a record as a line, or notes why the entry cannot be part of the download.
func (x *exporter) add(ctx context.Context, topic *scan.Topic, e scan.Entry) error {
	at := scan.Position{Partition: e.Partition, Offset: e.Offset}
	var err error
	if e.Kind == scan.Data && !isWhole(e) {
		outcome := e.Outcome
		e, err = x.scanner.One(ctx, topic, at, wholeClip, x.decoders)
		e.Outcome = outcome // The search has applied its filter to this outcome.
	}
	found := row{Entry: e}
	switch {
	case err != nil:
		x.omit("Offset %d of partition %d could not be read in full: %v.", at.Offset, at.Partition, err)
		return nil
	case !found.IsData():
		x.omit("Partition %d: %s", at.Partition, found.Note())
		return nil
	case !isWhole(e):
		x.omit("Offset %d of partition %d has more than %d headers.", at.Offset, at.Partition, wholeClip.Headers)
		return nil
	}
	record := kafkaRecord(e)
	record.Topic, record.Partition, record.Offset = topic.Topic, e.Partition, e.Offset
	record.Timestamp, record.LeaderEpoch = time.UnixMilli(e.Time), int32(e.Batch.LeaderEpoch)
	line := exportedRecord{Record: recordjson.Of(record, decode.Results{Key: resultOf(e.Key), Value: resultOf(e.Value)})}
	if found.IsAborted() || found.IsUndecided() {
		line.Transaction = found.Transaction()
	}
	x.records++
	return recordjson.NewEncoder(&x.out).Encode(line)
}

func resultOf(f scan.Field) (r decode.Result) {
	if f.Decoded != nil {
		r = f.Decoded.Result
		r.JSON = f.Decoded.Text.Bytes
	}
	return r
}

func (x *exporter) omit(format string, args ...any) {
	if len(x.trailer.Incomplete) == omissionsMax {
		x.omitted++
		return
	}
	x.trailer.Incomplete = append(x.trailer.Incomplete, fmt.Sprintf(format, args...))
}

// noteOmissions adds to the trailer every reason why the search as a whole may have missed matches.
func (x *exporter) noteOmissions(stop string) {
	for _, p := range x.Problems {
		x.omit("Partition %d could not be read: %v.", p.Partition, p.Err)
	}
	note := func(is bool, format string, args ...any) {
		if is {
			x.trailer.Incomplete = append(x.trailer.Incomplete, fmt.Sprintf(format, args...))
		}
	}
	note(x.omitted > 0, "%s missing.",
		units.PluralAs(x.omitted, "more record, batch or partition is", "more records, batches or partitions are"))
	note(!x.IsComplete() && !x.Stuck, "The download was cut after %s.", stop)
	note(x.Deleted > 0, "%s deleted before the search got there.", units.PluralAs(x.Deleted, "offset was", "offsets were"))
	note(x.Search.Part() != "", "The search covers only the partitions %s.", x.Search.Part())
	if at := x.Unsearched(); at != nil {
		note(true, "Some records could not be decoded, and may match. One is offset %d of partition %d.",
			at.Offset, at.Partition)
	}
}
