package groupsvc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// Below meta.LevelCompaction, which has package compactionsvc do it, this cleaning
// keeps the internal topic as large as what it says, about: the records
// of the oldest closed segments that are still the newest of their keys are
// appended once more at the end, and when that is committed, the log start is
// raised above those segments, which retention then deletes. No segment is ever
// rewritten: a crash anywhere leaves records twice and none missing.
//
// It is a legal compaction, because the machine's state is what the last record
// of every key says (package group). Tombstones of the oldest segments say
// nothing any more: whatever they hide lies before them, and goes with them.

const (
	// dirtyShare of the closed segments must be dead before they are cleaned, as
	// with Kafka's min.cleanable.dirty.ratio.
	dirtyShare = 0.5
	// movedMax is how many bytes one pass moves, more or less, and moveBytes how
	// many one append of it has.
	movedMax  = 8 << 20
	moveBytes = 256 << 10
	// recordOverhead is what a record takes besides its key and value, at most.
	recordOverhead = 32
	// cleanKeysMax bounds the memory of a pass.
	cleanKeysMax = 4 << 20
)

var errCompacted = errors.New("the internal topic is compacted like any other from now on")

// newest is where a key was written last.
type newest struct {
	offset kafka.Offset
	bytes  int  // of key and value
	value  bool // no tombstone
}

// compacts reports whether the feature level has put an end to this cleaning. It asks the metadata that lets transactions
// in, which may be ahead of the broker: a pass would take a pending offset for the end of the one before it, and not move that.
func (c *Coordinator) compacts() bool { return c.o.Image().FeatureLevel() >= meta.LevelCompaction }

// cleaning is one pass over the partition of a shard.
type cleaning struct {
	s        *shard
	part     *partition.Partition
	log      *slog.Logger
	faults   Faults
	compacts func() bool
}

func (c cleaning) clean(ctx context.Context) error {
	closed := c.part.Log().Closed()
	o := c.part.Offsets()
	if len(closed) == 0 || !c.begin(closed[len(closed)-1].End) {
		return nil
	}
	defer c.s.Inspect(func(m *groups) { m.touched = nil })
	end := c.part.Log().End() // what comes later is noted in touched
	if err := c.s.AwaitCommitted(ctx, end); err != nil {
		return err
	}
	keys, err := c.newestOf(ctx, o.LogStart, end)
	if err != nil || keys == nil {
		return err
	}
	n, live := worthMoving(closed, keys)
	if n == 0 {
		c.s.Inspect(func(m *groups) { m.cleanCheckedEnd = closed[len(closed)-1].End })
		return nil
	}
	upTo := closed[n-1].End
	moved, err := c.move(ctx, o.LogStart, upTo, keys)
	if err != nil {
		return err
	}
	// Everything that made a moved or left record superfluous has to be there for
	// good before the old place goes.
	if err := c.awaitMoved(ctx); err != nil {
		return err
	}
	if c.compacts() {
		return nil
	}
	if _, code := c.part.DeleteRecords(upTo); code != kafka.ErrNone {
		return fmt.Errorf("raise the log start of %s-%d to %d: %w", c.part.Topic(), c.part.ID().Partition, upTo, code)
	}
	c.log.Info("consumer groups cleaned", "partition", c.part.ID().Partition, "segments", n,
		"moved", moved, "live_bytes", live, "log_start", upTo)
	return nil
}

// begin reports whether a look is due. It reads everything, so there is one for each segment that is closed.
func (c cleaning) begin(closedEnd kafka.Offset) (due bool) {
	c.s.Inspect(func(m *groups) {
		if due = closedEnd != m.cleanCheckedEnd; due {
			m.touched = map[string]struct{}{}
		}
	})
	return due
}

