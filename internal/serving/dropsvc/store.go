// Package dropsvc runs the detection of records that producers have dropped. It saves the broker's drop.Tracker to
// disk, asks partition leaders whether rejected batches were retried, and gathers reports from all brokers. Package
// api reports the outcome of each batch to it, and package drop makes the decisions. Nothing in this package delays
// or rejects a write.
package dropsvc

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/plant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/telemetry"
)

// Options holds the dependencies of a Store. All fields except Faults are required.
type Options struct {
	Self      kafka.BrokerID
	Env       env.Env
	DataDir   string
	Settings  config.DropDetection
	Log       *slog.Logger
	Image     func() *meta.Image
	Partition func(kafka.TopicID, kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
	Send      peer.Send
	Faults    Faults
}

// Faults selects deliberate bugs for tests. They take effect only in a build with the tag "faults".
type Faults struct {
	plant.None[bool]
	// RetriesUnseen makes a leader report that no sequence is committed, so that successful retries go unnoticed.
	RetriesUnseen bool
}

// Store holds and persists one broker's evidence of records that producers have dropped. It is safe for concurrent
// use.
type Store struct {
	o    Options
	file file
	// opened is the time from which written records are counted.
	opened time.Time
	// `changed` wakes the goroutine that saves the file, and retryCheck wakes the goroutine that queries the
	// leaders.
	changed, retryCheck chan struct{}
	unreadPushes        atomic.Int64
	recent              recentClients

	mu struct { // Every produced batch takes this lock.
		sync.Mutex
		book   *drop.Tracker
		budget telemetry.Budget
	}
}

// Open creates a Store and loads the saved evidence. If the file is unreadable, the broker still starts, and
// reports say that evidence may be missing.
func Open(o Options) *Store {
	k := &Store{o: o, opened: o.Env.Clock.Now(), changed: make(chan struct{}, 1), retryCheck: make(chan struct{}, 1)}
	k.mu.book = k.load()
	return k
}

// with calls `use` on the tracker under the lock. If the tracker changed, it wakes the goroutines that save the
// file and query the leaders.
func (k *Store) with(use func(*drop.Tracker)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	edition := k.mu.book.Revision()
	use(k.mu.book)
	if k.mu.book.Revision() != edition {
		clock.Signal(k.changed)
		clock.Signal(k.retryCheck)
	}
}

// Note records this broker's response to one produced batch.
func (k *Store) Note(x *drop.Batch) { k.with(func(b *drop.Tracker) { b.Note(x) }) }

// NoteAbortedCommit records that a producer has tried to commit a transaction that an operator had aborted.
func (k *Store) NoteAbortedCommit(w drop.Writer, c drop.Client) {
	k.with(func(b *drop.Tracker) { b.NoteAbortedCommit(w, c, k.o.Env.Clock.Now()) })
}

// HasEvidence reports whether this broker may have something for the health report: a producer error outside a
// transaction, a pending retry, a problem with the evidence file, or a client that keeps asking for a missing topic.
func (k *Store) HasEvidence() (has bool) {
	k.with(func(b *drop.Tracker) { has = b.MayWarn() })
	return has || k.file.failure.Load() != nil || len(k.MissingTopics(drop.Filter{})) > 0
}

// seriesMax limits the time series about dropped records in one metrics scrape.
const seriesMax = 1000

// Totals returns this broker's counts of producer errors outside transactions, summed for metrics.
func (k *Store) Totals() []drop.Entry {
	var stored drop.Part
	k.with(func(b *drop.Tracker) { stored = b.Stored() })
	topics := k.o.Image().Served()
	return stored.Totals(seriesMax, func(name string) bool { return topics.TopicByName(name) != nil })
}
