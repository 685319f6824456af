package archivestore_test

import (
	"context"
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
	"holdfast/tests/harness/sizetest"
)

// syntheticStore is a store in which all partitions share the same objects, so that 40 million objects need not
// exist. Each partition has one chunk per restore point. Deletions are only counted, and requests are counted as S3
// would count them.
type syntheticStore struct {
	*sample
	partitions  int
	directory   []objects.Entry
	manifests   []archive.Partition // the manifest of each restore point
	points      []meta.PointID
	calls, size atomic.Int64
}

func newSyntheticStore(t *testing.T, partitions, points int) *syntheticStore {
	s := &syntheticStore{sample: &sample{mem: memStore{}}, partitions: partitions}
	s.Archive, s.partition.TopicID = archivestore.Archive{Store: s, ID: archiveID}, kafka.TopicID{1}
	must(t, s.Begin(ctx, kafka.ClusterID{1}, 1000))
	var l archive.ChunkList
	for n := range int64(points) {
		version := meta.VersionsPerGeneration + n + 1
		keep := func(kind string, content []byte) string {
			name := archive.Name(version, 1, kind)
			s.mem[s.path(name)] = content
			s.directory = append(s.directory, objects.Entry{Name: name, Size: int64(len(content))})
			return name
		}
		chunk := s.chunk(t, l.End())
		chunk.Name = keep(archive.KindChunk, s.mem[s.path(chunk.Name)])
		if l.Chunks = append(l.Chunks, chunk); len(l.Chunks) == archive.PageChunks {
			page := archive.ChunkList{Start: l.Chunks[0].From, Chunks: l.Chunks}
			content, o := page.Encode()
			o.Name = keep(archive.KindPage, content)
			l.Pages, l.Chunks = append(l.Pages, archive.Entry{Object: o, From: page.Start, To: page.End(), Bytes: page.Bytes()}), nil
		}
		content, o := l.Encode()
		o.Name = keep(archive.KindManifest, content)
		s.manifests = append(s.manifests, archive.Partition{To: l.End(), Bytes: l.Bytes(), Version: version, Manifest: o})
		s.points = append(s.points, meta.PointID{Generation: 1, Number: n + 1, Random: 1})
	}
	return s
}

func (s *syntheticStore) Put(ctx context.Context, name string, content []byte) error {
	s.calls.Add(1)
	s.size.Add(int64(len(content)))
	return s.mem.Put(ctx, name, content)
}

func (s *syntheticStore) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	if strings.Count(name, "/") == 3 {
		name = s.path(path.Base(name))
	}
	content, err := s.mem.Get(ctx, name, from, most)
	s.calls.Add(1)
	s.size.Add(int64(len(content)))
	return content, err
}

func (s *syntheticStore) List(_ context.Context, dir string) (list []objects.Entry, _ error) {
	if path.Base(dir) != archive.PointsDir {
		list = slices.Clone(s.directory)
	}
	for i := 0; i < len(s.points) && path.Base(dir) == archive.PointsDir; i++ {
		list = append(list, objects.Entry{Name: path.Base(archive.PointName(s.points[i], archive.KindPoint))})
	}
	s.calls.Add(int64(1 + len(list)/objects.BatchMax))
	s.size.Add(int64(len(list) * len(list[0].Name)))
	return list, nil
}

func (s *syntheticStore) Delete(context.Context, permit.Objects, string) error { return nil }

func (s *syntheticStore) DeleteAll(_ context.Context, allowed permit.Objects, names []string) (int, error) {
	return objects.InBatches(allowed, names, func(batch []string) (int, error) {
		s.calls.Add(1)
		return len(batch), nil
	})
}

func (s *syntheticStore) each(do func(id kafka.TopicIDPartition)) {
	for i := range s.partitions {
		do(kafka.TopicIDPartition{TopicID: s.partition.TopicID, Partition: kafka.PartitionIndex(i)})
	}
}

func (s *syntheticStore) putPoint(t *testing.T, n int) {
	topic := archive.Topic{ID: archive.TopicID(s.partition.TopicID), Name: "orders"}
	topic.Partitions = slices.Repeat(s.manifests[n:n+1], s.partitions)
	must(t, s.PutPoint(ctx, s.points[n], &archive.Point{Body: archive.Body{Topics: []archive.Topic{topic}}}))
}

// point does the work of the controller and the readers for the newest restore point. It omits the uploads, each of
// which reads and writes one manifest.
func (s *syntheticStore) point(t *testing.T) {
	newest, manifests, jobs := len(s.points)-1, map[kafka.TopicIDPartition]archive.Object{}, []archivecall.ReadTask{}
	s.each(func(id kafka.TopicIDPartition) {
		manifests[id] = s.manifests[newest].Manifest
		jobs = append(jobs, archivecall.ReadTask{ID: id, Manifest: manifests[id], Baseline: s.manifests[newest-1].Manifest})
	})
	_, err := s.Inventory(ctx)
	must(t, err)
	damaged, err := s.CheckManifests(ctx, manifests)
	must(t, err)
	s.putPoint(t, newest)
	for _, o := range s.ReadBack(ctx, jobs, 0, func() bool { return true }) {
		if !o.Done || len(o.Damaged)+len(damaged) > 0 {
			t.Fatal(o, damaged)
		}
	}
}

