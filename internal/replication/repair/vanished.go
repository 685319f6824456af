package repair

import (
	"errors"
	"io/fs"
	"math"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// Segment files may be deleted from outside the broker. Each partition's directory is therefore checked once per
// fileCheckInterval, at fileChecksPerTick partitions per tick. With thousands of partitions, a round takes longer
// than the interval.
const (
	fileCheckInterval = time.Minute
	fileChecksPerTick = 16
)

// checkFiles checks the next few partitions for deleted segment files. It checks all partitions at once if any
// file was found missing, because a clean-up job seldom deletes only one.
func (s *scrub) checkFiles() {
	n, now := fileChecksPerTick, s.b.o.Env.Clock.Now()
	if s.b.fileMissing.Swap(false) {
		s.looked, n = kafka.TopicPartition{}, math.MaxInt
	} else if s.looked == (kafka.TopicPartition{}) {
		if now.Before(s.lookAgain) {
			return
		}
		s.lookAgain = now.Add(fileCheckInterval)
	}
	var list []*partition.Partition
	list, s.looked = s.b.host.PartitionsFrom(s.looked, n)
	for _, p := range list {
		if s.b.restoreFiles(p) && n != math.MaxInt {
			s.b.NoteDeletedFiles()
		}
	}
}

// NoteDeletedFiles makes the next tick check all partitions for deleted files.
func (b *Repairer) NoteDeletedFiles() { b.fileMissing.Store(true) }

// checkFilesBeforeStop checks all partitions, because a deleted file that is still open is gone when it is closed.
func (s *scrub) checkFilesBeforeStop() {
	if dir := s.b.o.Dir; dir.Err() == nil && dir.CheckPath() == nil {
		s.b.NoteDeletedFiles()
		s.checkFiles()
	}
}

// restoreSmallFiles recreates the deleted files that describe a partition's log. It fails a replica that has lost its
// whole directory, because a restart would not find what that replica acknowledges.
func (b *Repairer) restoreSmallFiles(p *partition.Partition) {
	deleted, err := p.Log().RestoreSmallFiles()
	switch open, _ := b.host.ByID(p.ID().TopicID, p.ID().Partition); {
	case open != p: // The broker itself is removing the replica.
	case errors.Is(err, log.ErrDirectoryGone):
		p.Failed(err)
	case len(deleted) > 0:
		b.o.Log.Error("somebody has deleted files of a partition: writing them again",
			"topic", p.Topic(), "partition", p.ID().Partition, "files", deleted, "error", err)
	}
}

// restoreFiles recreates a partition's deleted segment files. A file that is still open is restored from its file
// descriptor. Any other file is recorded as corrupt, so that it is repaired from another replica. The result says
// whether a segment file was missing.
func (b *Repairer) restoreFiles(p *partition.Partition) bool {
	gone, lacksOthers, err := p.Log().Vanished()
	if lacksOthers {
		b.restoreSmallFiles(p)
	}
	if len(gone) == 0 {
		if err != nil {
			b.o.Log.Warn("cannot look whether the files of a partition are there",
				"topic", p.Topic(), "partition", p.ID().Partition, "error", err)
		}
		return false
	}
	if file := p.Log().Writes(); slices.ContainsFunc(gone, func(s *log.Segment) bool { return s.Name() == file }) {
		err = p.CloseSegment(file)
	}
	lost, err2 := p.Log().PutBack(gone)
	b.o.Log.Error("somebody has deleted files of a partition: what was open is put back, the rest comes from another replica",
		"topic", p.Topic(), "partition", p.ID().Partition, "files", len(gone), "lost", len(lost), "error", errors.Join(err, err2))
	for _, corruptErr := range lost {
		b.noteCorrupt(p, corruptErr)
	}
	return true
}

// isFileMissing reports whether a read failed because the file does not exist.
func isFileMissing(err error) bool { return errors.Is(err, fs.ErrNotExist) }
