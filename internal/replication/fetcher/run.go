package fetcher

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// New makes a fetcher that follows nobody yet. Close ends it.
func New(o Options) *Fetcher {
	if o.Wait <= 0 {
		o.Wait = waitDefault
	}
	f := &Fetcher{o: o, budget: budget{total: budgetIn(o.Memory)}, hands: 1}
	if f.driver = o.Driver; f.driver == nil {
		f.driver, f.hands = &goroutines{o: &f.o, group: &f.group}, workerCount()
	}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	f.mu.sessions = make(map[sessionKey]*leader)
	f.mu.warned = make(map[kafka.BrokerID]time.Time)
	f.mu.followers = make(map[kafka.TopicIDPartition]*follower)
	if o.Driver == nil {
		f.group.Go(f.runTouch)
	}
	return f
}

// runTouch is a goroutine of its own, because the lanes may wait for an answer for longer than consumers should.
func (f *Fetcher) runTouch() {
	for clock.Wait(f.ctx, f.o.Clock, clock.ToNext(f.o.Clock, contactCheckInterval), nil) {
		f.checkContact()
		f.redistribute()
	}
}

// Close ends the fetching and waits for the goroutines, which may wait for the
// disk.
func (f *Fetcher) Close() {
	f.mu.Lock()
	f.mu.closed = true
	f.mu.Unlock()
	f.cancel()
	f.group.Wait()
}

// goroutines are the real driver: one for each lane, and one for each work. Whoever calls
// it is one of them or holds Fetcher.mu, so that Close cannot have returned.
type goroutines struct {
	o     *Options
	group *sync.WaitGroup
}

// Drive implements Driver.
func (d *goroutines) Drive(a *Lane) (wake func()) {
	woken := make(chan struct{}, 1)
	d.group.Go(func() { d.run(a, woken) })
	return func() { clock.Signal(woken) }
}

// Begin implements Driver.
func (d *goroutines) Begin(work func()) { d.group.Go(work) }

func (d *goroutines) run(a *Lane, woken chan struct{}) {
	var (
		ctx           = a.l.ctx
		data, control = d.o.Data(a.Leader(), a.l.number), d.o.Control(a.Leader())
		u             buffer
	)
	for !a.Over() {
		ask, rest := a.Next()
		if ask == nil {
			u.fit(bufferFirst)
			_ = clock.Wait(ctx, d.o.Clock, rest, woken) // the loop looks whether it is over
			continue
		}
		to := control
		if ask.Parks {
			to = data
		}
		if err := u.call(ctx, to, ask); ctx.Err() == nil {
			a.Take(err)
		}
	}
}
