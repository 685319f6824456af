package datadir

// Goal: whatever was reported durable is there after a crash, byte for byte.
//
// Method: one workload of several logs with small and large appends, checkpoints,
// a cut and a deletion runs on a file system in memory that crashes at its k-th
// mutating operation, for k = 0, 1, 2, ... until a run ends by itself. After each
// crash the directory is opened again on what the disk kept, with several seeds
// for what it kept of the unsynced pages. Planted faults must be caught.

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/tests/harness/sizetest"
)

// reported remembers what one log was told is durable, and what was appended.
type reported struct {
	mu      sync.Mutex
	durable kafka.Offset
	failed  error
	bytes   []byte // everything appended, in order
	ends    []kafka.Offset
	sizes   []int // len(bytes) at each end
}

func (r *reported) Flushed(end kafka.Offset) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.durable = max(r.durable, end)
}

func (r *reported) Failed(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed = err
}

// told is the durable end that was reported last.
func (r *reported) told() kafka.Offset {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.durable
}

func (r *reported) promise() (kafka.Offset, []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, end := range r.ends {
		if end == r.durable {
			return r.durable, r.bytes[:r.sizes[i]]
		}
	}
	return 0, nil
}

// forget takes back what was promised from an offset on, which is the end of a batch.
func (r *reported) forget(from kafka.Offset) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := slices.Index(r.ends, from) + 1
	r.ends, r.sizes = r.ends[:n], r.sizes[:n]
	r.bytes, r.durable = r.bytes[:r.sizes[n-1]], min(r.durable, from)
}

const crashLogs = 3

func topicOf(i int) (string, kafka.TopicIDPartition) {
	return fmt.Sprintf("topic%d", i), kafka.TopicIDPartition{TopicID: kafka.TopicID{byte(i + 1)}}
}

func smallConfig() log.Config {
	c := log.DefaultConfig()
	c.SegmentBytes = 300 << 10
	c.Journaled = true
	return c
}

// appendTo writes one batch of about size bytes and submits it.
func appendTo(d *Dir, l *log.Log, r *reported, number, size int) error {
	b := record.NewBuilder(record.Options{})
	for n := 0; n < size; n += 1000 {
		b.Append(kafka.Timestamp(1000+number), nil, bytes.Repeat([]byte{byte(number), byte(n >> 10)}, 500))
	}
	data, err := b.Build(nil)
	if err != nil {
		return err
	}
	record.SetBase(data, l.End(), 0)
	h, err := record.ParseHeader(data)
	if err != nil {
		return err
	}
	span, err := l.Append(data, []record.Header{h}, kafka.Timestamp(1000+number))
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.bytes = append(r.bytes, data...)
	r.ends, r.sizes = append(r.ends, span.End), append(r.sizes, len(r.bytes))
	r.mu.Unlock()
	d.Submit(r, l, span, data, 0)
	return nil
}

// workload runs until it is done or the disk is gone. What was promised is in
// logs; removed says that the last log was being deleted.
//
// together says from how many logs on they are synced with one call.
func workload(ground *env.Test, m mutant, together int) (logs [crashLogs]*reported, removed bool) {
	for i := range logs {
		logs[i] = &reported{}
	}
	d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler), mutant: m,
		SyncAllAbove: together})
	if err != nil {
		return logs, false
	}
	defer d.Close()
	var open [crashLogs]*log.Log
	for i := range open {
		topic, id := topicOf(i)
		if open[i], _, err = d.OpenLog(topic, id, smallConfig()); err != nil {
			return logs, false
		}
	}
	ctx := d.ctx
	var beside sync.WaitGroup
	defer beside.Wait()
	for step := range 14 {
		for i := range open {
			size := 800
			if (step+i)%4 == 3 {
				size = 100 << 10 // larger than largePerLog
			}
			if appendTo(d, open[i], logs[i], step, size) != nil {
				return logs, false
			}
		}
		if step%3 == 0 && d.Barrier(ctx) != nil {
			return logs, false
		}
		if step == 4 { // while more is appended
			beside.Go(func() { _ = d.Checkpoint(ctx) })
		}
		if step == 7 {
			_ = d.Checkpoint(ctx)
		}
	}
	if d.Barrier(ctx) != nil || cutAndGoOn(d, open[0], logs[0]) != nil {
		return logs, false
	}
	d.RemoveLog(ctx, open[crashLogs-1])
	return logs, true
}

