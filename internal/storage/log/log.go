package log

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/turn"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
	"holdfast/internal/storage/producer"
)

// Config is the part of a topic's settings that its logs obey. Names and units
// are those of the settings.
type Config struct {
	SegmentBytes       int64 // roll before a segment would be larger; at most 2 GiB - 1
	SegmentMs          int64 // roll when the first append is so old; 0: never
	SegmentIndexBytes  int   // roll when an index file would be larger
	IndexIntervalBytes int   // an index entry after so many bytes
	RetentionMs        int64 // negative: for ever
	RetentionBytes     int64 // negative: without limit
	FileDeleteDelay    time.Duration
	// Groups is retention.groups, for which nothing goes without a permit.Released, and GroupsMaxMs the age at which that ends;
	// negative: never.
	Groups      string
	GroupsMaxMs int64
	// Journaled: nobody is told that an append is safe before a journal holds it or the
	// segment is synced. Small appends may then reach their file later.
	Journaled bool
	// HasFillers: batches without records may stand anywhere, not only where compaction has been.
	HasFillers bool
	// Compacts: the log is compacted by these settings, and RetentionBytes leaves out what compaction.Uncounted says.
	Compacts   bool
	Compaction compaction.Settings
	CopyEnd    kafka.Offset // see compaction.View

	evicts bool // the retention settings are those of a LocalRetention
	// byTimestamp is LocalRetention.ByTimestamp.
	byTimestamp bool
}

// DefaultConfig has Kafka's defaults.
func DefaultConfig() Config {
	return Config{SegmentBytes: 1 << 30, SegmentMs: 7 * 24 * 3600 * 1000, SegmentIndexBytes: 10 << 20,
		IndexIntervalBytes: 4096, RetentionMs: 7 * 24 * 3600 * 1000, RetentionBytes: -1, FileDeleteDelay: time.Minute}
}

// normal returns c with every value in the range that the code relies on.
func (c Config) normal() Config {
	if c.SegmentBytes <= 0 || c.SegmentBytes > logfile.SegmentBytesMax {
		c.SegmentBytes = logfile.SegmentBytesMax
	}
	if c.SegmentIndexBytes < logfile.TimeIndexEntrySize {
		c.SegmentIndexBytes = DefaultConfig().SegmentIndexBytes
	}
	c.IndexIntervalBytes = max(c.IndexIntervalBytes, 0)
	return c
}

// Options say which log and where. FS, Clock and Dir are set.
type Options struct {
	FS     vfs.FS
	Clock  clock.Clock
	Dir    string // the partition's own directory
	Key    journal.Key
	Topic  string
	Config Config
	// Stamp, when set, turns what Clock says into an append time. Recovery dates by it what has lost its own.
	Stamp func(time.Time) kafka.Timestamp
	// Log, when set, gets a line for every removal of records.
	Log *slog.Logger
	// Failed, when set, is told when a write or a sync has taken the log offline. It must
	// not wait.
	Failed func(error)
	// Changed, when set, is told that the next checkpoint has something to do, once until that
	// begins. Whoever has just opened the log knows. It must not wait, nor call the log.
	Changed func(*Log)
	// Removing, when set, is told before records are removed, with the lowest of their offsets, because
	// the journal may have copies. It has to wipe all records of the log up to its present end, so a
	// record that it was told of may be left out later. It must not wait, nor call the log.
	Removing func(id kafka.TopicIDPartition, from kafka.Offset)
	// Believed, when set, returns the highest recovery point that the next Open may be given. A
	// cut is remembered as long as that speaks of what is gone. It must not call the log.
	Believed func(journal.Key) kafka.Offset
	// MayReserve, when set, is asked before blocks are reserved ahead of an append. It must not wait.
	MayReserve func(bytes int64) bool
	// Files, when set, bounds the open files of closed segments.
	Files *Files
	// Buffers, when set, lets a journaled log collect small batches in memory, and stage large ones for direct writes.
	Buffers *WriteBuffers
	// Cache, when set, is shared with other logs. Otherwise the log has its own.
	Cache *Cache
	// Appended, when set, grows while records are written to this disk. Then history is read in small pieces.
	Appended func() int64
	// Pieces, when set, counts the parts of large syncs that the disk has finished.
	Pieces *atomic.Int64
	// ProducerBytes, when set, is the memory of the producer tables of all open logs that share it.
	ProducerBytes *atomic.Int64
	// Undecided is for Salvage: what becomes of transactions whose markers may be lost, where no index knows.
	Undecided Outcome
	// Tier is for Salvage: what the store has of a tiered partition.
	Tier Tier

	mutant mutant // a planted fault; tests only
}

