package archivestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// LogStateOf returns a snapshot of the replica's log, for planning an upload. `ok` is false unless the replica is
// the leader in the leader epoch of `state`. The partition's manifest `m` may be nil.
func LogStateOf(p *partition.Partition, state meta.Partition, m *meta.Manifest) (l archive.LogState, ok bool) {
	o := p.Offsets()
	if !o.Leading || o.Epoch != state.LeaderEpoch {
		return l, false
	}
	fits := archive.MatchesLog(m, state.Forced.LostAt(), func(epoch kafka.LeaderEpoch) kafka.Offset {
		_, end := p.Log().EpochFloor(epoch)
		return end
	})
	l = archive.LogState{Epoch: o.Epoch, Start: o.LogStart, LocalStart: o.LocalStart, Stable: o.LastStable, High: o.HighWatermark,
		End: o.LogEnd, Bytes: p.Log().Size(), Compaction: p.Log().CompactionState(), Excluded: p.Config().Unarchived, Matches: fits}
	l.HasMaxLag = p.Config().MaxCompactionLagMs < math.MaxInt64
	if o.HighWatermark < o.EpochStart {
		l.High = kafka.NoOffset
	}
	return l, true
}

// Replica is the part of *partition.Partition that an upload uses.
type Replica interface {
	ReadForBackup(partition.CopyRead) partition.CopyResult
}

// Upload copies a range of a leader's log to the archive as chunks, and stores a new manifest. The caller sets the
// exported fields before the first Run.
type Upload struct {
	Archive
	Replica      Replica
	Task         archive.Task
	Previous     *meta.Manifest // Previous is the partition's current manifest, or nil.
	Next         meta.Manifest  // Next is the new manifest's record, as prepared by archive.Task.Manifest.
	DamagedNames []string       // DamagedNames are the objects to replace; see archive.RepairOf.
	Evicted      EvictedRepair
	Rand         env.Rand
	Buffers      *Buffers
	// IsRetry is true if the last attempt to upload the partition has failed. Run sets it when the write of a chunk fails.
	IsRetry bool
	// ChunkBytes and PageChunks, if not zero, override the constants of the same names in package archive. Tests
	// use them to get small objects.
	ChunkBytes, PageChunks int

	// Stored is the number of bytes written to the store.
	Stored int64
	// Names lists the objects that the upload has stored. Failed lists the objects whose write failed, and the
	// chunks that were sent after such a chunk: they may exist in the store, but no manifest lists them.
	Names, Failed []string

	list           archive.ChunkList
	chunks         int
	uploadProgress                // The progress of reading the log.
	saved          uploadProgress // saved is the progress as of the last stored chunk.
	copy           mirror.AppendBuffer
	blocks         []archive.Block
	age            kafka.Timestamp // age is the highest age of the blocks.
	oldestAge      kafka.Timestamp // oldestAge is the age of the first chunk in the first page, or 0 if it is not known.
	scratch        []byte
	large          *buffer
	sending        []*chunkPut // sending has the chunks that were sent to the store and are not in `list` yet, oldest first.
	// parts holds the nested uploads that replace damaged objects, keyed by the damaged object's name. Each nested
	// upload must end exactly at its offset `limit`. For a normal upload, `limit` is 0.
	parts map[string]*Upload
	limit kafka.Offset
}

// uploadProgress tracks an upload by offsets. The upload has reached `end` and continues to `goal`. A manifest is
// valid only once `end` has reached `floor`.
type uploadProgress struct{ end, goal, floor kafka.Offset }

// ErrLogChanged means that the log changed during an upload in a way that keeps the upload from continuing. The
// next upload is planned from the log's new state.
var ErrLogChanged = errors.New("the log has changed during the upload")

// LogError is an upload error caused by reading the local log, and not by the object store.
type LogError struct{ error }

// Run stores the chunks and the manifest, and returns the manifest record to submit to the controller. An error
// that indicates a damaged object refers to the previous manifest. After an error, Run may be called again, and
// resumes after the last stored chunk.
func (u *Upload) Run(ctx context.Context) (meta.Manifest, error) {
	if u.Task.Action == archive.Exclude {
		return u.Next, nil
	}
	if err := u.fill(ctx); err != nil {
		return u.Next, err
	}
	return u.End(ctx)
}

