package archivestore_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/objects"
)

// watched is a memStore that counts the reads of each chunk, and fails some puts.
type watched struct {
	memStore
	mu      sync.Mutex
	reads   map[string]int
	putFail func() bool
}

func (w *watched) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if strings.HasSuffix(name, archive.KindChunk) {
		w.reads[path.Base(name)]++
	}
	return w.memStore.Get(ctx, name, from, most)
}

func (w *watched) Put(ctx context.Context, name string, content []byte) error {
	if w.putFail() {
		return objects.Errorf(objects.Failed, "not now")
	}
	return w.memStore.Put(ctx, name, content)
}

type plainReplica struct{ *log.Log }

func (r plainReplica) ReadForBackup(q partition.CopyRead) (result partition.CopyResult) {
	var err error
	if result.Range, err = r.Log.Read(q.From, r.End(), q.MaxBytes, true); err != nil {
		result.Code = kafka.ErrOffsetOutOfRange
	}
	return result
}

// partitionHistory is a random history of one partition, uploaded by the real code, with restore points for some of
// its manifests.
type partitionHistory struct {
	t *testing.T
	archivestore.Archive
	store  *watched
	dice   *rand.Rand
	log    *log.Log
	id     kafka.TopicIDPartition
	start  kafka.Offset
	m      *meta.Manifest
	points []meta.PointID
	parts  []archive.Partition
	lists  []map[string]archive.Entry // the objects that each restore point lists, parsed independently by the test
}

func newPartitionHistory(t *testing.T, seed uint64) *partitionHistory {
	l := &partitionHistory{t: t, dice: rand.New(rand.NewPCG(seed, 1)), id: kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}}
	l.store = &watched{memStore: memStore{}, reads: map[string]int{}, putFail: func() bool { return false }}
	l.Archive = archivestore.Archive{Store: l.store, ID: archiveID}
	must(t, l.Begin(ctx, kafka.ClusterID{1}, 1000))
	ground := env.NewTest(seed)
	must(t, ground.FS.MkdirAll("/data"))
	var err error
	l.log, err = log.Create(log.Options{FS: ground.FS, Clock: ground.Clock, Dir: "/data/t-0", Key: journal.Key{TopicID: l.id.TopicID},
		Topic: "t", Config: log.DefaultConfig()})
	must(t, err)
	for range 25 {
		l.write()
		if l.dice.IntN(4) == 0 {
			l.start += kafka.Offset(l.dice.Int64N(int64(l.log.End()-l.start)/2 + 1))
		}
		if l.upload(); l.dice.IntN(3) > 0 {
			l.makePoint()
		}
	}
	return l
}

func (l *partitionHistory) write() {
	for range 1 + l.dice.IntN(6) {
		b := record.NewBuilder(record.Options{BaseOffset: l.log.End()})
		for range 1 + l.dice.IntN(3) {
			b.Append(1000, nil, fmt.Append(nil, l.dice.Uint64()))
		}
		batch, err := b.Build(nil)
		must(l.t, err)
		h, err := record.ParseHeader(batch)
		must(l.t, err)
		_, err = l.log.Append(batch, []record.Header{h}, 1000)
		must(l.t, err)
	}
}

// upload uploads the log, retrying after each failed put. Sometimes it treats some or all objects as damaged, and
// checks that they are replaced.
func (l *partitionHistory) upload() {
	state := archive.LogState{Start: l.start, Stable: l.log.End(), End: l.log.End(), Matches: true}
	var damages []*meta.DamagedObject
	var flawed []string
	if l.m != nil && l.dice.IntN(3) == 0 {
		for _, e := range l.listed(archive.ObjectOf(l.m)) {
			if e.To > 0 && archive.Sum([]byte(e.Name))%5 == 0 {
				damages = append(damages, l.damageOf(e, meta.PointID{}))
			}
		}
		l.m.State = oneOf(l.dice, meta.PartlyDamaged, meta.PartlyDamaged, meta.PartlyDamaged, meta.Damaged)
		state.Repair, flawed = archive.RepairOf(l.m, damages)
	}
	task := archive.NextTask(l.m, state, archive.UploadTarget{Start: oneOf(l.dice, 0, l.start), End: state.End}, false, 1000)
	task.Chunks = 1000
	version := (&meta.Archive{Generation: 1}).NextVersion(l.m)
	u := archivestore.Upload{Archive: l.Archive, Replica: plainReplica{l.log}, Task: task, Previous: l.m, DamagedNames: flawed,
		ChunkBytes: 200, PageChunks: 3, Next: task.Manifest(l.id, version, l.m, 1000),
		Rand: env.NewSeededRand(l.dice.Uint64()), Buffers: archivestore.NewBuffers(1)}
	l.store.putFail = func() bool { return l.dice.IntN(6) == 0 }
	m, err := u.Run(ctx)
	for tries := 0; objects.CauseOf(err) == objects.Failed && tries < 1000; tries++ {
		m, err = u.Run(ctx)
	}
	must(l.t, err)
	l.store.putFail, l.m = func() bool { return false }, &m
	listed := l.listed(archive.ObjectOf(l.m))
	for _, name := range u.Names {
		if _, is := listed[name]; !is && strings.HasSuffix(name, archive.KindChunk) {
			l.t.Fatalf("%s was stored for nothing", name)
		}
	}
	for _, f := range damages {
		if _, is := listed[f.Name]; is {
			l.t.Fatalf("%s is not replaced", f.Name)
		}
	}
}

