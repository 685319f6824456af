package datadir

// Goal: a cut is durable when it returns, loses nothing below it, and whenever it is
// interrupted, the log is the one before or the one after.
//
// Method: a log with small and large appends is cut and goes on (or begins anew far
// ahead), on a file system that crashes at its k-th mutating operation, for k = 0,
// 1, 2, ... After each crash the directory is opened again, and every batch says
// which life it is of. Planted faults must be caught.

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// cutting says how the log is cut.
type cutting func(d *Dir, l *log.Log, to kafka.Offset) error

const (
	cutOld  = 14 // batches of the life before
	cutAt   = 5  // what the cut leaves of them
	cutNew  = 6  // batches of the life after
	farAway = 40 // where Restart begins anew
)

// lives is how far the workload came.
type lives struct {
	durable    [2]kafka.Offset // reported durable in the life before and after
	began, cut bool
}

// cutWorkload appends, cuts to at (Restart begins at at), and appends again.
func cutWorkload(ground *env.Test, at kafka.Offset, how cutting) (w lives) {
	d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, JournalBytes: 256 << 10, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return w
	}
	defer d.Close()
	topic, id := topicOf(0)
	l, _, err := d.OpenLog(topic, id, smallConfig())
	if err != nil {
		return w
	}
	write := func(life, n int) bool {
		r := &reported{}
		for i := range n {
			if appendLife(d, l, r, life, i) != nil {
				return false
			}
			if (i%4 == 3 || i >= n-2) && d.Barrier(d.ctx) != nil { // the newest comes alone: it is small
				return false
			}
			w.durable[life] = max(w.durable[life], r.told())
		}
		return true
	}
	if !write(0, cutOld) {
		return w
	}
	w.began = true
	if how(d, l, at) != nil {
		return w
	}
	w.cut = true
	if write(1, cutNew) && d.Barrier(d.ctx) == nil {
		w.durable[1] = l.End()
	}
	return w
}

// appendLife appends one batch of one record; every third is a large one.
func appendLife(d *Dir, l *log.Log, r *reported, life, i int) error {
	size := 300
	if i%3 == 2 {
		size = 80 << 10 // larger than largePerLog
	}
	b := record.NewBuilder(record.Options{BaseOffset: l.End(), LeaderEpoch: kafka.LeaderEpoch(life)})
	b.Append(kafka.Timestamp(1000), nil, bytes.Repeat([]byte{byte(life), byte(i)}, size/2))
	data, err := b.Build(nil)
	if err != nil {
		return err
	}
	h, err := record.ParseHeader(data)
	if err != nil {
		return err
	}
	span, err := l.Append(data, []record.Header{h}, 1000)
	if err != nil {
		return err
	}
	d.Submit(r, l, span, data, 0)
	return nil
}

// checkLives opens the directory again and compares.
func checkLives(ground *env.Test, at kafka.Offset, w lives) error {
	d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return fmt.Errorf("open after the crash: %w", err)
	}
	defer d.Close()
	topic, id := topicOf(0)
	l, _, err := d.OpenLog(topic, id, smallConfig())
	if err != nil {
		return fmt.Errorf("open the log: %w", err)
	}
	start, end := l.Start(), l.End()
	far := at > cutOld
	anew := far && start == at // the log begins anew
	// What must be there: of a log that was to be cut everything below the cut, of
	// one that is to begin anew nothing.
	least := w.durable[0]
	switch {
	case far && w.began:
		least = 0
	case w.began:
		least = min(least, at)
	}
	switch {
	case anew && !w.began, far && w.cut && !anew:
		return fmt.Errorf("log [%d, %d), cut %v: begun anew %v", start, end, w.cut, anew)
	case end < max(least, w.durable[1]):
		return fmt.Errorf("log [%d, %d), cut %v, durable %v: something is lost", start, end, w.cut, w.durable)
	}
	return eachBatch(l, func(offset kafka.Offset, life int) error {
		second := w.cut && offset >= at
		if second != (life == 1) {
			return fmt.Errorf("log [%d, %d), cut %v: offset %d is of life %d", start, end, w.cut, offset, life)
		}
		return nil
	})
}