// cutAndGoOn cuts the newest batches of a log off and writes others in their place.
func cutAndGoOn(d *Dir, l *log.Log, r *reported) error {
	to := r.ends[len(r.ends)-3]
	r.forget(to)
	if err := d.Cut(l, to); err != nil {
		return err
	}
	for number := 20; number < 22; number++ {
		if err := appendTo(d, l, r, number, 800); err != nil {
			return err
		}
	}
	return d.Barrier(d.ctx)
}

// verifyPromises opens the directory again and compares.
func verifyPromises(ground *env.Test, m mutant, logs [crashLogs]*reported, removed bool) error {
	d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler), mutant: m})
	if err != nil {
		return fmt.Errorf("open after the crash: %w", err)
	}
	defer d.Close()
	for i, r := range logs {
		end, want := r.promise()
		if end == 0 || removed && i == crashLogs-1 {
			continue
		}
		topic, id := topicOf(i)
		l, _, err := d.OpenLog(topic, id, smallConfig())
		if err != nil {
			return fmt.Errorf("%s, durable up to %d: %w", topic, end, err)
		}
		if l.End() < end {
			return fmt.Errorf("%s ends at %d, was durable up to %d", topic, l.End(), end)
		}
		got, err := readAll(l, end)
		if err != nil {
			return fmt.Errorf("%s: %w", topic, err)
		}
		if !bytes.Equal(got, want) {
			return fmt.Errorf("%s: %d bytes below %d, want %d equal ones", topic, len(got), end, len(want))
		}
	}
	return nil
}

func readAll(l *log.Log, end kafka.Offset) ([]byte, error) {
	var out []byte
	for from := kafka.Offset(0); from < end; {
		rng, err := l.Read(from, end, 1<<20, true)
		if err != nil {
			return nil, err
		}
		part := make([]byte, rng.Length)
		_, err = rng.Source.ReadAt(part, rng.Position)
		rng.Source.Release()
		if err != nil {
			return nil, err
		}
		out, from = append(out, part...), rng.End
	}
	return out, nil
}

// crashEverywhere runs the workload with a crash at every operation, or at every
// stride-th from the first on, and returns the first broken promise.
func crashEverywhere(m mutant, together int, mode vfs.Preallocation, first, stride int) (runs int, err error) {
	const seeds = uint64(3)
	for k := first; ; k += stride {
		ground := env.NewTest(1)
		ground.Disk.SetPreallocation(mode)
		ground.Disk.CrashAfter(k)
		logs, removed := workload(ground, m, together)
		crashed := ground.Disk.Crashed()
		for seed := range seeds {
			next := ground.Crash(uint64(k)*31 + seed)
			if err := verifyPromises(next, m, logs, removed); err != nil {
				return runs, fmt.Errorf("crash at operation %d, seed %d: %w", k, seed, err)
			}
			runs++
		}
		if !crashed {
			return runs, nil
		}
	}
}

// strideOr is the distance between two operations at which a workload is crashed, given that of the full size.
func strideOr(full int) int {
	if sizetest.RaceSubset() {
		return 41
	}
	return sizetest.Pick(7, full)
}

func TestDir_CrashAtEveryWrite(t *testing.T) {
	stride := strideOr(1)
	for together := range 2 {
		runs, err := crashEverywhere(mutantNone, together, vfs.PreallocateReserves, 0, stride+2*together)
		if err != nil {
			t.Fatalf("synced together above %d logs: %v", together, err)
		}
		t.Logf("synced together above %d logs: %d crashes, no promise broken", together, runs)
	}
}

func TestDir_CrashAtEveryWriteOnOtherFileSystems(t *testing.T) {
	for name, mode := range map[string]vfs.Preallocation{
		"no reservations": vfs.PreallocateUnsupported, "reservations lengthen files": vfs.PreallocateLengthens,
	} {
		runs, err := crashEverywhere(mutantNone, 0, mode, 0, sizetest.Pick(23, 1))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		t.Logf("%s: %d crashes", name, runs)
	}
}

