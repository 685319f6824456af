package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/internal/copying/archive"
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
type faultyStore struct {
	w         *World
	directory objects.Directory
	// A call takes up to `slowest`. Each kind of fault hits one call in failsOneIn, or none if that is 0.
	slowest    time.Duration
	failsOneIn int
	listed     map[string][]objects.Entry
}

func (s *faultyStore) injects(wrong, name string) bool {
	if s.w.healing || s.failsOneIn == 0 || !s.w.chance(s.failsOneIn) {
		return false
	}
	s.w.happened(wrong, "%s", name)
	return true
}

// storeClient accesses the simulated object store from a coroutine. Other simulation events run during every call.
type storeClient struct {
	*faultyStore
	e *coroutine
}

var errStore = objects.Errorf(objects.Unreachable, "the store does not answer")

func (s storeClient) reach(name string) error {
	slowest := s.slowest
	if !s.w.healing && strings.HasSuffix(name, archive.KindChunk) && s.w.chance(15) {
		slowest = time.Second // This is long enough for two compaction rounds, a DeleteRecords or an election.
	}
	s.e.sleep(s.w.upTo(slowest))
	if s.injects(storeRefuses, name) {
		return errStore
	}
	return nil
}

func (s storeClient) reply(name string, err error) error {
	if err != nil {
		s.w.find("the store fails without a reason: %v", err)
	}
	if s.injects(lostReplies, name) {
		return errStore
	}
	return nil
}

// Put implements objects.Store.
func (s storeClient) Put(ctx context.Context, name string, content []byte) error {
	if err := s.reach(name); err != nil {
		return err
	}
	if s.injects(latePuts, name) {
		content = slices.Clone(content)
		// The caller has already received an error, so the late result is dropped.
		s.w.after(s.w.upTo(2*time.Second), func() { _ = s.reply(name, s.directory.Put(ctx, name, content)) })
		return errStore
	}
	return s.reply(name, s.directory.Put(ctx, name, content))
}

// Get implements objects.Store.
func (s storeClient) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	if err := s.reach(name); err != nil {
		return nil, err
	}
	content, err := s.directory.Get(ctx, name, from, most)
	if len(content) > 0 && s.injects(alteredBytes, name) {
		content[s.w.r.IntN(len(content))] ^= 1 << s.w.r.IntN(8)
	}
	return content, err
}

// List implements objects.Store.
func (s storeClient) List(ctx context.Context, dir string) (_ []objects.Entry, err error) {
	if err := s.reach(dir); err != nil {
		return nil, err
	}
	if !s.injects(staleListings, dir) {
		s.listed[dir], err = s.directory.List(ctx, dir)
	}
	return slices.Clone(s.listed[dir]), err
}

// Delete implements objects.Store.
func (s storeClient) Delete(ctx context.Context, allowed permit.Objects, name string) error {
	if err := s.reach(name); err != nil {
		return err
	}
	s.w.archiving.check.checkDelete(s.e.n, name)
	return s.reply(name, s.directory.Delete(ctx, allowed, name))
}

// DeleteAll implements objects.Store.
func (s storeClient) DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (int, error) {
	return objects.DeleteEach(ctx, s, allowed, names)
}
