package archivestore_test

import (
	"errors"
	"fmt"
	"path"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/record"
)

// sampleDamage returns the damage record of one of the sample's objects.
func (s *sample) sampleDamage(random uint64, kind string) *meta.DamagedObject {
	f := &meta.DamagedObject{DamageKey: meta.DamageKey{ID: s.partition, Name: path.Base(s.object(random, kind))}}
	if kind != archive.KindManifest {
		f.To = 12
	}
	return f
}

// repairEvicted runs the repair of the sample, whose records are all evicted, and makes the result its manifest.
func (s *sample) repairEvicted(state meta.ManifestState, damaged ...*meta.DamagedObject) (archivestore.EvictedRepair, error) {
	old := &meta.Manifest{ID: s.partition, Version: sampleVersion, Random: 1, Size: s.part.Manifest.Size, Sum: s.part.Manifest.Sum,
		State: state, End: 12}
	l := archive.LogState{Stable: 12, High: 12, End: 12, LocalStart: 12, Evictable: 12, Tiered: true, Matches: true, IsDated: true,
		Now: 5000}
	u := &archivestore.Upload{Archive: s.Archive, Previous: old, Rand: env.NewSeededRand(1), PageChunks: 2}
	l.Repair, u.DamagedNames = archive.RepairOfTiered(old, damaged, l.LocalStart)
	l.Repair.From = 0
	for _, f := range damaged {
		if f.Loss != 0 {
			u.Evicted.Known = append(u.Evicted.Known, f)
		}
	}
	u.Task = archive.NextTask(old, l, archive.UploadTarget{}, true, l.Now)
	u.Next = u.Task.Manifest(s.partition, sampleVersion+1, old, l.Now)
	m, err := u.Run(ctx)
	if err == nil {
		s.part = archive.Partition{From: m.Start, To: m.End, Version: m.Version, Manifest: archive.ObjectOf(&m)}
	}
	return u.Evicted, err
}

// shape describes each batch of the sample by its first offset, with "gap" for a gap, and "?" for unreadable offsets.
func (s *sample) shape(t *testing.T) (text string) {
	cursor := s.Cursor(s.topic(), 0)
	for at := s.part.From; at < s.part.To; {
		to, err := cursor.Unreadable(ctx, at)
		if archivestore.IsDamage(err) {
			text, at = text+fmt.Sprintf("?%d ", at), to
			continue
		}
		piece, err := cursor.Read(ctx, at, 0)
		must(t, err)
		if h, _ := record.ParseHeader(piece.Batches); h.IsGap() {
			text += "gap"
		}
		text, at = text+fmt.Sprintf("%d ", at), piece.End
	}
	return text
}

func TestRepair_NeverShortensTheManifestOfEvictedRecords(t *testing.T) {
	type object struct {
		random uint64
		kind   string
	}
	manifest, page, chunk := object{1, archive.KindManifest}, object{1, archive.KindPage}, object{4, archive.KindChunk}
	for name, x := range map[string]struct {
		gone          []object // The first is recorded as damaged.
		flips         bool
		kept, givenUp string // the shapes before and after `topic recover`
		gaps          string
	}{
		"a chunk":                {[]object{chunk}, false, "0 2 ?4 8 10 ", "0 2 gap4 8 10 ", "[{4 8}]"},
		"a block":                {[]object{chunk}, true, "0 2 ?4 6 8 10 ", "0 2 gap4 6 8 10 ", "[{4 6}]"},
		"a page":                 {[]object{page}, false, "0 2 4 6 8 10 ", "0 2 4 6 8 10 ", "[]"},
		"the manifest":           {[]object{manifest}, false, "0 2 4 6 8 10 ", "0 2 4 6 8 10 ", "[]"},
		"a page and a chunk":     {[]object{page, chunk}, false, "?0 8 10 ", "0 2 gap4 8 10 ", "[{4 8}]"},
		"a manifest and a chunk": {[]object{manifest, chunk}, false, "?0 ", "0 2 gap4 8 10 ", "[{4 8}]"},
	} {
		for _, isGivenUp := range []bool{false, true} {
			s := newSample(t)
			delete(s.mem, numberedPath(1))
			for _, o := range x.gone {
				if name := s.object(o.random, o.kind); x.flips {
					s.mem[name][70] ^= 1
				} else {
					delete(s.mem, name)
				}
			}
			f, state, want, gaps := s.sampleDamage(x.gone[0].random, x.gone[0].kind), meta.PartlyDamaged, x.kept, "[]"
			if x.gone[0] == manifest {
				state = meta.Damaged
			}
			if isGivenUp {
				f.Loss, f.GivenUp, want, gaps = 1, meta.Attribution{At: 1, Reason: "gone"}, x.givenUp, x.gaps
			}
			r, err := s.repairEvicted(state, f)
			isLost := !isGivenUp && x.gaps != "[]"
			if errors.Is(err, archivestore.ErrEvictedLost) != (isLost && state == meta.Damaged) || len(r.Lost) == 1 != isLost {
				t.Errorf("%s, given up %v: lost %+v, %v", name, isGivenUp, r.Lost, err)
			}
			if got := s.shape(t); got != want || fmt.Sprint(r.Gaps) != gaps {
				t.Errorf("%s, given up %v: got %q with the gaps %v, want %q with %s", name, isGivenUp, got, r.Gaps, want, gaps)
			}
		}
	}
}
