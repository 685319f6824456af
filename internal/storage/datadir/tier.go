package datadir

import (
	"fmt"
	"path"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// KeepBelow copies a log's records below offset `to` to a file under KeptName, before a tiered partition continues with
// the store's records for those offsets. Corrupt batches are left out. KeepBelow does not change the log.
func (d *Dir) KeepBelow(l *log.Log, to kafka.Offset) error {
	from := l.Start()
	if to = min(to, l.End()); from >= to {
		return nil
	}
	dir := extended(path.Base(l.Dir()), fmt.Sprintf(".%s.%d.%d", l.Key().TopicID, l.LastEpoch(), to))
	// The copy extends to the log's end, because `to` may lie inside a batch.
	file, err := d.keepIn(path.Join(d.o.Dir, KeptName, dir), source{l: l, end: l.End(), skip: func(_, _ kafka.Offset) {}}, from)
	if err != nil {
		return fmt.Errorf("copy the offsets %d to %d of %s to a file: %w", from, to-1, l.Dir(), err)
	}
	d.o.Log.Warn("after a recovery, these offsets are read from the store; this replica's own records for them are kept in a file",
		"topic", l.Topic(), "partition", l.Key().Partition, "from", from, "to", to, "file", file)
	return nil
}
