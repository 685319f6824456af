package archivestore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	markerBytesMax = 4096
	// archivesMax is the maximum number of archives in one store.
	archivesMax = 1000
	// oldestTried is how many of the oldest restore points are tried when the contents of a lost marker object are
	// reconstructed.
	oldestTried = 3
)

// Begin creates the archive by storing its marker, the object that identifies the archive.
func (a Archive) Begin(ctx context.Context, cluster kafka.ClusterID, now kafka.Timestamp) error {
	return a.putMarker(ctx, archive.Marker{Cluster: cluster.String(), Created: now})
}

func (a Archive) putMarker(ctx context.Context, m archive.Marker) error {
	m.Format, m.ID = archive.Format, a.ID
	content, _ := json.Marshal(m) // Marshalling plain fields cannot fail.
	return a.Store.Put(ctx, a.path(objects.Marker), append(content, '\n'))
}

// RestoreMarker rewrites the archive's lost marker object. The caller must have seen the cause NoMarker, and must
// have confirmed that this is the intended store. The cluster id and creation time come from the oldest restore
// points, or from `cluster` and `at` if those points are unreadable.
func (a Archive) RestoreMarker(ctx context.Context, roll archive.Inventory, cluster kafka.ClusterID, at kafka.Timestamp) error {
	m := a.markerFromPoints(ctx, roll)
	return a.putMarker(ctx, archive.Marker{Cluster: cmp.Or(m.Cluster, cluster.String()), Created: cmp.Or(m.Created, at)})
}

// Marker reads the archive's marker object, which proves that the store is the intended one. The error has the
// cause NoMarker if the marker is lost but ownership claims or restore points exist. The cause never indicates a
// damaged object, because that would trigger new uploads of partitions.
func (a Archive) Marker(ctx context.Context) (archive.Marker, error) {
	m, err := a.readMarker(ctx)
	cause := objects.CauseOf(err)
	switch {
	case m.Format > archive.Format:
		return m, a.corruptError(objects.Marker, archive.ErrNewer)
	case cause == objects.Missing:
		return m, a.lostMarker(ctx, "is missing")
	case cause == objects.Corrupt:
		lost := a.lostMarker(ctx, "has other bytes than were stored")
		// The first read may have got a gateway's web page, whatever the listing has got since.
		if again, err := a.readMarker(ctx); err == nil && again.Format <= archive.Format {
			return again, nil
		}
		return m, lost
	case cause != objects.Failed && cause != objects.Throttled || !a.canReadAPoint(ctx):
		return m, err
	}
	// If the same error occurs again while other objects are readable, the server has lost the marker's data.
	if m, err = a.readMarker(ctx); objects.CauseOf(err) == cause {
		return m, objects.LostMarker(a.ID, fmt.Sprintf("keeps failing while points can be read (%v)", err))
	}
	if err != nil {
		return m, objects.Errorf(objects.Failed, "%v", err)
	}
	return m, nil
}

func (a Archive) readMarker(ctx context.Context) (m archive.Marker, _ error) {
	content, err := a.Store.Get(ctx, a.path(objects.Marker), 0, markerBytesMax)
	if err != nil {
		return m, err
	}
	if json.Unmarshal(content, &m) != nil || m.ID != a.ID {
		return archive.Marker{}, a.corruptError(objects.Marker, errors.New("it is not the marker of this archive"))
	}
	return m, nil
}

func (a Archive) lostMarker(ctx context.Context, how string) error {
	roll, err := a.Inventory(ctx)
	switch {
	case err != nil:
		return err
	case roll.Generation() == 0:
		return objects.Errorf(objects.NoStore, "the store does not have archive %s: %s %s, and there is no claim and no point",
			a.ID, objects.Marker, how)
	}
	return objects.LostMarker(a.ID, how)
}

