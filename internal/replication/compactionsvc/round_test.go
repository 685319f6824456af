package compactionsvc_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// A tombstone is kept for delete.retention.ms after its key's values were removed, until every replica has it, and
// as long as it is the last record of the log.
func TestTombstones(t *testing.T) {
	r := newReplica(t, 1)
	r.put("a=1", "b=1", "a", "b")
	r.now += 5000 // the tombstone's own age does not count
	r.settle()
	r.want("a", "b")
	r.now += 999
	r.settle()
	r.want("a", "b")
	r.now, r.lacking = r.now+1, 2
	r.settle()
	r.want("a", "b")
	r.lacking = 0
	r.settle()
	r.want("b")
	r.put("c=1")
	r.settle()
	r.want("c=1")
	if x := r.log.Ledger(); x.Reaped != 4 || len(x.Waiting) > 0 || x.Last.Keys != 1 {
		t.Errorf("ledger: %+v", x)
	}
}

// min.compaction.lag.ms keeps young records from being removed and from superseding others. max.compaction.lag.ms
// rolls the active segment and overrides the dirty ratio.
func TestLags(t *testing.T) {
	r := newReplica(t, 1, "min.compaction.lag.ms", "1000", "max.compaction.lag.ms", "5000", "min.cleanable.dirty.ratio", "1")
	r.put("a=1", "a=2", "b=1")
	must(t, r.log.Roll())
	r.now += 1000
	r.put("b=2")
	r.settle()
	r.want("a=2", "b=1", "b=2")
	r.put("a=3")
	for _, step := range []struct {
		later kafka.Timestamp
		want  []string
	}{{4999, []string{"a=2", "b=1", "b=2", "a=3"}}, {1, []string{"b=2", "a=3"}}} {
		r.now += step.later
		_, err := r.clean()
		must(t, err)
		r.want(step.want...)
	}
}

// If the keys do not fit in memory, compaction takes more passes and rounds, but still compacts every key.
func TestMoreKeysThanMemory(t *testing.T) {
	r := newReplica(t, 1)
	r.job.Settings.KeyMemory = 8 * compaction.KeyBytes
	var want []string
	for _, form := range []string{"%d=old", "%d=new", "gone%d=1", "gone%d"} {
		for i := range 40 {
			if r.put(fmt.Sprintf(form, i)); strings.HasSuffix(form, "new") {
				want = append(want, fmt.Sprintf(form, i))
			}
		}
	}
	r.put("last=1")
	r.settle()
	r.now += 2000
	r.settle()
	r.want(append(want, "last=1")...)
}

// A log that holds every key twice must be rewritten only once, even if only a third of the keys fit in memory.
func TestPasses(t *testing.T) {
	const keys = 3000
	cost := func(fit int64) (bytes, passes int) {
		r := newReplica(t, 1)
		r.log.SetConfig(log.DefaultConfig())
		for i := 0; i < 2*keys; i += 100 {
			batch := make([]record.Record, 100)
			for k := range batch {
				batch[k] = record.Record{Key: fmt.Append(nil, (i+k)%keys), Value: []byte("v")}
			}
			r.append(record.Options{}, batch...)
		}
		must(t, r.log.Roll())
		r.job.Settings.KeyMemory, r.job.Throttle = fit*compaction.KeyBytes, func(n int) error { bytes += n; return nil }
		round, err := r.clean()
		must(t, err)
		if _, left := r.read(); len(left) != keys || left[0].Offset != keys || r.log.Ledger().Cleaned != 2*keys {
			t.Errorf("with room for %d keys, a round leaves %d records and %+v", fit, len(left), r.log.Ledger())
		}
		return bytes, round.Passes
	}
	least, one := cost(keys)
	if bytes, three := cost(keys / 3); one != 1 || three != 3 || bytes > least*3/2 {
		t.Errorf("%d pass(es) and %d bytes where all keys fit, %d and %d where a third does", one, least, three, bytes)
	}
}

