package archivestore

import (
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

const (
	// A failing object counts as damaged only after at least two reads that span failingFor. The reads are
	// failingPause apart.
	failingFor   = 3 * time.Second
	failingPause = time.Second
	// throttledFor replaces failingFor if the store replies that it is busy. MinIO sends that reply for lost data,
	// but S3 sends it temporarily for a single prefix.
	throttledFor = time.Minute
	// probePointsMax is how many of the newest restore points are read to test whether the store works. One is not
	// enough, because that point may be damaged too.
	probePointsMax = 3
)

// diagnosingStore wraps a store, and distinguishes the failure of a single object from an outage of the store.
// Garage, MinIO and Ceph still list objects whose data is lost, and reply for them as in an outage: with 500, 503,
// or a truncated body.
type diagnosingStore struct {
	*objects.Guard
	clock clock.Clock
}

// Get reads an object. If the object keeps failing while other objects can be read, the error has the cause
// objects.Failing.
func (j diagnosingStore) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	began := j.clock.Now()
	for tries := 1; ; tries++ {
		content, err := j.Guard.Get(ctx, name, from, most)
		if ctx.Err() != nil || !mayBeObjectError(err) || !j.canReadOthers(ctx, name) {
			return content, err
		}
		timeout := failingFor
		if objects.CauseOf(err) == objects.Throttled {
			timeout = throttledFor
		}
		if tries > 1 && j.clock.Since(began) >= timeout {
			return nil, objects.Errorf(objects.Failing, "%s keeps failing while other objects can be read: %v", name, err)
		}
		if !clock.Wait(ctx, j.clock, failingPause, nil) {
			return nil, err
		}
	}
}

func mayBeObjectError(err error) bool {
	switch objects.CauseOf(err) {
	case objects.Failed, objects.Unreachable, objects.Hangs, objects.Throttled, objects.Denied:
		return true
	}
	return false
}

// canReadOthers reports whether objects other than `name` can be read. It tries both the archive's oldest object
// (the marker) and a recent restore point, because an encryption key that covers only one of the two may have been
// revoked.
func (j diagnosingStore) canReadOthers(ctx context.Context, name string) bool {
	id, suspect, _ := strings.Cut(name, "/")
	if suspect == objects.Marker || strings.HasPrefix(suspect, permit.ProbesDir+"/") {
		return false
	}
	a := Archive{j.Guard, id}
	if _, err := a.Marker(ctx); err != nil {
		return false
	}
	roll, err := a.Inventory(ctx)
	if err != nil {
		return false
	}
	tried := 0
	for _, point := range slices.Backward(roll.Points) {
		if archive.PointName(point, archive.KindPoint) == suspect {
			continue
		}
		if _, err := a.Head(ctx, point); err == nil {
			return true
		}
		if tried++; tried == probePointsMax {
			break
		}
	}
	return tried == 0
}