// Replay is what the data directory knows of a log when it opens.
type Replay struct {
	// Entries are the journal's, of this Key, in order, with fences applied.
	Entries []journal.Entry
	// RecoveryPoint is the one that was stored last; 0 where none is known. The
	// log finds its own note of a later one by itself.
	RecoveryPoint kafka.Offset
	// PointLost says that a recovery point may have been stored, and cannot be read. The log's own
	// note may lag behind it, so bad bytes at the end may have been acknowledged.
	PointLost bool
	// Clean says that the directory was closed in order.
	Clean bool
	// Entered says that the names of the log's directory and files are durable: the file system
	// was synced since anybody worked on them.
	Entered bool
	// Kept says that the journal keeps Entries until the log's next checkpoint. Recovery then need
	// not wait for the disk, and says so (Report.Unsynced).
	Kept    bool
	LastRun LastRun
	// Identity is the log's, where the caller has just read it.
	Identity *Identity
}

// Log is the log of one partition.
//
// Methods of the writer are called by one caller at a time, in practice under
// the partition's mutex: the kinds of Append, AssignEpoch, Roll, RollExpired,
// ExpireProducers, ShedProducers, TruncateSuffix, TruncatePrefix, Restart, Close. Of these, the last
// four wait for the disk, and nothing may be appended meanwhile. Everything
// else may be called at any time by anybody.
type Log struct {
	fsys        *permit.Scope    // ends with the log
	failed      func(error)      // see Options
	mayReserve  func(int64) bool // likewise
	files       *Files
	buffers     *WriteBuffers
	cache       *Cache
	allAppended func() int64

	pieces   *atomic.Int64
	told     func(*Log)                                 // Options.Changed
	removing func(kafka.TopicIDPartition, kafka.Offset) // see Options
	believed func(journal.Key) kafka.Offset
	clock    clock.Clock
	opened   time.Time
	stamp    func(time.Time) kafka.Timestamp
	dir      string
	key      journal.Key
	topic    string

	producerBytes *atomic.Int64 // see Options

	// reported is the offset below which Options.Removing was told of every record, so that a wipe covers or has covered them.
	reported atomic.Int64

	onDamage atomic.Pointer[func(error)] // see OnDamage

	config   atomic.Value             // unique.Handle[Config]: the logs of a topic share one
	cleaning atomic.Pointer[cleaning] // nil in a log that knows nothing of compaction

	transactions Transactions
	hollows      SkippedOffsets

	// turn is held by whoever changes what is on disk besides appending:
	// Checkpoint, SetStart, Retain, Sweep, TruncateSuffix, TruncatePrefix, Close.
	turn turn.Turn

	// Only the holder of turn touches these.
	disk struct {
		identity     Identity
		manifest     logfile.Manifest // as it is stored
		bounds       logfile.Bounds
		epochsStored logfile.Epochs
		windows      []kafka.Offset  // ends of the .window files, ascending
		snapshots    []kafka.Offset  // ends of the .snapshot files, ascending
		point        kafka.Offset    // recovery point of the last checkpoint
		cutAge       int32           // checkpoints since bounds.cut was set
		pointSaved   bool            // the note on disk says so
		epochsUnsure bool            // the file may hold others than epochsStored, see Renew
		notedSize    int64           // of the active segment, by that note; 0 where it is not known
		lagsSince    kafka.Timestamp // the append time of the first checkpoint that left the note alone; 0: none
		givenStored  logfile.Waivers
		prepared     *snapshot // by Prepare; nobody has changed files since
	}

	mu struct {
		sync.Mutex            // never held across I/O
		segments   []*Segment // ascending, never empty; replaced, never changed in place
		start, end kafka.Offset
		size       int64
		epochs     logfile.Epochs // from the log start on
		given      logfile.Waivers
		copied     []Dates // as they are stored; see Ages.Store
		table      *producer.Table
		// epochHistory has the same epochs, and some from below the log start.
		epochHistory logfile.Epochs
		// counted is this log's part of producerBytes, and dropped how many producers were forgotten since the table was last encoded.
		counted   int64
		dropped   int
		windows   []encodedWindow // encoded and not written yet
		inherited inheritance     // see Inherit
		// inheritedChecksums are those of InheritChecksums, until their batches are appended.
		inheritedChecksums *producer.Table
		// A trim announces the new log start in nextStart, and a roll the new segment in nextBase, so that each sees the other.
		nextStart, nextBase kafka.Offset
		rollsAt             kafka.Offset // rollsAt is the log end at the last AllowRoll.
		// sinceWindow counts the bytes appended since the table was last encoded.
		sinceWindow int64
		recent      recentBatches
		cursors     readCursors
		cuts        int // how often the log was cut or segments were replaced: what a reader found before is void
		replaced    int // how often segments were replaced
		dying       []pendingDelete
		failed      error
		lastID      uint32 // of a segment that was made to take the place of others
		closed      bool
		changed     bool // the next checkpoint has something to do
	}
}

