package mirrorsvc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/clock"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/objects"
)

const (
	fetchWait = 500 * time.Millisecond
	// commitWait is how long a fetch response waits for the partition's previous append to be committed. After that
	// the partition is paused, so that it does not delay the other partitions.
	commitWait = 2 * time.Second
	// probeEvery is how often a busy fetcher sends a separate fetch for one partition that has been getting no
	// records.
	probeEvery = time.Second
	// fetcherIdle is how long a fetcher without partitions keeps its connection.
	fetcherIdle = 30 * time.Second
	// After a response smaller than smallReply bytes, a fetcher pauses for pauseMin plus pausePerPartition for each
	// partition, because every fetch costs work for all partitions.
	smallReply        = 256 << 10
	pausePerPartition = 10 * time.Microsecond
	pauseMin          = 5 * time.Millisecond
)

type fetcherKey struct {
	address string
	byID    bool
}

// sourceFetcher copies the partitions that one broker of the source leads, much like a replica fetcher thread in
// Kafka.
type sourceFetcher struct {
	c        *copier
	key      fetcherKey
	reader   Reader
	entering []*replica // newly assigned replicas; guarded by copier.mu
	entered  chan struct{}

	replicas   []*replica
	scope      Scope // scope of the next fetch
	partitions []mirrorsource.FetchPartition
	copy       mirror.AppendBuffer
	probedAt   time.Time
	probed     int // counts probes, to rotate among the starved partitions
}

func (l *sourceFetcher) now() time.Time { return l.c.s.o.Clock.Now() }

func (l *sourceFetcher) run(ctx context.Context) {
	defer l.reader.Close()
	for idle := false; ctx.Err() == nil; {
		entering, open := l.takeEntering(idle)
		if !open {
			return
		}
		l.admit(ctx, entering)
		l.replicas = slices.DeleteFunc(l.replicas, func(r *replica) bool { return r == nil || r.ended.Load() })
		wait, maxBytes := l.c.fetchBudget(l.now())
		switch idle = len(l.replicas) == 0; {
		case idle:
			clock.Wait(ctx, l.c.s.o.Clock, fetcherIdle, l.entered)
		case wait > 0:
			clock.Wait(ctx, l.c.s.o.Clock, min(wait, maintenanceEvery), nil) // wake up early, because the throttle may be lifted
		default:
			l.fetch(ctx, maxBytes)
		}
	}
}

// takeEntering returns the replicas that the router has newly assigned to this fetcher. If the fetcher was idle and
// got none, takeEntering unregisters the fetcher and returns open = false.
func (l *sourceFetcher) takeEntering(idle bool) (entering []*replica, open bool) {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	entering, l.entering = l.entering, nil
	if idle && len(entering) == 0 {
		delete(l.c.fetchers, l.key)
		return nil, false
	}
	return entering, true
}

// admit starts the divergence check for newly assigned replicas. First it has the source broker that this fetcher
// is connected to confirm the cluster id, the topic id and its leadership.
func (l *sourceFetcher) admit(ctx context.Context, list []*replica) {
	if len(list) == 0 {
		return
	}
	ctx, cancel := l.c.s.withTimeout(ctx)
	defer cancel()
	cluster, err := l.reader.Describe(ctx, topicsOf(list))
	failed, id := mirrorsource.ErrorOf(err), l.c.link().Source
	for _, r := range list {
		t, why := r.find(cluster, id)
		switch {
		case failed != nil:
			why = failed
		case why == nil && (fetcherKey{t.Partitions[r.id.Partition].Leader, !t.ID.IsZero()}) != l.key:
			why = mirrorsource.Errorf(mirrorsource.NoLeader, "the partition has another leader at the source")
		}
		if why == nil {
			why = r.begin(t, l.c.s.o.Clock)
		}
		if why != nil {
			l.pause(r, why)
			continue
		}
		l.replicas, l.scope = append(l.replicas, r), FullFetch
	}
}

// pause stops copying a replica and hands it back to the router for a later retry.
func (l *sourceFetcher) pause(r *replica, why *mirrorsource.Error) {
	r.halt(l.now(), mirrorcall.Paused, why, nil)
	l.c.enqueue(r)
}