// The log start offset may be inside a batch, and compaction must not bring deleted records back.
func TestDeleteRecords(t *testing.T) {
	r := newReplica(t, 1)
	r.put("x=1")
	r.append(record.Options{}, record.Record{Key: []byte("a"), Value: []byte("1")}, record.Record{Key: []byte("b"), Value: []byte("1")},
		record.Record{Key: []byte("c"), Value: []byte("1")})
	r.put("c=2")
	must(t, r.log.SetStart(2))
	r.settle()
	r.want("b=1", "c=2")
	must(t, r.check())
	r.reopen(r.disk.Crash(1))
	r.want("b=1", "c=2")
}

// A value below the log start offset stays on disk with the rest of its batch. Every pass must find that it is
// superseded, or the verification refuses to remove the key's tombstone.
func TestDeleteRecords_WithSeveralPasses(t *testing.T) {
	r := newReplica(t, 1)
	r.job.Settings.KeyMemory = 8 * compaction.KeyBytes
	r.append(record.Options{}, record.Record{Key: []byte("a"), Value: []byte("1")}, record.Record{Key: []byte("b"), Value: []byte("1")})
	r.put("a")
	want := []string{"b=1"}
	for i := range 10 {
		want = append(want, fmt.Sprintf("%d=1", i))
	}
	r.put(want[1:]...)
	must(t, r.log.SetStart(1))
	r.settle()
	r.now += 2000
	r.settle()
	r.want(want...)
}

// Records that are truncated during a compaction round must not supersede older records.
func TestCutUnderARound(t *testing.T) {
	r := newReplica(t, 1)
	r.topic.SegmentBytes = 2 // one output segment per input segment
	r.put("a=1", "b=1")
	must(t, r.log.Roll())
	r.put("a=2")
	must(t, r.log.Roll())
	round, err := compactionsvc.Begin(r, r.job)
	must(t, errors.Join(err, r.log.TruncateSuffix(2)))
	r.put("c=1")
	must(t, r.log.Roll())
	_, err = r.log.Checkpoint()
	must(t, err)
	if _, err := round.Step(); !errors.Is(err, log.ErrChanged) {
		t.Errorf("the round goes on: %v", err)
	}
	r.want("a=1", "b=1", "c=1")
}

// Records written after a truncation into the compacted range must count as dirty, even after a crash.
func TestCutBelowCleaned(t *testing.T) {
	r := newReplica(t, 1)
	r.put("a=1", "b=1", "c=1", "d=1")
	r.settle()
	must(t, r.log.TruncateSuffix(2))
	r.put("a=2", "b=2")
	must(t, r.log.Sync())
	r.reopen(r.disk.Crash(1))
	r.settle()
	r.want("a=2", "b=2")
}

// A running round must remove nothing once the topic's cleanup.policy stops being compact.
func TestPolicyChangesUnderARound(t *testing.T) {
	r := newReplica(t, 1)
	r.put("a=1", "a=2")
	must(t, r.log.Roll())
	round, err := compactionsvc.Begin(r, r.job)
	must(t, err)
	r.topic.Compact = false
	if _, err := round.Step(); !errors.Is(err, compactionsvc.ErrNotCompacted) {
		t.Errorf("the round goes on: %v", err)
	}
	r.want("a=1", "a=2")
}

// A segment whose rewritten copy does not fit on the disk is skipped, and the tombstones for its keys are kept. It
// is compacted once the other segments have freed enough space.
func TestLittleRoom(t *testing.T) {
	r := newReplica(t, 1)
	var want []string
	for i := range 12 {
		want = append(want, fmt.Sprintf("%d=1", i))
	}
	r.put("gone=1")
	r.put(want...)
	must(t, r.log.Roll())
	r.put("gone")
	r.put(slices.Repeat([]string{"hot=1"}, 40)...)
	must(t, r.log.Roll())
	before, writable := r.log.Size(), int64(400)
	r.job.WritableBytes = func() (int64, error) { return writable, nil }
	for range 3 {
		if _, err := r.clean(); !errors.Is(err, compactionsvc.ErrNoRoom) {
			t.Fatalf("without room: %v", err)
		}
		r.now += 2000
	}
	r.want(slices.Concat([]string{"gone=1"}, want, []string{"gone", "hot=1"})...)
	writable += before - r.log.Size()
	r.settle()
	r.want(append(want, "gone", "hot=1")...)
}

