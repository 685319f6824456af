package mirror

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// copier has the partitions of one link that this broker leads.
type copier struct {
	s        *Service
	name     string
	began    time.Time
	stop     context.CancelFunc
	start    func(*lane)
	returned chan struct{} // the router has work
	meter    meter
	followed kafka.Offset // the metadata that its replicas are made of; of the goroutine that follows it
	said     source.Cause // of the router
	restored Records      // of the router

	mu       sync.Mutex
	replicas map[kafka.TopicIDPartition]*replica // replaced, and never changed in place
	waiting  []*replica                          // for the router
	lanes    map[laneKey]*lane
	freeAt   time.Time // when the throttle allows the next fetch
}

func newCopier(s *Service, name string) *copier {
	return &copier{s: s, name: name, began: s.o.Clock.Now(), returned: make(chan struct{}, 1), lanes: map[laneKey]*lane{},
		followed: kafka.NoOffset}
}

// link is empty once it was removed.
func (c *copier) link() meta.Link {
	if l := c.s.o.Quorum.Image().Link(c.name); l != nil {
		return *l
	}
	return meta.Link{}
}

func (c *copier) all() map[kafka.TopicIDPartition]*replica {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.replicas
}

// rest is the pause between two looks over all replicas. It grows with their number, up to that of a round.
func (c *copier) rest() time.Duration {
	return min(max(lookEvery, time.Duration(len(c.all()))*time.Millisecond), RoundEvery)
}

// follow makes the replicas those that are led here.
func (c *copier) follow(image *meta.Image) {
	applied := min(image.Offset(), c.s.o.Broker.Applied())
	if applied == c.followed && applied == image.Offset() {
		return
	}
	c.followed = applied
	old, next, now := c.all(), map[kafka.TopicIDPartition]*replica{}, c.s.o.Clock.Now()
	var made []*replica
	for _, t := range mirrorsOf(image, c.name) {
		for _, state := range t.Partitions {
			if state.Leader != c.s.o.Self {
				continue
			}
			who := identity{id: kafka.TopicIDPartition{TopicID: t.ID, Partition: state.Index}, topic: t.Name, sourceID: t.Mirror.SourceID,
				epoch: state.LeaderEpoch}
			who.stopped, _ = t.Mirror.DivergenceOf(state.Index)
			p, _ := c.s.o.Broker.ByID(t.ID, state.Index) // health names one that does not open
			if r := old[who.id]; r != nil && r.identity == who && r.p == p {
				next[who.id] = r
			} else if p != nil && p.Mirror(who.epoch).Leads() {
				next[who.id] = newReplica(who, p, now)
				made = append(made, next[who.id])
			}
		}
	}
	for id, r := range old {
		r.ended.Store(next[id] != r)
	}
	c.mu.Lock()
	c.replicas = next
	c.mu.Unlock()
	c.giveBack(slices.DeleteFunc(made, func(r *replica) bool { return r.shown.Load().state == mirrorcall.Diverged })...)
}

// giveBack hands replicas to the router.
func (c *copier) giveBack(list ...*replica) {
	if len(list) == 0 {
		return
	}
	c.mu.Lock()
	c.waiting = append(c.waiting, list...)
	c.mu.Unlock()
	clock.Signal(c.returned)
}