// fill reads the log and stores chunks until the upload has reached its target offset.
func (u *Upload) fill(ctx context.Context) error {
	defer u.releaseBuffer()
	err := u.begin(ctx)
	for err == nil && !u.isDone() {
		if err = u.readBlock(ctx); err == nil && (u.isDone() || u.isFull()) {
			err = u.putChunk(ctx)
		}
	}
	// Store the records that were read before the log error.
	if _, isOfLog := errors.AsType[LogError](err); isOfLog && len(u.blocks) > 0 {
		err = cmp.Or(u.putChunk(ctx), err)
	}
	return cmp.Or(u.awaitChunks(ctx, 0), err)
}

func (u *Upload) isDone() bool { return u.end >= u.goal || u.limit > 0 && u.end == u.limit }

// HasProgress reports whether the upload has stored chunks that another Run would not have to upload again.
func (u *Upload) HasProgress() bool { return u.chunks > 0 || len(u.parts) > 0 }

// MayEndEarly reports whether the chunks that a failed Run has stored are enough for a valid manifest.
func (u *Upload) MayEndEarly() bool { return u.chunks > 0 && u.saved.end >= u.saved.floor }

// End stores a manifest for the chunks uploaded so far, and returns the manifest record to submit to the
// controller. After a failed Run, the caller must check MayEndEarly first.
func (u *Upload) End(ctx context.Context) (meta.Manifest, error) {
	m := u.Next
	if err := u.putFullPage(ctx); err != nil {
		return m, err
	}
	m.Start, m.End, m.Bytes = u.list.Start, u.list.End(), u.list.Bytes()
	if m.Start == m.End {
		return m, nil
	}
	if err := u.date(ctx, &m); err != nil {
		return m, err
	}
	m.Random = archive.Random(u.Rand.Uint64())
	content, o := u.list.Encode()
	m.Size, m.Sum = o.Size, o.Sum
	return m, u.put(ctx, archive.ObjectOf(&m).Name, content)
}

func (u *Upload) dir() string { return archive.Dir(u.Next.ID) }

func (u *Upload) put(ctx context.Context, name string, content []byte) error {
	if err := u.Store.Put(ctx, u.path(u.dir()+"/"+name), content); err != nil {
		u.Failed = append(u.Failed, name)
		return err
	}
	u.Stored, u.Names = u.Stored+int64(len(content)), append(u.Names, name)
	return nil
}

func (u *Upload) name(kind string) string {
	return archive.Name(u.Next.Version, archive.Random(u.Rand.Uint64()), kind)
}

// begin initializes the chunk list from the part of the previous manifest that remains valid, or resumes from the
// chunks that an earlier Run has stored.
func (u *Upload) begin(ctx context.Context) error {
	if u.chunks > 0 {
		u.uploadProgress = u.saved
		return u.putFullPage(ctx)
	}
	t := u.Task
	u.end, u.goal, u.list = t.From, t.TargetEnd(0, t.Log.Compaction, t.Log.End), archive.ChunkList{Start: t.Start}
	if t.Action != archive.Extend || t.Start == t.From {
		return nil
	}
	u.Evicted.Lost, u.Evicted.Gaps = nil, nil
	l, err := u.previousList(ctx)
	if err != nil {
		return err
	}
	u.list, u.oldestAge = l.From(t.Start), 0
	if t.Start == u.Previous.Start && u.Previous.State != meta.Damaged {
		u.oldestAge = u.Previous.OldestAge
	}
	if err := u.cutList(ctx, t.From); err != nil {
		return err
	}
	if err := u.repair(ctx); err != nil {
		return err
	}
	if len(u.list.Pages) > 0 && t.Start > l.Start {
		first, err := u.firstChunks(ctx)
		if u.list.Pages[0].Bytes = first.Bytes(); err == nil {
			u.oldestAge = first.Chunks[0].Age
		}
		return err
	}
	return nil
}

func (u *Upload) isFull() bool {
	return len(u.copy.Batches) >= cmp.Or(u.ChunkBytes, archive.ChunkBytes) || len(u.blocks) == archive.BlocksMax
}

