package archivestore

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/objects"
)

const (
	// earlierManifestsMax is how many manifests of earlier restore points are tried in place of a lost manifest.
	earlierManifestsMax = 3
	// footersAtOnce is how many footers are read before a rebuild checks whether the list is complete.
	footersAtOnce = 16 * readsAtOnce
)

// errContested means that two clusters have written chunks with the same versions. Nothing in a chunk tells who wrote it.
var errContested = errors.New("two clusters have written to the archive under the same claim")

// listRebuilder replaces a manifest or page that cannot be read. It only reads the store.
type listRebuilder struct {
	a    Archive
	id   kafka.TopicIDPartition
	lost archive.LostList
	// before is the restore point whose predecessors may have an earlier manifest. It is zero for a page.
	before meta.PointID
	// failing, if not nil, receives the error of a chunk that was left out although it may be intact.
	failing *atomic.Pointer[objects.Error]
}

// noteDamage reports whether `err` is about a damaged object, and keeps the error if the object may be intact.
func (r listRebuilder) noteDamage(err error) bool {
	if r.failing != nil && isFailing(err) {
		r.failing.Store(objects.ErrorOf(err))
	}
	return IsDamage(err)
}

// rebuild returns the chunks of the lost list, with holes where it finds none; see archive.LostList.Rebuild. It takes
// what it can from the manifest of an earlier restore point, and the rest from the footers of the chunks.
func (r listRebuilder) rebuild(ctx context.Context) ([]archive.Entry, error) {
	roll, err := r.a.Inventory(ctx)
	if err != nil {
		return nil, err
	}
	if roll.IsContested(r.lost.Version / meta.VersionsPerGeneration) {
		return nil, errContested
	}
	listed, listedVersion, err := r.earlierChunks(ctx)
	if err != nil {
		return nil, err
	}
	stored, err := r.a.Store.List(ctx, r.a.path(archive.Dir(r.id)))
	if err != nil {
		return nil, err
	}
	var unread, found []archive.Entry
	for _, x := range stored {
		e := archive.Entry{Object: archive.Object{Name: x.Name, Size: int(x.Size)}}
		if v := e.Version(); strings.HasSuffix(x.Name, archive.KindChunk) && v > listedVersion && v <= r.lost.Version &&
			(v >= r.lost.FirstVersion() || r.lost.Kept > r.lost.From) {
			unread = append(unread, e)
		}
	}
	slices.SortFunc(unread, func(x, y archive.Entry) int { return cmp.Compare(y.Version(), x.Version()) })
	hasRivals := slices.ContainsFunc(unread, func(e archive.Entry) bool { return r.areOfRivalOwners(e, unread[len(unread)-1]) })
	for {
		// Whole versions are read, so that the chunks of a failed upload are compared with the accepted ones. The
		// number doubles, so that a long list is rebuilt only a few times.
		n := min(max(footersAtOnce, len(found)), len(unread))
		for n < len(unread) && (unread[n].Version() == unread[n-1].Version() || hasRivals && r.isOfEarlierOwner(unread[n-1])) {
			n++
		}
		more, err := r.readFooters(ctx, unread[:n])
		if err != nil {
			return nil, err
		}
		found, unread = append(found, more...), unread[n:]
		if all := r.lost.Rebuild(listed, found); len(unread) == 0 || !slices.ContainsFunc(all, archive.Entry.IsHole) {
			return all, nil
		}
	}
}

func (r listRebuilder) isOfEarlierOwner(e archive.Entry) bool {
	return e.Version()/meta.VersionsPerGeneration < r.lost.Version/meta.VersionsPerGeneration
}

// areOfRivalOwners reports whether two chunks are from different generations before that of the lost list. The later of
// them may be from a cluster that attached the topic, wrote its own records, and lost the archive again.
func (r listRebuilder) areOfRivalOwners(x, y archive.Entry) bool {
	return r.isOfEarlierOwner(x) && r.isOfEarlierOwner(y) && x.Version()/meta.VersionsPerGeneration !=
		y.Version()/meta.VersionsPerGeneration
}

// earlierChunks returns the chunks and the version of the newest readable manifest that an earlier restore point has
// for the same records. The version is 0 if there is no such manifest.
func (r listRebuilder) earlierChunks(ctx context.Context) ([]archive.Entry, int64, error) {
	version, point := r.lost.Version, ChosenPoint{Archive: r.a, ID: r.before}
	for range earlierManifestsMax {
		p, err := point.BeforeVersion(ctx, r.id, version)
		if version = p.Version; err != nil || version < r.lost.FirstVersion() || p.Manifest.Name == "" {
			return nil, 0, err
		}
		if chunks, err := r.a.allChunks(ctx, archive.Dir(r.id), p.Manifest); !IsDamage(err) {
			return chunks, version, err
		}
	}
	return nil, 0, nil
}

