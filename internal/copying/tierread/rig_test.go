package tierread_test

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/tierread"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
)

// latency is what the store adds to each call.
const latency = 50 * time.Millisecond

// storedEpoch is the leader epoch of every stored record.
const storedEpoch = 7

// store is an object store in memory. It ignores directories, so every partition has the same history.
type store struct {
	objects.Store
	mu      sync.Mutex
	objects map[string]func() []byte
	isDown  bool
	stall   chan struct{} // Calls wait until this channel is closed, if it is set.
	bytes   atomic.Int64
}

func (s *store) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	clock.Wait(ctx, clock.Real{}, latency, nil)
	s.mu.Lock()
	content, isDown, stall := s.objects[path.Base(name)], s.isDown, s.stall
	s.mu.Unlock()
	if stall != nil {
		select {
		case <-stall:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	switch {
	case isDown:
		return nil, objects.Errorf(objects.Failed, "the store is down")
	case path.Base(name) == "archive.json":
		return []byte(`{"format":1,"id":"a"}`), nil
	case content == nil:
		return nil, objects.Errorf(objects.Missing, "%s is missing", name)
	}
	b := content()
	b = slices.Clone(b[min(int(from), len(b)):min(int(from)+most, len(b))])
	s.bytes.Add(int64(len(b)))
	return b, nil
}

func (s *store) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

// rig is a Reader with one history.
type rig struct {
	*tierread.Reader
	t      testing.TB
	store  *store
	chunks []archive.Entry
	end    kafka.Offset
	// maxBytes is the size of one read.
	maxBytes int
	source   atomic.Pointer[tierread.Source]
	rate     atomic.Int64
	// damaged has the names of the objects that were reported as damaged. The store's mutex guards it.
	damaged []string
	// timeOf returns the timestamp of the record at an offset.
	timeOf func(kafka.Offset) kafka.Timestamp
}

func newRig(t testing.TB, cacheBytes int) *rig {
	r := &rig{t: t, maxBytes: 1 << 20, store: &store{objects: map[string]func() []byte{}},
		timeOf: func(o kafka.Offset) kafka.Timestamp { return 1000 + kafka.Timestamp(o) }}
	r.rate.Store(math.MaxInt64)
	r.restart(cacheBytes)
	return r
}

// restart replaces the Reader by one with an empty cache.
func (r *rig) restart(cacheBytes int) {
	guard := objects.NewGuard(r.store, clock.Real{})
	reader := tierread.New(tierread.Options{Clock: clock.Real{}, Log: slog.New(slog.DiscardHandler), CacheBytes: cacheBytes,
		Source: func(kafka.TopicIDPartition) tierread.Source { return *r.source.Load() },
		Open: func(_, id string) (archivestore.Archive, error) {
			return archivestore.Archive{Store: guard, ID: id}, nil
		},
		BytesPerSecond: r.rate.Load,
		Damaged: func(_ context.Context, _ kafka.TopicIDPartition, _ tierread.Source, err error) {
			d, _ := archivestore.DamageOf(err)
			r.store.change(func() { r.damaged = append(r.damaged, d.Entry.Name) })
		}})
	r.Reader = reader
	var running sync.WaitGroup
	running.Go(func() { reader.Run(r.t.Context()) })
	r.t.Cleanup(running.Wait)
}

func (r *rig) put(kind string, content func() []byte) (name string) {
	r.store.change(func() {
		name = archive.Name(1, uint64(len(r.store.objects)+1), kind)
		r.store.objects[name] = content
	})
	return name
}

// buildChunk returns a chunk that begins at an offset. Each string of `blocks` is a block, in which "r" stands for a
// batch of one record with a value of `size` bytes, and "-" for an empty batch of one offset.
func (r *rig) buildChunk(at kafka.Offset, size int, blocks ...string) ([]byte, archive.Entry) {
	var chunk []byte
	var index []archive.Block
	latest := kafka.NoTimestamp
	for _, block := range blocks {
		var headers []record.Header
		position := len(chunk)
		for _, kind := range block {
			batch, _ := record.Filler(nil, at, at+1)
			if kind == 'r' {
				b := record.NewBuilder(record.Options{})
				b.Append(r.timeOf(at), fmt.Append(nil, int64(at)), make([]byte, size))
				batch, _ = b.Build(nil)
				record.SetBase(batch, at, storedEpoch)
			}
			h, _ := record.ParseHeader(batch)
			chunk, headers, latest, at = append(chunk, batch...), append(headers, h), max(latest, h.MaxTimestamp), at+1
		}
		index = append(index, archive.BlockOf(chunk, position, headers))
	}
	chunk, e := archive.Seal(chunk, index, at)
	e.MaxTimestamp, e.Age = latest, 1
	return chunk, e
}

// addChunks appends n chunks of the shape that buildChunk describes, and publishes a manifest.
func (r *rig) addChunks(n, size int, blocks ...string) {
	for range n {
		chunk, e := r.buildChunk(r.end, size, blocks...)
		e.Name = r.put(archive.KindChunk, func() []byte { return chunk })
		r.chunks, r.end = append(r.chunks, e), e.To
	}
	r.publish()
}

func (r *rig) putList(l archive.ChunkList, kind string) archive.Object {
	content, o := l.Encode()
	o.Name = r.put(kind, func() []byte { return content })
	return o
}

// publish stores a manifest of r.chunks, and makes it the present one.
func (r *rig) publish() {
	var manifest archive.ChunkList
	for chunks := range slices.Chunk(r.chunks, archive.PageChunks) {
		if len(chunks) < archive.PageChunks {
			manifest.Chunks = chunks
			break
		}
		page := archive.ChunkList{Start: chunks[0].From, Chunks: chunks}
		e := archive.Entry{Object: r.putList(page, archive.KindPage), From: page.Start, To: page.End(), Age: 1}
		for _, c := range chunks {
			e.MaxTimestamp = max(e.MaxTimestamp, c.MaxTimestamp)
		}
		manifest.Pages = append(manifest.Pages, e)
	}
	r.source.Store(&tierread.Source{Archive: "a", Manifest: r.putList(manifest, archive.KindManifest), Evictable: r.end, Uploaded: r.end})
}

func (r *rig) request(index int, from kafka.Offset) partition.EvictedRequest {
	return partition.EvictedRequest{ID: kafka.TopicIDPartition{Partition: kafka.PartitionIndex(index)}, From: from, To: r.end,
		MaxBytes: r.maxBytes, MinOne: true, Wake: func() {}}
}

// await repeats a read until it needs no download any more.
func (r *rig) await(q partition.EvictedRequest) partition.EvictedResult {
	for {
		got := r.Read(q)
		if got.Downloading == nil {
			return got
		}
		<-got.Downloading
	}
}

// consume reads up to q.To, and checks the shape of each reply. It returns the offsets of the records, and their bytes.
func (r *rig) consume(q partition.EvictedRequest) (offsets []kafka.Offset, bytes int, _ error) {
	for q.From < q.To {
		got := r.await(q)
		if got.Err != nil {
			return offsets, bytes, got.Err
		}
		at, wasEmpty := got.Base, true
		for rest := got.Batches; len(rest) > 0; {
			h, err := record.ParseHeader(rest)
			rest = rest[h.Size():]
			if err != nil || h.BaseOffset != at || (h.LeaderEpoch == storedEpoch) == h.IsEmpty() ||
				h.IsEmpty() && (wasEmpty || len(rest) == 0) {
				return offsets, bytes, fmt.Errorf("a read from %d has the batch %+v at offset %d: %v", q.From, h, at, err)
			}
			if at, wasEmpty = h.End(), h.IsEmpty(); !wasEmpty {
				offsets = append(offsets, h.BaseOffset)
			}
		}
		if got.End <= q.From || len(got.Batches) > 0 && got.End != at {
			return offsets, bytes, fmt.Errorf("a read from %d ends at %d", q.From, got.End)
		}
		q.From, bytes = got.End, bytes+len(got.Batches)
	}
	return offsets, bytes, nil
}

// consumeAll reads the whole history of n partitions in parallel. It returns the bytes that were served, and the
// largest size of the cache.
func (r *rig) consumeAll(n int) (served, peak int64) {
	var readers sync.WaitGroup
	var bytes atomic.Int64
	for i := range n {
		readers.Go(func() {
			_, n, err := r.consume(r.request(i, 0))
			if bytes.Add(int64(n)); err != nil {
				r.t.Error(err)
			}
		})
	}
	done := make(chan struct{})
	go func() {
		readers.Wait()
		close(done)
	}()
	for {
		select {
		case <-done:
			return bytes.Load(), max(peak, r.Stats().CacheBytes)
		case <-time.After(latency / 2):
			peak = max(peak, r.Stats().CacheBytes)
		}
	}
}
