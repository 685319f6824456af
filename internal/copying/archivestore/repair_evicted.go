package archivestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/objects"
)

// EvictedRepair is the input and the result of an upload's repair of evicted records, which the log cannot replace.
type EvictedRepair struct {
	// Known are the partition's damaged objects that are already recorded as lost. NextPoint is the id of the next
	// restore point, whose predecessors may have an earlier manifest. The caller sets both.
	Known     []*meta.DamagedObject
	NextPoint meta.PointID
	// IncludesFailing lets an operator's decision also give up objects with the cause objects.Failing, which may be intact.
	IncludesFailing bool

	// Lost lists the damaged objects that stay in use, and Gaps the offsets that the new manifest has gaps for. The
	// caller must report both before it submits the manifest.
	Lost []archivecall.Damage
	Gaps []mirror.Span
}

// ErrEvictedLost means that an upload needs a damaged manifest or page, and finds no chunk for some of its evicted
// offsets. The upload's EvictedRepair names the list.
var ErrEvictedLost = errors.New("a damaged list of chunks cannot be rebuilt, because evicted records are missing too")

// known returns the record of the lost object `e`, or nil.
func (r *EvictedRepair) known(e archive.Entry) *meta.DamagedObject {
	if i := slices.IndexFunc(r.Known, func(f *meta.DamagedObject) bool { return f.Name == e.Name }); i >= 0 {
		return r.Known[i]
	}
	return nil
}

// decision returns the operator's decision to give up the records of the object `e`, or nil.
func (r *EvictedRepair) decision(e archive.Entry) *meta.Attribution {
	if f := r.known(e); f != nil && f.IsGivenUp() {
		return &f.GivenUp
	}
	return nil
}

// spares reports whether no gap may replace the records that `damage` makes unreadable, whatever was decided. The
// present error counts, because an object that was missing at the time of the decision may be back.
func (r *EvictedRepair) spares(damage error) bool { return isFailing(damage) && !r.IncludesFailing }

func (r *EvictedRepair) addLost(e archive.Entry, why error) {
	if !slices.ContainsFunc(r.Lost, func(d archivecall.Damage) bool { return d.Entry.Name == e.Name }) {
		r.Lost = append(r.Lost, archivecall.Damage{Entry: e, Why: *objects.ErrorOf(why)})
	}
}

func (r *EvictedRepair) addGap(from, to kafka.Offset) {
	if last := len(r.Gaps) - 1; last >= 0 && r.Gaps[last].To == from {
		r.Gaps[last].To = to
	} else {
		r.Gaps = append(r.Gaps, mirror.Span{From: from, To: to})
	}
}

// isEvicted reports whether the log lacks records that the new manifest needs of the entry `e`.
func (u *Upload) isEvicted(e archive.Entry) bool {
	return u.Task.KeepsEvicted() && max(e.From, u.Task.Start) < u.Task.Log.LocalStart
}

// previousList reads the previous manifest. If that is recorded as damaged and may have the only list of evicted
// records, previousList rebuilds it up to the offset from which the task uploads.
func (u *Upload) previousList(ctx context.Context) (archive.ChunkList, error) {
	manifest := archive.Entry{Object: archive.ObjectOf(u.Previous)}
	l, err := u.readManifest(ctx, u.dir(), manifest.Object)
	if !IsDamage(err) || !u.Task.KeepsEvicted() || u.Previous.State != meta.Damaged {
		return l, err
	}
	chunks, err := u.rebuildList(ctx, manifest, u.Task.From, err)
	l = archive.ChunkList{Start: u.Task.Start}
	for perPage := cmp.Or(u.PageChunks, archive.PageChunks); err == nil && len(chunks) >= perPage; chunks = chunks[perPage:] {
		var page archive.Entry
		page, err = u.putPage(ctx, chunks[:perPage])
		l.Pages = append(l.Pages, page)
	}
	l.Chunks = chunks
	return l, err
}

