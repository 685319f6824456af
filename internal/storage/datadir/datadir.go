package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/latency"
	"holdfast/internal/platform/plant"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// Names of files in the directory, beside Kafka's.
const (
	lockName    = ".lock" // Kafka's name
	journalName = "holdfast.journal"
	cleanName   = "holdfast.clean"
)

// Flushable is told what became of its spans. Calls come in order per log, from
// one goroutine at a time, with no lock held; they must not wait.
type Flushable interface {
	// Flushed: everything of the log below end is on stable storage.
	Flushed(end kafka.Offset)
	// Failed: nothing that was not durable before ever will be.
	Failed(err error)
}

// Options say which directory, and how it behaves. Env, Dir and Log are set.
type Options struct {
	// Stamp is log.Options.Stamp.
	Stamp func(time.Time) kafka.Timestamp

	Env env.Env
	Dir string
	// NodeID and ClusterID are what the caller believes: NoBroker and zero mean
	// "whatever the directory says". A fresh directory is founded with them.
	NodeID    kafka.BrokerID
	ClusterID kafka.ClusterID
	// Undecided: a fresh directory gets no cluster id of its own; SetCluster gives it
	// one when the brokers have agreed.
	Undecided bool
	// OlderCopy: the directory was found to be an older copy of itself, and comes back
	// as another one, with the partitions that it has.
	OlderCopy bool
	// JournalBytes is what the journal may grow to; 0 means journal.DefaultSize.
	JournalBytes int64
	// ReserveBytes of free space are kept: below them writes are refused. 0 means
	// a hundredth of the file system, within bounds.
	ReserveBytes int64
	Log          *slog.Logger
	// Stepped: nothing happens by itself, see step.go. For simulations.
	Stepped bool
	// SyncAllAbove is the number of logs above which one sync of the whole file system replaces theirs. Only tests
	// lower it; 0 means the default.
	SyncAllAbove int

	plant.None[mutant]
	mutant      mutant // a planted fault; tests only
	noPayload   bool   // every span is synced in its segment; for measuring
	indexLagMax int64  // 0 means the default
	tinyJournal bool   // see journal.Options.Tiny
}

// JournalBytesFor returns Options.JournalBytes for a process with a memory limit, where 0 means no limit. A start after
// a crash holds the journal's entries in memory.
func JournalBytesFor(memory int64) int64 { return min(memory/2, journal.DefaultSize) }

// mutant names a planted fault that the tests must catch.
type mutant uint8

const (
	mutantNone            mutant = iota
	mutantAckFirst               // report before the journal round is committed
	mutantReleaseUnsynced        // release journal space without a checkpoint
	mutantReleaseAll             // release rounds whose logs are not noted yet
	mutantIgnoreFence            // replay what a fence declared dead
	mutantSkipBulkSync           // write an extent for bytes that were not synced
	mutantForgetPoints           // do not hand recovery points to logs
	mutantOvertake               // small appends pass what their log has in the bulk lane
	mutantLaneFirst              // the bulk lane passes what its logs have in the queue of flush rounds
	mutantSeenLate               // release entries that came while many logs were synced
	mutantSkipWholeSync          // checkpoint many logs without the sync that covers them all
	mutantTrustCheckpoint        // a checkpoint's syncfs counts for every log, also after one has failed
	mutantTrustBulk              // the same in the bulk lane
	mutantHoldLate               // new logs are synced through a descriptor that is younger than their files
)

// ErrClosed: Close was called.
var ErrClosed = errors.New("the data directory is closed")