func TestDir_MutantsAreCaught(t *testing.T) {
	for name, m := range map[string]struct {
		mutant
		together int
		caughtAt int // about the operation that has caught it last
	}{
		"report before the commit":            {mutantAckFirst, 0, 93},
		"release without checkpoint":          {mutantReleaseUnsynced, 0, 138},
		"extent without sync":                 {mutantSkipBulkSync, 0, 102},
		"checkpoint of many logs, not synced": {mutantSkipWholeSync, 1, 138},
		"replay without fences":               {mutantIgnoreFence, 0, 240},
	} {
		began := time.Now()
		runs, err := crashEverywhere(m.mutant, m.together, vfs.PreallocateReserves, m.caughtAt, 3)
		// The order of goroutines differs from run to run: a mutant has every operation to be caught at.
		for first := 0; first < 3 && err == nil; first++ {
			var n int
			n, err = crashEverywhere(m.mutant, m.together, vfs.PreallocateReserves, first, 3)
			runs += n
		}
		if err == nil {
			t.Errorf("mutant %q was not caught in %d crashes", name, runs)
			continue
		}
		t.Logf("mutant %q, refuted after %d crashes, %s: %v", name, runs, time.Since(began).Round(time.Millisecond), err)
	}
}

func TestDir_RefusesWhatIsNotItsOwn(t *testing.T) {
	ground := env.NewTest(3)
	open := func(o Options) (*Dir, error) {
		o.Env, o.Dir, o.Log = ground.Env, "/data", slog.New(slog.DiscardHandler)
		return Open(o)
	}
	d, err := open(Options{NodeID: 7})
	if err != nil {
		t.Fatal(err)
	}
	id := d.Identity()
	if _, err := open(Options{NodeID: 7}); err == nil {
		t.Error("two holders of one directory")
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := open(Options{NodeID: 8}); !errors.As(err, new(*IdentityError)) {
		t.Errorf("another node id: %v", err)
	}
	if _, err := open(Options{NodeID: kafka.NoBroker, ClusterID: kafka.ClusterID{9}}); !errors.As(err, new(*IdentityError)) {
		t.Errorf("another cluster: %v", err)
	}
	d, err = open(Options{NodeID: kafka.NoBroker})
	if err != nil {
		t.Fatal(err)
	}
	if got := d.Identity(); got.NodeID != 7 || got.ClusterID != id.ClusterID || got.DirectoryID != id.DirectoryID || got.Starts != id.Starts+1 {
		t.Errorf("identity %+v, was %+v", got, id)
	}
	if !d.WasClean() {
		t.Error("closed in order, and found unclean")
	}
	d.Close()
	if err := ground.Disk.FlipBit("/data/meta.properties", 20); err != nil {
		t.Fatal(err)
	}
	if _, err := open(Options{NodeID: kafka.NoBroker}); err == nil {
		t.Error("a damaged identity was believed")
	}
	ground.Disk.Remove("/data/meta.properties")
	if _, err := open(Options{NodeID: kafka.NoBroker}); !errors.As(err, new(*IdentityError)) {
		t.Errorf("a lost identity was founded anew: %v", err)
	}
}

func TestIdentity_NewerFormatIsRefusedInPlainWords(t *testing.T) {
	b := Identity{NodeID: 1}.encode()
	newer := bytes.Replace(b, []byte("holdfast.format=1"), []byte("holdfast.format=3"), 1)
	if _, err := decodeIdentity(newer); !errors.Is(err, ErrNewer) {
		t.Errorf("format 3: %v", err)
	}
}

func FuzzDecodeIdentity(f *testing.F) {
	good := Identity{NodeID: 3, Starts: 9}.encode()
	f.Add(good)
	f.Add([]byte("version=1\n"))
	if got, err := decodeIdentity(good); err != nil || got.NodeID != 3 || got.Starts != 9 {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if id, err := decodeIdentity(b); err == nil {
			if again, err := decodeIdentity(id.encode()); err != nil || again != id {
				t.Errorf("%+v became %+v, %v", id, again, err)
			}
		}
	})
}
