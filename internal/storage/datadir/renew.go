package datadir

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// enoughInSync is the number of other in-sync replicas at which the old copy of a log may be discarded. One replica
// is not enough: its disk may have an undetected fault, and the old copy would then hold the only good version of a
// record.
const enoughInSync = 2

// Renew prepares a replica to copy its partition from scratch, after the replica missed tombstones that compaction
// has since removed. Renew first copies the records to a directory that stays until DropDamaged, which can take a
// long time. It returns a function that empties the log. The caller must check that nothing was appended before
// calling that function. The parameter `epoch` is the current leader epoch.
//
// The parameter `inSync` is the number of other in-sync replicas. If the disk has no room for the old copy and
// enough replicas are in sync, no copy is kept. The log is a prefix of their logs, so each of them has all of its
// records that are still valid.
func (d *Dir) Renew(l *log.Log, epoch kafka.LeaderEpoch, inSync int) (truncate func() error, err error) {
	start, end := l.Start(), l.End()
	// A log that ends further below Reaped is only a partial new copy, and is not worth keeping. A log that ends
	// one offset below Reaped may be complete; see compaction.Ledger.AfterLostTail.
	if start < end && l.CompactionState().Reaped <= end+1 {
		file, err := d.keepOld(l, epoch, start, end)
		const missed = "this replica has missed tombstones that compaction has removed, and copies its partition anew; "
		switch full := errors.Is(err, vfs.ErrNoSpace); {
		case err == nil:
			d.o.Log.Warn(missed+"the old copy is kept until it is in sync", "topic", l.Topic(), "partition", l.Key().Partition,
				"end", end, "file", file)
		case full && inSync >= enoughInSync:
			d.o.Log.Warn(missed+"there is no room to keep the old copy, and the replicas in sync have its records", "topic", l.Topic(),
				"partition", l.Key().Partition, "end", end, "in_sync", inSync)
		case full:
			return nil, fmt.Errorf("%s has missed deleted keys and has to be copied anew, but its old copy cannot be set aside, and "+
				"stays while fewer than %d other replicas are in sync; free %d bytes, or bring another replica back: %w",
				l.Dir(), enoughInSync, l.Size(), err)
		default:
			return nil, fmt.Errorf("%s has missed deleted keys and has to be copied anew, but its old copy cannot be set aside: %w",
				l.Dir(), err)
		}
	}
	return func() error { return d.giveUp(l, start) }, nil
}

// keepOld copies the readable records of a log to a set-aside directory, replacing earlier copies of the same
// records. Corrupt ranges are skipped, because they cannot be repaired until the replica follows its leader again.
func (d *Dir) keepOld(l *log.Log, epoch kafka.LeaderEpoch, start, end kafka.Offset) (file string, err error) {
	same := fmt.Sprintf("%s-%d.%d_%d", l.Key().TopicID, l.Key().Partition, l.LastEpoch(), end)
	// use a different name: a copy from before the forced recovery may end at the same offset and have more keys
	if l.CompactionState().Reaped > end {
		same += "r"
	}
	same += renewedMark
	entries, err := d.o.Env.FS.ReadDir(d.o.Dir)
	if err != nil {
		return "", err
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name, same) {
			if err := d.dropCopy(e.Name); err != nil {
				return "", err
			}
		}
	}
	first, last := end, start // the offset range of the skipped records
	skip := func(from, to kafka.Offset) { first, last = min(first, from), max(last, to) }
	file, err = d.keepIn(path.Join(d.o.Dir, fmt.Sprint(same, epoch, damagedSuffix)), source{l: l, end: end, skip: skip}, start)
	if err == nil && first < last {
		d.o.Log.Warn("the old copy lacks records between these offsets, because this replica's log is damaged there; check the disk",
			"topic", l.Topic(), "partition", l.Key().Partition, "from", first, "to", last, "file", file)
	}
	return file, err
}