func eachBatch(l *log.Log, f func(offset kafka.Offset, life int) error) error {
	for at := l.Start(); at < l.End(); {
		rng, err := l.Read(at, l.End(), 1, true)
		if err != nil {
			return err
		}
		b := make([]byte, rng.Length)
		_, err = rng.Source.ReadAt(b, rng.Position)
		rng.Source.Release()
		if err == nil {
			err = record.Verify(b)
		}
		if err != nil {
			return fmt.Errorf("read at %d: %w", at, err)
		}
		h, _ := record.ParseHeader(b)
		if err := f(at, int(h.LeaderEpoch)); err != nil {
			return err
		}
		at = rng.End
	}
	return nil
}

func cutEverywhere(at kafka.Offset, how cutting, first, stride int) (runs int, err error) {
	for k := first; ; k += stride {
		ground := env.NewTest(1)
		ground.Disk.CrashAfter(k)
		w := cutWorkload(ground, at, how)
		crashed := ground.Disk.Crashed()
		for seed := range uint64(3) {
			if err := checkLives(ground.Crash(uint64(k)*31+seed), at, w); err != nil {
				return runs, fmt.Errorf("crash at operation %d, seed %d: %w", k, seed, err)
			}
			runs++
		}
		if !crashed {
			return runs, nil
		}
	}
}

func TestCut_CrashAtEveryWrite(t *testing.T) {
	stride := strideOr(2)
	for _, at := range []kafka.Offset{0, cutAt, cutOld - 1} {
		runs, err := cutEverywhere(at, (*Dir).Cut, 0, stride)
		if err != nil {
			t.Errorf("cut at %d: %v", at, err)
		}
		t.Logf("cut at %d: %d crashes", at, runs)
	}
	runs, err := cutEverywhere(farAway, (*Dir).Restart, 0, stride)
	if err != nil {
		t.Errorf("begin anew at %d: %v", farAway, err)
	}
	t.Logf("begin anew at %d: %d crashes", farAway, runs)
}

// caughtAt is the operation that has caught each mutant last. The search begins there, because that is fast.
var caughtAt = map[string]int{
	"no fence": 118, "a fence without a checkpoint": 77, "no cut": 75,
	"nothing is kept": 117, "the high watermark stays": 175,
}

// TestCut_MutantsAreCaught: each of the three steps in its order is needed.
func TestCut_MutantsAreCaught(t *testing.T) {
	for name, how := range map[string]cutting{
		"no fence": func(d *Dir, l *log.Log, to kafka.Offset) error { return l.TruncateSuffix(to) },
		"a fence without a checkpoint": func(d *Dir, l *log.Log, to kafka.Offset) error {
			if err := d.Fence(d.ctx, l.Key(), 0); err != nil {
				return err
			}
			return l.TruncateSuffix(to)
		},
		"no cut": func(d *Dir, l *log.Log, to kafka.Offset) error { return nil },
	} {
		// Below this cut, the newest batch is in the journal only.
		began := time.Now()
		runs, err := cutEverywhere(cutOld-1, how, caughtAt[name], 1)
		if err == nil {
			runs, err = cutEverywhere(cutOld-1, how, 0, 1)
		}
		if err == nil {
			t.Errorf("mutant %q was not caught", name)
		} else {
			t.Logf("mutant %q, refuted after %d crashes, %s: %v", name, runs, time.Since(began).Round(time.Millisecond), err)
		}
	}
}

// surrender is both halves of it.
func surrender(d *Dir, l *log.Log, to kafka.Offset) error {
	cut, err := d.Surrender(l, to)
	if err != nil {
		return err
	}
	return cut()
}