func oneOf[T any](dice *rand.Rand, list ...T) T { return list[dice.IntN(len(list))] }

func (l *partitionHistory) damageOf(e archive.Entry, in meta.PointID) *meta.DamagedObject {
	return &meta.DamagedObject{DamageKey: meta.DamageKey{ID: l.id, Name: e.Name}, Size: e.Size, Sum: e.Sum, From: e.From,
		To: e.To, Blocks: e.Blocks, Version: l.m.Version, In: in}
}

func (l *partitionHistory) listed(manifest archive.Object) map[string]archive.Entry {
	parse := func(o archive.Object) archive.ChunkList {
		listing, err := archive.ParseChunkList(l.store.memStore[archiveID+"/"+archive.Dir(l.id)+"/"+o.Name], o)
		must(l.t, err)
		return listing
	}
	top := parse(manifest)
	entries := slices.Concat(top.Pages, top.Chunks, []archive.Entry{{Object: manifest}})
	for _, page := range top.Pages {
		entries = append(entries, parse(page.Object).From(top.Start).Chunks...)
	}
	all := map[string]archive.Entry{}
	for _, e := range entries {
		all[e.Name] = e
	}
	return all
}

func (l *partitionHistory) makePoint() {
	id := meta.PointID{Generation: 1, Number: int64(len(l.points) + 1)}
	part := archive.Partition{From: l.m.Start, To: l.m.End, Version: l.m.Version, Manifest: archive.ObjectOf(l.m)}
	topic := archive.Topic{ID: archive.TopicID(l.id.TopicID), Partitions: []archive.Partition{part}}
	must(l.t, l.PutPoint(ctx, id, &archive.Point{Body: archive.Body{Topics: []archive.Topic{topic}}}))
	l.points, l.parts, l.lists = append(l.points, id), append(l.parts, part), append(l.lists, l.listed(part.Manifest))
	for cursor, at := l.Cursor(&topic, 0), part.From; at < part.To; {
		piece, err := cursor.Read(ctx, at, 1)
		must(l.t, err)
		l.wantOfLog(piece)
		at = piece.End
	}
}

// wantOfLog checks that the last record of a piece matches the log.
func (l *partitionHistory) wantOfLog(piece archivestore.Piece) {
	rng, err := l.log.Read(piece.End-1, piece.End, 1, true)
	must(l.t, err)
	defer rng.Source.Release()
	batch := make([]byte, rng.Length)
	must(l.t, rng.Source.ReadConfirmed(batch, rng.Position))
	if !bytes.HasSuffix(piece.Batches, batch[len(batch)-15:]) {
		l.t.Fatalf("offset %d differs from the log", piece.End-1)
	}
}

func TestReadBack_ReadsEachChunkOnceInEitherDirection(t *testing.T) {
	for seed := range uint64(60) {
		l := newPartitionHistory(t, seed)
		want := map[string]int{}
		for _, listed := range l.lists {
			for name, e := range listed {
				if e.Blocks > 0 {
					want[name] = 1
				}
			}
		}
		for _, direction := range []string{"forwards", "backwards"} {
			clear(l.store.reads)
			var beside archive.Object
			for _, part := range l.parts {
				job := archivecall.ReadTask{ID: l.id, Manifest: part.Manifest, Baseline: beside}
				for o := (archivecall.ReadResult{}); !o.Done; job.From = o.Next {
					if o = l.ReadBack(ctx, []archivecall.ReadTask{job}, 0, func() bool { return l.dice.IntN(2) == 0 })[0]; o.Error != nil {
						t.Fatal(o.Error)
					}
				}
				beside = part.Manifest
			}
			if !maps.Equal(l.store.reads, want) {
				t.Fatalf("seed %d, %s: read\n%v\nwant\n%v", seed, direction, l.store.reads, want)
			}
			slices.Reverse(l.parts)
		}
	}
}

func TestTrace_FindsJustThePointsThatListAnObject(t *testing.T) {
	for seed := range uint64(30) {
		l := newPartitionHistory(t, seed)
		damages, want := map[string]*meta.DamagedObject{}, map[string]archivestore.Span{}
		for i, listed := range l.lists {
			for name, e := range listed {
				span, isKnown := want[name]
				if !isKnown {
					span.First, damages[name] = l.points[i].Number, l.damageOf(e, l.points[i])
				}
				want[name] = archivestore.Span{First: span.First, Until: l.points[i].Number + 1}
			}
		}
		all := slices.SortedFunc(maps.Values(damages), func(x, y *meta.DamagedObject) int { return x.Compare(y.DamageKey) })
		spans, err := (&archivestore.Tracer{Archive: l.Archive}).Trace(ctx, l.points, int64(len(l.points)+1), all)
		must(t, err)
		for i, f := range all {
			if spans[i] != want[f.Name] {
				t.Fatalf("seed %d: %s is in %v, want %v", seed, f.Name, spans[i], want[f.Name])
			}
		}
	}
}
