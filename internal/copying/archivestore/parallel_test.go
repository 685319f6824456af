package archivestore_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/objects"
)

// unorderedStore answers concurrent calls out of order, and fails the call with the number failAt.
type unorderedStore struct {
	memStore
	mu                             sync.Mutex
	calls, failAt, running, atOnce int
}

func (s *unorderedStore) call(do func() error) error {
	s.mu.Lock()
	s.calls, s.running, s.atOnce = s.calls+1, s.running+1, max(s.atOnce, s.running+1)
	number := s.calls
	s.mu.Unlock()
	<-time.After(time.Duration(7-number%7) * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running--; number == s.failAt {
		return objects.Errorf(objects.Failed, "not now")
	}
	return do()
}

func (s *unorderedStore) Put(ctx context.Context, name string, content []byte) error {
	return s.call(func() error { return s.memStore.Put(ctx, name, content) })
}

func (s *unorderedStore) Get(ctx context.Context, name string, from int64, most int) (content []byte, err error) {
	err = s.call(func() (err error) {
		content, err = s.memStore.Get(ctx, name, from, most)
		return err
	})
	return content, err
}

// uploadAll uploads the whole log again with four buffers, and retries once.
func (l *partitionHistory) uploadAll(store objects.Store, chunkBytes int) *archivestore.Upload {
	task := archive.Task{Action: archive.Replace, Until: l.log.End(), Chunks: 1000}
	u := &archivestore.Upload{Archive: archivestore.Archive{Store: store, ID: archiveID}, Replica: plainReplica{l.log}, Task: task,
		ChunkBytes: chunkBytes, PageChunks: 3, Next: meta.Manifest{ID: l.id, Version: l.m.Version + 1}, Rand: env.NewSeededRand(1),
		Buffers: archivestore.NewBuffers(4)}
	m, err := u.Run(ctx)
	if err != nil {
		m, err = u.Run(ctx)
	}
	must(l.t, err)
	l.m = &m
	return u
}

func TestUpload_SendsSeveralChunksAtOnceAndResumesAfterAnyFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPartitionHistory(t, 1)
		for failAt := range 30 {
			store, before := &unorderedStore{memStore: l.store.memStore, failAt: failAt}, len(l.store.memStore)
			u := l.uploadAll(store, 500)
			listed := l.listed(archive.ObjectOf(l.m))
			if l.m.End != l.log.End() || len(listed) != len(u.Names) || failAt == 0 && store.atOnce != 4 {
				t.Fatalf("call %d fails: %d objects are listed of %d, sent %d at a time", failAt, len(listed), len(u.Names), store.atOnce)
			}
			for _, name := range u.Failed {
				delete(store.memStore, archiveID+"/"+archive.Dir(l.id)+"/"+name)
			}
			if added := len(store.memStore) - before; added != len(listed) {
				t.Fatalf("call %d fails: %d objects stay, and %d are listed", failAt, added, len(listed))
			}
			l.makePoint() // This compares the chunks with the log.
		}
	})
}

func TestReadBack_FindsDamageInAnyPieceWhicheverRequestFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPartitionHistory(t, 1)
		for range 15 {
			b := record.NewBuilder(record.Options{BaseOffset: l.log.End()})
			b.Append(1000, nil, make([]byte, 1e6))
			batch, err := b.Build(nil)
			must(t, err)
			h, err := record.ParseHeader(batch)
			must(t, err)
			_, err = l.log.Append(batch, []record.Header{h}, 1000)
			must(t, err)
		}
		names := l.uploadAll(&unorderedStore{memStore: l.store.memStore}, 9e6).Names
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, archive.KindChunk) }) {
			content := l.store.memStore[archiveID+"/"+archive.Dir(l.id)+"/"+name]
			for at := 500_000; at < len(content); at += 4e6 {
				content[at]++
				for failAt := range 9 {
					if got := l.readBackAll(failAt); !slices.Equal(got, []string{name}) {
						t.Errorf("byte %d of %s is wrong and request %d fails: the damaged objects are %q", at, name, failAt, got)
					}
				}
				content[at]--
			}
		}
	})
}

// readBackAll returns the names of the damaged objects in the current manifest.
func (l *partitionHistory) readBackAll(failAt int) (damaged []string) {
	a := archivestore.Archive{Store: &unorderedStore{memStore: l.store.memStore, failAt: failAt}, ID: archiveID}
	task := archivecall.ReadTask{ID: l.id, Manifest: archive.ObjectOf(l.m)}
	for o := (archivecall.ReadResult{}); !o.Done; task.From = o.Next {
		o = a.ReadBack(ctx, []archivecall.ReadTask{task}, 48<<20, func() bool { return true })[0]
		for _, d := range o.Damaged {
			damaged = append(damaged, d.Entry.Name)
		}
	}
	return damaged
}