// scan calls fn with every record of [from, to). A copy of a record of a transaction would count at once, and one
// left behind would be lost, so a transaction ends the pass. They begin at a feature level above that of compaction.
func (c cleaning) scan(ctx context.Context, from, to kafka.Offset, fn func(effect.Stored) error) error {
	return coordruntime.Scan(ctx, c.part, from, to, func(r effect.Stored) error {
		switch r.Kind {
		case effect.Plain:
			return fn(r)
		case effect.Gap:
			return nil
		}
		return errCompacted
	})
}

// newestOf finds the last record of every key in [from, to); nil when there are
// too many keys.
func (c cleaning) newestOf(ctx context.Context, from, to kafka.Offset) (map[string]newest, error) {
	keys := map[string]newest{}
	err := c.scan(ctx, from, to, func(r effect.Stored) error {
		if len(keys) < cleanKeysMax {
			keys[string(r.Key)] = newest{offset: r.Offset, bytes: len(r.Key) + len(r.Value), value: r.Value != nil}
		}
		return nil
	})
	if err == nil && len(keys) == cleanKeysMax {
		c.log.Warn("consumer groups are not cleaned: too many keys", "partition", c.part.ID().Partition, "keys", len(keys))
		return nil, nil
	}
	return keys, err
}

// worthMoving says how many of the oldest segments to clean, and how many bytes
// in them are live: none where too little is dead.
func worthMoving(closed []log.Extent, keys map[string]newest) (n int, live int64) {
	byExtent := make([]int64, len(closed))
	var all, size int64
	for _, k := range keys {
		if i := extentOf(closed, k.offset); i >= 0 && k.value {
			byExtent[i] += int64(k.bytes)
			all += int64(k.bytes)
		}
	}
	for _, e := range closed {
		size += e.Size
	}
	if float64(size-all) < dirtyShare*float64(size) {
		return 0, 0
	}
	for n < len(closed) && (n == 0 || live+byExtent[n] <= movedMax) {
		live += byExtent[n]
		n++
	}
	return n, live
}

func extentOf(closed []log.Extent, offset kafka.Offset) int {
	for i, e := range closed {
		if offset < e.End {
			return i
		}
	}
	return -1
}

// move appends the live records of [from, to) once more.
func (c cleaning) move(ctx context.Context, from, to kafka.Offset, keys map[string]newest) (moved int, err error) {
	var pending []record.Record
	size := 0
	flush := func() error {
		n, err := c.appendMoved(pending)
		moved += n
		pending, size = nil, 0
		if err != nil {
			return err
		}
		return c.awaitMoved(ctx) // this is the pace
	}
	err = c.scan(ctx, from, to, func(r effect.Stored) error {
		if k := keys[string(r.Key)]; k.offset != r.Offset || !k.value || c.faults.cleanMovesNothing() {
			return nil
		}
		// One record may be nearly as large as a segment, and fits alone.
		bytes := len(r.Key) + len(r.Value) + recordOverhead
		if len(pending) > 0 && size+bytes > moveBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		pending = append(pending, record.Record{Timestamp: r.Timestamp, Key: r.Key, Value: r.Value})
		size += bytes
		return nil
	})
	if err == nil && len(pending) > 0 {
		err = flush()
	}
	return moved, err
}

// awaitMoved waits until all that is in the log is committed.
func (c cleaning) awaitMoved(ctx context.Context) error {
	if c.faults.cleanRaisesEarly() {
		return nil
	}
	return c.s.AwaitCommitted(ctx, c.part.Log().End())
}

// appendMoved appends the records that were not written again meanwhile.
func (c cleaning) appendMoved(records []record.Record) (int, error) {
	n, err := c.s.AppendCopies(func(m *groups) ([]record.Record, error) {
		if c.compacts() {
			return nil, errCompacted
		}
		return slices.DeleteFunc(records, func(r record.Record) bool {
			_, again := m.touched[string(r.Key)]
			return again
		}), nil
	})
	if err != nil {
		return 0, fmt.Errorf("append moved records: %w", err)
	}
	return n, nil
}