// Dir is an open data directory.
type Dir struct {
	lastRun log.LastRun // see Runs.Last
	Tails

	o        Options
	identity Identity
	fresh    bool              // this Open made the directory what it is
	clean    bool              // the last process stopped in order
	previous kafka.BrokerEpoch // of the incarnation that did
	epoch    kafka.BrokerEpoch // to be noted by Close
	lock     io.Closer
	opened   vfs.Info // of the directory itself, see CheckPath
	journal  *journal.Journal
	stats    Stats
	full     atomic.Bool
	reread   atomic.Int64 // bytes that a start would read, beyond the index lag that the last checkpoint allowed
	opening  atomic.Int64 // logs that are being opened
	free     atomic.Int64
	appended atomic.Int64 // bytes
	credit   atomic.Int64 // bytes that may be appended before the free space is looked at again
	total    atomic.Int64
	usable   atomic.Int64 // total without the blocks that are reserved for root

	scarceInodes atomic.Pointer[Inodes]

	// life is that of the page cache, empty where nobody can tell. cacheKept: the last process
	// left nothing there that is gone. lifeNoted: the file says so for the next start.
	life      string
	cacheKept bool
	lifeNoted atomic.Bool

	// whole is the file system, for checkpoints and for the bulk lane: each hears of every
	// error. nil: it cannot be synced at once.
	whole, bulkWhole *wholeSyncer
	syncfsFailures   atomic.Int64
	failed           atomic.Pointer[stopped]
	hurry            atomic.Bool // the ring fills: checkpoints do not pause
	stuck            atomic.Bool // a round waits for room in the ring

	// Signals of capacity 1.
	kick chan struct{} // the group is not empty
	turn chan struct{} // of capacity 1: held by who runs a flush round
	// crowded: the last round was of several appends. Their goroutine is awake then, and
	// rounds grow best where nobody takes one to himself.
	crowded atomic.Bool
	// slow: the last round took longer than slowRound. Nobody's connection waits for the next.
	slow atomic.Bool
	// bulkKick: something came into the bulk lane. bulkTurn, of capacity 1, is held
	// while one of its groups is synced and journaled. bulkDone: its goroutine has ended.
	bulkKick, bulkTurn, bulkDone chan struct{}
	wanted                       chan struct{}   // look at the ring
	freed                        chan struct{}   // the ring has space again, or the directory stopped
	doubt                        chan struct{}   // look at the free space
	send                         chan struct{}   // some log has much that the disk has not begun with
	asks                         chan chan error // for a checkpoint now; not buffered
	// asideTurn is held while the file of entries put aside is changed.
	asideTurn chan struct{}
	// pointsTurn is held while the file of recovery points is written.
	pointsTurn chan struct{}
	// stored is what that file has; storeDue: or is to have, after a write that failed or a start
	// that found none. Both are the turn's.
	stored   rows[journal.Key, points]
	storeDue bool
	// lostDue: the file of lost points has to be written. It is the turn's, too.
	lostDue bool
	// changed are logs for which a checkpoint has something to do.
	changed changedLogs
	rolled  *rolledLogs
	wiper   wiper
	sweeper slowDeleter
	// forLogs is what the options of all logs have in common: ten thousand of them share its
	// functions.
	forLogs  log.Options
	permits  *permit.Scope // of whole directories
	exported export        // of the checkpoint goroutine
	taken    *group        // the round that has begun; stepped only

	ctx    context.Context
	cancel context.CancelFunc
	group  sync.WaitGroup

	mu struct {
		sync.Mutex
		queue roundQueue
		// bulk is being filled, syncing says that the one before is being synced, and
		// synced waits for the next flush round.
		bulk    *group
		syncing bool
		synced  *group
		router  router
		logs    map[*log.Log]*logState
		held    map[*logState]struct{} // those with entries in the journal that no checkpoint covers
		byKey   map[journal.Key]*logState
		// lostPoints are the names of the directories whose logs lack their recovery point.
		lostPoints map[string]bool
		noted      uint64 // the last journal round whose logs are noted in their states
		// unread are entries that no log has claimed. asideKeys are the logs whose
		// entries a file of their own holds too, and settled says that these are
		// all of unread: without it the ring may hold what is nowhere else.
		unread    map[journal.Key][]journal.Entry
		asideKeys map[journal.Key]bool
		settled   bool
		settling  bool                   // Settle was called, and there was something to save
		cleanLogs map[journal.Key]points // closed in order and not opened since
		points    map[journal.Key]points
		unsent    []*logState // to be told to StartWriteback
		// unstored are logs whose points have changed since they were stored. Of those in unexported,
		// Kafka's files may say something else.
		unstored   map[journal.Key]struct{}
		unexported map[kafka.TopicPartition]*logState
		// noteHigh are the high watermarks that the replayed journal notes, of logs that
		// are not open yet.
		noteHigh map[journal.Key]kafka.Offset
		// forgotten are logs whose points the stored file may still have. None of them is
		// made anew before. forgets numbers them, and those that are lowered.
		forgotten map[journal.Key]forgottenPoints
		forgets   uint64
		// lowered are logs of which the stored file may have a higher recovery point than points.
		lowered map[journal.Key]loweredPoint
		// deleted are topics of which the metadata says that they were deleted, and
		// which may have left something here.
		deleted map[kafka.TopicID]bool
		// missing are logs that are known and whose directories are not there.
		missing map[journal.Key]bool
		// cached are the partitions in page-cache mode, as the stored list has them. true:
		// so the last process ended.
		cached map[kafka.TopicIDPartition]bool
		// claimed are logs that are being opened or repaired.
		claimed map[kafka.TopicIDPartition]bool
		// entered are the names of directories that the start has made durable with all their
		// files, and in which nothing was done since.
		entered map[string]bool
		closed  bool
	}
}

