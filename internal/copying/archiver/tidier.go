package archiver

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
)

const (
	// searchAfter is how long a new leader waits before it looks for leftovers, so that the last put of the former one has arrived.
	searchAfter = time.Minute
	// foundMax bounds the lists that wait for their deletion. Further leftovers are found again, or go when their version expires.
	foundMax = 20_000
)

// tidier deletes what failed uploads have left in the partitions that are led here. It needs no point to have expired.
// The uploader tells it of its own leftovers. It searches for those of others in each new leadership, and then with each sweep.
type tidier struct {
	s     *Service
	chore *chore
	// restsUntil is of its goroutine.
	restsUntil time.Time

	mu       sync.Mutex
	searches map[kafka.TopicIDPartition]search
	found    []found
}

// search is what the next look at a partition goes by.
type search struct {
	claim controller.Claim
	epoch kafka.LeaderEpoch
	at    time.Time
	// suspect is the version that leftovers may have; 0: none. accepted is its manifest, which the metadata may have replaced since.
	suspect  int64
	accepted *meta.Manifest
	offered  int64 // see catalog.Attempts
}

type found struct {
	catalog.Leftovers
	claim controller.Claim
}

func newTidier(s *Service) *tidier {
	return &tidier{s: s, chore: &chore{s: s, of: archivecall.Leftovers}, searches: map[kafka.TopicIDPartition]search{}}
}

// noteLeadership comes before each upload. An earlier leader may have worked on the version after m.
func (t *tidier) noteLeadership(a *meta.Archive, id kafka.TopicIDPartition, epoch kafka.LeaderEpoch, m *meta.Manifest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x, claim := t.searches[id], controller.ClaimOf(a); x.claim != claim || x.epoch != epoch {
		t.searches[id] = search{claim: claim, epoch: epoch, at: t.s.now().Add(searchAfter), suspect: a.NextVersion(m)}
	}
}

func (t *tidier) noteAccepted(m *meta.Manifest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x := t.searches[m.ID]; x.suspect == m.Version {
		x.suspect, x.accepted = 0, m
		t.searches[m.ID] = x
	}
}

// noteRefused spares the objects of a manifest until its version is taken: an earlier offer of it may have got no answer.
func (t *tidier) noteRefused(claim controller.Claim, m meta.Manifest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.searches[m.ID] = search{claim: claim, epoch: m.Epoch, at: t.s.now().Add(searchAfter), suspect: m.Version, offered: m.Version}
}

// discard takes objects that this process has put, and that no offered manifest lists.
func (t *tidier) discard(claim controller.Claim, id kafka.TopicIDPartition, names []string) {
	t.add(found{catalog.Leftovers{ID: id, Names: names}, claim})
}

func (t *tidier) add(f found) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(f.Names) > 0 && len(t.found) < foundMax {
		t.found = append(t.found, f)
	}
}

func (t *tidier) look(ctx context.Context) {
	image := t.s.o.Quorum.Image()
	due := t.due(image)
	if !image.Archive().IsOwned() {
		t.chore.forget()
		return
	}
	claim := controller.ClaimOf(image.Archive())
	if !t.s.mayDelete(claim) {
		return
	}
	for _, id := range due {
		a, err := t.s.o.Stores.Archive("", claim.Archive)
		if err == nil {
			err = t.search(ctx, a, claim, id)
		}
		if err != nil { // the sweep lists the same directory, and says what is wrong
			t.change(id, func(x *search) { x.at = t.s.now().Add(sweepFirst) })
		}
		if !t.s.mayDelete(claim) {
			return
		}
	}
	if t.s.keepsObjects(image) {
		t.chore.forget()
	} else if t.chore.isDue() {
		t.delete(ctx, claim)
	}
}

