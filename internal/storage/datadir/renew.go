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

// copiesEnough replicas in sync make an old copy needless. One does not: its disk may have a fault that
// nobody has met yet, and then the old copy has the only good record.
const copiesEnough = 2

// Renew is for a replica that has to copy its partition anew, because it has missed tombstones that
// compaction has removed since. It returns what empties the log. The records are first copied to
// a directory that stays until DropDamaged, which can take long. Whoever cuts has seen that nothing
// was appended meanwhile. epoch is that of the leader.
//
// inSync is how many other replicas are in sync. Where there is no room for the old copy and they are
// enough, it is not kept: the log is a beginning of theirs, so each has all that is still valid of it.
func (d *Dir) Renew(l *log.Log, epoch kafka.LeaderEpoch, inSync int) (cut func() error, err error) {
	start, end := l.Start(), l.End()
	// Further below Reaped it is only the beginning of a new copy. One below, it may be complete: see compaction.Ledger.Orphaned.
	if start < end && l.Told().Reaped <= end+1 {
		file, err := d.keepOld(l, epoch, start, end)
		const missed = "this replica has missed tombstones that compaction has removed, and copies its partition anew; "
		switch full := errors.Is(err, vfs.ErrNoSpace); {
		case err == nil:
			d.o.Log.Warn(missed+"the old copy is kept until it is in sync", "topic", l.Topic(), "partition", l.Key().Partition,
				"end", end, "file", file)
		case full && inSync >= copiesEnough:
			d.o.Log.Warn(missed+"there is no room to keep the old copy, and the replicas in sync have its records", "topic", l.Topic(),
				"partition", l.Key().Partition, "end", end, "in_sync", inSync)
		case full:
			return nil, fmt.Errorf("%s has missed deleted keys and has to be copied anew, but its old copy cannot be set aside, and "+
				"stays while fewer than %d other replicas are in sync; free %d bytes, or bring another replica back: %w",
				l.Dir(), copiesEnough, l.Size(), err)
		default:
			return nil, fmt.Errorf("%s has missed deleted keys and has to be copied anew, but its old copy cannot be set aside: %w",
				l.Dir(), err)
		}
	}
	return func() error { return d.giveUp(l, start) }, nil
}

// keepOld copies what can be read of a log, in the place of what earlier attempts have copied of the
// same records. Damage is left out: it cannot be repaired before the replica follows its leader again.
func (d *Dir) keepOld(l *log.Log, epoch kafka.LeaderEpoch, start, end kafka.Offset) (file string, err error) {
	same := fmt.Sprintf("%s-%d.%d_%d", l.Key().TopicID, l.Key().Partition, l.LastEpoch(), end)
	if l.Told().Reaped > end { // a copy from before the forced recovery may end here, too, and have more keys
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
	first, last := end, start // of what is left out
	skip := func(from, to kafka.Offset) { first, last = min(first, from), max(last, to) }
	file, err = d.keepIn(path.Join(d.o.Dir, fmt.Sprint(same, epoch, damagedSuffix)), source{l: l, end: end, skip: skip}, start)
	if err == nil && first < last {
		d.o.Log.Warn("the old copy lacks records between these offsets, because this replica's log is damaged there; check the disk",
			"topic", l.Topic(), "partition", l.Key().Partition, "from", first, "to", last, "file", file)
	}
	return file, err
}