type stopped struct{ err error }

// Stats counts what the directory did since it was opened.
type Stats struct {
	Rounds, Bytes, Nanoseconds      atomic.Int64
	BulkSyncs, Checkpoints          atomic.Int64
	Pieces                          atomic.Int64 // of large syncs, and of the growth of the ring
	NoDescriptor                    atomic.Int64 // flush rounds that waited for a file descriptor
	JournalFull, CheckpointFailures atomic.Int64
	ProducerBytes                   atomic.Int64 // the memory of the open logs' producer tables at present
	// Fsyncs times the flush rounds and the syncs of the bulk lane, which are what acknowledgements wait for.
	Fsyncs latency.Histogram
	// SlowNanoseconds sums up those of them that were slow, and Stalls counts the stalls; see package diskstall.
	SlowNanoseconds, Stalls atomic.Int64
}

// Open locks the directory, reads or founds its identity and replays its
// journal. It starts the goroutines of the flush rounds. The caller closes it.
func Open(o Options) (*Dir, error) {
	signal := func() chan struct{} { return make(chan struct{}, 1) }
	if o.SyncAllAbove == 0 {
		o.SyncAllAbove = syncAllAbove
	}
	d := &Dir{o: o, kick: signal(), turn: signal(), send: signal(), wanted: signal(), freed: signal(), doubt: signal(),
		asideTurn: signal(), pointsTurn: signal(), asks: make(chan chan error)}
	d.bulkKick, d.bulkTurn, d.bulkDone = signal(), make(chan struct{}, 1), make(chan struct{})
	d.mu.queue, d.mu.bulk = newRoundQueue(), &group{}
	d.mu.logs, d.mu.byKey = make(map[*log.Log]*logState), make(map[journal.Key]*logState)
	d.mu.held, d.changed.of = make(map[*logState]struct{}), make(map[*log.Log]struct{})
	d.mu.unexported = make(map[kafka.TopicPartition]*logState)
	d.rolled = newRolledLogs(o.Env.FS)
	d.Tails = Tails{d: d}
	d.wiper = wiper{d: d, requested: signal(), asks: make(chan chan error), jobs: make(chan chan error)}
	d.sweeper = slowDeleter{d: d, queue: make(chan doomed, slowDeletesMax)}
	d.forLogs = log.Options{FS: o.Env.FS, Clock: o.Env.Clock, Failed: d.stop, Changed: d.changed.add,
		Removing: d.wiper.note, Believed: d.believed, MayReserve: d.mayReserve, Stamp: o.Stamp, Log: o.Log, Files: d.rolled.files}
	d.forLogs.Cache = &log.Cache{}
	d.forLogs.Appended, d.forLogs.Buffers = d.Appended, &log.WriteBuffers{}
	d.forLogs.Pieces, d.forLogs.ProducerBytes = &d.stats.Pieces, &d.stats.ProducerBytes
	d.permits = permit.NewScope(o.Env.FS, o.Log)
	d.mu.deleted = make(map[kafka.TopicID]bool)
	d.mu.missing = make(map[journal.Key]bool)
	d.mu.forgotten = make(map[journal.Key]forgottenPoints)
	d.mu.lowered = make(map[journal.Key]loweredPoint)
	d.ctx, d.cancel = context.WithCancel(context.Background())
	if err := d.open(); err != nil {
		d.cancel()
		if d.journal != nil {
			_ = d.journal.Close(false) // the first error counts
		}
		return nil, errors.Join(err, d.letGo())
	}
	d.start()
	return d, nil
}

