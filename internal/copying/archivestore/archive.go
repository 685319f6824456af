package archivestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/bucket"
)

// OpenStore returns a client for the configured directory, S3 bucket or Azure container. It sends no request to
// the store.
func OpenStore(s config.Store, e env.Env) (objects.Store, error) {
	store, err := open(s, e, "")
	if err != nil {
		return nil, err
	}
	return newDiagnosingStore(store, e.Clock), nil
}

func open(s config.Store, e env.Env, dataDir string) (*objects.Guard, error) {
	if s.Directory != "" {
		return objects.NewGuard(objects.Directory{FS: e.FS, Root: s.Directory, DataDir: dataDir}, e.Clock), nil
	}
	openRemote := bucket.Open
	if s.Azure.Container != "" {
		openRemote = openAzure
	}
	store, err := openRemote(s, e)
	if err != nil {
		return nil, err
	}
	return objects.NewGuard(store, e.Clock), nil
}

// Archive is a handle to one cluster's backup in an object store. It can be copied, and is safe for concurrent use.
type Archive struct {
	Store objects.Store
	ID    string
}

func (a Archive) path(name string) string { return a.ID + "/" + name }

// corruptError returns the error for an object that was read but failed validation. The cause is Corrupt, or Failed
// if a newer version of Holdfast wrote the object.
func (a Archive) corruptError(name string, err error) error {
	if errors.Is(err, archive.ErrNewer) {
		return objects.Errorf(objects.Failed, "cannot read %s: %v", a.path(name), err)
	}
	return objects.Errorf(objects.Corrupt, "%s is corrupt: %v", a.path(name), err)
}

// get reads up to `most` bytes of an object, starting at byte `from`. It reports the object as Missing only after
// confirming that the archive exists, because with a wrong prefix every object of a bucket would appear to be
// missing.
func (a Archive) get(ctx context.Context, name string, from, most int) ([]byte, error) {
	content, err := a.Store.Get(ctx, a.path(name), int64(from), most)
	if objects.CauseOf(err) != objects.Missing {
		return content, err
	}
	if err := a.checkExists(ctx); err != nil {
		return nil, err
	}
	return nil, objects.Errorf(objects.Missing, "%s is missing in the store", a.path(name))
}

// An invalid object is read corruptRereads more times, each after markerReads reads of the small marker. If a gateway sends
// its page for a random share of the requests, at most two intact objects in 100,000 pass as corrupt.
const corruptRereads, markerReads = 2, 20

// read is get for bytes that `validate` checks. It reports the object as Corrupt only if it keeps failing while the store
// is seen to work, because a gateway may answer with a web page and the status 200.
func (a Archive) read(ctx context.Context, name string, from, most int, validate func(content []byte) error) error {
	attempt := func() error {
		content, err := a.get(ctx, name, from, most)
		if err != nil {
			return err
		}
		if err := validate(content); err != nil {
			return a.corruptError(name, err)
		}
		return nil
	}
	err := attempt()
	for i := 0; i < corruptRereads && objects.CauseOf(err) == objects.Corrupt; i++ {
		if err := a.checkSteady(ctx); err != nil {
			return err
		}
		err = attempt()
	}
	return err
}

// checkSteady returns nil if the store works before and after markerReads reads of the marker, which all have the same result.
func (a Archive) checkSteady(ctx context.Context) error {
	works := func() error {
		_, err := a.Marker(ctx)
		if objects.CauseOf(err) == objects.NoMarker { // The store has listed the archive's restore points.
			return nil
		}
		return err
	}
	if err := works(); err != nil {
		return err
	}
	first, firstErr := a.Store.Get(ctx, a.path(objects.Marker), 0, markerBytesMax)
	for range markerReads - 1 {
		content, err := a.Store.Get(ctx, a.path(objects.Marker), 0, markerBytesMax)
		if !bytes.Equal(content, first) || (err == nil) != (firstErr == nil) {
			return objects.Errorf(objects.Failed, "the store returns %s only at times; check its gateways", a.path(objects.Marker))
		}
	}
	return works()
}

// names returns the names of the objects in a directory of the archive, without subdirectories.
func (a Archive) names(ctx context.Context, dir string) (names []string, _ error) {
	entries, err := a.Store.List(ctx, a.path(dir))
	for _, e := range entries {
		if !e.IsDir {
			names = append(names, e.Name)
		}
	}
	return names, err
}

// Inventory lists the archive's restore points, ownership claims and ownership conflicts.
func (a Archive) Inventory(ctx context.Context) (archive.Inventory, error) {
	names, err := a.names(ctx, archive.PointsDir)
	return archive.InventoryOf(names), err
}

