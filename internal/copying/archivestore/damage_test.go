package archivestore_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

// memStore is an in-memory object store that never fails.
type memStore map[string][]byte

func (s memStore) Put(_ context.Context, name string, content []byte) error {
	s[name] = bytes.Clone(content)
	return nil
}

func (s memStore) Get(_ context.Context, name string, from int64, most int) ([]byte, error) {
	content, has := s[name]
	if !has {
		return nil, objects.Errorf(objects.Missing, "no %s", name)
	}
	content = content[min(int(from), len(content)):]
	return bytes.Clone(content[:min(most, len(content))]), nil
}

func (s memStore) List(_ context.Context, dir string) (list []objects.Entry, _ error) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if rest, is := strings.CutPrefix(name, dir+"/"); is {
			first, _, isDir := strings.Cut(rest, "/")
			list = append(list, objects.Entry{Name: first, IsDir: isDir, Size: int64(len(s[dir+"/"+first]))})
		}
	}
	return slices.Compact(list), nil
}

func (s memStore) Delete(_ context.Context, allowed permit.Objects, name string) error {
	if err := allowed.Allow(name); err != nil {
		return err
	}
	delete(s, name)
	return nil
}

func (s memStore) DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (int, error) {
	return objects.DeleteEach(ctx, s, allowed, names)
}

// sample is a restore point with one partition of three chunks, each of two blocks. A manifest page lists the first
// two chunks.
type sample struct {
	archivestore.Archive
	mem       memStore
	id        meta.PointID
	partition kafka.TopicIDPartition
	part      archive.Partition
	batches   []byte
}

const sampleVersion = meta.VersionsPerGeneration + 5

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *sample) path(name string) string {
	return archiveID + "/" + archive.Dir(s.partition) + "/" + name
}

func newSample(t *testing.T) *sample {
	s := &sample{mem: memStore{}, id: meta.PointID{Generation: 1, Number: 1, Random: 7}}
	s.Archive, s.partition.TopicID = archivestore.Archive{Store: s.mem, ID: archiveID}, kafka.TopicID{1}
	must(t, s.Begin(ctx, kafka.ClusterID{1}, 1000))
	chunks := []archive.Entry{s.chunk(t, 0), s.chunk(t, 4), s.chunk(t, 8)}
	page := s.listing(archive.ChunkList{Chunks: chunks[:2]}, archive.KindPage)
	manifest := s.listing(archive.ChunkList{Pages: []archive.Entry{{Object: page, To: 8}}, Chunks: chunks[2:]}, archive.KindManifest)
	s.part = archive.Partition{To: 12, Version: sampleVersion, Manifest: manifest}
	topic := archive.Topic{ID: archive.TopicID(s.partition.TopicID), Name: "orders", Partitions: []archive.Partition{s.part}}
	must(t, s.PutPoint(ctx, s.id, &archive.Point{Body: archive.Body{Topics: []archive.Topic{topic}}}))
	return s
}

func (s *sample) chunk(t *testing.T, from kafka.Offset) archive.Entry {
	var chunk []byte
	var blocks []archive.Block
	for _, base := range []kafka.Offset{from, from + 2} {
		b := record.NewBuilder(record.Options{BaseOffset: base})
		b.Append(1000, []byte("k"), fmt.Append(nil, base))
		b.Append(1000, []byte("k"), fmt.Append(nil, base+1))
		batch, err := b.Build(nil)
		must(t, err)
		h, err := record.ParseHeader(batch)
		must(t, err)
		chunk, s.batches = append(chunk, batch...), append(s.batches, batch...)
		blocks = append(blocks, archive.BlockOf(chunk, len(chunk)-len(batch), []record.Header{h}))
	}
	content, e := archive.Seal(chunk, blocks, from+4)
	e.Name = archive.Name(sampleVersion, uint64(from), archive.KindChunk)
	s.mem[s.path(e.Name)] = content
	return e
}

func (s *sample) listing(l archive.ChunkList, kind string) archive.Object {
	content, o := l.Encode()
	o.Name = archive.Name(sampleVersion, 1, kind)
	s.mem[s.path(o.Name)] = content
	return o
}

// read reads the whole partition. On error it also returns the batches read so far.
func (s *sample) read(maxBytes int) (batches []byte, _ error) {
	point, err := s.Point(ctx, s.id)
	if err != nil {
		return nil, err
	}
	topic := &point.Body.Topics[0]
	for cursor, at := s.Cursor(topic, 0), topic.Partition(0).From; at < topic.Partition(0).To; {
		piece, err := cursor.Read(ctx, at, maxBytes)
		if err != nil {
			return batches, err
		}
		batches, at = append(batches, piece.Batches...), piece.End
	}
	return batches, nil
}