// allChunks returns the chunks that a manifest lists, including those in its pages.
func (a Archive) allChunks(ctx context.Context, dir string, manifest archive.Object) ([]archive.Entry, error) {
	l, err := a.readManifest(ctx, dir, manifest)
	if err != nil {
		return nil, err
	}
	pages := make([][]archive.Entry, len(l.Pages))
	err = parallel.Try(len(pages), readsAtOnce, func(i int) error {
		page, err := a.readPage(ctx, dir, l.Pages[i], l.Start)
		pages[i] = page.Chunks
		return err
	})
	return append(slices.Concat(pages...), l.Chunks...), err
}

// readFooters completes entries that have only a name and a size. It leaves out damaged chunks, chunks that the lost
// list cannot have had, and chunks that contradict each other.
func (r listRebuilder) readFooters(ctx context.Context, chunks []archive.Entry) ([]archive.Entry, error) {
	found := make([]archive.Entry, len(chunks))
	err := parallel.Try(len(chunks), readsAtOnce, func(i int) (err error) {
		if found[i], err = r.a.describeChunk(ctx, archive.Dir(r.id), chunks[i].Object); r.noteDamage(err) {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(e archive.Entry) bool { return e.To <= r.lost.From || e.From >= r.lost.To })
	return r.withoutContradictions(ctx, found)
}

// describeChunk returns the manifest entry of a chunk, from its footer and its last block.
func (a Archive) describeChunk(ctx context.Context, dir string, o archive.Object) (archive.Entry, error) {
	name, at := dir+"/"+o.Name, max(o.Size-archive.FooterBytesMax, 0)
	if o.Size == objects.SizeUnknown {
		return archive.Entry{}, objects.Errorf(objects.Failing, "the store lists %s without a size", a.path(name))
	}
	var e archive.Entry
	var blocks []archive.Block
	var tail []byte
	err := a.read(ctx, name, at, o.Size-at+1, func(content []byte) (err error) {
		tail = content
		e, blocks, err = archive.FindFooter(tail, o.Size)
		if err != nil || len(tail) != o.Size-at {
			return archive.ErrChecksum
		}
		return nil
	})
	if err != nil {
		return archive.Entry{}, err
	}
	last := blocks[len(blocks)-1]
	var piece Piece
	validate := func(content []byte) (err error) {
		piece, err = checkBlocks(content, blocks[len(blocks)-1:], last.From)
		return err
	}
	if last.Position < at || validate(tail[last.Position-at:][:last.Size]) != nil {
		if err := a.read(ctx, name, last.Position, last.Size, validate); err != nil {
			return archive.Entry{}, err
		}
	}
	e.Name, e.To, e.MaxTimestamp = o.Name, piece.End, latestOf(blocks)
	return e, nil
}

// withoutContradictions removes the chunks of which two have different records at the same offsets, and have the same
// version or rival owners. One of the two is left from a failed upload or another cluster, and only the lost list told
// which.
func (r listRebuilder) withoutContradictions(ctx context.Context, chunks []archive.Entry) ([]archive.Entry, error) {
	slices.SortFunc(chunks, func(x, y archive.Entry) int { return cmp.Compare(x.From, y.From) })
	doubtful := map[string]bool{}
	for i, x := range chunks {
		for _, y := range chunks[i+1:] {
			if y.From >= x.To {
				break
			}
			if y.Version() != x.Version() && !r.areOfRivalOwners(x, y) {
				continue
			}
			ours, err := r.samples(ctx, x, y.From, min(x.To, y.To))
			theirs, other := r.samples(ctx, y, y.From, min(x.To, y.To))
			for _, err := range []error{err, other} {
				if err != nil && !r.noteDamage(err) {
					return nil, err
				}
			}
			if err != nil || other != nil || !slices.Equal(ours, theirs) {
				doubtful[x.Name], doubtful[y.Name] = true, true
			}
		}
	}
	return slices.DeleteFunc(chunks, func(e archive.Entry) bool { return doubtful[e.Name] }), nil
}

// samples returns a fingerprint of each batch with records that the chunk `e` has in the offsets [from, to).
func (r listRebuilder) samples(ctx context.Context, e archive.Entry, from, to kafka.Offset) (all []archivecall.Sample, _ error) {
	piece, err := (&Cursor{a: r.a, dir: archive.Dir(r.id)}).readChunk(ctx, e, from, math.MaxInt)
	for rest := piece.Batches; len(rest) > 0; {
		h, _ := record.ParseHeader(rest) // readChunk has validated the batches.
		if s, _ := sampleOf(rest); s.Count > 0 && s.From < to {
			all = append(all, s)
		}
		rest = rest[h.Size():]
	}
	return all, err
}