// noted is a cut of a log whose high watermark the directory remembers.
func noted(how cutting) cutting {
	return func(d *Dir, l *log.Log, to kafka.Offset) error {
		d.Note(l, l.End())
		if err := d.Barrier(d.ctx); err != nil {
			return err
		}
		return how(d, l, to)
	}
}

func keptEverywhere(how cutting, first, stride int) (runs int, err error) {
	for k := first; ; k += stride {
		ground := env.NewTest(1)
		ground.Disk.CrashAfter(k)
		w := cutWorkload(ground, cutAt, noted(how))
		crashed := ground.Disk.Crashed()
		if err := checkKept(ground.Crash(uint64(k)), w); err != nil {
			return runs, fmt.Errorf("crash at operation %d: %w", k, err)
		}
		if runs++; !crashed {
			return runs, nil
		}
	}
}

// What a forced recovery cuts off is kept: whenever it is interrupted, each batch is in
// the log or in the kept file, and the high watermark does not outlast its records.
func TestSurrender_CrashAtEveryWrite(t *testing.T) {
	stride := strideOr(2)
	if _, err := cutEverywhere(cutAt, noted(surrender), 0, stride); err != nil {
		t.Errorf("it is no cut: %v", err)
	}
	runs, err := keptEverywhere(surrender, 0, stride)
	if err != nil {
		t.Error(err)
	}
	t.Logf("%d crashes", runs)
	for name, how := range map[string]cutting{
		"nothing is kept": (*Dir).Cut,
		"the high watermark stays": func(d *Dir, l *log.Log, to kafka.Offset) error {
			if _, err := d.keep(l, to, l.End()); err != nil {
				return err
			}
			return d.Cut(l, to)
		},
	} {
		began := time.Now()
		runs, err := keptEverywhere(how, caughtAt[name], 1)
		if err == nil {
			runs, err = keptEverywhere(how, 0, 1)
		}
		if err == nil {
			t.Errorf("mutant %q was not caught", name)
		} else {
			t.Logf("mutant %q, refuted after %d crashes, %s: %v", name, runs, time.Since(began).Round(time.Millisecond), err)
		}
	}
}

// A log that starts above the cut begins anew there, whether it still has a segment
// that reaches so far down or not.
func TestSurrender_BelowTheStart(t *testing.T) {
	const start = 9
	stride := strideOr(2)
	for name, raise := range map[string]func(*log.Log, kafka.Offset) error{"segment kept": (*log.Log).SetStart, "segments gone": (*log.Log).TruncatePrefix} {
		runs, err := cutEverywhere(cutAt, noted(func(d *Dir, l *log.Log, to kafka.Offset) error {
			if err := raise(l, start); err != nil {
				return err
			}
			if err := surrender(d, l, to); err != nil {
				return err
			}
			if l.Start() != to || l.End() != to {
				t.Errorf("%s: the log is [%d, %d)", name, l.Start(), l.End())
			}
			return nil
		}), 0, stride)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		t.Logf("%s: %d crashes", name, runs)
	}
}

