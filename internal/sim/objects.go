package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/internal/copying/catalog"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

// These are the names of the faults that the simulated object store injects.
const (
	storeRefuses  = "store refuses"
	lostReplies   = "store loses a reply"
	latePuts      = "store puts late"
	staleListings = "store lists what was"
	alteredBytes  = "store alters bytes"
)

// faultyStore is the simulated object store for backups. It survives all broker failures.
type shelf struct {
	w         *World
	directory objects.Directory
	// A call takes up to `slowest`. Each kind of fault hits one call in failsOneIn, or none if that is 0.
	slowest    time.Duration
	failsOneIn int
	listed     map[string][]objects.Entry
}

func (s *shelf) does(wrong, name string) bool {
	if s.w.healing || s.failsOneIn == 0 || !s.w.chance(s.failsOneIn) {
		return false
	}
	s.w.happened(wrong, "%s", name)
	return true
}

// storeClient accesses the simulated object store from a coroutine. Other simulation events run during every call.
type remoteShelf struct {
	*shelf
	e *coroutine
}

var errStore = objects.Errorf(objects.Unreachable, "the store does not answer")

func (s remoteShelf) reach(name string) error {
	slowest := s.slowest
	if !s.w.healing && strings.HasSuffix(name, catalog.KindChunk) && s.w.chance(15) {
		slowest = time.Second // This is long enough for two compaction rounds, a DeleteRecords or an election.
	}
	s.e.sleep(s.w.upTo(slowest))
	if s.does(storeRefuses, name) {
		return errStore
	}
	return nil
}

func (s remoteShelf) reply(name string, err error) error {
	if err != nil {
		s.w.find("the store fails without a reason: %v", err)
	}
	if s.does(lostReplies, name) {
		return errStore
	}
	return nil
}

// Put implements objects.Store.
func (s remoteShelf) Put(ctx context.Context, name string, content []byte) error {
	if err := s.reach(name); err != nil {
		return err
	}
	if s.does(latePuts, name) {
		content = slices.Clone(content)
		// The caller has already received an error, so the late result is dropped.
		s.w.after(s.w.upTo(2*time.Second), func() { _ = s.reply(name, s.directory.Put(ctx, name, content)) })
		return errStore
	}
	return s.reply(name, s.directory.Put(ctx, name, content))
}

// Get implements objects.Store.
func (s remoteShelf) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	if err := s.reach(name); err != nil {
		return nil, err
	}
	content, err := s.directory.Get(ctx, name, from, most)
	if len(content) > 0 && s.does(alteredBytes, name) {
		content[s.w.r.IntN(len(content))] ^= 1 << s.w.r.IntN(8)
	}
	return content, err
}

// List implements objects.Store.
func (s remoteShelf) List(ctx context.Context, dir string) (_ []objects.Entry, err error) {
	if err := s.reach(dir); err != nil {
		return nil, err
	}
	if !s.does(staleListings, dir) {
		s.listed[dir], err = s.directory.List(ctx, dir)
	}
	return slices.Clone(s.listed[dir]), err
}

// Delete implements objects.Store.
func (s remoteShelf) Delete(ctx context.Context, allowed permit.Objects, name string) error {
	if err := s.reach(name); err != nil {
		return err
	}
	s.w.archiving.check.deletes(s.e.n, name)
	return s.reply(name, s.directory.Delete(ctx, allowed, name))
}

// DeleteAll implements objects.Store.
func (s remoteShelf) DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (int, error) {
	return objects.DeleteEach(ctx, s, allowed, names)
}
