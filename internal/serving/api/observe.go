package api

import (
	"sync"
	"sync/atomic"

	"holdfast/internal/config"
	"holdfast/internal/security/access"
)

// watch is what would have been refused while security.mode is observe. This broker knows
// of its own clients only.
type watch struct {
	on atomic.Bool
	mu sync.Mutex
	of *access.Observed // nil while nothing is watched
}

// logLocked begins the watch where none is under way.
func (w *watch) logLocked(a *API) *access.Observed {
	if w.of == nil {
		w.of = access.NewObserved(a.o.Clock.Now())
		w.on.Store(true)
	}
	return w.of
}

// end forgets a watch when the mode has changed: the next one begins anew.
func (w *watch) end() {
	if w.on.Load() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.of = nil
		w.on.Store(false)
	}
}

// observe notes that the client would have been refused.
func (a *API) observe(c *Conn, x *right, name string) {
	asked := access.Asked{Question: question(c, x.op, x.resource, name), Clusterwide: x.extra == clusterwide, Listener: c.entrance()}
	now := a.o.Clock.Now()
	a.watch.mu.Lock()
	defer a.watch.mu.Unlock()
	a.watch.logLocked(a).Add(asked, c.software(), now)
}

// Observed is what this broker has seen while security.mode is observe, and the mode. The log
// is nil in other modes. What rules allow by now is left out.
func (a *API) Observed() (mode string, log *access.Observed, refusals []access.Refusal) {
	if mode = a.settings().Access.Mode; mode != config.SecurityObserve {
		a.watch.end()
		return mode, nil, nil
	}
	a.watch.mu.Lock()
	log = a.watch.logLocked(a)
	all := log.Refusals()
	a.watch.mu.Unlock()
	for _, r := range all {
		var or extra
		switch {
		case r.Clusterwide:
			or = clusterwide
		case r.Operation == access.IdempotentWrite:
			or = writers
		}
		if !a.satisfied(r.Question, or) {
			refusals = append(refusals, r)
		}
	}
	return mode, log, refusals
}
