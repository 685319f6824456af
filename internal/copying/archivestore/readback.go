package archivestore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// pieceBytes is how many bytes of a chunk one read-back request fetches.
const pieceBytes = 4 << 20

// ReadBack reads the objects of each task and verifies every checksum, for as long as `mayContinue` returns true. A
// task that is started always makes some progress before it pauses. Pieces of up to `bytesAtOnce` in total are downloaded
// at a time, from one partition or from many, but at least one piece.
func (a Archive) ReadBack(ctx context.Context, tasks []archivecall.ReadTask, bytesAtOnce int,
	mayContinue func() bool) []archivecall.ReadResult {
	readers, pieces := make([]*manifestReader, len(tasks)), newCallGroup(max(bytesAtOnce/pieceBytes, 1))
	parallel.Each(len(tasks), readsAtOnce, func(i int) {
		task := tasks[i]
		r := &manifestReader{a: a, dir: archive.Dir(task.ID), knownDamaged: slices.Clone(task.KnownDamaged), mayContinue: mayContinue,
			pieces: pieces}
		r.Next, r.tier = task.From, task.Tier
		if task.Baseline.Name != "" && !slices.Contains(task.KnownDamaged, task.Baseline.Name) {
			r.baseline = &manifestLookup{a: a, dir: r.dir, object: task.Baseline}
		}
		if i == 0 || mayContinue() {
			r.end(r.manifest(ctx, task.Manifest))
		}
		readers[i], r.baseline = r, nil // A manifest can take megabytes.
	})
	pieces.wait()
	outcomes := make([]archivecall.ReadResult, len(tasks))
	for i, r := range readers {
		outcomes[i] = r.result()
	}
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
	pieces       *callGroup
	hasPieces    bool // hasPieces is true once the download of a piece has begun.
	// ReadResult counts a piece as read once its download has begun. Only `result` returns what was verified.
	archivecall.ReadResult

	mu     sync.Mutex
	failed []failedPiece
}

// failedPiece is a part of a chunk that could not be verified. It begins at the offset `from`.
type failedPiece struct {
	from kafka.Offset
	err  error
}

// result returns the outcome of the task, after all downloads have ended. The task continues behind a damaged chunk,
// but at the first piece that has failed for another reason.
func (r *manifestReader) result() archivecall.ReadResult {
	slices.SortFunc(r.failed, func(x, y failedPiece) int { return cmp.Compare(x.from, y.from) })
	var damagedTo kafka.Offset
	for _, f := range r.failed {
		switch d, isDamage := DamageOf(f.err); {
		case f.from < damagedTo:
		case isDamage:
			r.Damaged, r.Next, damagedTo = append(r.Damaged, d), max(r.Next, d.Entry.To), d.Entry.To
		default:
			r.Next, r.Done, r.Declined, r.Error = f.from, false, false, objects.ErrorOf(f.err)
			return r.ReadResult
		}
	}
	return r.ReadResult
}

// mustPause reports whether the time is over, or the task will have to return to a piece that has failed.
func (r *manifestReader) mustPause() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.failed, func(f failedPiece) bool { return !IsDamage(f.err) }) || !r.mayContinue()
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
		if r.Next = e.To; !wasRead && e.To < all[len(all)-1].To && r.mustPause() {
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
	return r.chunk(ctx, e)
}

// chunk reads the footer of a chunk, and starts the downloads of its pieces.
func (r *manifestReader) chunk(ctx context.Context, e archive.Entry) error {
	cursor := &Cursor{a: r.a, dir: r.dir}
	whole, err := cursor.open(ctx, r.dir+"/"+e.Name, e)
	if err == nil && whole != nil {
		_, err = cursor.readOpened(ctx, whole, max(r.Next, e.From), len(whole))
	}
	if err != nil || whole != nil {
		return withEntry(e, err)
	}
	for r.Next < e.To {
		from := max(r.Next, e.From)
		download := func() {
			if _, err := cursor.readOpened(ctx, nil, from, pieceBytes); err != nil {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.failed = append(r.failed, failedPiece{from, withEntry(e, err)})
			}
		}
		if !r.pieces.startIf(func() bool { return !r.hasPieces || !r.mustPause() }, download) {
			return errPaused
		}
		r.hasPieces = true
		_, r.Next = cursor.pieceEnd(cursor.blockWith(from), pieceBytes)
	}
	return nil
}

// verifyChunk reads a whole chunk, one piece at a time.
func (a Archive) verifyChunk(ctx context.Context, dir string, e archive.Entry) (err error) {
	cursor := &Cursor{a: a, dir: dir}
	for piece := (Piece{End: e.From}); err == nil && piece.End < e.To; {
		piece, err = cursor.readChunk(ctx, e, piece.End, pieceBytes)
	}
	return err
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
	failed := parallel.Try(len(damaged), readsAtOnce, func(i int) error {
		switch f := damaged[i]; {
		case f.IsPoint():
			_, errs[i] = a.Point(ctx, f.In)
		case f.IsChunk():
			errs[i] = a.verifyChunk(ctx, archive.Dir(f.ID), EntryOf(f))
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