// pageChunks returns the chunks of the page `e`. If the page is recorded as damaged and may have the only list of
// evicted records, pageChunks rebuilds it up to the offset `to`.
func (u *Upload) pageChunks(ctx context.Context, e archive.Entry, to kafka.Offset) ([]archive.Entry, error) {
	page, err := u.readPage(ctx, u.dir(), e, u.Task.Start)
	if !IsDamage(err) || !u.Task.KeepsEvicted() || !u.isDamaged(e) && u.Evicted.known(e) == nil {
		return page.Chunks, err
	}
	return u.rebuildList(ctx, e, to, err)
}

// rebuildList returns the chunks of the manifest or page `list` below the offset `to`. Where it finds no chunk, it
// uploads the log, or stores a gap if an operator has given the list up. Otherwise it returns ErrEvictedLost.
func (u *Upload) rebuildList(ctx context.Context, list archive.Entry, to kafka.Offset, damage error) (all []archive.Entry, _ error) {
	decision := u.Evicted.decision(list)
	lost := func() ([]archive.Entry, error) {
		u.Evicted.addLost(list, damage)
		return nil, ErrEvictedLost
	}
	if decision == nil && u.Evicted.known(list) != nil { // A rebuild has failed before, and may take very many requests.
		return lost()
	}
	r := listRebuilder{a: u.Archive, id: u.Next.ID, lost: archive.LostList{From: max(list.From, u.Task.Start), To: to,
		Version: list.Version(), Break: u.Previous.Break, Kept: u.Previous.Kept}, failing: new(atomic.Pointer[objects.Error])}
	if list.Object == archive.ObjectOf(u.Previous) {
		r.before = u.Evicted.NextPoint
	}
	chunks, err := r.rebuild(ctx)
	if errors.Is(err, errContested) { // The chunks may all be intact, so no gaps take their place.
		return lost()
	}
	if err != nil {
		return nil, err
	}
	if failing := r.failing.Load(); failing != nil {
		damage = objects.Errorf(objects.Failing, "%v, and %v", damage, failing)
	}
	if u.Evicted.spares(damage) {
		decision = nil
	}
	if decision == nil && slices.ContainsFunc(chunks, func(e archive.Entry) bool { return e.IsHole() && u.isEvicted(e) }) {
		return lost()
	}
	for _, e := range chunks {
		// Only the lost list had the ages. A later age keeps the records for longer, and never deletes them early.
		e.Age = cmp.Or(e.Age, list.Age, u.Task.Log.Now)
		some := []archive.Entry{e}
		if e.IsHole() {
			if some, err = u.salvage(ctx, e, decision); err != nil {
				return nil, err
			}
		}
		all = append(all, some...)
	}
	return all, nil
}

// replaceChunk returns the entries that follow the damaged chunk `e` in the new manifest. A chunk that the log cannot
// replace stays listed until an operator gives it up, because the operator may put it back.
func (u *Upload) replaceChunk(ctx context.Context, e archive.Entry) ([]archive.Entry, error) {
	if decision := u.Evicted.decision(e); decision != nil {
		gaps := slices.Clone(u.Evicted.Gaps)
		chunks, err := u.salvage(ctx, e, decision)
		if !u.Evicted.spares(err) {
			return chunks, err
		}
		u.Evicted.Gaps = gaps
		u.Evicted.addLost(e, err)
		return []archive.Entry{e}, nil
	}
	if !u.isEvicted(e) {
		chunks, err := u.uploadAgain(ctx, e)
		if !errors.Is(err, errMisaligned) || !u.Task.KeepsEvicted() || e.From >= u.Task.Log.Evictable {
			return chunks, err
		}
		if e.Blocks == 0 { // The log cannot replace the page, but the page's chunks may be intact.
			return u.pageChunks(ctx, e, e.To)
		}
	}
	u.Evicted.addLost(e, objects.Errorf(objects.Corrupt, "%s is damaged", e.Name))
	return []archive.Entry{e}, nil
}