func (d *Dir) open() (err error) {
	fsys := d.o.Env.FS
	if err := mkdir(fsys, d.o.Dir); err != nil {
		return err
	}
	d.lock, err = fsys.Lock(path.Join(d.o.Dir, lockName))
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("data directory %s is in use by another process: stop that one first, or use another directory: %w", d.o.Dir, err)
	}
	if err != nil {
		return fmt.Errorf("lock data directory %s: %w", d.o.Dir, err)
	}
	if d.opened, err = fsys.Stat(d.o.Dir); err != nil {
		return fmt.Errorf("open data directory %s: %w", d.o.Dir, err)
	}
	for _, w := range []**wholeSyncer{&d.whole, &d.bulkWhole} {
		if *w, err = d.holdWhole(); err != nil && !errors.Is(err, errors.ErrUnsupported) {
			return fmt.Errorf("open data directory %s: %w", d.o.Dir, err)
		}
	}
	if err := d.claim(); err != nil {
		return err
	}
	if err := d.takeCleanMark(); err != nil {
		return err
	}
	if err := d.takeMarker(); err != nil {
		return err
	}
	if err := d.loadCached(); err != nil {
		return err
	}
	if err := d.judgeCache(); err != nil {
		return err
	}
	if err := d.removeTrash(); err != nil {
		return err
	}
	if err := d.loadTails(); err != nil {
		return err
	}
	if err := d.loadPoints(); err != nil {
		return err
	}
	if d.o.Plants(mutantForgetPoints) {
		d.mu.points, d.stored = make(map[journal.Key]points), nil
	}
	if err := d.replay(); err != nil {
		return err
	}
	if err := d.enterAll(); err != nil {
		return err
	}
	return d.look()
}

// enterAll makes the names of many logs durable with one sync, where the last process did not
// stop in order. Each would need two otherwise, and ten thousand keep a start waiting for long.
func (d *Dir) enterAll() error {
	if d.clean || d.whole == nil {
		return nil
	}
	entries, err := d.o.Env.FS.ReadDir(d.o.Dir)
	if err != nil {
		return fmt.Errorf("read %s: %w", d.o.Dir, err)
	}
	// An error may be another program's: each log's own syncs find its own.
	if len(entries) > d.o.SyncAllAbove && d.whole.sync(nil) == nil {
		d.mu.entered = make(map[string]bool, len(entries))
		for _, e := range entries {
			d.mu.entered[e.Name] = true
		}
	}
	return nil
}