// canReadAPoint reports whether the newest restore point is readable. It calls the store directly, because
// Archive.get would read the marker again if the point were missing.
func (a Archive) canReadAPoint(ctx context.Context) bool {
	roll, err := a.Inventory(ctx)
	if err != nil || len(roll.Points) == 0 {
		return false
	}
	_, err = a.Store.Get(ctx, a.path(archive.PointName(roll.Points[len(roll.Points)-1], archive.KindPoint)), 0, 1)
	return err == nil
}

// checkExists returns nil if the store has the archive, with or without its marker object. Reading an archive does
// not require the marker.
func (a Archive) checkExists(ctx context.Context) error {
	_, err := a.Marker(ctx)
	switch {
	case objects.CauseOf(err) == objects.NoMarker && a.canReadAny(ctx):
		return nil
	case objects.CauseOf(err) == objects.NoMarker, IsDamage(err):
		return objects.Errorf(objects.NoStore, "the store has no object of archive %s that can be read: %v", a.ID, err)
	}
	return err
}

// canReadAny reports whether any of the newest ownership claims or restore points can be read. A listing is not
// enough, because a gateway that has lost its bucket reports every object as missing.
func (a Archive) canReadAny(ctx context.Context) bool {
	roll, err := a.Inventory(ctx)
	if err != nil {
		return false
	}
	for kind, ids := range map[string][]meta.PointID{archive.KindClaim: roll.Claims, archive.KindPoint: roll.Points} {
		for _, id := range ids[max(0, len(ids)-probePointsMax):] {
			if _, err := a.Store.Get(ctx, a.path(archive.PointName(id, kind)), 0, 1); err == nil {
				return true
			}
		}
	}
	return false
}

func (a Archive) markerFromPoints(ctx context.Context, roll archive.Inventory) archive.Marker {
	for _, id := range roll.Points[:min(len(roll.Points), oldestTried)] {
		if h, err := a.Head(ctx, id); err == nil {
			return archive.Marker{Format: h.Format, ID: a.ID, Cluster: h.Cluster, Created: h.Began}
		}
	}
	return archive.Marker{ID: a.ID}
}

// All lists the archives in a store, oldest first. It omits archives that were created but never claimed by a
// cluster. An unreadable archive is listed with the reason; if all are unreadable, All returns the error instead.
func All(ctx context.Context, store objects.Store) (all []archive.Marker, _ error) {
	entries, err := store.List(ctx, "")
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(entries, func(e objects.Entry) bool { return e.Name == objects.Marker }) {
		return nil, refuse("that is the directory of one archive; name the directory above it as the store")
	}
	entries = slices.DeleteFunc(entries, func(e objects.Entry) bool { return !e.IsDir || !archive.IsArchiveID(e.Name) })
	if len(entries) > archivesMax {
		return nil, fmt.Errorf("the store has %d archives, at most %d; use a directory or a prefix of its own", len(entries), archivesMax)
	}
	failures := 0
	for _, e := range entries {
		m, err := Archive{store, e.Name}.describe(ctx)
		switch cause := objects.CauseOf(err); {
		case cause == objects.NoStore:
		case err == nil:
			all = append(all, m)
		case cause != objects.Denied && cause != objects.Failed, failures == len(entries)-1:
			return nil, err
		default:
			all, failures = append(all, archive.Marker{ID: e.Name, ReadError: err.Error()}), failures+1
		}
	}
	slices.SortFunc(all, func(x, y archive.Marker) int { return cmp.Compare(x.Created, y.Created) })
	return all, nil
}

// describe returns the archive's marker, reconstructed from restore points if the marker is lost. The error has the
// cause NoStore if the directory is not an archive.
func (a Archive) describe(ctx context.Context) (m archive.Marker, _ error) {
	roll, err := a.Inventory(ctx)
	if err != nil {
		return m, err
	}
	if roll.Generation() == 0 {
		return m, objects.Errorf(objects.NoStore, "no cluster has taken archive %s", a.ID)
	}
	if m, err = a.Marker(ctx); objects.CauseOf(err) != objects.NoMarker {
		return m, err
	}
	m = a.markerFromPoints(ctx, roll)
	m.ReadError = err.Error()
	return m, nil
}
