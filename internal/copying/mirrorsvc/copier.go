package mirrorsvc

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
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// copier copies the mirror partitions of one link that this broker leads. Its router goroutine hands each partition
// to the sourceFetcher for the partition's leader at the source.
type copier struct {
	s          *Service
	name       string
	began      time.Time
	stop       context.CancelFunc
	start      func(*sourceFetcher)
	wakeRouter chan struct{} // signalled when replicas wait to be routed
	meter      rateMeter
	// followed is the metadata offset from which the replicas were built. Only the goroutine that calls follow uses
	// it.
	followed    kafka.Offset
	loggedCause mirrorsource.Cause // last pause cause logged; only the router goroutine uses it
	restored    Records            // source of a restore; only the router goroutine uses it

	mu             sync.Mutex
	replicas       map[kafka.TopicIDPartition]*replica // the map is replaced, never modified in place
	waiting        []*replica                          // replicas that wait to be assigned to a fetcher
	fetchers       map[fetcherKey]*sourceFetcher
	throttledUntil time.Time // when the throttle allows the next fetch
}

func newCopier(s *Service, name string) *copier {
	return &copier{s: s, name: name, began: s.o.Clock.Now(), wakeRouter: make(chan struct{}, 1), fetchers: map[fetcherKey]*sourceFetcher{},
		followed: kafka.NoOffset}
}

// link returns the link's metadata, or the zero value if the link was removed.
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

// maintenanceInterval returns the pause between two maintenance passes over all replicas. It grows with the number
// of replicas, up to RoundEvery.
func (c *copier) maintenanceInterval() time.Duration {
	return min(max(maintenanceEvery, time.Duration(len(c.all()))*time.Millisecond), RoundEvery)
}

// follow updates the copier's replicas to the link's mirror partitions that this broker leads according to the
// image.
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
			who.divergence, _ = t.Mirror.DivergenceOf(state.Index)
			p, _ := c.s.o.Broker.ByID(t.ID, state.Index) // the health report names a partition that fails to open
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
	c.enqueue(slices.DeleteFunc(made, func(r *replica) bool { return r.view.Load().state == mirrorcall.Diverged })...)
}

// enqueue hands replicas to the router goroutine, which assigns them to fetchers.
func (c *copier) enqueue(list ...*replica) {
	if len(list) == 0 {
		return
	}
	c.mu.Lock()
	c.waiting = append(c.waiting, list...)
	c.mu.Unlock()
	clock.Signal(c.wakeRouter)
}