// replay opens the journal and sorts what it holds.
func (d *Dir) replay() error {
	fsys := d.o.Env.FS
	needed := false
	if !d.clean {
		var err error
		if needed, err = d.holdsLogs(); err != nil {
			return err
		}
	}
	aside, err := d.loadAside()
	if err != nil {
		return err
	}
	j, replayed, err := journal.Open(journal.Options{FS: fsys, Name: path.Join(d.o.Dir, journalName), Size: d.o.JournalBytes,
		ID: d.newID(), MustExist: needed, Tiny: d.o.tinyJournal})
	if err != nil {
		return fmt.Errorf("data directory %s: %w", d.o.Dir, err)
	}
	d.journal = j
	if err := d.findLostPoints(d.storeDue && replayed.Released); err != nil {
		return err
	}
	u := j.Usage()
	d.mu.noted = u.Next - 1
	d.wiper.mu.recent.unknown = d.mu.noted > 0 // the last process may have ended before a wipe
	clock.Signal(d.wiper.requested)
	d.mu.router.used, d.mu.router.size = u.Used, u.Size
	d.mu.asideKeys = make(map[journal.Key]bool)
	for i := range aside {
		d.mu.asideKeys[aside[i].Key] = true
	}
	all := slices.Insert(replayed.Entries, 0, aside...)
	d.mu.noteHigh = notedHigh(all)
	d.mu.unread = d.sort(all)
	if n := len(aside) + len(replayed.Entries); n > 0 {
		d.o.Log.Info("journal replayed", "rounds", replayed.Rounds, "entries", n, "logs", len(d.mu.unread))
	}
	return nil
}

func (d *Dir) newID() (id [16]byte) {
	d.o.Env.Rand.Read(id[:])
	return id
}

// mkdir creates a directory with its parents and makes the entries durable. One that is there
// without an identity may be of a start that ended before that.
func mkdir(fsys vfs.FS, dir string) error {
	if _, err := fsys.Stat(path.Join(dir, identityName)); err == nil {
		return nil
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return fmt.Errorf("create data directory %s: %w", dir, err)
	}
	for parent := path.Dir(dir); ; parent = path.Dir(parent) {
		// A parent that may not be opened, or cannot be synced, was not made here.
		if err := fsys.SyncDir(parent); err != nil && !errors.Is(err, fs.ErrPermission) && !vfs.CannotSync(err) {
			return fmt.Errorf("sync %s: %w", parent, err)
		}
		if parent == path.Dir(parent) {
			return nil
		}
	}
}

// takeCleanMark notes which logs the last process closed in order, and removes
// the mark before anything is loaded: a crash from here on is a crash. A log that
// is not opened until the next mark stays as it was.
func (d *Dir) takeCleanMark() error {
	there, err := d.readCleanMark()
	if err != nil || !there {
		return err
	}
	name := path.Join(d.o.Dir, cleanName)
	if err := d.o.Env.FS.Remove(name); err != nil {
		return fmt.Errorf("remove %s: %w", name, err)
	}
	if err := d.o.Env.FS.SyncDir(d.o.Dir); err != nil {
		return fmt.Errorf("remove %s: %w", name, err)
	}
	return nil
}

// readCleanMark reports whether there is one.
func (d *Dir) readCleanMark() (there bool, err error) {
	name := path.Join(d.o.Dir, cleanName)
	b, err := vfs.ReadFile(d.o.Env.FS, name, pointsMax)
	if errors.Is(err, fs.ErrNotExist) {
		d.clean, d.mu.cleanLogs = d.fresh, make(map[journal.Key]points)
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read %s: %w", name, err)
	}
	logs, err := decodePoints(b)
	switch {
	case errors.Is(err, ErrNewer):
		return false, fmt.Errorf("data directory %s: %s: %w", d.o.Dir, cleanName, err)
	case err != nil:
		d.o.Log.Warn("the marker of a clean shutdown is damaged; recovering the logs", "file", name, "error", err)
		logs = make(map[journal.Key]points)
	default:
		d.clean = true
	}
	d.mu.cleanLogs = logs
	return true, nil
}

// Identity says whose directory this is.
func (d *Dir) Identity() Identity { return d.identity }

