package sim

import (
	"iter"
	"time"

	"holdfast/internal/cluster/controller"
)

// coroutine runs broker code that blocks partway through, such as a call to the object store. It runs only inside
// an event of its broker, so the simulation stays deterministic.
type coroutine struct {
	n      *node
	life   int
	resume func() (struct{}, bool)
	yield  func(struct{}) bool
}

// worldOver is the panic value that unwinds a coroutine when the simulation ends.
type worldOver struct{}

// repeatedly runs f again and again in a coroutine until the broker's process ends, with random pauses of up to d.
func (n *node) repeatedly(d time.Duration, f func(*coroutine)) {
	e := &coroutine{n: n, life: n.life}
	resume, stop := iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if what := recover(); what != nil && what != (worldOver{}) {
				panic(what)
			}
		}()
		for e.yield = yield; ; e.sleep(n.w.upTo(d)) {
			f(e)
		}
	})
	e.resume, n.w.errands = resume, append(n.w.errands, stop)
	e.wakeIn(n.w.upTo(d))
}

func (e *coroutine) wakeIn(d time.Duration) {
	e.n.w.push(&event{at: e.n.w.now + d, node: e.n, life: e.life, run: func() { e.resume() }})
}

func (e *coroutine) park() {
	if !e.yield(struct{}{}) {
		panic(worldOver{})
	}
}

func (e *coroutine) sleep(d time.Duration) {
	e.wakeIn(d)
	e.park()
}

// submit sends a command to the controller and waits for the result. If the command was accepted, submit also
// waits, for a limited time, until the local metadata includes it.
func (e *coroutine) submit(command controller.Command) error {
	var got outcome
	e.n.submit(command, func(r controller.Reply, err error) {
		got = outcome{r, err}
		e.wakeIn(0)
	})
	e.park()
	e.n.w.note("%s asks %T%+v: %v", e.n, command, command, got.err)
	for until := e.n.w.now + commandLimit; got.err == nil && e.n.quorum.Image().Offset() < got.reply.Offset; e.sleep(tickEvery) {
		if e.n.w.now > until {
			return errNoAnswer
		}
	}
	return got.err
}

// call runs `handle` on the broker `to` over the simulated network and waits for the result. ok is false if no
// reply arrives in time.
func call[T any](e *coroutine, to *node, handle func() T) (answer T, ok bool) {
	ask(e.n.w, rpc[T]{from: e.n, to: to, limit: commandLimit / 4, handle: func(reply func(T)) { reply(handle()) },
		done: func(got T, arrived bool) {
			answer, ok = got, arrived
			e.wakeIn(0)
		}})
	e.park()
	return answer, ok
}