// eachDamage calls `look` after each way of damaging an object: changing any byte, truncating at any byte,
// extending it, and deleting it.
func (s *sample) eachDamage(name string, look func(how string)) {
	good := s.mem[name]
	for i := range good {
		for _, bits := range []byte{0x01, 0x20, 0xff} {
			s.mem[name] = bytes.Clone(good)
			s.mem[name][i] ^= bits
			look(fmt.Sprintf("byte %d has changed by %#x", i, bits))
		}
		s.mem[name] = good[:i]
		look(fmt.Sprintf("it is cut at %d", i))
	}
	s.mem[name] = append(bytes.Clone(good), ' ')
	look("it is longer")
	delete(s.mem, name)
	look("it is missing")
	s.mem[name] = good
}

func TestCursor_NamesEveryDamagedObject(t *testing.T) {
	s := newSample(t)
	for _, maxBytes := range []int{1, 1 << 20} {
		if got, err := s.read(maxBytes); err != nil || !bytes.Equal(got, s.batches) {
			t.Fatalf("without damage: %d of %d bytes, %v", len(got), len(s.batches), err)
		}
		for _, name := range slices.Sorted(maps.Keys(s.mem)) {
			if strings.HasSuffix(name, objects.Marker) {
				continue
			}
			s.eachDamage(name, func(how string) {
				got, err := s.read(maxBytes)
				if !archivestore.IsDamage(err) || !strings.Contains(err.Error(), name) || !bytes.HasPrefix(s.batches, got) {
					t.Fatalf("%s: %s: read %d bytes, %v", name, how, len(got), err)
				}
			})
		}
	}
}

func TestCursor_BeginsAtAnyOffset(t *testing.T) {
	s := newSample(t)
	topic := &archive.Topic{ID: archive.TopicID(s.partition.TopicID), Partitions: []archive.Partition{s.part}}
	cursor := s.Cursor(topic, 0)
	for _, from := range []kafka.Offset{11, 0, 5, 3, 8, 7} {
		piece, err := cursor.Read(ctx, from, 1<<20)
		must(t, err)
		h, err := record.ParseHeader(piece.Batches)
		if end := from/4*4 + 4; err != nil || h.BaseOffset != from/2*2 || piece.End != end || piece.Records != int64(end-from) {
			t.Errorf("from %d: %d records from %d to %d, %v", from, piece.Records, h.BaseOffset, piece.End, err)
		}
	}
	for _, from := range []kafka.Offset{-1, 12} {
		if _, err := cursor.Read(ctx, from, 1); err == nil || archivestore.IsDamage(err) {
			t.Errorf("from %d: %v", from, err)
		}
	}
}

// Without the archive's marker object, missing objects are not damage. With a wrong prefix every object is missing,
// and reporting damage would upload everything again.
func TestArchive_NothingIsDamagedWithoutTheMarker(t *testing.T) {
	s := newSample(t)
	clear(s.mem)
	if _, err := s.read(1); objects.CauseOf(err) != objects.NoStore {
		t.Errorf("got %v", err)
	}
}

func TestSweep_DeletesNothingUnlessItReadsItsWholeManifest(t *testing.T) {
	s := newSample(t)
	old, newer := s.path(archive.Name(sampleVersion, 99, archive.KindChunk)), s.path(archive.Name(sampleVersion+1, 99, archive.KindChunk))
	s.mem[old], s.mem[newer] = nil, nil
	confirmed, err := permit.Confirm(1000, 0, 0)
	must(t, err)
	sweep := archivestore.Sweep{Archive: s.Archive, Of: &meta.Archive{Generation: 1, Horizon: 1}, Confirmed: confirmed}
	for _, kind := range []string{archive.KindManifest, archive.KindPage} {
		s.eachDamage(s.path(archive.Name(sampleVersion, 1, kind)), func(how string) {
			if err := sweep.Partition(ctx, s.partition, s.part); !archivestore.IsDamage(err) || sweep.Deleted > 0 {
				t.Fatalf("%s: %s: deleted %d, %v", kind, how, sweep.Deleted, err)
			}
		})
	}
	unconfirmed := archivestore.Sweep{Archive: s.Archive, Of: sweep.Of}
	if err := unconfirmed.Partition(ctx, s.partition, s.part); err == nil || unconfirmed.Deleted > 0 {
		t.Errorf("without a confirmation: deleted %d, %v", unconfirmed.Deleted, err)
	}
	must(t, sweep.Partition(ctx, s.partition, s.part))
	if _, has := s.mem[old]; has || sweep.Deleted != 1 {
		t.Errorf("deleted %d objects, want only %s", sweep.Deleted, old)
	}
}