// PutOwnership stores an object that records an ownership claim or an ownership conflict, depending on `kind`.
// Readers use only the object's name.
func (a Archive) PutOwnership(ctx context.Context, kind string, generation int64, random uint64, cluster kafka.ClusterID) error {
	name := archive.PointName(meta.PointID{Generation: generation, Random: random}, kind)
	return a.Store.Put(ctx, a.path(name), fmt.Appendf(nil, "by cluster %s\n", cluster))
}

// MarkJudged stores a note that allows the restore point to expire under a later owner of the archive. Readers use
// only the note's name.
func (a Archive) MarkJudged(ctx context.Context, id meta.PointID, cluster kafka.ClusterID) error {
	return a.Store.Put(ctx, a.path(archive.PointName(id, archive.KindJudged)), fmt.Appendf(nil, "by cluster %s\n", cluster))
}

// MarkHeld stores a note that keeps a restore point from expiring until the archive's new owner has checked that it
// has the point's records. Readers use only the note's name.
func (a Archive) MarkHeld(ctx context.Context, id meta.PointID) error {
	return a.Store.Put(ctx, a.path(archive.PointName(id, archive.KindHeld)), []byte("held\n"))
}

// MarkScrubbed stores a note that a later owner of the archive has read back the restore point. Readers use only
// the note's name.
func (a Archive) MarkScrubbed(ctx context.Context, id meta.PointID) error {
	return a.Store.Put(ctx, a.path(archive.PointName(id, archive.KindScrubbed)), []byte("read\n"))
}

// PutPoint stores a restore point, and reads it back to verify the write.
func (a Archive) PutPoint(ctx context.Context, id meta.PointID, p *archive.Point) error {
	p.Point = id.String()
	content, err := p.Encode()
	if err == nil {
		err = a.Store.Put(ctx, a.path(archive.PointName(id, archive.KindPoint)), content)
	}
	if err == nil {
		_, err = a.Point(ctx, id)
	}
	return err
}

// Head reads only the header (the first line) of a restore point.
func (a Archive) Head(ctx context.Context, id meta.PointID) (archive.Head, error) {
	h, _, err := a.head(ctx, id)
	return h, err
}

func (a Archive) head(ctx context.Context, id meta.PointID) (h archive.Head, bodyAt int, _ error) {
	name := archive.PointName(id, archive.KindPoint)
	err := a.read(ctx, name, 0, archive.HeadBytesMax, func(first []byte) (err error) {
		h, bodyAt, err = archive.ParseHead(first)
		if err == nil && h.Point != id.String() {
			return errors.New("it is another point")
		}
		return err
	})
	return h, bodyAt, err
}

// Point reads and validates a whole restore point.
func (a Archive) Point(ctx context.Context, id meta.PointID) (*archive.Point, error) {
	h, bodyAt, err := a.head(ctx, id)
	if err != nil {
		return nil, err
	}
	var p *archive.Point
	err = a.read(ctx, archive.PointName(id, archive.KindPoint), bodyAt, h.BodySize+1, func(body []byte) (err error) {
		p, err = archive.ParseBody(h, body)
		return err
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// readManifest reads and validates the manifest `o` in the partition directory `dir`.
func (a Archive) readManifest(ctx context.Context, dir string, o archive.Object) (archive.ChunkList, error) {
	return a.readList(ctx, dir, archive.Entry{Object: o})
}

func (a Archive) readList(ctx context.Context, dir string, e archive.Entry) (l archive.ChunkList, _ error) {
	err := a.read(ctx, dir+"/"+e.Name, 0, e.Size+1, func(content []byte) (err error) {
		l, err = archive.ParseChunkList(content, e.Object)
		return err
	})
	return l, withEntry(e, err)
}

// readPage reads a page (a stored part of a manifest's chunk list). The result omits chunks that end at or below
// `start`, the manifest's start offset.
func (a Archive) readPage(ctx context.Context, dir string, e archive.Entry, start kafka.Offset) (archive.ChunkList, error) {
	l, err := a.readList(ctx, dir, e)
	if err == nil && (l.Start != e.From || l.End() != e.To || len(l.Pages) > 0) {
		err = withEntry(e, a.corruptError(dir+"/"+e.Name, errors.New("it has other offsets than its manifest says")))
	}
	return l.From(start), err
}

// listedNames returns the object names of a manifest and of all pages and chunks that the manifest lists.
func (a Archive) listedNames(ctx context.Context, dir string, manifest archive.Object, cache Pages) (map[string]bool, error) {
	names := map[string]bool{}
	if manifest.Name == "" {
		return names, nil
	}
	l, err := a.readManifest(ctx, dir, manifest)
	if err != nil {
		return nil, err
	}
	add := func(entries []archive.Entry, err error) error {
		for _, e := range entries {
			names[e.Name] = true
		}
		return err
	}
	if err := a.eachPage(ctx, dir, l, cache, add); err != nil {
		return nil, err
	}
	return names, add(slices.Concat(l.Pages, l.Chunks, []archive.Entry{{Object: manifest}}), nil)
}
