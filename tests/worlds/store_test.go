package worlds_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/flock"
)

const (
	storeDir = "/backups"
	// chunkRead is the latency of reading a chunk from the store. It is long enough for a restore to be interrupted
	// halfway.
	chunkRead = 40 * time.Millisecond
)

// store is the in-memory directory that all brokers mount as the object store for backups.
type store struct {
	*vfs.Mem
	history time.Duration
	delay   atomic.Int64 // added to each file open or create
	// stalledUntil is the time in Unix nanoseconds until which each file open or create waits.
	stalledUntil atomic.Int64
	// unreadable counts the objects whose reads a fault makes fail at present.
	unreadable atomic.Int64
	claiming   sync.Mutex

	mu     sync.Mutex
	clones []cloneLife
	// spoilt has the objects that a fault has ever damaged, and unlisted has those hidden from listings.
	spoilt   []string
	unlisted map[string]bool
}

// cloneLife is the period from a clone's disk snapshot until the clone stops. `to` is zero while the clone runs.
type cloneLife struct{ from, to time.Time }

func (s *store) isCloned() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.clones) > 0 && s.clones[len(s.clones)-1].to.IsZero()
}

// vouchedUntil returns the time up to which a restore point that began at `began` must have the cluster's records.
// A point that may come from a clone has only the records of the clone's snapshot.
func (s *store) vouchedUntil(began time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.clones {
		if began.After(c.from) && (c.to.IsZero() || !began.After(c.to)) {
			return c.from
		}
	}
	return began
}

func mountStore(w *world) []string {
	dice := w.dice("store")
	s := &store{Mem: vfs.NewMem(dice.Uint64()), history: between(dice, 4*time.Second, 20*time.Second), unlisted: map[string]bool{}}
	w.must(s.MkdirAll(storeDir))
	s.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
		switch {
		case op == vfs.OpOpen || op == vfs.OpCreate:
			return time.Duration(max(s.delay.Load(), s.stalledUntil.Load()-time.Now().UnixNano()))
		case op == vfs.OpRead && strings.HasSuffix(name, ".chunk"):
			return chunkRead
		}
		return 0
	})
	w.store = s
	return []string{"archive.url", storeDir, "archive.interval.ms", fmt.Sprint(3000 + dice.IntN(5000)),
		"archive.scrub.interval.ms", fmt.Sprint(scrubInterval.Milliseconds())}
}

func failStore(w *world, b faultTarget) func() {
	return w.store.Inject(vfs.Fault{Op: oneOf(b.dice, 0, vfs.OpWrite, vfs.OpSync|vfs.OpSyncDir, vfs.OpRename, vfs.OpRemove, vfs.OpList),
		After: b.dice.IntN(20)})
}

func fillStore(w *world, _ faultTarget) func() {
	w.store.SetCapacity(1)
	return func() { w.store.SetCapacity(0) }
}

func slowStore(w *world, b faultTarget) func() {
	w.store.delay.Store(int64(between(b.dice, 50*time.Millisecond, 2*time.Second)))
	return func() { w.store.delay.Store(0) }
}

// cloneCluster starts snapshots of all brokers on a separate network. The clone assumes that it owns the archive.
func cloneCluster(w *world, b faultTarget) func() {
	w.store.mu.Lock()
	defer w.store.mu.Unlock()
	w.store.clones = append(w.store.clones, cloneLife{from: time.Now()})
	elsewhere := env.NewTest(b.dice.Uint64())
	var clones []*flock.Machine
	for _, original := range w.main.members() {
		m := &flock.Machine{Host: original.Host, Ground: elsewhere.Host(original.Host, b.dice.Uint64()), Options: original.Options}
		m.Ground.Disk = original.Ground.Disk.CrashClone(vfs.CrashOptions{Seed: b.dice.Uint64()})
		m.Ground.FS = m.Ground.Disk
		m.Options.Log = w.logOf("clone of " + m.Host)
		clones = append(clones, m)
	}
	for _, m := range clones {
		m.Start()
	}
	return func() {
		<-time.After(soon) // The clone needs time to start and to store a restore point.
		for _, m := range clones {
			m.Kill(b.dice.Uint64())
		}
		w.store.mu.Lock()
		defer w.store.mu.Unlock()
		w.store.clones[len(w.store.clones)-1].to = time.Now()
	}
}