func newLog(o Options) *Log {
	l := &Log{fsys: permit.NewScope(o.FS, o.Log), failed: o.Failed, told: o.Changed, clock: o.Clock,
		dir: o.Dir, key: o.Key, removing: o.Removing, believed: o.Believed, mayReserve: o.MayReserve, files: o.Files, topic: o.Topic,
		pieces: o.Pieces, buffers: o.Buffers, opened: o.Clock.Now(), producerBytes: o.ProducerBytes}
	l.stamp, l.allAppended = o.Stamp, o.Appended
	if l.cache = o.Cache; l.cache == nil {
		l.cache = &Cache{}
	}
	l.transactions.l, l.transactions.mutant = l, o.mutant
	l.hollows.l = l
	l.SetConfig(o.Config)
	l.disk.bounds = logfile.Bounds{Cut: kafka.NoOffset}
	l.mu.changed = true
	return l
}

// now is the append time of the moment.
func (l *Log) now() kafka.Timestamp {
	if l.stamp == nil {
		return kafka.Timestamp(l.clock.Now().UnixMilli())
	}
	return l.stamp(l.clock.Now())
}

// SetConfig replaces the settings. They count from the next append or Retain on.
func (l *Log) SetConfig(c Config) { l.config.Store(unique.Make(c.normal())) }

func (l *Log) settings() Config { return l.config.Load().(unique.Handle[Config]).Value() }

// Key names the log.
func (l *Log) Key() journal.Key { return l.key }

// Topic is the topic's name.
func (l *Log) Topic() string { return l.topic }

// Dir is the partition's directory.
func (l *Log) Dir() string { return l.dir }

// Start is the log start offset.
func (l *Log) Start() kafka.Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.start
}

// End is the next offset to be assigned. It is no promise: what it counts may be
// in the page cache only.
func (l *Log) End() kafka.Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.end
}

// Size is the number of bytes in .log files.
func (l *Log) Size() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.size
}

// Err is the failure that took the log offline, nil while it is not.
func (l *Log) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.failed
}

// Producers is the table of idempotent producers. It reflects everything below
// End. Callers that may race with the writer's own changes hold the writer's
// lock; nobody but the log changes it (see ExpireProducers).
func (l *Log) Producers() *producer.Table { return l.mu.table }