// Corrupt records must be reported for repair, and must not supersede other records.
func TestRot(t *testing.T) {
	r := newReplica(t, 1)
	r.put("a=1", "b=1", "c=1")
	must(t, r.log.Roll())
	_, err := r.log.Checkpoint()
	must(t, errors.Join(err, r.disk.Corrupt(path.Join(dir, fmt.Sprintf("%020d.log", 0)), r.log.Size()-4, []byte("a"))))
	if _, err := r.clean(); err == nil || r.unreadable == nil || r.log.Ledger().SupersedeEnd > 0 {
		t.Errorf("the round ends with %v, the partition hears %v, the ledger is %+v", err, r.unreadable, r.log.Ledger())
	}
}

// The receipt check reads back the written files, so the round must fail if the disk stored different bytes.
func TestWrongWrite(t *testing.T) {
	r := newReplica(t, 1)
	r.put("a=1", "a=2", "b=1")
	must(t, r.log.Roll())
	round, err := compactionsvc.Begin(r, r.job)
	must(t, err)
	r.disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
		if op == vfs.OpSync && strings.HasSuffix(name, ".1.index") {
			must(t, r.disk.FlipBit(strings.TrimSuffix(name, "index")+"log", 2*record.HeaderSize+7))
		}
		return 0
	})
	if _, err := round.Step(); !errors.As(err, new(*compaction.MismatchError)) || r.unreadable != nil {
		t.Errorf("the round ends with %v, and the partition hears %v", err, r.unreadable)
	}
	r.want("a=1", "a=2", "b=1")
}

// If the compaction ledger is missing or corrupt, the log must open, assume that any tombstone may have been
// removed, and be compacted again.
func TestLostLedger(t *testing.T) {
	for _, harm := range []func(*vfs.Mem, string) error{(*vfs.Mem).Remove, func(m *vfs.Mem,
		name string) error {
		return m.FlipBit(name, 50)
	}} {
		r := newReplica(t, 1)
		r.put("a=1", "a=2", "b=1")
		r.settle()
		must(t, errors.Join(r.log.Close(), harm(r.disk, path.Join(dir, "holdfast.ledger"))))
		report := r.reopen(r.disk)
		if x := r.log.Ledger(); x.Reaped != 3 || x.Cleaned != 0 || !slices.Contains(report.Rebuilt, "holdfast.ledger") {
			t.Errorf("ledger %+v, made anew: %v", x, report.Rebuilt)
		}
		r.settle()
		r.want("a=2", "b=1")
	}
}

// `log check` must detect a log that is well-formed but does not match the receipt of the last compaction.
func TestCheckCountsTheReceiptAgain(t *testing.T) {
	r := newReplica(t, 1)
	r.put("a=1", "a=2", "b=1")
	r.settle()
	must(t, r.check())
	proven, err := vfs.ReadFile(r.disk, path.Join(dir, "holdfast.ledger"), 1<<10)
	must(t, err)
	rewrite, err := r.log.Rewrite(0, 3)
	must(t, err)
	must(t, errors.Join(rewrite.Replace(), vfs.WriteFile(r.disk, path.Join(dir, "holdfast.ledger"), proven)))
	if err := r.check(); err == nil || !strings.Contains(err.Error(), "compaction left 2 records") {
		t.Errorf("check finds: %v", err)
	}
}

// With cleanup.policy=compact,delete, old records must not be merged into a segment with young records, so that
// retention deletes them on time.
func TestCompactAndDelete(t *testing.T) {
	r := newReplica(t, 1, "cleanup.policy", "compact,delete", "retention.ms", "8000")
	for i := range 20 {
		r.put(fmt.Sprintf("%d=0", i), fmt.Sprintf("%d=1", i))
		r.settle()
		r.now += 1000
		_, err := r.log.Retain(r.now, r.log.End())
		must(t, err)
	}
	if got := r.text(); len(got) < 8 || len(got) > 10 {
		t.Errorf("after 20 s with a retention of 8 s the log holds %v", got)
	}
}

