package archivestore_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

func (s *sample) topic() *archive.Topic {
	return &archive.Topic{ID: archive.TopicID(s.partition.TopicID), Partitions: []archive.Partition{s.part}}
}

func (s *sample) object(random uint64, kind string) string {
	return s.path(archive.Name(sampleVersion, random, kind))
}

// salvage reads all that a rebuilding cursor can read, and returns the bounds of the ranges that it cannot.
func (s *sample) salvage(t *testing.T) (batches []byte, lost []kafka.Offset, rebuilds int) {
	cursor := s.Cursor(s.topic(), 0).Rebuilding(s.id, func(error) { rebuilds++ })
	for at := s.part.From; at < s.part.To; {
		to, err := cursor.Unreadable(ctx, at)
		if archivestore.IsDamage(err) {
			lost, at = append(lost, at, to), to
			continue
		}
		piece, err := cursor.Read(ctx, at, 0)
		must(t, err)
		batches, at = append(batches, piece.Batches...), piece.End
	}
	return batches, lost, rebuilds
}

func TestCursor_RebuildsADamagedList(t *testing.T) {
	s := newSample(t)
	for _, kind := range []string{archive.KindManifest, archive.KindPage} {
		s.eachDamage(s.object(1, kind), func(how string) {
			if got, lost, rebuilds := s.salvage(t); !bytes.Equal(got, s.batches) || lost != nil || rebuilds != 1 {
				t.Fatalf("%s: %s: %d of %d bytes after %d rebuilds, without %v", kind, how, len(got), len(s.batches), rebuilds, lost)
			}
		})
	}
}

func TestCursor_DamageCostsOnlyItsOwnRecords(t *testing.T) {
	for _, losesManifest := range []bool{false, true} {
		s := newSample(t)
		if losesManifest {
			delete(s.mem, s.object(1, archive.KindManifest))
		}
		s.mem[s.object(0, archive.KindChunk)][70] ^= 1
		delete(s.mem, s.object(4, archive.KindChunk))
		_, lost, _ := s.salvage(t)
		if len(lost) != 4 || [4]kafka.Offset(lost) != [4]kafka.Offset{0, 2, 4, 8} {
			t.Errorf("with a lost manifest %v: the lost ranges are %v", losesManifest, lost)
		}
	}
}

// addRival stores a chunk of the sample's version that has another record at the offsets [8, 12).
func (s *sample) addRival(t *testing.T) {
	b := record.NewBuilder(record.Options{BaseOffset: 8})
	for range 4 {
		b.Append(1000, nil, []byte("other"))
	}
	batch, err := b.Build(nil)
	must(t, err)
	h, err := record.ParseHeader(batch)
	must(t, err)
	s.mem[s.object(2, archive.KindChunk)], _ = archive.Seal(batch, []archive.Block{archive.BlockOf(batch, 0, []record.Header{h})}, 12)
}

func TestCursor_TrustsNoneOfTwoChunksThatDiffer(t *testing.T) {
	s := newSample(t)
	delete(s.mem, s.object(1, archive.KindManifest))
	s.mem[s.object(3, archive.KindChunk)] = s.mem[s.object(4, archive.KindChunk)] // A repeated put does no harm.
	s.addRival(t)
	if got, lost, _ := s.salvage(t); !bytes.HasPrefix(s.batches, got) || len(lost) != 2 || lost[0] != 8 {
		t.Errorf("read %d bytes, without %v", len(got), lost)
	}
}

// A drill has attached the topic, claimed the archive and written records. The first cluster has claimed it back.
func TestCursor_TakesNoRecordsOfAnotherOwner(t *testing.T) {
	s := newSample(t)
	s.addRival(t)
	s.mem[s.path(archive.Name(2*meta.VersionsPerGeneration+1, 2, archive.KindChunk))] = s.mem[s.object(2, archive.KindChunk)]
	delete(s.mem, s.object(2, archive.KindChunk))
	s.id, s.part.Version, s.part.Kept = meta.PointID{Generation: 3, Number: 1}, 3*meta.VersionsPerGeneration+1, 12
	s.part.Manifest.Name = archive.Name(s.part.Version, 1, archive.KindManifest)
	if got, lost, _ := s.salvage(t); !bytes.HasPrefix(s.batches, got) || len(lost) != 2 || lost[0] != 8 {
		t.Errorf("read %d bytes, without %v", len(got), lost)
	}
}

func TestCursor_TakesTheManifestOfAnEarlierPoint(t *testing.T) {
	s := newSample(t)
	s.addRival(t)
	s.id = meta.PointID{Generation: 1, Number: 2}
	s.part.Version, s.part.Manifest.Name = sampleVersion+1, archive.Name(sampleVersion+1, 1, archive.KindManifest)
	if got, lost, _ := s.salvage(t); !bytes.Equal(got, s.batches) {
		t.Errorf("read %d of %d bytes, without %v", len(got), len(s.batches), lost)
	}
	s.part.Break = sampleVersion + 1
	if got, _, _ := s.salvage(t); len(got) > 0 {
		t.Errorf("read %d bytes from before a forced recovery", len(got))
	}
}

func TestCursor_ReadsSmallChunksAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSample(t)
		store := &slowStore{memStore: s.mem, delay: time.Second, lost: map[string]bool{}}
		cursor, began := archivestore.Archive{Store: store, ID: archiveID}.Cursor(s.topic(), 0), time.Now()
		piece, err := cursor.ReadAhead(ctx, 1, 1<<20)
		if took := time.Since(began); err != nil || piece.End != 8 || piece.Records != 7 || took != 3*time.Second {
			t.Errorf("a manifest, a page and two chunks: %d records to %d in %v, %v", piece.Records, piece.End, took, err)
		}
		store.lost[s.object(4, archive.KindChunk)] = true
		if piece, err := cursor.ReadAhead(ctx, 0, 1<<20); err != nil || piece.End != 4 {
			t.Errorf("before a lost chunk: to %d, %v", piece.End, err)
		}
		_, err = cursor.ReadAhead(ctx, 4, 1<<20)
		if d, is := archivestore.DamageOf(err); !is || !strings.HasSuffix(s.object(4, archive.KindChunk), d.Entry.Name) {
			t.Errorf("at a lost chunk: %v", err)
		}
	})
}
