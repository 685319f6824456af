package dispatch

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/share"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// askLimit bounds a request to a broker that answers within AnswerWithin, and measureLimit all that Measure asks.
const (
	askLimit     = 3 * time.Second
	measureLimit = 2 * time.Second
)

// Run ends locks and runs errands, until ctx ends. The outbox bounds how many goroutines that takes.
func (d *Dispatcher) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { d.runBeginnings(ctx) })
	running.Go(func() { d.runConfirmations(ctx) })
	timer := d.o.Clock.NewTimer(idleWake)
	defer timer.Stop()
	for ctx.Err() == nil {
		errands, next := d.Take()
		for _, e := range errands {
			running.Go(func() {
				if q := e.Prepare(); q != nil {
					e.Answered(d.ask(ctx, e.To, e.Purpose, q))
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

// The pause between two looks for partitions that have not begun doubles from the first to the last, while there are any.
const (
	beginFirst = 50 * time.Millisecond
	beginLast  = 2 * time.Second
)

// runBeginnings has the leaders create the states that the groups coordinated here lack, and hold those against their logs
// that may have been cut. Backups go by what is stored, and a log forgets a cut when its start passes it.
func (d *Dispatcher) runBeginnings(ctx context.Context) {
	for pause := beginFirst; clock.Wait(ctx, d.o.Clock, pause, d.o.Groups.MayBeUnbegun()); {
		unbegun := append(d.o.Groups.Unbegun(), d.o.Groups.DoubtedShares()...)
		switch d.Measure(ctx, unbegun); {
		case len(unbegun) == 0:
			pause = idleWake
		case pause == idleWake:
			pause = beginFirst
		default:
			pause = min(2*pause, beginLast)
		}
		clock.Wait(ctx, d.o.Clock, beginFirst/5, nil) // each change of an ISR is a signal too
	}
}

// ask has a broker answer, which may be this one. The response is nil if none has come.
func (d *Dispatcher) ask(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, q wire.Request) wire.Message {
	if to == d.o.Self {
		return d.answer(ctx, q)
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	response := wire.NewResponse(q.Key())
	if err := d.o.Send(ctx, to, purpose, q, response); err != nil {
		d.o.Log.Debug("a broker has not answered", "broker", to, "request", wire.Name(q.Key()), "error", err)
		return nil
	}
	return response
}

func (d *Dispatcher) answer(ctx context.Context, q wire.Request) wire.Message {
	if q, ok := q.(*wire.MeasureQueuesRequest); ok {
		return d.MeasureHere(ctx, q)
	}
	complete := make(chan struct{})
	response := d.Respond(q, func() { close(complete) })
	if !response.IsComplete() {
		clock.Wait(ctx, d.o.Clock, AnswerWithin, complete)
	}
	return response.Finish()
}

// Measure asks the leaders for the figures of share-partitions. Those of a leader that does not answer in time are not Known.
func (d *Dispatcher) Measure(ctx context.Context, states []share.State) []wire.QueueFigures {
	ctx, cancel := clock.Within(ctx, d.o.Clock, measureLimit)
	defer cancel()
	figures := make([]wire.QueueFigures, len(states))
	var all sync.WaitGroup
	for to, list := range d.byLeader(states, figures) {
		all.Go(func() {
			for _, m := range list {
				m.take(d.ask(ctx, to, peer.Report, &m.request))
			}
		})
	}
	all.Wait()
	return figures
}