// Path is the directory.
func (d *Dir) Path() string { return d.o.Dir }

// Stats returns the counters.
func (d *Dir) Stats() *Stats { return &d.stats }

// Usage tells how much of the journal is in use.
func (d *Dir) Usage() journal.Usage { return d.journal.Usage() }

// Err is the error that stopped the directory, or nil.
func (d *Dir) Err() error {
	if s := d.failed.Load(); s != nil {
		return s.err
	}
	return nil
}

// closeTimeout bounds the wait for the last flush of a directory.
const closeTimeout = time.Minute

// Close flushes what was submitted, checkpoints and closes every log, and writes
// the clean-shutdown mark, unless something failed. Nothing may be submitted any
// more.
func (d *Dir) Close() error {
	ctx, cancel := clock.Within(context.Background(), d.o.Env.Clock, closeTimeout)
	defer cancel()
	err := d.Barrier(ctx)
	d.mu.Lock()
	if d.mu.closed {
		d.mu.Unlock()
		return nil
	}
	d.mu.closed = true
	d.mu.Unlock()
	d.cancel()
	d.group.Wait()
	d.permits.End()
	if err = errors.Join(err, d.Err()); err == nil {
		err = d.closeLogs()
	}
	d.mu.Lock()
	whole := len(d.mu.unread) == 0 || d.mu.settled
	d.mu.Unlock()
	if err == nil && whole {
		err = d.wiper.finish()
	}
	err = errors.Join(err, d.journal.Close(err == nil && whole))
	if err == nil && whole {
		// No goroutine is left that could touch the map.
		err = vfs.WriteFile(d.o.Env.FS, path.Join(d.o.Dir, cleanName), encodePoints(d.mu.cleanLogs))
		if err == nil {
			err = d.storeMarker()
		}
	}
	return errors.Join(err, d.letGo())
}

// letGo closes what is held of the directory as a whole.
func (d *Dir) letGo() (err error) {
	for _, w := range []*wholeSyncer{d.whole, d.bulkWhole} {
		if w != nil {
			err = errors.Join(err, w.whole.Close())
		}
	}
	if d.lock != nil {
		err = errors.Join(err, d.lock.Close())
	}
	return err
}

// closeLogs closes every log, each with a last checkpoint. After a failure no
// log is closed in order: what a checkpoint would note may not be true.
func (d *Dir) closeLogs() error {
	if err := d.storePoints(); err != nil {
		return err
	}
	var first atomic.Pointer[stopped]
	d.mu.Lock()
	states := slices.Collect(maps.Values(d.mu.logs))
	d.mu.Unlock()
	slices.SortFunc(states, func(a, b *logState) int { return cmp.Compare(a.log.Dir(), b.log.Dir()) })
	d.hurry.Store(true) // there is nobody left to whom the disk would be left
	synced := false
	if batch(states).isLarge(d) {
		// The last sync covers what the checkpoints have noted. An error of it may be another
		// program's: each log's own syncs find its own.
		synced = d.checkpoint(d.noted(), forAll) && d.whole.sync(states) == nil
	}
	d.eachState(states, func(s *logState) bool {
		end := s.log.End()
		// A log that is offline closes without a word, and what it holds may not be
		// on the disk: the next start has to look.
		shut := s.log.Close
		if synced && !s.apart {
			shut = s.log.CloseSynced
		}
		if err := errors.Join(s.log.Err(), shut()); err != nil {
			first.CompareAndSwap(nil, &stopped{err})
			return false
		}
		d.mu.Lock()
		d.setPointsLocked(s.key, points{recovery: end, high: max(s.high, d.mu.points[s.key].high)})
		d.mu.cleanLogs[s.key] = d.mu.points[s.key]
		d.mu.Unlock()
		return true
	})
	if s := first.Load(); s != nil {
		return s.err
	}
	if err := d.storePoints(); err != nil {
		return err
	}
	d.exportPoints()
	return d.Err()
}
