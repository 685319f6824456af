package logs

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// dumpedMarker is a transaction marker as `log dump` prints it.
type dumpedMarker struct {
	Result           string `json:"result"` // "commit" or "abort"
	CoordinatorEpoch int32  `json:"coordinator_epoch"`
	// First is the transaction's first offset in the files that were read, or -1 if they contain none of its
	// batches.
	First int64 `json:"first_offset"`
}

func (m dumpedMarker) text(at int64) string {
	text := fmt.Sprintf(" %s coordinator %d", m.Result, m.CoordinatorEpoch)
	if m.First >= 0 {
		text += fmt.Sprintf(" ends %d-%d", m.First, at)
	}
	return text
}

func resultOf(commit bool) string {
	if commit {
		return "commit"
	}
	return "abort"
}

// openTransactions maps each producer with an open transaction to the offset of the transaction's first batch.
type openTransactions map[kafka.ProducerID]kafka.Offset

// note updates the open transactions with the next batch of the log. It returns the batch's transaction marker, or
// nil if it is not one.
func (b openTransactions) note(h *record.Header, batch []byte) *dumpedMarker {
	if !h.Attributes.Transactional() || record.Verify(batch) != nil {
		return nil
	}
	first, open := b[h.ProducerID]
	marker, ok := logfile.MarkerOf(h, batch)
	if !ok {
		if !open {
			b[h.ProducerID] = h.BaseOffset
		}
		return nil
	}
	if delete(b, h.ProducerID); !open {
		first = kafka.NoOffset
	}
	return &dumpedMarker{Result: resultOf(marker.Commit), CoordinatorEpoch: marker.CoordinatorEpoch, First: int64(first)}
}

// dumpedIndex is a segment's transaction index as `log dump` prints it.
type dumpedIndex struct {
	File         string              `json:"file"`
	Base         int64               `json:"base_offset"`
	Last         int64               `json:"last_offset"`
	Transactions []dumpedTransaction `json:"transactions"`
	Error        string              `json:"error,omitempty"`
}

type dumpedTransaction struct {
	ProducerID int64 `json:"producer_id"`
	// First is the transaction's first offset in the segment, or -1 if the segment has only its marker.
	First  int64  `json:"first_offset"`
	Marker int64  `json:"marker_offset"` // Marker is -1 if the transaction is still open at the end of the segment.
	Result string `json:"result"`        // "commit", "abort" or "open"
}

// readIndex reads the transaction index file of a segment. It returns false if the segment has none.
func readIndex(fsys vfs.FS, segment string) (dumpedIndex, bool) {
	d := dumpedIndex{File: strings.TrimSuffix(segment, segmentSuffix) + logfile.SuffixTransactions, Transactions: []dumpedTransaction{}}
	list, of, err := logfile.ReadTransactions(fsys, d.File)
	if err != nil {
		d.Base, d.Last, d.Error = -1, -1, err.Error()
		return d, !errors.Is(err, fs.ErrNotExist)
	}
	d.Base, d.Last = int64(of.Base), int64(of.End)-1
	for _, t := range list.Ended {
		d.Transactions = append(d.Transactions, dumpedTransaction{int64(t.Producer), int64(t.First), int64(t.Marker), resultOf(t.Commit)})
	}
	for _, t := range list.Open {
		d.Transactions = append(d.Transactions, dumpedTransaction{int64(t.Producer), int64(t.First), int64(t.Marker), "open"})
	}
	return d, true
}

func (d dumpedIndex) text() string {
	if d.Error != "" {
		return fmt.Sprintf("%s: BROKEN: %s\n", d.File, d.Error)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s offsets %d-%d\n", d.File, d.Base, d.Last)
	for _, t := range d.Transactions {
		switch {
		case t.Marker < 0:
			fmt.Fprintf(&b, "  producer %d open from %d\n", t.ProducerID, t.First)
		case t.First < 0:
			fmt.Fprintf(&b, "  producer %d %s at %d\n", t.ProducerID, t.Result, t.Marker)
		default:
			fmt.Fprintf(&b, "  producer %d %s %d-%d\n", t.ProducerID, t.Result, t.First, t.Marker)
		}
	}
	return b.String()
}

// dumpIndexes prints the transaction indexes of the segments under the given paths. It returns exit status ExitBad
// if an index is unreadable.
func (a *app) dumpIndexes(names []string) error {
	fsys := vfs.OS{}
	list, err := places(fsys, names, ownSegmentName.MatchString)
	if err != nil {
		return fmt.Errorf("log dump: %w", err)
	}
	all, rows, bad := []dumpedIndex{}, []any{}, false
	for _, p := range list {
		files, err := p.segments(fsys)
		if err != nil {
			return fmt.Errorf("log dump: %w", err)
		}
		for _, name := range files {
			if d, found := readIndex(fsys, name); found {
				all, rows, bad = append(all, d), append(rows, d), bad || d.Error != ""
			}
		}
	}
	err = a.Print(command.Listing{Value: all, Rows: rows, Text: func(bool) error {
		if len(all) == 0 {
			a.Talk("no segment has a transaction index")
		}
		for _, d := range all {
			if _, err := fmt.Fprint(a.Streams.Out, d.text()); err != nil {
				return err
			}
		}
		return nil
	}})
	if err == nil && bad {
		return command.Exit(command.ExitBad)
	}
	return err
}
