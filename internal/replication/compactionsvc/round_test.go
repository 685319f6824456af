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

// TestTombstones: one stays for delete.retention.ms after its values went, until every replica has it,
// and while it is the last record.
func TestTombstones(t *testing.T) {
	r := newReplica(t, 1)
	r.put("a=1", "b=1", "a", "b")
	r.now += 5000 // its own age does not count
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

// TestLags: min.compaction.lag.ms protects young records, also from superseding others, and
// max.compaction.lag.ms closes the segment and overrules the ratio.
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

// TestMoreKeysThanMemory: they take more passes and rounds, and all are cleaned.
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

// TestPasses: a table that was loaded twice is rewritten once, also where a third of its keys fit.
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

// TestDeleteRecords: the log may start anywhere, and what is deleted does not come back.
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

// TestCutUnderARound: records that a round has noted are cut. They supersede nothing.
func TestCutUnderARound(t *testing.T) {
	r := newReplica(t, 1)
	r.topic.SegmentBytes = 2 // a piece for each segment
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

// TestCutBelowCleaned: what is written after a cut is dirty, also after a crash.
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

// TestPolicyChangesUnderARound: nothing is removed from a topic that is not compacted any more.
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

// TestLittleRoom: a segment whose copy does not fit is passed by, with its tombstones. The others give
// their room back, and then it is cleaned, too.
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
	before, spare := r.log.Size(), int64(400)
	r.job.WritableBytes = func() (int64, error) { return spare, nil }
	for range 3 {
		if _, err := r.clean(); !errors.Is(err, compactionsvc.ErrNoRoom) {
			t.Fatalf("without room: %v", err)
		}
		r.now += 2000
	}
	r.want(slices.Concat([]string{"gone=1"}, want, []string{"gone", "hot=1"})...)
	spare += before - r.log.Size()
	r.settle()
	r.want(append(want, "gone", "hot=1")...)
}

// TestRot: damaged records are reported for repair, and nothing is cleaned by their word.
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

// TestWrongWrite: the receipt reads the files. A disk that stores something else ends the round.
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

// TestLostLedger: the log opens, assumes that any tombstone may be gone, and is cleaned anew.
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

// TestCheckCountsTheReceiptAgain: `log check` notices a log that is whole, and not what was proven.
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

// TestCompactAndDelete: old records are not merged with young ones, so retention takes them in time.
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

// TestWhatConsumersGet: from every offset and with any room, a reply begins with the next record, ends
// with a record, and has no two batches without records in a row.
func TestWhatConsumersGet(t *testing.T) {
	r, dice := newReplica(t, 1), rand.New(rand.NewPCG(1, 1))
	for i := range 150 { // producers whose emptied batches stay, and batches with holes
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

// TestCutAtAnyMoment: the log is emptied and written anew between any two reads of a round.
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

// TestFullDisk: it does not wait until a segment is full, or enough of the log is dirty.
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

// TestStartMovesUnderARound: retention and DeleteRecords do not keep it from its end.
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