// sweep audits every partition and deletes the objects of the oldest third of the restore points, as would happen
// after a day.
func (s *syntheticStore) sweep(t *testing.T) {
	oldest, newest := len(s.points)/3, s.manifests[len(s.points)-1]
	s.putPoint(t, oldest)
	roll, err := s.Inventory(ctx)
	must(t, err)
	kept, err := s.ReadRetained(ctx, roll, s.points[oldest], nil)
	must(t, err)
	confirmed, err := permit.Confirm(1000, 0, 0)
	must(t, err)
	sweep := archivestore.Sweep{Archive: s.Archive, Of: &meta.Archive{Generation: 1, Horizon: s.points[oldest].Number},
		Confirmed: confirmed}
	s.each(func(id kafka.TopicIDPartition) {
		present := &meta.Manifest{ID: id, Version: newest.Version, Random: 1, Size: newest.Manifest.Size, Sum: newest.Manifest.Sum}
		if damaged, err := s.Audit(ctx, present, nil); err != nil || len(damaged) > 0 {
			t.Fatal(damaged, err)
		}
		part, _ := kept.Partitions(id)
		must(t, sweep.Partition(ctx, id, part))
	})
	if sweep.Deleted != int64(oldest*s.partitions) {
		t.Fatalf("%d objects are deleted", sweep.Deleted)
	}
}

func (s *syntheticStore) verify(t *testing.T) {
	r, records := &archivestore.Reader{Store: s, Clock: clock.Real{}}, int64(0)
	call := archivecall.Call{Kind: archivecall.Verify, Choice: archivecall.Choice{Point: s.points[len(s.points)-1].String()}}
	for done := false; !done; {
		a := r.Handle(ctx, call, archiveID)
		if a.Error != nil || len(a.Verified.Damaged) > 0 {
			t.Fatal(a.Error, a.Verified.Damaged)
		}
		records, call.Position, done = records+a.Verified.Records, a.Verified.Next, a.Verified.Done
	}
	s.wantAll(t, records)
}

// restore reads everything that a restore of the newest point would read.
func (s *syntheticStore) restore(t *testing.T) {
	point, err := s.Point(ctx, s.points[len(s.points)-1])
	must(t, err)
	topic, records := &point.Body.Topics[0], int64(0)
	s.each(func(id kafka.TopicIDPartition) {
		for cursor, at := s.Cursor(topic, id.Partition), kafka.Offset(0); at < topic.Partition(id.Partition).To; {
			piece, err := cursor.Read(ctx, at, archive.BlockBytes)
			if err != nil {
				t.Fatal(err)
			}
			at, records = piece.End, records+piece.Records
		}
	})
	s.wantAll(t, records)
}

func (s *syntheticStore) wantAll(t *testing.T, records int64) {
	if want := int64(s.partitions) * int64(s.manifests[len(s.points)-1].To); records != want {
		t.Fatalf("%d of %d records were read", records, want)
	}
}

// costOf runs `work` and returns the number of store requests, the store bytes transferred, and the bytes of memory
// allocated.
func (s *syntheticStore) costOf(t *testing.T, work func(*syntheticStore, *testing.T)) [3]int64 {
	now := func() [3]int64 {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return [3]int64{s.calls.Load(), s.size.Load(), int64(stats.TotalAlloc)}
	}
	before := now()
	cpu := sizetest.CPUTime(t, func() { work(s, t) })
	c := now()
	for i := range c {
		c[i] -= before[i]
	}
	t.Logf("%d partitions, %d points: %d requests, %d MB, %d MB allocated, %v of CPU",
		s.partitions, len(s.points), c[0], c[1]/1e6, c[2]/1e6, cpu)
	return c
}

// Costs grow linearly with both the partition count and the restore point count. TestArchive_CostsGrowLinearly
// cannot make both large at once with real brokers.
func TestCosts_GrowLinearly(t *testing.T) {
	sizetest.SkipSweep(t)
	partitions, points := sizetest.Pick(20, 10_000), 2000
	whole, tenths := newSyntheticStore(t, partitions, points),
		[]*syntheticStore{newSyntheticStore(t, partitions/10, points), newSyntheticStore(t, partitions, points/10)}
	for _, x := range []struct {
		name string
		work func(*syntheticStore, *testing.T)
	}{{"point", (*syntheticStore).point}, {"sweep", (*syntheticStore).sweep}, {"verify", (*syntheticStore).verify},
		{"restore", (*syntheticStore).restore}} {
		t.Run(x.name, func(t *testing.T) {
			large := whole.costOf(t, x.work)
			for _, tenth := range tenths {
				small, times := tenth.costOf(t, x.work), ""
				for i := range large {
					times += fmt.Sprintf(" %.1f", float64(large[i])/float64(small[i]))
					if large[i] > 12*small[i] {
						t.Errorf("%v is more than twelve times %v", large, small)
					}
				}
				t.Log("times:" + times)
			}
		})
	}
}