// What is to be kept does not go into the reserve, and attempts do not add up.
func TestSurrender_LeavesTheReserve(t *testing.T) {
	ground := env.NewTest(1)
	d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, JournalBytes: 256 << 10, ReserveBytes: 1 << 20, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	topic, id := topicOf(0)
	l, _, err := d.OpenLog(topic, id, smallConfig())
	if err != nil {
		t.Fatal(err)
	}
	r := &reported{}
	for i := range 60 {
		if err := errors.Join(appendLife(d, l, r, 0, i), d.Barrier(d.ctx)); err != nil {
			t.Fatal(err)
		}
	}
	free, total, _ := ground.FS.Space("/data")
	used := total - free
	ground.Disk.SetCapacity(used + 2<<20)
	kept := func() int {
		dirs, _ := ground.FS.ReadDir("/data/" + KeptName)
		return len(dirs)
	}
	if err := surrender(d, l, 1); !errors.Is(err, vfs.ErrNoSpace) || l.End() != 60 || kept() != 0 {
		t.Errorf("%v; the log ends at %d, %d copies", err, l.End(), kept())
	}
	ground.Disk.SetCapacity(used + 8<<20)
	for range 3 { // of which only the last one comes as far as the cut
		if _, err := d.keep(l, 1, l.End()); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := d.keep(l, 1, l.End()+1); !errors.Is(err, log.ErrOffsetOutOfRange) {
		t.Errorf("the copy of a log that became shorter: %v", err)
	}
	if err := surrender(d, l, 1); err != nil || l.End() != 1 || kept() != 1 {
		t.Errorf("%v; the log ends at %d, %d copies", err, l.End(), kept())
	}
}

func checkKept(ground *env.Test, w lives) error {
	d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	defer d.Close()
	topic, id := topicOf(0)
	l, _, err := d.OpenLog(topic, id, smallConfig())
	if err != nil {
		return err
	}
	there := map[kafka.Offset]bool{}
	if err := eachBatch(l, func(offset kafka.Offset, life int) error {
		there[offset] = there[offset] || life == 0
		return nil
	}); err != nil {
		return err
	}
	if high := d.HighWatermark(l.Key()); w.cut && high > l.End() {
		return fmt.Errorf("high watermark %d of a log that ends at %d", high, l.End())
	}
	dirs, err := ground.FS.ReadDir("/data/" + KeptName)
	if err != nil && w.cut {
		return err
	}
	for _, dir := range dirs {
		name := fmt.Sprintf("/data/%s/%s/%020d.log", KeptName, dir.Name, cutAt)
		b, err := vfs.ReadFile(ground.FS, name, 1<<30)
		for err == nil && len(b) > 0 {
			var h record.Header
			if h, err = record.ParseHeader(b); err == nil && h.Size() <= len(b) && record.Verify(b[:h.Size()]) == nil {
				there[h.BaseOffset] = true
				b = b[h.Size():]
				continue
			}
			break // a file that was not finished
		}
	}
	for offset := range w.durable[0] {
		if !there[offset] {
			return fmt.Errorf("offset %d is neither in the log [%d, %d) nor kept; cut %v", offset, l.Start(), l.End(), w.cut)
		}
	}
	return nil
}

// TestCut_InsideABatch: what diverges can begin inside of a batch, which then goes as a
// whole. Nothing of it is left in the journal either: after a crash the log would end
// below what seems to have been acknowledged.
func TestCut_InsideABatch(t *testing.T) {
	for _, size := range []int{100, 20 << 10} {
		ground := env.NewTest(1)
		open := func(ground *env.Test) (*Dir, *log.Log) {
			d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, JournalBytes: 256 << 10, Log: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			topic, id := topicOf(0)
			l, _, err := d.OpenLog(topic, id, smallConfig())
			if err != nil {
				t.Fatalf("records of %d bytes: %v", size, err)
			}
			return d, l
		}
		d, l := open(ground)
		for i := range 3 {
			b := record.NewBuilder(record.Options{BaseOffset: l.End()})
			for range 10 {
				b.Append(1000, nil, bytes.Repeat([]byte{byte(i)}, size))
			}
			data, err := b.Build(nil)
			if err != nil {
				t.Fatal(err)
			}
			h, _ := record.ParseHeader(data)
			span, err := l.Append(data, []record.Header{h}, 1000)
			if err != nil {
				t.Fatal(err)
			}
			d.Submit(&reported{}, l, span, data, 0)
			if err := d.Barrier(d.ctx); err != nil {
				t.Fatal(err)
			}
		}
		if err := d.Cut(l, 25); err != nil || l.End() != 20 {
			t.Fatalf("the log ends at %d: %v", l.End(), err)
		}
		after, l := open(ground.Crash(7))
		if l.End() != 20 {
			t.Errorf("records of %d bytes: the log ends at %d after a crash", size, l.End())
		}
		_, _ = after.Close(), d.Close()
	}
}
