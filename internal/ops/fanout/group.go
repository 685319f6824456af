package fanout

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"holdfast/internal/platform/parallel"
)

// Panic is a recovered panic, with its stack trace.
type Panic struct {
	Value any
	Stack string // Stack is the trace of the goroutine that first panicked.
}

// Error returns the panic value and the original stack trace, so that both are printed if the panic is not
// recovered again.
func (p *Panic) Error() string { return fmt.Sprintf("%v\n\n%s", p.Value, p.Stack) }

// Catch calls f and returns its recovered panic, or nil if f did not panic.
func Catch(f func()) (caught *Panic) {
	defer func() {
		switch value := recover().(type) {
		case nil:
		case *Panic:
			caught = value
		default:
			caught = &Panic{value, string(debug.Stack())}
		}
	}()
	f()
	return nil
}

// Group is like sync.WaitGroup, except that Wait re-raises the first panic of its goroutines.
type Group struct {
	running sync.WaitGroup
	first   atomic.Pointer[Panic]
}

// Go calls f in a new goroutine.
func (g *Group) Go(f func()) {
	g.running.Go(func() { g.first.CompareAndSwap(nil, Catch(f)) })
}

// Wait blocks until all goroutines have ended. If any of them panicked, Wait panics with the first *Panic.
func (g *Group) Wait() {
	g.running.Wait()
	if p := g.first.Load(); p != nil {
		panic(p)
	}
}

// Each is like parallel.Each, except that it re-raises the first panic after all calls have ended.
func Each(n, limit int, do func(i int)) {
	var g Group
	parallel.Each(n, limit, func(i int) { g.first.CompareAndSwap(nil, Catch(func() { do(i) })) })
	g.Wait()
}
