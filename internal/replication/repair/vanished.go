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

// Somebody may have deleted a segment's file: every partition's directory is looked at once in
// vanishedWithin, a few at a time. Where there are thousands it takes longer.
const (
	vanishedWithin = time.Minute
	vanishedAtOnce = 16
)

// lookForFiles looks at the next partitions, at all of them where a reader has missed a file.
func (s *scrub) lookForFiles() {
	n, now := vanishedAtOnce, s.b.o.Env.Clock.Now()
	if s.b.missed.Swap(false) {
		s.looked, n = kafka.TopicPartition{}, math.MaxInt
	} else if s.looked == (kafka.TopicPartition{}) {
		if now.Before(s.lookAgain) {
			return
		}
		s.lookAgain = now.Add(vanishedWithin)
	}
	var list []*partition.Partition
	list, s.looked = s.b.host.PartitionsFrom(s.looked, n)
	for _, p := range list {
		s.b.putFilesBack(p)
	}
}

// putFilesBack makes deleted files anew, from what the system keeps of open ones, and has the
// others mended as corrupt ones are.
func (b *Repairer) putFilesBack(p *partition.Partition) {
	gone, err := p.Log().Vanished()
	if len(gone) == 0 {
		if err != nil {
			b.o.Log.Warn("cannot look whether the files of a partition are there",
				"topic", p.Topic(), "partition", p.ID().Partition, "error", err)
		}
		return
	}
	if file := p.Log().Writes(); slices.ContainsFunc(gone, func(s *log.Segment) bool { return s.Name() == file }) {
		err = p.CloseSegment(file)
	}
	lost, err2 := p.Log().PutBack(gone)
	b.o.Log.Error("somebody has deleted files of a partition: what was open is put back, the rest comes from another replica",
		"topic", p.Topic(), "partition", p.ID().Partition, "files", len(gone), "lost", len(lost), "error", errors.Join(err, err2))
	for _, rot := range lost {
		b.noteCorrupt(p, rot)
	}
}

// missesFile reports whether a reader did not find a file.
func missesFile(err error) bool { return errors.Is(err, fs.ErrNotExist) }
