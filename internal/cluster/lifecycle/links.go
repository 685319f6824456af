package lifecycle

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// recheckMax is a little longer than a probe takes to be overdue.
	recheckMax  = reach.ProbeEvery + 100*time.Millisecond
	recheckLook = 10 * time.Millisecond
)

// Links probes the links of this broker, and knows how they are.
type Links struct {
	o    *Options
	kick chan struct{} // holds one: a probe may be due
	mu   struct {
		sync.Mutex
		tracker reach.Tracker
	}
}

// with calls f, which does not wait, under the lock.
func (k *Links) with(f func(t *reach.Tracker, now time.Time)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f(&k.mu.tracker, k.o.Env.Clock.Now())
}

// All are those worth telling, see reach.Tracker.Links.
func (k *Links) All() (list []reach.Link) {
	k.with(func(t *reach.Tracker, now time.Time) { list = t.Links(now) })
	return list
}

// Broken are the broken ones to members that are not fenced. To one that is, a failed probe proves nothing: it may be down.
func (k *Links) Broken() []reach.Link {
	image := k.o.Quorum.Image()
	return slices.DeleteFunc(k.All(), func(l reach.Link) bool {
		other := image.Broker(l.Other(k.o.Registration.ID))
		return !l.State.IsBroken() || other == nil || other.Fenced
	})
}

// Own is what the probes of this broker say of one link.
func (k *Links) Own(id kafka.BrokerID) (l reach.Link) {
	k.with(func(t *reach.Tracker, now time.Time) { l = t.Own(id, now) })
	return l
}

// Suspect has a link probed soon. It never waits.
func (k *Links) Suspect(id kafka.BrokerID) {
	k.with(func(t *reach.Tracker, now time.Time) {
		if t.Suspect(id, now) {
			clock.Signal(k.kick)
		}
	})
}

// Recheck probes every link now, and returns when each is known to be sound or not.
func (k *Links) Recheck(ctx context.Context) {
	k.with((*reach.Tracker).SuspectAll)
	clock.Signal(k.kick)
	for began := k.o.Env.Clock.Now(); k.o.Env.Clock.Since(began) < recheckMax; {
		settled := false
		k.with(func(t *reach.Tracker, now time.Time) { settled = t.IsSettled(now) })
		if settled || !clock.Wait(ctx, k.o.Env.Clock, recheckLook, nil) {
			return
		}
	}
}

// meet takes the members of an image. A founder that has not come yet has no address.
func (k *Links) meet(image *meta.Image) {
	var members []reach.Member
	for _, b := range image.Brokers() {
		if b.ID != k.o.Registration.ID && !b.IsExpected() {
			members = append(members, reach.Member{ID: b.ID, Epoch: b.Epoch, Fenced: b.Fenced})
		}
	}
	k.with(func(t *reach.Tracker, _ time.Time) { t.Meet(members) })
}

// run begins the probes that are due. start runs one beside it.
func (k *Links) run(ctx context.Context, start func(func())) {
	said := map[kafka.BrokerID]bool{}
	began := k.o.Env.Clock.Now()
	for {
		k.meet(k.o.Quorum.Image())
		var due []reach.Probe
		k.with(func(t *reach.Tracker, now time.Time) { due = t.Due(now) })
		for _, p := range due {
			start(func() { k.probe(ctx, p) })
		}
		k.say(said)
		if !clock.Wait(ctx, k.o.Env.Clock, reach.ProbeEvery-k.o.Env.Clock.Since(began)%reach.ProbeEvery, k.kick) {
			return
		}
	}
}

func (k *Links) probe(ctx context.Context, p reach.Probe) {
	result, err := k.o.Peers.Probe(ctx, p.ID)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		k.o.Log.Debug("a probe of a link has failed", "broker", p.ID, "error", err)
	}
	wasBroken := k.Own(p.ID).State.IsBroken()
	k.with(func(t *reach.Tracker, now time.Time) { t.Told(p, result, now) })
	if wasBroken && err == nil {
		k.o.Peers.Reached(p.ID)
	}
}

// say logs each link once when it breaks, and once when it works again. said has the other ends of those in between.
func (k *Links) say(said map[kafka.BrokerID]bool) {
	for _, l := range k.Broken() {
		if other := l.Other(k.o.Registration.ID); !said[other] {
			said[other] = true
			k.o.Log.Warn("a link between brokers is broken: " + l.String() + "; " + l.Advice())
		}
	}
	for other := range said {
		if !reach.UnprovenOf(k.All()).Has(k.o.Registration.ID, other) {
			delete(said, other)
			k.o.Log.Info("a link between brokers is not broken any more", "broker", other)
		}
	}
}