// readBlock reads one block of batches from the log, verifies and converts them as for a mirror topic, and appends
// them to the current chunk.
func (u *Upload) readBlock(ctx context.Context) error {
	if err := u.takeLarge(ctx); err != nil {
		return err
	}
	f, result, err := u.read()
	if err != nil {
		return err
	}
	// A tiered partition is not compacted any more, and no new upload could take the place of this repair.
	mayBeCompacted := u.limit == 0 || !u.Task.KeepsEvicted()
	if mayBeCompacted && u.Task.MayMissTombstone(u.end, result.Told, result.Offsets.LogEnd) {
		return ErrLogChanged
	}
	// Compaction may have removed records from the range that is being repaired.
	if mayBeCompacted && u.limit > 0 && min(result.Told.SupersedeEnd, result.Offsets.LogEnd) > u.Task.From {
		return ErrLogChanged
	}
	hasRead := len(f.Batches) > 0
	f.Batches = batchesBelow(f.Batches, u.limit)
	position := len(u.copy.Batches)
	u.copy.Headers = u.copy.Headers[:0]
	end, unread := u.copy.Add(u.end, f)
	switch {
	case unread != nil:
		u.copy.Batches = u.copy.Batches[:position]
		return LogError{fmt.Errorf("read its log at offset %d: %s", u.end, unread.Text)}
	case u.limit > 0 && (end > u.limit || end == u.end && hasRead):
		return errMisaligned
	// No progress: the upload must include the records that caused compaction to remove older values, but this
	// leader does not know yet that those records are committed.
	case end == u.end:
		return ErrLogChanged
	}
	u.addBlock(archive.BlockOf(u.copy.Batches, position, u.copy.Headers), result)
	u.end = end
	ahead := u.chunks + len(u.sending)
	if u.isFull() {
		ahead++
	}
	u.goal = u.Task.TargetEnd(ahead, result.Told, result.Offsets.LogEnd)
	u.floor = u.Task.MinEnd(result.Told, result.Offsets.LogEnd)
	return nil
}

func (u *Upload) read() (f mirrorsource.Fetched, _ partition.CopyResult, err error) {
	result := u.Replica.ReadForBackup(partition.CopyRead{ReadRequest: partition.ReadRequest{From: u.end,
		MaxBytes: min(archive.BlockBytes, cmp.Or(u.ChunkBytes, archive.BlockBytes)), MinOne: true, CurrentEpoch: u.Task.Log.Epoch,
		LastFetchedEpoch: kafka.NoLeaderEpoch}, Committed: true})
	switch rng := result.Range; {
	case result.Code == kafka.ErrKafkaStorageError:
		err = result.Code
	case result.Code != kafka.ErrNone:
		return f, result, ErrLogChanged
	case rng.Source != nil:
		defer rng.Source.Release()
		u.scratch = slices.Grow(u.scratch[:0], int(rng.Length))[:rng.Length]
		err = rng.Source.ReadConfirmed(u.scratch, rng.Position)
		f.Batches = u.scratch
	}
	if err != nil {
		return f, result, LogError{fmt.Errorf("read its log at offset %d: %w", u.end, err)}
	}
	for _, x := range result.Aborted {
		f.Aborted = append(f.Aborted, mirrorsource.Aborted(x))
	}
	return f, result, nil
}

func (u *Upload) putFullPage(ctx context.Context) error {
	if len(u.list.Chunks) < cmp.Or(u.PageChunks, archive.PageChunks) {
		return nil
	}
	page, err := u.putPage(ctx, u.list.Chunks)
	if err == nil {
		u.list.Pages, u.list.Chunks = append(u.list.Pages, page), nil
	}
	return err
}

func (u *Upload) putPage(ctx context.Context, chunks []archive.Entry) (archive.Entry, error) {
	page := archive.ChunkList{Start: chunks[0].From, Chunks: chunks}
	content, o := page.Encode()
	o.Name = u.name(archive.KindPage)
	if page.Start <= u.list.Start && u.list.Start < page.End() {
		u.oldestAge = page.From(u.list.Start).Chunks[0].Age
	}
	return page.PageEntry(o), u.put(ctx, o.Name, content)
}