// ProducerStats are the counters of the table of producers.
func (l *Log) ProducerStats() producer.Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.table.Stats()
}

// ExpireProducers forgets producers that were silent for so long and returns how
// many. It is the writer's.
func (l *Log) ExpireProducers(now kafka.Timestamp, after time.Duration) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.droppedLocked(l.mu.table.Expire(now, after))
}

// LastEpoch is the leader epoch of the newest batch or AssignEpoch,
// NoLeaderEpoch in a log without one.
func (l *Log) LastEpoch() kafka.LeaderEpoch {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.epochs.Latest()
}

// EpochEnd answers OffsetForLeaderEpoch (KIP-101, KIP-279): the largest epoch at
// or below the one asked for, and the offset after its last record. The latest
// epoch ends at End. Above every known epoch: NoLeaderEpoch and NoOffset. Below
// every known one: the epoch asked for and the first offset that is still known.
func (l *Log) EpochEnd(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.epochs.End(epoch, l.mu.end)
}

// EpochFloor is the largest epoch at or below the one asked for, and the offset
// after its last record. Where the log has no such epoch it is NoLeaderEpoch and
// the start of the first one, or End without any.
func (l *Log) EpochFloor(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.epochs.Floor(epoch, l.mu.end)
}

// Tail is LastEpoch and End of one moment.
func (l *Log) Tail() (kafka.LeaderEpoch, kafka.Offset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.epochs.Latest(), l.mu.end
}

// EpochAt is the leader epoch that the record at offset was appended in, or
// otherwise when the log does not know.
func (l *Log) EpochAt(offset kafka.Offset, otherwise kafka.LeaderEpoch) kafka.LeaderEpoch {
	l.mu.Lock()
	defer l.mu.Unlock()
	if epoch, ok := l.mu.epochs.At(offset); ok && offset < l.mu.end {
		return epoch
	}
	return otherwise
}

// AssignEpoch notes that a leadership begins at End, before anything is appended
// in it. It is durable with the next checkpoint; until then a restart forgets an
// epoch in which nothing was appended. A log that has never had a record needs no
// checkpoint for it. It is the writer's.
func (l *Log) AssignEpoch(epoch kafka.LeaderEpoch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	invariant.Check(epoch >= l.mu.epochs.Latest(), "%s: epoch %d after %d", l.dir, epoch, l.mu.epochs.Latest())
	l.assignEpochLocked(epoch, l.mu.end)
	if l.mu.end > 0 {
		l.changedLocked()
	}
}

// fail takes the log offline. The first failure counts.
func (l *Log) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failLocked(err)
}

func (l *Log) failLocked(err error) {
	if l.mu.failed == nil && !l.mu.closed { // what comes too late fails, and says nothing about the disk
		l.mu.failed = fmt.Errorf("%w: %w", ErrOffline, err)
		if l.failed != nil {
			l.failed(err)
		}
	}
}

// usable tells why the log takes no writes.
func (l *Log) usable() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.usableLocked()
}

func (l *Log) usableLocked() error {
	if l.mu.closed {
		return fmt.Errorf("log %s: %w", l.dir, ErrClosed)
	}
	if l.mu.failed != nil {
		return fmt.Errorf("log %s: %w", l.dir, l.mu.failed)
	}
	return nil
}

// active is the segment that is appended to.
func (l *Log) activeLocked() *Segment { return l.mu.segments[len(l.mu.segments)-1] }

func (l *Log) active() *Segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.activeLocked()
}

// takeTurn waits until nobody else changes what is on disk.
func (l *Log) takeTurn() {
	l.turn.Take()
	l.disk.prepared = nil
}

func (l *Log) endTurn() { l.turn.End() }

// AwaitDiskWork waits for the checkpoints, deletions and other changes of the log's files that are running or queued.
func (l *Log) AwaitDiskWork() {
	l.turn.Take()
	l.turn.End()
}
