package compactionsvc_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logcheck"
	"holdfast/internal/storage/permit"
	"holdfast/internal/storage/producer"
)

const dir = "/data/t-0"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// replica implements compactionsvc.Replica with a log on an in-memory disk. Tests set its high watermark and the
// progress of the other replicas.
type replica struct {
	t     testing.TB
	disk  *vfs.Mem
	log   *log.Log
	topic config.Topic
	job   compactionsvc.Job
	now   kafka.Timestamp
	// `uncommitted` is how far the high watermark is below the log end. `lacking` is how far the slowest replica is
	// below the high watermark.
	uncommitted, lacking kafka.Offset
	unreadable           error
	writeHistory
}

// writeHistory records everything that was ever written to a log.
type writeHistory struct {
	written  map[kafka.Offset]stored
	headers  []record.Header
	aborted  map[kafka.Offset]bool
	open     map[kafka.ProducerID][]kafka.Offset // offsets of records in open transactions
	sequence map[kafka.ProducerID]kafka.Sequence
	epochs   map[kafka.ProducerID]kafka.ProducerEpoch
	epoch    kafka.LeaderEpoch
}

// epochBumpingProducer is the producer whose epoch is bumped by every marker, as in transaction version 2.
const epochBumpingProducer kafka.ProducerID = 3

// stored is a record together with the header of its batch.
type stored struct {
	record.Record
	batch record.Header
}

func newReplica(t testing.TB, seed uint64, settings ...string) *replica {
	r := &replica{t: t, disk: vfs.NewMem(seed), now: 1_000_000_000, writeHistory: writeHistory{written: map[kafka.Offset]stored{},
		epochs:  map[kafka.ProducerID]kafka.ProducerEpoch{},
		aborted: map[kafka.Offset]bool{}, open: map[kafka.ProducerID][]kafka.Offset{}, sequence: map[kafka.ProducerID]kafka.Sequence{}}}
	must(t, errors.Join(r.disk.MkdirAll("/data"), r.disk.SyncDir("/")))
	own := map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "1000"}
	for i := 0; i < len(settings); i += 2 {
		own[settings[i]] = settings[i+1]
	}
	var err error
	r.topic, err = config.ResolveTopic(nil, own)
	must(t, err)
	r.topic.SegmentBytes = 1000
	r.job = compactionsvc.Job{Settings: config.Cleaner{KeyMemory: 1 << 20, ReadBytes: 300}, Rand: env.NewSeededRand(seed),
		Now: func() kafka.Timestamp { return r.now }, WritableBytes: func() (int64, error) { return 1 << 40, nil },
		Throttle: func(int) error { return nil },
		Confirm:  func(at kafka.Timestamp) (permit.Confirmed, error) { return permit.Confirm(at, 0, 0) }}
	r.log, err = log.Create(r.options())
	must(t, err)
	return r
}

func (r *replica) options() log.Options {
	c := log.DefaultConfig()
	c.SegmentBytes, c.IndexIntervalBytes, c.RetentionMs = r.topic.SegmentBytes, 200, r.topic.RetentionMs
	return log.Options{FS: r.disk, Clock: clock.Real{}, Dir: dir, Key: journal.Key{TopicID: kafka.TopicID{1}}, Topic: "t", Config: c}
}

// reopen opens the log again on `disk`, which is the disk's state after a crash.
func (r *replica) reopen(disk *vfs.Mem) log.Report {
	r.t.Helper()
	r.disk = disk
	l, report, err := log.Open(r.options(), log.Replay{})
	must(r.t, err)
	r.log = l
	return report
}

func (r *replica) Log() *log.Log                         { return r.log }
func (r *replica) Config() *config.Topic                 { return &r.topic }
func (r *replica) CloseSegment(string) error             { return r.log.Roll() }
func (r *replica) UpdateTombstoneExpiry(kafka.Timestamp) {}
func (r *replica) ReportUnreadable(err error)            { r.unreadable = err }

func (r *replica) Cleanable(time.Duration) (partition.Cleanable, error) {
	high := max(r.log.End()-r.uncommitted, 0)
	for _, h := range r.headers { // The high watermark must be on a batch boundary.
		if h.BaseOffset < high && high < h.End() {
			high = h.BaseOffset
		}
	}
	return partition.Cleanable{HighWatermark: high, LastStable: high, Everywhere: max(high-r.lacking, 0), Behind: kafka.NoBroker}, nil
}

// append writes one batch to the log and adds it to the write history.
func (r *replica) append(o record.Options, records ...record.Record) {
	o.BaseOffset, o.LeaderEpoch = r.log.End(), r.epoch
	b := record.NewBuilder(o)
	for _, x := range records {
		b.Append(r.now+x.Timestamp, x.Key, x.Value, x.Headers...)
	}
	data, err := b.Build(nil)
	must(r.t, err)
	h, err := record.ParseHeader(data)
	must(r.t, err)
	_, err = r.log.Append(data, []record.Header{h}, r.now)
	must(r.t, err)
	r.headers = append(r.headers, h)
	must(r.t, record.Iterate(data, 0, func(x record.Record) error {
		if r.written[x.Offset] = (stored{x, h}); o.Transactional && !o.Control {
			r.open[h.ProducerID] = append(r.open[h.ProducerID], x.Offset)
		}
		return nil
	}))
}

