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

// What the store of an archive does wrong.
const (
	storeRefuses  = "store refuses"
	lostReplies   = "store loses a reply"
	latePuts      = "store puts late"
	staleListings = "store lists what was"
	alteredBytes  = "store alters bytes"
)

// shelf is the store of the archive, which outlives every broker.
type shelf struct {
	w         *World
	directory objects.Directory
	// A call takes up to slowest, and one in failsOneIn goes wrong in each way; 0: none does.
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

// remoteShelf is the store as an errand has it: the world goes on during every call.
type remoteShelf struct {
	*shelf
	e *errand
}

var errStore = objects.Errorf(objects.Unreachable, "the store does not answer")

func (s remoteShelf) reach(name string) error {
	slowest := s.slowest
	if !s.w.healing && strings.HasSuffix(name, catalog.KindChunk) && s.w.chance(15) {
		slowest = time.Second // long enough for two rounds of the cleaner, a trim or an election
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
		s.w.after(s.w.upTo(2*time.Second), func() { _ = s.reply(name, s.directory.Put(ctx, name, content)) }) // nobody listens any more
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
