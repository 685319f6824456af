package sharepartitionsvc

import (
	"context"
	"errors"
	"sync"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

// requestTimeout limits one request to another broker, which normally responds within RespondWithin. measureTimeout
// limits all requests of one Measure call together.
const (
	requestTimeout = 3 * time.Second
	measureTimeout = 2 * time.Second
)

// Run expires acquisition locks and runs tasks until ctx is done. The limits of the outbox bound the number of
// goroutines.
func (d *Dispatcher) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { d.runInitialization(ctx) })
	running.Go(func() { d.runConfirmations(ctx) })
	timer := d.o.Clock.NewTimer(idleWake)
	defer timer.Stop()
	for ctx.Err() == nil {
		tasks, next := d.Take()
		for _, e := range tasks {
			running.Go(func() {
				if q := e.Prepare(); q != nil {
					e.OnResponse(d.sendRequest(ctx, e.To, e.Purpose, q))
				}
			})
		}
		timer.Reset(next)
		select {
		case <-ctx.Done():
		case <-d.kick:
		case <-timer.C():
		}
	}
}

// While there are share-partitions without a state, the delay between two checks for them doubles from initDelayMin
// up to initDelayMax.
const (
	initDelayMin = 50 * time.Millisecond
	initDelayMax = 2 * time.Second
)

// runInitialization makes the partition leaders create the share-partition states that the groups coordinated by
// this broker lack, and check the states whose logs may have been truncated. This cannot wait for a consumer:
// backups copy only stored states, and a log forgets a truncation once its start offset has passed it.
func (d *Dispatcher) runInitialization(ctx context.Context) {
	for pause := initDelayMin; clock.Wait(ctx, d.o.Clock, pause, d.o.Groups.SharesToLoad()); {
		toLoad := append(d.o.Groups.UninitializedShares(), d.o.Groups.UnverifiedShares()...)
		switch d.Measure(ctx, toLoad); {
		case len(toLoad) == 0:
			pause = idleWake
		case pause == idleWake:
			pause = initDelayMin
		default:
			pause = min(2*pause, initDelayMax)
		}
		clock.Wait(ctx, d.o.Clock, initDelayMin/5, nil) // Limit the rate of this loop, because every ISR change also triggers it.
	}
}

// sendRequest sends a request to a broker, which may be this broker, and returns the response. It returns nil if no
// response arrives.
func (d *Dispatcher) sendRequest(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, q wire.Request) wire.Message {
	if to == d.o.Self {
		return d.serveLocally(ctx, q)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	response := wire.NewResponse(q.Key())
	if err := d.o.Send(ctx, to, purpose, q, response); err != nil {
		d.o.Log.Debug("a broker has not answered", "broker", to, "request", wire.Name(q.Key()), "error", err)
		return nil
	}
	return response
}

func (d *Dispatcher) serveLocally(ctx context.Context, q wire.Request) wire.Message {
	if q, ok := q.(*wire.MeasureQueuesRequest); ok {
		return d.MeasureHere(ctx, q)
	}
	complete := make(chan struct{})
	response := d.Respond(q, func() { close(complete) })
	if !response.IsComplete() {
		clock.Wait(ctx, d.o.Clock, RespondWithin, complete)
	}
	return response.Finish()
}

// Measure requests the statistics of share-partitions from their leaders, and returns them in the order of
// `states`. Known is false where the leader did not respond in time.
func (d *Dispatcher) Measure(ctx context.Context, states []sharegroup.State) []wire.QueueFigures {
	ctx, cancel := clock.Within(ctx, d.o.Clock, measureTimeout)
	defer cancel()
	figures := make([]wire.QueueFigures, len(states))
	var all sync.WaitGroup
	for to, list := range d.byLeader(states, figures) {
		all.Go(func() {
			for _, m := range list {
				m.take(d.sendRequest(ctx, to, peer.Report, &m.request))
			}
		})
	}
	all.Wait()
	return figures
}

// storeLookupTimeout limits a look-up among evicted records, which occupies one of the diskTasksMax tasks.
const storeLookupTimeout = 5 * time.Second

// lookUp finds the offset for a timestamp among the local and the evicted records.
func (t *leaderState) lookUp(ts kafka.Timestamp, committed bool) (partition.OffsetAt, bool, error) {
	at, found, err := t.part.LookUp(ts, t.lease.Epoch(), committed)
	if !errors.Is(err, partition.ErrEvicted) {
		return at, found, err
	}
	ctx, cancel := clock.Within(context.Background(), t.owner.d.o.Clock, storeLookupTimeout)
	defer cancel()
	return t.part.LookUpInStore(ctx, ts, t.lease.Epoch(), committed)
}
