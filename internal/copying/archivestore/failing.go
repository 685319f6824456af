package archivestore

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

const (
	// An object counts as damaged once its reads have failed for failingFor, while other objects could be read. The
	// error does not matter, because stores use the same statuses for throttling and for lost data.
	failingFor = time.Minute
	// confirmFor is how long a call still tries an object that already counts as damaged, or any with WithBriefRetries.
	confirmFor = 3 * time.Second
	// The pause between two reads of an object grows from failingPauseMin to failingPauseMax.
	failingPauseMin, failingPauseMax = time.Second, 5 * time.Second
	// Up to failuresMax failed reads are remembered, each for failureLife after its last attempt.
	failuresMax = 10_000
	failureLife = 10 * time.Minute
	// probePointsMax is how many of the newest restore points are read to test whether the store works. One is not
	// enough, because that point may be damaged too.
	probePointsMax = 3
)

// diagnosingStore wraps a store, and distinguishes the failure of a single object from an outage of the store.
// Garage, MinIO and Ceph still list objects whose data is lost, and reply for them as in an outage: with 500, 503,
// or a truncated body.
type diagnosingStore struct {
	*objects.Guard
	clock    clock.Clock
	failures *readFailures
}

func newDiagnosingStore(store *objects.Guard, c clock.Clock) diagnosingStore {
	return diagnosingStore{store, c, &readFailures{byRead: map[objectRead]readFailure{}}}
}

// knownDamageKey marks a context whose reads are of objects that the metadata already records as damaged.
type knownDamageKey struct{}

type briefRetriesKey struct{}

// WithBriefRetries returns a context whose reads of a failing object end after a few seconds, with the cause
// archivecall.Retriable. The object still counts as damaged once such reads add up to a minute.
func WithBriefRetries(ctx context.Context) context.Context {
	return context.WithValue(ctx, briefRetriesKey{}, true)
}

// Get reads an object. If the object keeps failing while other objects can be read, the error has the cause
// objects.Failing. If the context ends before that is decided, the cause is archivecall.Retriable.
func (j diagnosingStore) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	read, began := objectRead{name, from, most}, j.clock.Now()
	var undecided error
	for {
		content, err := j.Guard.Get(ctx, name, from, most)
		failsAlone := ctx.Err() == nil && mayBeObjectError(err) && j.canReadOthers(ctx, name)
		if err != nil && ctx.Err() != nil {
			return nil, cmp.Or(undecided, err)
		}
		if !failsAlone {
			j.failures.forget(read)
			return content, err
		}
		isDamaged := j.failures.add(read, began, j.clock.Now()) >= failingFor || ctx.Value(knownDamageKey{}) != nil
		tried := j.clock.Since(began)
		if isDamaged && undecided != nil && tried >= confirmFor {
			return nil, objects.Errorf(objects.Failing, "%s keeps failing while other objects can be read: %v", name, err)
		}
		undecided = objects.Errorf(archivecall.Retriable, "%s cannot be read, and counts as damaged if that lasts a minute: %v", name, err)
		endsEarly := !isDamaged && tried >= confirmFor && ctx.Value(briefRetriesKey{}) != nil
		if endsEarly || !clock.Wait(ctx, j.clock, min(max(tried/4, failingPauseMin), failingPauseMax), nil) {
			return nil, undecided
		}
	}
}

// objectRead identifies a read. It includes the range, because a store can lose a part of an object.
type objectRead struct {
	name string
	from int64
	most int
}

type readFailure struct {
	lasted time.Duration // the time in which some call was trying the read
	lastAt time.Time
}

// readFailures adds up how long each read has failed, because many callers give up before failingFor and try again.
// It is safe for concurrent use.
type readFailures struct {
	mu     sync.Mutex
	byRead map[objectRead]readFailure
}

// add records that a read has failed from `began` until `now`, and returns for how long it has failed in all.
func (r *readFailures) add(read objectRead, began, now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, isKnown := r.byRead[read]
	if !isKnown && len(r.byRead) == failuresMax {
		clear(r.byRead) // Forgetting can only delay a report.
	}
	if !isKnown || now.Sub(f.lastAt) > failureLife {
		f = readFailure{lastAt: began}
	}
	f = readFailure{lasted: f.lasted + min(now.Sub(began), now.Sub(f.lastAt)), lastAt: now}
	r.byRead[read] = f
	return f.lasted
}

func (r *readFailures) forget(read objectRead) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byRead, read)
}

// isFailing reports whether `err` is about an object that counts as damaged, but may be intact.
func isFailing(err error) bool { return objects.CauseOf(err) == objects.Failing }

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
