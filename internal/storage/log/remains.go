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

// FirstUnlinked returns the lowest base offset of a file with records that is not a segment of the log, or NoOffset. Such a
// file awaits its deletion, or is being written by compaction or a repair. The call lists and syncs the log's directory.
func (l *Log) FirstUnlinked() (kafka.Offset, error) {
	isSegment := map[string]bool{}
	l.mu.Lock()
	for _, s := range l.mu.segments {
		isSegment[s.file(logfile.SuffixLog)] = true
	}
	l.mu.Unlock()
	entries, err := l.fsys.ReadDir(l.dir)
	if err == nil { // A power cut would otherwise bring back files that are not listed.
		err = l.fsys.SyncDir(l.dir)
	}
	first := kafka.NoOffset
	if err != nil {
		return first, fmt.Errorf("list %s: %w", l.dir, err)
	}
	for _, e := range entries {
		plain := strings.TrimSuffix(strings.TrimSuffix(e.Name, logfile.SuffixDeleted), logfile.SuffixTmp)
		name, suffix, _ := logfile.ParseName(plain)
		if suffix == logfile.SuffixLog && !isSegment[l.dir+"/"+e.Name] && (first == kafka.NoOffset || name.Base < first) {
			first = name.Base
		}
	}
	return first, nil
}

// FirstAborted returns the first offset of a transaction that is not known to be committed, or NoOffset. It reads the
// transaction indexes, and so blocks on disk I/O.
func (l *Log) FirstAborted() (kafka.Offset, error) {
	l.mu.Lock()
	segments := slices.Clone(l.mu.segments)
	l.mu.Unlock()
	first := kafka.NoOffset
	for i := 0; i < len(segments) && first == kafka.NoOffset; i++ {
		var found []logfile.Transaction
		err := l.transactions.consult(segments[i], func(x *logfile.TransactionIndex) { found = x.Within(0, math.MaxInt64) })
		if err != nil {
			return first, err
		}
		for _, x := range found {
			if x.Marker == kafka.NoOffset {
				if x.Commit, err = l.transactions.commits(x, segments[i+1:]); err != nil && !errors.Is(err, ErrUndecided) {
					return first, err
				}
			}
			if !x.Commit && (first == kafka.NoOffset || x.First < first) {
				first = x.First
			}
		}
	}
	return first, nil
}