// put writes one single-record batch per argument. "KEY=VALUE" is a record, and "KEY" is a tombstone.
func (r *replica) put(pairs ...string) {
	for _, pair := range pairs {
		key, value, _ := bytes.Cut([]byte(pair), []byte("="))
		r.append(record.Options{}, record.Record{Key: key, Value: value})
	}
}

// end writes the commit or abort marker of a producer's transaction.
func (r *replica) end(id kafka.ProducerID, commit bool) {
	for _, offset := range r.open[id] {
		r.aborted[offset] = !commit
	}
	delete(r.open, id)
	m := record.EndTxn{Commit: commit}
	if id == epochBumpingProducer {
		r.epochs[id], r.sequence[id] = r.epochs[id]+1, 0
	}
	p := &record.Producer{ID: id, Epoch: r.epochs[id], BaseSequence: kafka.NoSequence}
	r.append(record.Options{Control: true, Transactional: true, Producer: p}, record.Record{Key: m.Key(), Value: m.Value()})
}

// writeRandom writes a random mix of plain, idempotent and transactional batches.
func (r *replica) writeRandom(dice *rand.Rand, batches int) {
	for range batches {
		r.now += kafka.Timestamp(dice.IntN(20))
		id, n := kafka.ProducerID(dice.IntN(4)), dice.IntN(10)
		_, open := r.open[id]
		if open && n < 4 {
			r.end(id, dice.IntN(2) == 0)
			continue
		}
		if dice.IntN(20) == 0 {
			r.epoch++
		}
		records := make([]record.Record, 1+dice.IntN(4))
		for i := range records {
			x := &records[i]
			if x.Timestamp = kafka.Timestamp(dice.IntN(9) - 4); dice.IntN(30) > 0 {
				x.Key = fmt.Append(nil, dice.IntN(12))
			}
			if dice.IntN(4) > 0 {
				x.Value = fmt.Append([]byte{}, dice.Uint32())[:dice.IntN(2)*2] // an empty value is not a tombstone
				x.Headers = []record.KeyValue{{Key: "at", Value: fmt.Append(nil, r.log.End(), i)}}[:dice.IntN(2)]
			}
		}
		o := record.Options{Transactional: open || n < 2 && id > 1, Compression: record.Compression{Codec: record.Codec(max(0,
			dice.IntN(20)-15))}}
		if id > 0 {
			o.Producer = &record.Producer{ID: id, Epoch: r.epochs[id], BaseSequence: r.sequence[id]}
			r.sequence[id] += kafka.Sequence(len(records))
		}
		r.append(o, records...)
	}
}

// clean runs one compaction round, if one is due.
func (r *replica) clean() (*compactionsvc.Round, error) {
	round, err := compactionsvc.Begin(r, r.job)
	for done := round == nil; !done && err == nil; {
		done, err = round.Step()
	}
	return round, err
}

// settle rolls the active segment and compacts until no round is due.
func (r *replica) settle() {
	r.t.Helper()
	must(r.t, r.log.Roll())
	for rounds := 0; ; rounds++ {
		round, err := r.clean()
		if must(r.t, err); round == nil {
			return
		}
		if rounds > 500 {
			r.t.Fatalf("a round is due again and again: %s", round.Why)
		}
	}
}

// read returns all batch headers and records in the log.
func (r *replica) read() (headers []record.Header, records []stored) {
	for at := r.log.Start(); at < r.log.End(); {
		rng, err := r.log.Read(at, r.log.End(), 0, true)
		must(r.t, err)
		b := make([]byte, rng.Length)
		_, err = rng.Source.ReadAt(b, rng.Position)
		rng.Source.Release()
		must(r.t, errors.Join(err, record.VerifyRecords(b, 0)))
		h, _ := record.ParseHeader(b)
		must(r.t, record.Iterate(b, 0, func(x record.Record) error {
			if x.Offset >= r.log.Start() {
				records = append(records, stored{x, h})
			}
			return nil
		}))
		headers, at = append(headers, h), rng.End
	}
	return headers, records
}

// text returns the log's records in the format that put accepts.
func (r *replica) text() (pairs []string) {
	_, records := r.read()
	for _, x := range records {
		pair := string(x.Key)
		if x.Value != nil {
			pair += "=" + string(x.Value)
		}
		pairs = append(pairs, pair)
	}
	return pairs
}

func (r *replica) want(pairs ...string) {
	r.t.Helper()
	if got := r.text(); !slices.Equal(got, pairs) {
		r.t.Fatalf("the log holds %v, expected %v", got, pairs)
	}
}