// route assigns each waiting replica whose retry time has come to the fetcher for its leader at the source. It
// returns how long the router may sleep.
func (c *copier) route(ctx context.Context) time.Duration {
	now := c.s.o.Clock.Now()
	c.mu.Lock()
	list := slices.DeleteFunc(c.waiting, func(r *replica) bool { return r.ended.Load() })
	c.waiting = nil
	c.mu.Unlock()
	var due, later []*replica
	for _, r := range list {
		// Replicas that are nearly due are retried in this pass too. Thousands of replicas would otherwise query
		// the source one by one.
		if r.retryAt.Sub(now) > r.pause/4 {
			later = append(later, r)
		} else if why := c.refusal(r); why != nil {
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

// refusal returns why a paused replica cannot resume yet, or nil. Only a replica with records to append begins to wait
// for eviction, so that a complete partition is never reported as paused.
func (c *copier) refusal(r *replica) *mirrorsource.Error {
	if why := r.view.Load().problem; why != nil && why.Cause == mirrorsource.AwaitsEviction && c.s.awaitsEviction(r.p, 0) {
		return why
	}
	return r.refusal()
}

// assign looks up the replicas' leaders at the source and hands each replica to the matching fetcher. It pauses and
// returns the replicas that could not be assigned.
func (c *copier) assign(ctx context.Context, list []*replica) (left []*replica) {
	if len(list) == 0 {
		return nil
	}
	ctx, cancel := c.s.withTimeout(ctx)
	defer cancel()
	var cluster mirrorsource.Cluster
	from, err := c.records()
	if err == nil {
		cluster, err = from.Describe(ctx, topicsOf(list))
	}
	failed, id, now := mirrorsource.ErrorOf(err), c.link().Source, c.s.o.Clock.Now()
	for _, r := range list {
		t, why := r.find(cluster, id)
		if failed != nil {
			why = failed
		}
		if why == nil {
			why = c.addToFetcher(from, fetcherKey{t.Partitions[r.id.Partition].Leader, !t.ID.IsZero()}, r)
		}
		if why != nil {
			r.halt(now, mirrorcall.Paused, why, nil)
			left = append(left, r)
		}
	}
	c.logPause(left)
	return left
}

// records returns the source that the copier reads from. For a restore from the archive, the copier opens a source
// of its own, which lives as long as the copier.
func (c *copier) records() (_ Records, err error) {
	if !meta.IsRestoreLink(c.name) {
		return c.s.source(c.name)
	}
	if c.restored == nil {
		c.restored, err = c.s.o.Restored(c.name)
	}
	return c.restored, err
}

// logPause logs why replicas are paused. A cause is logged once, however many partitions have it and however often
// they retry.
func (c *copier) logPause(paused []*replica) {
	if len(paused) == 0 {
		c.loggedCause = ""
		return
	}
	if why := paused[0].view.Load().problem; why.Cause != c.loggedCause {
		c.loggedCause = why.Cause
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

func (c *copier) addToFetcher(from Records, key fetcherKey, r *replica) *mirrorsource.Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.fetchers[key]
	if l == nil {
		reader, err := from.Reader(key.address, key.byID)
		if err != nil {
			return mirrorsource.ErrorOf(err)
		}
		l = &sourceFetcher{c: c, key: key, reader: reader, entered: make(chan struct{}, 1)}
		c.fetchers[key] = l
		c.start(l)
	}
	l.entering = append(l.entering, r)
	clock.Signal(l.entered)
	return nil
}

// These constants limit the size of fetch responses. One response gets between replyMin and replyMax bytes, and all
// fetchers of a link together stay near repliesMax. The fetchers hold twice that amount in memory.
const (
	repliesMax = 30 << 20
	replyMax   = 10 << 20
	replyMin   = 1 << 20
)

// fetchBudget returns how long a fetcher must wait for the link's throttle, and how many bytes it may then fetch.
func (c *copier) fetchBudget(now time.Time) (wait time.Duration, maxBytes int) {
	throttle := c.link().Throttle
	c.mu.Lock()
	defer c.mu.Unlock()
	fetchers := max(1, len(c.fetchers))
	maxBytes = min(max(repliesMax/fetchers, replyMin), replyMax)
	if throttle == 0 {
		return 0, maxBytes
	}
	return c.throttledUntil.Sub(now), int(min(int64(maxBytes), max(throttle/int64(2*fetchers), 1)))
}

// chargeThrottle counts appended bytes towards the link's rate and its throttle.
func (c *copier) chargeThrottle(now time.Time, bytes int) {
	c.meter.bytes.Add(int64(bytes))
	throttle := c.link().Throttle
	if throttle == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.throttledUntil.Before(now) {
		c.throttledUntil = now
	}
	c.throttledUntil = c.throttledUntil.Add(time.Duration(float64(bytes) / float64(throttle) * float64(time.Second)))
}

// reportDiverged stores in the metadata which partitions have diverged from the source. The divergence must be
// stored because the source eventually deletes the differing records, and the next leader's divergence check would
// then pass.
func (c *copier) reportDiverged(ctx context.Context) {
	var command controller.ReportDiverged
	for _, r := range c.all() {
		if d := r.view.Load().diverged; d != nil {
			command.Partitions = append(command.Partitions, controller.DivergedPartition{ID: r.id.TopicID, Epoch: r.epoch,
				Divergence: meta.Divergence{Partition: r.id.Partition, At: d.At, Reason: d.Reason}})
		}
	}
	if len(command.Partitions) == 0 {
		return
	}
	// The partitions stay stopped, and the next maintenance pass reports them again.
	if _, err := c.s.submit(ctx, command); err != nil && ctx.Err() == nil {
		c.s.o.Log.Warn("diverged partitions could not be reported yet", "link", c.name, "error", err)
	}
}

func (c *copier) brokerStatus() mirrorcall.BrokerStatus {
	now := c.s.o.Clock.Now()
	w := mirrorcall.BrokerStatus{Rate: c.meter.rate.Load(), Copied: c.meter.bytes.Load()}
	all := c.all()
	w.Partitions = slices.Grow(w.Partitions, len(all))
	for _, r := range all {
		if r.mirror().Leads() {
			p := r.progress(c.s.o.Self, c.began, now)
			p.Bytes, p.EvictionBlocker = c.s.copiedBytes(r.p), c.s.evictionBlocker(r.p)
			w.Partitions = append(w.Partitions, c.s.o.Faults.falsifyProgress(p))
		}
	}
	return w
}

// rateMeter measures the copy rate, in bytes per second, over the most recent samples.
type rateMeter struct {
	bytes, rate atomic.Int64
	past        []sample // used only by the goroutine that calls note
}

type sample struct {
	at    time.Time
	bytes int64
}

const meterSamples = 10

func (m *rateMeter) note(now time.Time) {
	last := sample{now, m.bytes.Load()}
	m.past = append(m.past[max(0, len(m.past)-meterSamples):], last)
	if took := now.Sub(m.past[0].at); took > 0 {
		m.rate.Store(int64(float64(last.bytes-m.past[0].bytes) / took.Seconds()))
	}
}