// fetch sends one fetch for all partitions of the fetcher and handles the response. While the fetch is in flight,
// the local followers replicate the previous response.
func (l *sourceFetcher) fetch(ctx context.Context, maxBytes int) {
	l.partitions = l.partitions[:0]
	for _, r := range l.replicas {
		r.fetchPartition.From = r.copyState.From()
		l.partitions = append(l.partitions, r.fetchPartition)
	}
	sent := l.now()
	reply, ok := l.sendFetch(ctx, Fetch{Partitions: l.partitions, MaxBytes: maxBytes, Wait: fetchWait, Scope: l.scope})
	if !ok {
		return
	}
	l.scope = IncrementalFetch
	bytes := 0
	for _, f := range reply.Partitions {
		bytes += len(f.Batches)
	}
	l.handleResponses(ctx, reply.Partitions)
	heard, now := int64(sent.Sub(l.c.began))+1, l.now()
	for _, r := range l.replicas {
		if r == nil {
			continue
		}
		// The response was empty and not throttled, so the source had room to send records of any partition.
		if bytes == 0 && !reply.Throttled {
			r.publishWithheld(now)
		}
		if !r.copyState.IsChecking() {
			r.lastFetchAt.Store(heard)
		}
	}
	if bytes > 0 && now.Sub(l.probedAt) >= probeEvery {
		l.probe(ctx, reply, maxBytes)
	}
	if bytes < smallReply {
		clock.Wait(ctx, l.c.s.o.Clock, pauseMin+time.Duration(len(l.replicas))*pausePerPartition, nil)
	}
}

// sendFetch sends a fetch and reports whether it succeeded. After a new connection, all replicas restart their
// divergence check. After any other failure, all replicas are paused and leave the fetcher.
func (l *sourceFetcher) sendFetch(ctx context.Context, f Fetch) (Reply, bool) {
	reply, err := l.fetchInTime(ctx, f)
	if err == nil {
		return reply, true
	}
	list := slices.DeleteFunc(l.replicas, func(r *replica) bool { return r == nil })
	if faults := l.c.s.o.Faults; faults.Plants(faults.TrustsNewConnection) && errors.Is(err, ErrNewConnection) {
		l.replicas, l.scope = list, FullFetch
		return reply, false
	}
	l.replicas = nil
	if errors.Is(err, ErrNewConnection) {
		for _, r := range list {
			r.halt(l.now(), mirrorcall.Checking, r.view.Load().problem, nil)
		}
		l.admit(ctx, list)
		return reply, false
	}
	for _, r := range list {
		l.pause(r, mirrorsource.ErrorOf(err))
	}
	return reply, false
}

// fetchInTime sends a fetch with a timeout, except during a restore. The object store aborts a stalled read by
// itself, and a slow read would never finish under a timeout.
func (l *sourceFetcher) fetchInTime(ctx context.Context, f Fetch) (Reply, error) {
	if meta.IsRestoreLink(l.c.name) {
		return l.reader.Fetch(ctx, f)
	}
	ctx, cancel := l.c.s.withTimeout(ctx)
	defer cancel()
	return l.reader.Fetch(ctx, f)
}

// probe fetches one partition alone that got no records although the source has more. The result shows whether
// other partitions used up the response, or the source is withholding the records.
func (l *sourceFetcher) probe(ctx context.Context, last Reply, maxBytes int) {
	var starved []int
	for i, r := range l.replicas {
		if r != nil && r.copyState.IsStarved() && len(last.Partitions[i].Batches) == 0 {
			starved = append(starved, i)
		}
	}
	if l.probedAt = l.now(); len(starved) == 0 {
		return
	}
	l.probed++
	i := starved[l.probed%len(starved)]
	r := l.replicas[i]
	r.fetchPartition.From = r.copyState.From()
	reply, ok := l.sendFetch(ctx, Fetch{Partitions: []mirrorsource.FetchPartition{r.fetchPartition}, MaxBytes: min(maxBytes, replyMin),
		Scope: SessionlessFetch})
	f, answered := reply.Partitions[0]
	if !ok || !answered {
		return
	}
	l.handleResponses(ctx, map[int]mirrorsource.Fetched{i: f})
	if l.replicas[i] != nil && len(f.Batches) == 0 && !f.OutOfRange && !reply.Throttled {
		r.publishWithheld(l.now())
	}
}