// due forgets what is no longer this broker's, and returns some of the partitions that are to be searched now.
func (t *tidier) due(image *meta.Image) (ids []kafka.TopicIDPartition) {
	now := t.s.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.found = slices.DeleteFunc(t.found, func(f found) bool { return !isOf(image, f.claim) })
	if now.Before(t.restsUntil) {
		return nil
	}
	for id, x := range t.searches {
		if now.Before(x.at) {
			continue
		}
		if p, exists := image.Partition(id); !exists || p.LeaderEpoch != x.epoch || !isOf(image, x.claim) {
			delete(t.searches, id)
		} else if len(ids) < sweepAtOnce {
			ids = append(ids, id)
		}
	}
	if len(ids) < sweepAtOnce {
		t.restsUntil = now.Add(paced(lookEvery, len(t.searches)) - lookEvery)
	}
	return ids
}

func (t *tidier) change(id kafka.TopicIDPartition, do func(*search)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.searches[id]
	do(&x)
	t.searches[id] = x
}

// search keeps the order that catalog.Attempts needs: the listing, then the uploads of this process, then the metadata.
func (t *tidier) search(ctx context.Context, a archive.Archive, claim controller.Claim, id kafka.TopicIDPartition) error {
	names, err := a.NamesOf(ctx, id)
	if err != nil {
		return err
	}
	own, isKnown := t.s.uploader.own(id)
	var was search
	t.change(id, func(x *search) { was = *x })
	image := t.s.o.Quorum.Image()
	x := catalog.Attempts{ID: id, Epoch: was.epoch, Accepted: cmp.Or(was.accepted, image.Manifest(id)), Own: own, IsBusy: !isKnown,
		Offered: was.offered}
	if !isOf(image, claim) || was.claim != claim {
		return errNotNow
	}
	if x.Accepted != nil {
		x.Listed, err = a.MadeFor(ctx, x.Accepted)
	}
	if archive.IsDamage(err) { // or it has expired, and its leftovers with it
		x.Accepted = nil
	} else if err != nil {
		return err
	}
	if len(x.Leftovers(names, image).Names) > 0 { // most partitions have none, and cost the controller nothing
		if image, err = t.s.current(ctx); err != nil || !isOf(image, claim) {
			return errNotNow
		}
		t.add(found{x.Leftovers(names, image), claim})
	}
	t.change(id, func(now *search) { t.planNext(now, was, x.KnowsNext(image)) })
	return nil
}

// planNext comes after a search that went by was. One that has not seen the suspect version is repeated soon.
func (t *tidier) planNext(x *search, was search, knewNext bool) {
	switch {
	case *x != was:
	case x.suspect != 0 && !knewNext:
		x.at = t.s.now().Add(searchAfter)
	default:
		x.at, x.suspect, x.accepted = t.s.now().Add(max(t.s.sweepEvery(), searchAfter)), 0, nil
	}
}

// take removes some of the lists that may go now.
func (t *tidier) take() (ready []found) {
	t.mu.Lock()
	isEmpty := len(t.found) == 0
	t.mu.Unlock()
	if isEmpty {
		return nil
	}
	newest, isFull := int64(0), t.s.isFull()
	if p := newestStored(t.s.o.Quorum.Image()); p != nil {
		newest = p.ID.Number
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.found = slices.DeleteFunc(t.found, func(f found) bool {
		goes := len(ready) < sweepAtOnce && f.MayGo(newest, isFull)
		if goes {
			ready = append(ready, f)
		}
		return goes
	})
	return ready
}

// delete puts what has failed behind the rest, so that it stops no other.
func (t *tidier) delete(ctx context.Context, claim controller.Claim) {
	ready := t.take()
	if len(ready) == 0 {
		t.chore.forget()
		return
	}
	l, err := t.s.leaveForObjects(ctx, claim)
	if err == nil {
		ready, err = workOff(ready, t.chore, func(f found) error { return l.Leftovers(ctx, f.Leftovers) })
		t.s.deleted.Add(l.Deleted)
	}
	for _, f := range ready {
		t.add(f)
	}
	t.chore.noteLeft(len(ready))
	t.chore.noteTry(ctx, err)
}
