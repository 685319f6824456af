package archive

import (
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/internal/copying/catalog"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

const (
	// An object is asked for at least twice and for failingFor, with failingPause in between, before it counts as damaged.
	failingFor   = 3 * time.Second
	failingPause = time.Second
	// throttledFor is failingFor where the store says that it is busy. MinIO says so of lost data, and S3 of one prefix for a while.
	throttledFor = time.Minute
	// witnessesMax is how many of the newest points may vouch for the store. One of them may be damaged, too.
	witnessesMax = 3
)

// judging is a store that tells the failure of one object from its own. Garage, MinIO and Ceph list objects whose data is gone, and
// answer for those as in an outage: with 500, 503, or a body that breaks off.
type judging struct {
	*objects.Guard
	clock clock.Clock
}

// Get fails with objects.Failing for an object that keeps failing while others can be read.
func (j judging) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	began := j.clock.Now()
	for tries := 1; ; tries++ {
		content, err := j.Guard.Get(ctx, name, from, most)
		if ctx.Err() != nil || !mayBeOfOneObject(err) || !j.canReadOthers(ctx, name) {
			return content, err
		}
		patience := failingFor
		if objects.CauseOf(err) == objects.Throttled {
			patience = throttledFor
		}
		if tries > 1 && j.clock.Since(began) >= patience {
			return nil, objects.Errorf(objects.Failing, "%s keeps failing while other objects can be read: %v", name, err)
		}
		if !clock.Wait(ctx, j.clock, failingPause, nil) {
			return nil, err
		}
	}
}

func mayBeOfOneObject(err error) bool {
	switch objects.CauseOf(err) {
	case objects.Failed, objects.Unreachable, objects.Hangs, objects.Throttled, objects.Denied:
		return true
	}
	return false
}

// canReadOthers tries the oldest object of the archive and a new one, since a key that encrypts only one of them may be revoked.
func (j judging) canReadOthers(ctx context.Context, name string) bool {
	id, suspect, _ := strings.Cut(name, "/")
	if suspect == objects.Marker || strings.HasPrefix(suspect, permit.ProbesDir+"/") {
		return false
	}
	a := Archive{j.Guard, id}
	if _, err := a.Marker(ctx); err != nil {
		return false
	}
	roll, err := a.Roll(ctx)
	if err != nil {
		return false
	}
	tried := 0
	for _, point := range slices.Backward(roll.Points) {
		if catalog.PointName(point, catalog.KindPoint) == suspect {
			continue
		}
		if _, err := a.Head(ctx, point); err == nil {
			return true
		}
		if tried++; tried == witnessesMax {
			break
		}
	}
	return tried == 0
}
