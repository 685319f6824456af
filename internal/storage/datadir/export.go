package datadir

import (
	"cmp"
	"crypto/sha256"
	"path"
	"strconv"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// These are the names of Kafka's three offset checkpoint files. They repeat the content of Holdfast's recovery
// point file, by topic name and without a checksum. The broker writes them for people and tools, and never reads
// them.
const (
	recoveryName = "recovery-point-offset-checkpoint"
	startName    = "log-start-offset-checkpoint"
	highName     = "replication-offset-checkpoint"
)

// export holds the content of Kafka's three offset checkpoint files.
type export struct {
	rows    rows[kafka.TopicPartition, offsets]
	written [len(offsets{})][sha256.Size]byte // the hash of each file's content as last written
	done    bool                              // true if all three files match `rows`
}

// offsets holds the recovery point, the log start offset and the high watermark of one log, in this order.
type offsets [3]kafka.Offset

// exportLocked records that a log's offsets may have changed, or that the log was removed, so that Kafka's
// checkpoint files get updated.
func (d *Dir) exportLocked(s *logState) {
	d.mu.unexported[kafka.TopicPartition{Topic: s.log.Topic(), Partition: s.key.Partition}] = s
}

// exportPoints rewrites each of Kafka's three offset checkpoint files whose content has changed.
func (d *Dir) exportPoints() {
	d.mu.Lock()
	changes := make([]row[kafka.TopicPartition, offsets], 0, len(d.mu.unexported))
	for name, s := range d.mu.unexported {
		p := d.mu.points[s.key]
		now := offsets{p.recovery, s.log.Start(), max(p.high, s.high)}
		changes = append(changes, row[kafka.TopicPartition, offsets]{name, now, d.mu.logs[s.log] != s})
	}
	d.mu.unexported = make(map[kafka.TopicPartition]*logState)
	d.mu.Unlock()
	x := &d.exported
	var differs bool
	if x.rows, differs = merge(x.rows, changes, compareNames); !differs && x.done {
		return
	}
	x.done = false
	for i, name := range [...]string{recoveryName, startName, highName} {
		b := x.encode(i)
		sum := sha256.Sum256(b)
		if sum == x.written[i] {
			continue
		}
		if err := vfs.WriteFile(d.o.Env.FS, path.Join(d.o.Dir, name), b); err != nil {
			d.writeFailed(name, err)
			return
		}
		x.written[i] = sum
	}
	x.done = true
}

func compareNames(a, b kafka.TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

func (x *export) encode(file int) []byte {
	b := append(make([]byte, 0, 32*(1+len(x.rows))), "0\n"...)
	b = append(strconv.AppendInt(b, int64(len(x.rows)), 10), '\n')
	for i := range x.rows {
		r := &x.rows[i]
		b = appendNumbers(append(b, r.key.Topic...), int64(r.key.Partition), int64(r.value[file]))
	}
	return b
}
