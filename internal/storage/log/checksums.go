package log

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/producer"
)

// Compaction changes the checksum of a batch from which it removes records, but a retry is compared with the original
// checksum. A replay of the log cannot find that again, and windows are not synced. So the file holdfast.checksums has the
// original checksums, and is durable before the log has such a batch.

// ProducersBelow returns the encoded producer state for a replica whose log begins at the offset `start`, or nil if there is
// none. The replica passes it to Inherit. It will not learn what was declared lost below `start`, so it gets no
// checksum that could confirm the retry of such a batch.
func (l *Log) ProducersBelow(start kafka.Offset) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	below := l.mu.table.Below(start)
	below.ForgetChecksums(l.hasGivenUpLocked)
	return encodeUnlessEmpty(below)
}

// CompactedChecksums returns the encoded checksums of the remembered batches in [from, to) that compaction may have changed,
// or nil if there are none. A follower that copies these batches passes them to InheritChecksums.
func (l *Log) CompactedChecksums(from, to kafka.Offset) []byte {
	if to = min(to, l.compactedEnd()); from >= to {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return encodeUnlessEmpty(l.mu.table.Checksums(from, to))
}

func encodeUnlessEmpty(t *producer.Table) []byte {
	if t.Len() == 0 {
		return nil
	}
	return t.EncodeWindow()
}

// compactedEnd returns the offset below which batches may have lost records to compaction.
func (l *Log) compactedEnd() kafka.Offset {
	state := l.CompactionState()
	return max(state.SupersedeEnd, state.Reaped)
}

// InheritChecksums durably stores a leader's CompactedChecksums for the batches that the caller appends next.
// The call blocks on disk I/O.
func (l *Log) InheritChecksums(encoded []byte) error {
	inherited, err := producer.DecodeWindow(encoded, 0)
	if err != nil {
		return fmt.Errorf("decode the leader's checksums for log %s: %w", l.dir, err)
	}
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	l.mu.inheritedChecksums = inherited
	l.mu.Unlock()
	if err := l.storeChecksums(l.compactedEnd()); err != nil {
		return l.broken(err)
	}
	return nil
}

// adoptChecksumsLocked gives the inherited checksums to the batches that were just appended.
func (l *Log) adoptChecksumsLocked() {
	if inherited := l.mu.inheritedChecksums; inherited != nil {
		l.mu.table.AdoptChecksums(inherited)
		if l.mu.end >= inherited.End() {
			l.mu.inheritedChecksums = nil
		}
	}
}

// storeChecksums makes the file hold the checksums of the remembered batches below the offset `end`, and the inherited ones.
// The caller must hold the log's turn lock.
func (l *Log) storeChecksums(end kafka.Offset) error {
	stored, err := l.readChecksums()
	if err != nil {
		return err
	}
	l.mu.Lock()
	if stored != nil { // The file may have been unreadable when the table was rebuilt.
		l.mu.table.AdoptChecksums(stored)
	}
	all := l.mu.table.Checksums(0, end)
	if stored != nil && l.transactions.HiddenBatches() != nil { // Only the file has the checksums of the hidden batches.
		all = producer.MergeChecksums(all, stored.Checksums(0, end))
	}
	if l.mu.inheritedChecksums != nil {
		all.AddChecksums(l.mu.inheritedChecksums)
	}
	l.mu.Unlock()
	encoded := encodeUnlessEmpty(all)
	if encoded == nil {
		return nil
	}
	if stored != nil && bytes.Equal(stored.EncodeWindow(), encoded) {
		err = l.fsys.SyncDir(l.dir) // The process may have ended just after it had renamed the file.
	} else {
		err = vfs.WriteFile(l.fsys, l.checksumsPath(), encoded)
	}
	if err != nil {
		return fmt.Errorf("store the checksums of compacted batches: %w", err)
	}
	return nil
}

func (l *Log) checksumsPath() string { return path.Join(l.dir, logfile.NameChecksums) }

// readChecksums returns the content of the file, or nil if it is missing or corrupt. Retries that needed it are then refused.
// It fails only for lack of a file descriptor, which passes.
func (l *Log) readChecksums() (stored *producer.Table, _ error) {
	encoded, err := vfs.ReadSmall(l.fsys, l.checksumsPath(), logfile.WindowTableMax)
	if harmless(err) && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the checksums of compacted batches: %w", err)
	}
	if err == nil {
		if table, err := producer.DecodeWindow(encoded, 0); err == nil {
			stored = table
		}
	}
	return stored, nil
}

// restoreChecksums completes a table that was rebuilt from the log's batches. If it cannot, storeChecksums does that later.
func (l *Log) restoreChecksums(table *producer.Table) {
	if !table.LacksChecksums() {
		return
	}
	if stored, _ := l.readChecksums(); stored != nil {
		table.AdoptChecksums(stored)
	}
}

// forgetChecksumsAbove removes the batches at or above the offset `end` from the file, because other batches will get their
// offsets after a truncation. A truncation must also work on a full disk, so a file that cannot be read or rewritten is removed.
func (l *Log) forgetChecksumsAbove(end kafka.Offset) error {
	l.mu.Lock()
	l.mu.inheritedChecksums = nil
	l.mu.Unlock()
	stored, err := l.readChecksums()
	if err == nil && (stored == nil || stored.End() <= end) {
		return nil
	}
	if err == nil {
		if kept := encodeUnlessEmpty(stored.Checksums(0, end)); kept != nil && vfs.WriteFile(l.fsys, l.checksumsPath(), kept) == nil {
			return nil
		}
	}
	if err := l.fsys.Remove(l.checksumsPath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the checksums of compacted batches: %w", err)
	}
	return nil
}
