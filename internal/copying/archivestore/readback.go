package archivestore

import (
	"context"
	"errors"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// pieceBytes is how many bytes of a chunk one read-back request fetches.
const pieceBytes = 4 << 20

// ReadBack reads the objects of each task and verifies every checksum, for as long as `mayContinue` returns true. A
// task that is started always makes some progress before it pauses.
func (a Archive) ReadBack(ctx context.Context, tasks []archivecall.ReadTask, mayContinue func() bool) []archivecall.ReadResult {
	outcomes := make([]archivecall.ReadResult, len(tasks))
	_ = inParallel(len(tasks), func(i int) error { // Errors are returned per task, in its result.
		task := tasks[i]
		r := manifestReader{a: a, dir: archive.Dir(task.ID), knownDamaged: slices.Clone(task.KnownDamaged), mayContinue: mayContinue}
		r.Next, r.tier = task.From, task.Tier
		if task.Baseline.Name != "" && !slices.Contains(task.KnownDamaged, task.Baseline.Name) {
			r.baseline = &manifestLookup{a: a, dir: r.dir, object: task.Baseline}
		}
		if i == 0 || mayContinue() {
			r.end(r.manifest(ctx, task.Manifest))
		}
		outcomes[i] = r.ReadResult
		return nil
	})
	return outcomes
}

// manifestReader reads back the objects of one manifest, and collects the damage that it finds.
type manifestReader struct {
	a            Archive
	dir          string
	baseline     *manifestLookup // baseline is a manifest whose objects were already verified and can be skipped, or nil.
	knownDamaged []string
	mayContinue  func() bool
	tier         archivecall.TierRead
	archivecall.ReadResult
}

var errPaused = errors.New("its time is over")

func (r *manifestReader) end(err error) {
	if r.Done = err == nil; !errors.Is(err, errPaused) {
		r.Error = objects.ErrorOf(err)
	}
}

// recordDamage records `err` and returns nil if the error identifies a damaged object, so that reading continues
// with the next object. Other errors are returned unchanged.
func (r *manifestReader) recordDamage(err error) error {
	if d, is := DamageOf(err); is {
		r.Damaged = append(r.Damaged, d)
		return nil
	}
	return err
}

func (r *manifestReader) manifest(ctx context.Context, o archive.Object) error {
	if slices.Contains(r.knownDamaged, o.Name) {
		return nil
	}
	l, err := r.a.readManifest(ctx, r.dir, o)
	if err != nil {
		return r.recordDamage(err)
	}
	return r.entries(ctx, slices.Concat(l.Pages, l.Chunks), l.Start)
}

// entries reads back the pages and chunks in `all`, which belong to a manifest with the start offset `start`.
func (r *manifestReader) entries(ctx context.Context, all []archive.Entry, start kafka.Offset) error {
	for _, e := range all {
		if e.To <= r.Next || slices.Contains(r.knownDamaged, e.Name) {
			continue
		}
		wasRead, err := r.wasRead(ctx, e, start)
		if r.Declined = err == nil && !wasRead && r.tier.NeedsOther && e.IsUploadedBy(r.tier.Reader); r.Declined {
			return errPaused
		}
		if err == nil && !wasRead {
			err = r.recordDamage(r.entry(ctx, e, start))
		}
		if err != nil {
			return err
		}
		if r.Next = e.To; !wasRead && e.To < all[len(all)-1].To && !r.mayContinue() {
			return errPaused
		}
	}
	return nil
}

// wasRead reports whether the entry `e` can be skipped because the already verified baseline manifest covers all of
// it that is needed here.
func (r *manifestReader) wasRead(ctx context.Context, e archive.Entry, start kafka.Offset) (bool, error) {
	if r.baseline == nil || r.tier.Raises && e.To > r.tier.Evictable {
		return false, nil
	}
	lists, err := r.baseline.lists(ctx, e, r.knownDamaged)
	if d, is := DamageOf(err); is {
		r.DamagedBaseline, r.knownDamaged = append(r.DamagedBaseline, d), append(r.knownDamaged, d.Entry.Name)
		if r.baseline.manifest == nil {
			r.baseline = nil
		}
		return false, nil
	}
	return lists && (e.Blocks > 0 || max(e.From, start) >= r.baseline.manifest.Start), err
}

func (r *manifestReader) entry(ctx context.Context, e archive.Entry, start kafka.Offset) error {
	if e.Blocks == 0 {
		page, err := r.a.readPage(ctx, r.dir, e, start)
		if err != nil {
			return err
		}
		return r.entries(ctx, page.Chunks, start)
	}
	for cursor := (&Cursor{a: r.a, dir: r.dir}); ; {
		piece, err := cursor.readChunk(ctx, e, max(r.Next, e.From), pieceBytes)
		if err != nil || piece.End == e.To {
			return withEntry(e, err)
		}
		if r.Next = piece.End; !r.mayContinue() {
			return errPaused
		}
	}
}

// EntryOf rebuilds the manifest entry of a damaged object from its metadata record.
func EntryOf(f *meta.DamagedObject) archive.Entry {
	return archive.Entry{Object: archive.Object{Name: f.Name, Size: f.Size, Sum: f.Sum}, From: f.From, To: f.To, Blocks: f.Blocks}
}

// ReadableAgain re-reads objects that are recorded as damaged, and returns the keys of the objects that are intact
// again.
func (a Archive) ReadableAgain(ctx context.Context, damaged []*meta.DamagedObject) (healed []meta.DamageKey, _ error) {
	ctx = context.WithValue(ctx, knownDamageKey{}, true)
	errs := make([]error, len(damaged))
	failed := inParallel(len(damaged), func(i int) error {
		switch f := damaged[i]; {
		case f.IsPoint():
			_, errs[i] = a.Point(ctx, f.In)
		case f.IsChunk():
			r := manifestReader{a: a, dir: archive.Dir(f.ID), mayContinue: func() bool { return true }}
			errs[i] = r.entry(ctx, EntryOf(f), f.From)
		default:
			_, errs[i] = a.readManifest(ctx, archive.Dir(f.ID), EntryOf(f).Object)
		}
		if IsDamage(errs[i]) {
			return nil
		}
		return errs[i]
	})
	for i, err := range errs {
		if err == nil {
			healed = append(healed, damaged[i].DamageKey)
		}
	}
	return healed, failed
}
