package log

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// Remains says where a log's files have records that no consumer gets. Each field is NoOffset if there are none.
type Remains struct {
	// Unlinked is the lowest base offset of a file with records that is not a segment of the log. Such a file awaits its
	// deletion, or is being written by compaction or a repair.
	Unlinked kafka.Offset
	// Aborted is the first offset of a transaction that is not known to be committed.
	Aborted kafka.Offset
}

// Remains lists the log's directory, and reads its transaction indexes. It blocks on disk I/O.
func (l *Log) Remains() (Remains, error) {
	l.mu.Lock()
	segments := slices.Clone(l.mu.segments)
	l.mu.Unlock()
	r := Remains{Unlinked: kafka.NoOffset, Aborted: kafka.NoOffset}
	isSegment := map[string]bool{}
	for i, s := range segments {
		isSegment[s.file(logfile.SuffixLog)] = true
		if r.Aborted != kafka.NoOffset {
			continue
		}
		var err error
		if r.Aborted, err = l.transactions.firstAborted(s, segments[i+1:]); err != nil {
			return r, err
		}
	}
	entries, err := l.fsys.ReadDir(l.dir)
	if err == nil { // A power cut would otherwise bring back files that are not listed.
		err = l.fsys.SyncDir(l.dir)
	}
	if err != nil {
		return r, fmt.Errorf("list %s: %w", l.dir, err)
	}
	for _, e := range entries {
		plain := strings.TrimSuffix(strings.TrimSuffix(e.Name, logfile.SuffixDeleted), logfile.SuffixTmp)
		name, suffix, _ := logfile.ParseName(plain)
		if suffix == logfile.SuffixLog && !isSegment[l.dir+"/"+e.Name] && (r.Unlinked == kafka.NoOffset || name.Base < r.Unlinked) {
			r.Unlinked = name.Base
		}
	}
	return r, nil
}

// firstAborted returns the first offset in the segment `s` whose transaction has no commit marker, or NoOffset.
func (t *Transactions) firstAborted(s *Segment, later []*Segment) (kafka.Offset, error) {
	var found []logfile.Transaction
	first := kafka.NoOffset
	if err := t.consult(s, func(x *logfile.TransactionIndex) { found = x.Within(0, math.MaxInt64) }); err != nil {
		return first, err
	}
	for _, x := range found {
		if x.Marker == kafka.NoOffset {
			var err error
			if x.Commit, err = t.commits(x, later); err != nil && !errors.Is(err, ErrUndecided) {
				return first, err
			}
		}
		if !x.Commit && (first == kafka.NoOffset || x.First < first) {
			first = x.First
		}
	}
	return first, nil
}