// For any fetch offset and size limit, the response must begin with the batch of the next record, end with a
// non-empty batch, and contain no two consecutive empty batches.
func TestWhatConsumersGet(t *testing.T) {
	r, dice := newReplica(t, 1), rand.New(rand.NewPCG(1, 1))
	for i := range 150 { // Write batches that compaction will thin out or leave empty for their producers.
		o, records := record.Options{}, make([]record.Record, 3)
		if i%3 > 0 {
			o.Producer = &record.Producer{ID: kafka.ProducerID(i)}
		}
		for k := range records {
			records[k] = record.Record{Key: fmt.Append(nil, dice.IntN(60)), Value: []byte("v")}
		}
		r.append(o, records...)
	}
	r.settle()
	headers, records := r.read()
	for from := range r.log.End() {
		for _, room := range []int{1, 400, 1 << 20} {
			rng, err := r.log.Read(from, r.log.End(), room, true)
			must(t, err)
			rng = r.log.PassEmpty(rng, from, r.log.End(), room, true)
			rng.Source.Release()
			shape, size := "", 0
			for _, h := range headers {
				if rng.Base <= h.BaseOffset && h.End() <= rng.End {
					shape, size = shape+fmt.Sprint(min(h.Count, 1)), size+h.Size()
				}
			}
			next := records[slices.IndexFunc(records, func(x stored) bool { return x.Offset >= from })]
			if rng.Base != next.batch.BaseOffset || !strings.HasSuffix(shape, "1") || strings.Contains(shape, "00") ||
				rng.Length != int64(size) {
				t.Fatalf("from %d with %d bytes: batches %s of [%d, %d); the next record is at %d", from, room, shape, rng.Base,
					rng.End, next.Offset)
			}
		}
	}
}

// The log is truncated to zero and refilled between any two reads of a compaction round. The round must fail
// without changing the log or reporting corruption.
func TestCutAtAnyMoment(t *testing.T) {
	for k, cut := 0, true; cut; k++ {
		r, reads := newReplica(t, 1), 0
		r.put(slices.Repeat([]string{"a=1", "b=1"}, 20)...)
		must(t, r.log.Roll())
		anew := slices.Repeat([]string{"a=2", "b=2", "c=" + strings.Repeat("x", 50)}, 15)
		cut, r.job.Throttle = false, func(int) error {
			if reads++; reads == k+1 {
				cut = true
				must(t, r.log.TruncateSuffix(0))
				r.put(anew...)
				must(t, r.log.Roll())
				_, err := r.log.Checkpoint()
				return err
			}
			return nil
		}
		if _, err := r.clean(); cut && (err == nil || r.unreadable != nil) {
			t.Fatalf("a cut at read %d: the round ends with %v, and the partition hears %v", k, err, r.unreadable)
		}
		if cut {
			r.want(anew...)
		}
	}
}

// On a full disk, compaction must not wait for the segment to fill or for min.cleanable.dirty.ratio.
func TestFullDisk(t *testing.T) {
	r := newReplica(t, 1, "min.cleanable.dirty.ratio", "0.9")
	r.put("a=1", "b=1", "c=1", "d=1")
	r.settle()
	r.put("a=2")
	for _, full := range []bool{false, true} {
		r.job.Full = full
		if round, err := r.clean(); err != nil || (round != nil) != full {
			t.Fatalf("full: %t; a round: %t, %v", full, round != nil, err)
		}
	}
	r.want("b=1", "c=1", "d=1", "a=2")
}

// A round must finish even if retention or DeleteRecords advances the log start offset while it runs.
func TestStartMovesUnderARound(t *testing.T) {
	r := newReplica(t, 1)
	r.put(slices.Repeat([]string{"a=1"}, 100)...)
	must(t, r.log.Roll())
	round, err := compactionsvc.Begin(r, r.job)
	must(t, errors.Join(err, r.log.SetStart(31)))
	_, err = r.log.Retain(r.now, r.log.End())
	for done := false; !done && err == nil; {
		done, err = round.Step()
	}
	must(t, errors.Join(err, r.check()))
	r.want("a=1")
}
