package fanout

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// Panic is one that was caught.
type Panic struct {
	Value any
	Stack string // of the goroutine in which it began
}

// Error is value and stack, as a command prints them when nobody catches it again.
func (p *Panic) Error() string { return fmt.Sprintf("%v\n\n%s", p.Value, p.Stack) }

// Catch calls f, and returns its panic, or nil.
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

// Group is used like a sync.WaitGroup.
type Group struct {
	running sync.WaitGroup
	first   atomic.Pointer[Panic]
}

// Go calls f in a new goroutine.
func (g *Group) Go(f func()) {
	g.running.Go(func() { g.first.CompareAndSwap(nil, Catch(f)) })
}

// Wait returns when all have ended. It panics if one of them has.
func (g *Group) Wait() {
	g.running.Wait()
	if p := g.first.Load(); p != nil {
		panic(p)
	}
}
