package txn

import (
	"slices"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// Settings are the broker's settings for transactions, and the shard's place in its log.
type Settings struct {
	MaxTimeout   time.Duration // transaction.max.timeout.ms
	IDExpiration time.Duration // transactional.id.expiration.ms
	// MaxBatchBytes is the most that one append takes; less than LeastBatchBytes counts as that. A transaction has as
	// many partitions as a record of half that size holds.
	MaxBatchBytes int
	// MaxBytes bounds the heap that clients can make this machine hold. 0 means DefaultMaxBytes.
	MaxBytes int
	// NewIDBytes is a smaller limit, above which only new ids are refused. 0 means MaxBytes.
	NewIDBytes int

	Epoch kafka.LeaderEpoch // the shard's leader epoch, which is the coordinator epoch of its markers
	// TruncatedAt is the first leader epoch after the last recovery that may have cut the shard's log. 0: there was none.
	TruncatedAt kafka.LeaderEpoch
	// RecoveredAt is the same for any recovery, also from a copy that had every record.
	RecoveredAt kafka.LeaderEpoch
	// FirstConnection is the Client.Connection that the broker gives next, at the time of the load. 0: unknown.
	FirstConnection uint64
}

const (
	// LeastBatchBytes is room for the record of the longest transactional id with some thousand partitions.
	LeastBatchBytes = 256 << 10
	// DefaultMaxBytes holds about 140,000 idle ids.
	DefaultMaxBytes = 64 << 20
)

// Machine is the state of one partition of __transaction_state. Its methods are called one after the other, with a
// time that does not go back.
type Machine struct {
	settings   Settings
	entries    map[string]*entry
	byProducer map[kafka.ProducerID]*entry // by the producer id of the newest transaction
	busy       map[*entry]struct{}         // those that are not idle
	queue      queue
	seq        effect.Seq // of the newest records
	weight     int
	skipped    int
	loaded     bool
	recovered  bool // the log has had a forced recovery or a gap
	moment     effect.Moment
	paused     kafka.Timestamp // Tick has found no room, and looks again then
}

// New returns an empty machine.
func New(settings Settings) *Machine {
	settings.MaxBatchBytes = max(settings.MaxBatchBytes, LeastBatchBytes)
	if settings.MaxBytes <= 0 {
		settings.MaxBytes = DefaultMaxBytes
	}
	if settings.NewIDBytes <= 0 || settings.NewIDBytes > settings.MaxBytes {
		settings.NewIDBytes = settings.MaxBytes
	}
	return &Machine{
		settings: settings, entries: map[string]*entry{}, byProducer: map[kafka.ProducerID]*entry{}, busy: map[*entry]struct{}{},
		recovered: max(settings.TruncatedAt, settings.RecoveredAt) > 0,
	}
}

// At tells the wall clock's time and the room in the log, for all calls until it is told again. The times in records count
// by the wall clock. Timeouts count by the time of the calls, so setting a clock aborts nothing. A request whose record the
// log would refuse gets COORDINATOR_NOT_AVAILABLE.
func (m *Machine) At(moment effect.Moment) { m.moment = moment }

// operation gathers what one call does.
type operation struct {
	*Machine
	now     kafka.Timestamp // for deadlines
	wall    kafka.Timestamp // for what goes to the log
	effects Effects
	bytes   int // of the records, at most
}

func (m *Machine) begin(now kafka.Timestamp) *operation {
	invariant.Check(m.loaded, "txn: the machine is used before Loaded")
	return &operation{Machine: m, now: now, wall: m.moment.Wall, bytes: batchOverhead}
}

// mayGrow reports whether the log takes any record, and mayEnd whether it takes one that ends a transaction.
func (m *Machine) mayGrow() bool { return m.moment.Room == effect.HasRoom }
func (m *Machine) mayEnd() bool  { return m.moment.Room != effect.NoRoom }

// What a batch takes besides its records, and a record besides its key and value, at most.
const (
	batchOverhead  = 61
	recordOverhead = 32
)

// save writes e as it is now, and makes everything about it wait for that record.
func (o *operation) save(e *entry) {
	e.updated = o.wall
	e.seq = o.seq + 1
	o.write(e)
	o.account(e)
}

// write puts e into the batch. A record of e that is there already is replaced, so that one id never fills a batch.
func (o *operation) write(e *entry) {
	e.unwritten = false
	r := effect.Record{Key: encodeKey(e.id), Value: encodeValue(&e.saved)}
	if n := len(o.effects.Records); n > 0 && slices.Equal(o.effects.Records[n-1].Key, r.Key) {
		o.effects.Records = o.effects.Records[:n-1]
	}
	o.record(r)
}

func (o *operation) record(r effect.Record) {
	o.effects.Records = append(o.effects.Records, r)
	o.bytes += len(r.Key) + len(r.Value) + recordOverhead
}

// account brings the machine's totals in line with e.
func (m *Machine) account(e *entry) {
	weight := weigh(e.id, e.partitions)
	m.weight += weight - e.weight
	e.weight = weight
	if e.state.idle() {
		delete(m.busy, e)
	} else {
		m.busy[e] = struct{}{}
	}
}

// forget drops an id.
func (m *Machine) forget(e *entry) {
	m.weight -= e.weight
	m.queue.cancel(e)
	m.unlist(e)
	delete(m.busy, e)
	delete(m.entries, e.id)
}

func (m *Machine) unlist(e *entry) {
	if m.byProducer[e.txn.ID] == e {
		delete(m.byProducer, e.txn.ID)
	}
}

// after is what an answer about e waits for: its own records, not those of other ids. That an id is unknown may rest
// on any tombstone.
func (m *Machine) after(e *entry) effect.Seq {
	if e == nil {
		return m.seq
	}
	return e.seq
}

func (o *operation) finish() Effects {
	if len(o.effects.Records) > 0 {
		// Whoever wrote has asked for room. If the disk fills up meanwhile, a refusal would unload the shard.
		o.effects.Reserve = true
		o.seq++
		o.effects.Seq = o.seq
	}
	return o.effects
}

func millis(d time.Duration) kafka.Timestamp { return kafka.Timestamp(d.Milliseconds()) }
