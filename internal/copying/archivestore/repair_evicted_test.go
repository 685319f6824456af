package archivestore_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/objects"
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
func (s *sample) repairEvicted(state meta.ManifestState, includesFailing bool,
	damaged ...*meta.DamagedObject) (archivestore.EvictedRepair, error) {
	old := &meta.Manifest{ID: s.partition, Version: sampleVersion, Random: 1, Size: s.part.Manifest.Size, Sum: s.part.Manifest.Sum,
		State: state, End: 12}
	l := archive.LogState{Stable: 12, High: 12, End: 12, LocalStart: 12, Evictable: 12, Tiered: true, Matches: true, IsDated: true,
		Now: 5000}
	u := &archivestore.Upload{Archive: s.Archive, Previous: old, Rand: env.NewSeededRand(1), PageChunks: 2}
	l.Repair, u.DamagedNames = archive.RepairOfTiered(old, damaged, l.LocalStart)
	l.Repair.From, u.Evicted.IncludesFailing = 0, includesFailing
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
			r, err := s.repairEvicted(state, false, f)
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

// oneFailing is a store in which the object `name` is intact, but cannot be read.
type oneFailing struct {
	memStore
	name string
}

func (s oneFailing) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	if name == s.name {
		return nil, objects.Errorf(objects.Failing, "%s is in Glacier", name)
	}
	return s.memStore.Get(ctx, name, from, most)
}

func TestRepair_WritesNoGapOverAFailingObjectUnlessAsked(t *testing.T) {
	const chunk, page, manifest = archive.KindChunk, archive.KindPage, archive.KindManifest
	random := map[string]uint64{chunk: 4, page: 1, manifest: 1}
	for _, c := range []struct{ givenUp, failing, missing string }{
		{chunk, chunk, ""}, {page, chunk, page}, {page, page, chunk}, {manifest, chunk, manifest}, {manifest, manifest, chunk},
	} {
		for includesFailing, gaps := range map[bool]string{false: "[]", true: "[{4 8}]"} {
			s, state := newSample(t), meta.PartlyDamaged
			delete(s.mem, numberedPath(1))
			delete(s.mem, s.object(random[c.missing], c.missing))
			s.Store = oneFailing{s.mem, s.object(random[c.failing], c.failing)}
			f := s.sampleDamage(random[c.givenUp], c.givenUp)
			if f.Loss, f.GivenUp = 1, (meta.Attribution{At: 1, Reason: "gone"}); c.givenUp == manifest {
				state = meta.Damaged
			}
			r, err := s.repairEvicted(state, includesFailing, f)
			isKept := len(r.Lost) == 1 && r.Lost[0].Why.Cause == objects.Failing
			if fmt.Sprint(r.Gaps) != gaps || isKept == includesFailing || (err != nil) != (isKept && c.givenUp == manifest) {
				t.Errorf("%+v, including failing objects %v: got the gaps %v, lost %+v, %v", c, includesFailing, r.Gaps, r.Lost, err)
			}
			if s.Store = s.mem; isKept && c.missing == "" && s.shape(t) != "0 2 4 6 8 10 " {
				t.Errorf("after the chunk is back, the partition has %q", s.shape(t))
			}
		}
	}
}