// salvage replaces the chunk or hole `e` by what the log has, and before that by the chunk's intact blocks and gaps.
// `decision` may be nil only if the log has all offsets of `e`.
func (u *Upload) salvage(ctx context.Context, e archive.Entry, decision *meta.Attribution) (all []archive.Entry, _ error) {
	from := max(e.From, u.Task.Start)
	saveUpTo := func(to kafka.Offset) error {
		reason := log.Decision(time.UnixMilli(int64(decision.At)), decision.Reason)
		saved, err := u.putSalvaged(ctx, e, mirror.Span{From: from, To: to}, reason)
		all, from = append(all, saved), saved.To
		return err
	}
	if u.isEvicted(e) {
		if err := saveUpTo(min(u.Task.Log.LocalStart, e.To)); err != nil || from == e.To {
			return all, err
		}
	}
	// The name identifies the nested upload.
	rest, err := u.uploadAgain(ctx, archive.Entry{Object: archive.Object{Name: fmt.Sprint("from ", from)}, From: from, To: e.To})
	if errors.Is(err, errMisaligned) && decision != nil {
		rest, err = nil, saveUpTo(e.To)
	}
	return append(all, rest...), err
}

// putSalvaged stores a chunk for the given offsets of the chunk or hole `e`, with gaps for what it cannot read.
// The chunk ends with a whole batch, which may reach beyond those offsets.
func (u *Upload) putSalvaged(ctx context.Context, e archive.Entry, offsets mirror.Span, reason string) (archive.Entry, error) {
	cursor := &Cursor{a: u.Archive, dir: u.dir(), part: archive.Partition{From: e.From, To: e.To},
		manifest: &archive.ChunkList{Chunks: []archive.Entry{e}}, listDamage: objects.Errorf(objects.Missing, "its list is lost")}
	var content []byte
	var blocks []archive.Block
	at := offsets.From
	for at < offsets.To {
		var batches []byte
		to, err := cursor.Unreadable(ctx, at)
		if err == nil {
			var piece Piece
			piece, err = cursor.Read(ctx, at, 0)
			batches = batchesBelow(piece.Batches, offsets.To)
		} else if IsDamage(err) && !u.Evicted.spares(err) {
			batches, to, err = archive.GapBatch(at, min(to, offsets.To), reason)
			u.Evicted.addGap(at, to)
		}
		if err != nil {
			return archive.Entry{}, err
		}
		headers := headersOf(batches)
		content, at = append(content, batches...), headers[len(headers)-1].End()
		blocks = append(blocks, archive.BlockOf(content, len(content)-len(batches), headers))
	}
	content, saved := archive.Seal(content, blocks, at)
	saved.Name, saved.Age, saved.MaxTimestamp = u.name(archive.KindChunk), cmp.Or(e.Age, u.Task.Log.Now), latestOf(blocks)
	saved.Uploader = int64(u.Task.Log.Leader) + 1
	return saved, u.put(ctx, saved.Name, content)
}

// headersOf returns the headers of batches that were validated before.
func headersOf(batches []byte) (all []record.Header) {
	for len(batches) > 0 {
		h, _ := record.ParseHeader(batches)
		all, batches = append(all, h), batches[h.Size():]
	}
	return all
}

func latestOf(blocks []archive.Block) kafka.Timestamp {
	latest := kafka.NoTimestamp
	for _, b := range blocks {
		latest = max(latest, b.MaxTimestamp)
	}
	return latest
}

// firstChunks reads the first page, for its size and its oldest age. For a lost page it returns one entry that stands
// for all chunks, so that uploads go on.
func (u *Upload) firstChunks(ctx context.Context) (archive.ChunkList, error) {
	e := u.list.Pages[0]
	isLost := slices.ContainsFunc(u.Evicted.Lost, func(d archivecall.Damage) bool { return d.Entry.Name == e.Name })
	if isLost || u.Evicted.known(e) != nil {
		e.Size = int(e.Bytes)
		return archive.ChunkList{Chunks: []archive.Entry{e}}, nil
	}
	return u.readPage(ctx, u.dir(), e, u.list.Start)
}
