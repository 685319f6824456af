package datadir

import (
	"cmp"
	"path"
	"strconv"

	"holdfast/internal/kafka"
	"holdfast/internal/vfs"
)

// Kafka's files say the same as the file of recovery points, without a checksum and by topic
// name; they are written for people and tools and never read.
const (
	recoveryName = "recovery-point-offset-checkpoint"
	startName    = "log-start-offset-checkpoint"
	highName     = "replication-offset-checkpoint"
)

// export is one of Kafka's files.
type export struct {
	rows    rows[kafka.TopicPartition, kafka.Offset]
	written bool // the file has the rows
}

// exportLocked notes that Kafka's files may say something else of a log, or that it is gone.
func (d *Dir) exportLocked(s *logState) {
	d.mu.unexported[kafka.TopicPartition{Topic: s.log.Topic(), Partition: s.key.Partition}] = s
}

// exportPoints writes those of Kafka's three files in which something has changed.
func (d *Dir) exportPoints() {
	var changes [len(d.exported)][]row[kafka.TopicPartition, kafka.Offset]
	d.mu.Lock()
	for name, s := range d.mu.unexported {
		p := d.mu.points[s.key]
		for i, offset := range [...]kafka.Offset{p.recovery, s.log.Start(), max(p.high, s.high)} {
			changes[i] = append(changes[i], row[kafka.TopicPartition, kafka.Offset]{name, offset, d.mu.logs[s.log] != s})
		}
	}
	d.mu.unexported = make(map[kafka.TopicPartition]*logState)
	d.mu.Unlock()
	for i := range d.exported {
		x, differs := &d.exported[i], false
		x.rows, differs = merge(x.rows, changes[i], compareNames)
		x.written = x.written && !differs
	}
	for i, name := range [...]string{recoveryName, startName, highName} {
		x := &d.exported[i]
		if x.written {
			continue
		}
		if err := vfs.WriteFile(d.o.Env.FS, path.Join(d.o.Dir, name), x.encode()); err != nil {
			d.writeFailed(name, err)
			return
		}
		x.written = true
	}
}

func compareNames(a, b kafka.TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

func (x *export) encode() []byte {
	b := append(make([]byte, 0, 32*(1+len(x.rows))), "0\n"...)
	b = append(strconv.AppendInt(b, int64(len(x.rows)), 10), '\n')
	for i := range x.rows {
		r := &x.rows[i]
		b = appendNumbers(append(b, r.key.Topic...), int64(r.key.Partition), int64(r.value))
	}
	return b
}