// table returns the offset of each key's final value as a read_committed consumer would see it. Like a broker, it
// determines aborted transactions from the markers alone.
func table(records []stored) map[string]kafka.Offset {
	out, pending, latest := map[string]kafka.Offset{}, map[kafka.ProducerID][]stored{}, map[string]stored{}
	take := func(x stored) {
		if old, ok := latest[string(x.Key)]; x.Key != nil && (!ok || old.Offset < x.Offset) {
			latest[string(x.Key)] = x
		}
	}
	for _, x := range records {
		switch id := x.batch.ProducerID; {
		case x.batch.Attributes.Control():
			if m, _, _ := record.ParseEndTxn(x.Key, x.Value); m.Commit {
				for _, y := range pending[id] {
					take(y)
				}
			}
			delete(pending, id)
		case x.batch.Attributes.Transactional():
			pending[id] = append(pending[id], x)
		default:
			take(x)
		}
	}
	for key, x := range latest {
		if x.Value != nil {
			out[key] = x.Offset
		}
	}
	return out
}

// verify checks the compacted log against the history of all writes.
func (r *replica) verify() error {
	headers, records := r.read()
	marks, _ := r.Cleanable(0)
	var all []stored
	for _, offset := range slices.Sorted(maps.Keys(r.written)) {
		all = append(all, r.written[offset])
	}
	if got, want := table(records), table(all); !maps.Equal(got, want) {
		return fmt.Errorf("readers end with %v, expected %v", got, want)
	}
	held := map[kafka.Offset]bool{}
	for _, x := range records {
		was := r.written[x.Offset]
		if held[x.Offset] = true; fmt.Sprint(x.Record, x.Value == nil, x.batch.LeaderEpoch, x.batch.Attributes) !=
			fmt.Sprint(was.Record, was.Value == nil, was.batch.LeaderEpoch, was.batch.Attributes) {
			return fmt.Errorf("the record %+v was %+v", x, was)
		}
		at, found, err := r.log.OffsetForTimestamp(x.Timestamp, r.log.End())
		first := records[slices.IndexFunc(records, func(y stored) bool { return y.Timestamp >= x.Timestamp })]
		if err != nil || !found || at.Offset != first.Offset && !first.batch.Attributes.Control() {
			return fmt.Errorf("time %d is found at %d (%t, %v), expected %d", x.Timestamp, at.Offset, found, err, first.Offset)
		}
	}
	for _, x := range all {
		if !held[x.Offset] && (x.Offset >= marks.HighWatermark || x.Key == nil && !r.aborted[x.Offset]) {
			return fmt.Errorf("the record at %d is missing; the high watermark is %d", x.Offset, marks.HighWatermark)
		}
		if got := r.log.EpochAt(x.Offset, -1); got != x.batch.LeaderEpoch {
			return fmt.Errorf("offset %d is of epoch %d, expected %d", x.Offset, got, x.batch.LeaderEpoch)
		}
	}
	return errors.Join(r.retries(headers), r.check(), r.committed(headers))
}

// committed checks that the LSO is at the oldest open transaction, and that the log reports exactly the aborted
// batches as aborted.
func (r *replica) committed(headers []record.Header) error {
	want := r.log.End()
	for _, offsets := range r.open {
		want = min(want, offsets[0])
	}
	transactions := r.log.Transactions()
	if got := transactions.LastStable(r.log.End()); got != want {
		return fmt.Errorf("the last stable offset is %d, expected %d", got, want)
	}
	for _, h := range headers {
		if h.BaseOffset >= want || h.Attributes.Control() || h.IsFiller() {
			continue
		}
		rng, err := r.log.Read(h.BaseOffset, h.End(), 0, true)
		must(r.t, err)
		list, err := transactions.Aborted(rng)
		rng.Source.Release()
		aborted := slices.ContainsFunc(list, func(a log.Aborted) bool { return a.Producer == h.ProducerID })
		if err != nil || aborted != r.aborted[h.BaseOffset] {
			return fmt.Errorf("the batch at %d is called aborted: %t, %v", h.BaseOffset, aborted, err)
		}
	}
	return nil
}

// retries checks that producer state rebuilt from the compacted log recognises every duplicate batch that the
// original state recognises.
func (r *replica) retries(headers []record.Header) error {
	was, is := producer.New(), producer.New()
	for _, h := range r.headers {
		was.Apply(h, 0)
	}
	for _, h := range headers {
		is.Apply(h, 0)
	}
	for _, h := range r.headers {
		want, err := was.Check(h)
		if err != kafka.ErrNone || !want.Exists || h.Attributes.Control() {
			continue
		}
		if got, err := is.Check(h); err != kafka.ErrNone || !got.Exists || got.Base != want.Base || got.Last != want.Last {
			return fmt.Errorf("the batch at %d again: %+v, %v; expected %+v", h.BaseOffset, got, err, want)
		}
	}
	return nil
}

// check runs the checks of `holdfast log check` and returns the faults found.
func (r *replica) check() (faults error) {
	if _, err := r.log.Checkpoint(); err != nil {
		return err
	}
	return errors.Join(logcheck.Check(r.disk, dir, func(f logcheck.Finding) {
		if f.Severity >= logcheck.Fault {
			faults = errors.Join(faults, errors.New(f.String()))
		}
	}), faults)
}