// handleResponses handles the partition responses of one fetch. Responses that reveal lost offsets wait until the
// loss is stored in the metadata, which is done for all of them together.
func (l *sourceFetcher) handleResponses(ctx context.Context, answers map[int]mirrorsource.Fetched) {
	var losses []controller.PartitionRange
	var waiting []int
	until := l.now().Add(commitWait)
	for i, f := range answers {
		if found := l.handleResponse(ctx, i, f, until); len(found) > 0 {
			losses, waiting = append(losses, found...), append(waiting, i)
		}
	}
	if len(waiting) == 0 {
		return
	}
	err := l.c.s.storeRanges(ctx, losses)
	until = l.now().Add(commitWait)
	for _, i := range waiting {
		if r := l.replicas[i]; len(l.handleResponse(ctx, i, answers[i], until)) > 0 {
			l.replicas[i] = nil
			l.pause(r, cmp.Or(mirrorsource.ErrorOf(err),
				mirrorsource.Errorf(mirrorsource.Refused, "what is known of a loss is not stored yet")))
		}
	}
}

// handleResponse handles the source's response for the replica at index i. A replica that cannot continue leaves
// the fetcher. If the result has loss ranges, nothing was changed, and the caller must store the ranges and call
// again.
func (l *sourceFetcher) handleResponse(ctx context.Context, i int, f mirrorsource.Fetched, until time.Time) []controller.PartitionRange {
	r := l.replicas[i]
	if r.ended.Load() {
		return nil
	}
	l.copy.Reset()
	wasChecking, next := r.copyState.IsChecking(), r.copyState
	next.Expected = l.c.expected(r)
	outcome := next.HandleFetch(l.now(), f, r.lastBatch, &l.copy)
	if losses := l.c.toStore(r, outcome, &next); len(losses) > 0 {
		return losses
	}
	r.copyState = next
	if len(l.copy.Headers) > 0 {
		if why := l.append(ctx, r, until); why != nil {
			outcome.Pause = why
		}
	}
	switch d := outcome.Diverged; {
	case d != nil:
		l.replicas[i] = nil
		r.halt(l.now(), mirrorcall.Diverged, divergedAt(d.At, d.Reason), d)
		l.c.s.o.Log.Error("mirror has diverged from its source, and keeps its records", "link", l.c.name, "topic", r.topic,
			"partition", r.id.Partition, "offset", d.At, "reason", d.Reason)
	case outcome.Pause != nil:
		l.replicas[i] = nil
		l.pause(r, outcome.Pause)
	default:
		// Keep the retry backoff during a divergence check: a check that passes each time before the same error
		// recurs is no progress.
		if !wasChecking {
			r.pause = 0
		}
		r.publish(l.now(), wasChecking && l.retriesDamage(r))
	}
	return nil
}

// retriesDamage reports whether a damaged object has stopped the replica's restore, and the replica has yet to read
// that object again. The divergence check passes in every retry, because it reads only the records before the damage.
func (l *sourceFetcher) retriesDamage(r *replica) bool {
	why := r.view.Load().problem
	return meta.IsRestoreLink(l.c.name) && why != nil && objects.Cause(why.Cause).IsDamage() && r.copyState.IsStarved()
}

// append appends the buffered batches to the replica's log. It first waits until the previous append is committed,
// because an initial copy would otherwise outrun the followers and shrink the ISR.
func (l *sourceFetcher) append(ctx context.Context, r *replica, until time.Time) *mirrorsource.Error {
	if !r.isCommitted() {
		clock.Wait(ctx, l.c.s.o.Clock, until.Sub(l.now()), r.committed)
	}
	if !r.isCommitted() {
		return errUncommitted
	}
	// A mirror that has caught up writes no faster than the source's producers, and waiting would only add to its lag.
	isCaughtUp := !meta.IsRestoreLink(l.c.name) && !r.copyState.IsStarved()
	if !isCaughtUp && l.c.s.awaitsEviction(r.p, len(l.copy.Batches)) {
		return errAwaitsEviction
	}
	committed := make(chan struct{})
	result := r.mirror().Append(l.copy.Batches, l.copy.Headers, purgatory.New(1, func() { close(committed) }))
	if result.Waiting {
		r.committed = committed
	}
	l.c.chargeThrottle(l.now(), len(l.copy.Batches))
	return refusalOf(result)
}