// route gives the replicas that are due to the lanes of their leaders at the source. It returns how long it may rest.
func (c *copier) route(ctx context.Context) time.Duration {
	now := c.s.o.Clock.Now()
	c.mu.Lock()
	list := slices.DeleteFunc(c.waiting, func(r *replica) bool { return r.ended.Load() })
	c.waiting = nil
	c.mu.Unlock()
	var due, later []*replica
	for _, r := range list {
		// Those that are nearly due come along: thousands would otherwise ask the source one by one.
		if r.retryAt.Sub(now) > r.pause/4 {
			later = append(later, r)
		} else if why := r.refusal(); why != nil {
			r.halt(now, mirrorcall.Paused, why, nil)
			later = append(later, r)
		} else {
			due = append(due, r)
		}
	}
	later = append(later, c.assign(ctx, due)...)
	rest := time.Hour
	for _, r := range later {
		rest = min(rest, r.retryAt.Sub(c.s.o.Clock.Now()))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting = append(c.waiting, later...)
	return max(rest, retryFirst/2)
}

// assign returns the replicas that have found no lane.
func (c *copier) assign(ctx context.Context, list []*replica) (left []*replica) {
	if len(list) == 0 {
		return nil
	}
	ctx, cancel := c.s.within(ctx)
	defer cancel()
	var cluster source.Cluster
	from, err := c.records()
	if err == nil {
		cluster, err = from.Describe(ctx, topicsOf(list))
	}
	failed, id, now := source.ErrorOf(err), c.link().Source, c.s.o.Clock.Now()
	for _, r := range list {
		t, why := r.find(cluster, id)
		if failed != nil {
			why = failed
		}
		if why == nil {
			why = c.enter(from, laneKey{t.Partitions[r.id.Partition].Leader, !t.ID.IsZero()}, r)
		}
		if why != nil {
			r.halt(now, mirrorcall.Paused, why, nil)
			left = append(left, r)
		}
	}
	c.say(left)
	return left
}

// records is the source. A restore has its own, which goes with the copier.
func (c *copier) records() (_ Records, err error) {
	if !meta.IsRestoreLink(c.name) {
		return c.s.source(c.name)
	}
	if c.restored == nil {
		c.restored, err = c.s.o.Restored(c.name)
	}
	return c.restored, err
}

// say logs a cause once, however many partitions have it and however often they try.
func (c *copier) say(paused []*replica) {
	if len(paused) == 0 {
		c.said = ""
		return
	}
	if why := paused[0].shown.Load().trouble; why.Cause != c.said {
		c.said = why.Cause
		c.s.o.Log.Warn("mirror is paused", "link", c.name, "topic", paused[0].topic, "partitions", len(paused), "cause", why.Cause,
			"error", why.Text)
	}
}

func topicsOf(list []*replica) []string {
	names := map[string]bool{}
	for _, r := range list {
		names[r.topic] = true
	}
	return slices.Sorted(maps.Keys(names))
}

func (c *copier) enter(from Records, key laneKey, r *replica) *source.Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.lanes[key]
	if l == nil {
		reader, err := from.Reader(key.address, key.byID)
		if err != nil {
			return source.ErrorOf(err)
		}
		l = &lane{c: c, key: key, reader: reader, entered: make(chan struct{}, 1)}
		c.lanes[key] = l
		c.start(l)
	}
	l.entering = append(l.entering, r)
	clock.Signal(l.entered)
	return nil
}

// The bytes of one reply. All lanes together stay near repliesMax, and hold that twice.
const (
	repliesMax = 24 << 20
	replyMax   = 8 << 20
	replyMin   = 1 << 20
)

// allowance is how long a lane has to wait for the throttle, and how much it may then fetch.
func (c *copier) allowance(now time.Time) (wait time.Duration, maxBytes int) {
	throttle := c.link().Throttle
	c.mu.Lock()
	defer c.mu.Unlock()
	lanes := max(1, len(c.lanes))
	maxBytes = min(max(repliesMax/lanes, replyMin), replyMax)
	if throttle == 0 {
		return 0, maxBytes
	}
	return c.freeAt.Sub(now), int(min(int64(maxBytes), max(throttle/int64(2*lanes), 1)))
}

// spend counts bytes that were appended.
func (c *copier) spend(now time.Time, bytes int) {
	c.meter.bytes.Add(int64(bytes))
	throttle := c.link().Throttle
	if throttle == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.freeAt.Before(now) {
		c.freeAt = now
	}
	c.freeAt = c.freeAt.Add(time.Duration(float64(bytes) / float64(throttle) * float64(time.Second)))
}

// report has the metadata say which partitions have diverged. A week later the source has deleted what differed, and the
// check of the next leader would pass.
func (c *copier) report(ctx context.Context) {
	var command controller.ReportDiverged
	for _, r := range c.all() {
		if d := r.shown.Load().diverged; d != nil {
			command.Partitions = append(command.Partitions, controller.DivergedPartition{ID: r.id.TopicID, Epoch: r.epoch,
				Divergence: meta.Divergence{Partition: r.id.Partition, At: d.At, Reason: d.Reason}})
		}
	}
	if len(command.Partitions) == 0 {
		return
	}
	if _, err := c.s.submit(ctx, command); err != nil && ctx.Err() == nil { // they stay stopped, and it is tried again
		c.s.o.Log.Warn("diverged partitions could not be reported yet", "link", c.name, "error", err)
	}
}

func (c *copier) work() mirrorcall.Work {
	now := c.s.o.Clock.Now()
	w := mirrorcall.Work{Rate: c.meter.rate.Load(), Copied: c.meter.bytes.Load()}
	all := c.all()
	w.Partitions = slices.Grow(w.Partitions, len(all))
	for _, r := range all {
		if r.mirror().Leads() {
			w.Partitions = append(w.Partitions, c.s.o.Faults.bend(r.progress(c.s.o.Self, c.began, now)))
		}
	}
	return w
}

// meter has the rate of the last seconds.
type meter struct {
	bytes, rate atomic.Int64
	past        []sample // of the goroutine that notes
}

type sample struct {
	at    time.Time
	bytes int64
}

const meterSamples = 10

func (m *meter) note(now time.Time) {
	last := sample{now, m.bytes.Load()}
	m.past = append(m.past[max(0, len(m.past)-meterSamples):], last)
	if took := now.Sub(m.past[0].at); took > 0 {
		m.rate.Store(int64(float64(last.bytes-m.past[0].bytes) / took.Seconds()))
	}
}
