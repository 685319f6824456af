package api

import (
	"sync"
	"sync/atomic"

	"holdfast/internal/config"
	"holdfast/internal/security/access"
)

// observedDenials records the requests that the ACLs would have denied while security.mode is observe. It covers
// only this broker's clients.
type observedDenials struct {
	on atomic.Bool
	mu sync.Mutex
	of *access.Observed // Nil outside observe mode.
}

// logLocked returns the log of would-be denials, and creates it if necessary.
func (w *observedDenials) logLocked(a *API) *access.Observed {
	if w.of == nil {
		w.of = access.NewObserved(a.o.Clock.Now())
		w.on.Store(true)
	}
	return w.of
}

// end discards the recorded denials after security.mode has changed, so that the next observe period starts empty.
func (w *observedDenials) end() {
	if w.on.Load() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.of = nil
		w.on.Store(false)
	}
}

// observe records that the ACLs would have denied the client the permission x on the named resource.
func (a *API) observe(c *Conn, x *permission, name string) {
	asked := access.DeniedRequest{Request: question(c, x.op, x.resource, name), Clusterwide: x.extra == clusterwide,
		Listener: c.listenerLabel()}
	now := a.o.Clock.Now()
	a.watch.mu.Lock()
	defer a.watch.mu.Unlock()
	a.watch.logLocked(a).Add(asked, c.software(), now)
}

// Observed returns the security mode and, in observe mode, the requests that the ACLs would have denied. The log is
// nil in other modes. Requests that the current ACLs allow are omitted from `refusals`.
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
		var or permissionFlag
		switch {
		case r.Clusterwide:
			or = clusterwide
		case r.Operation == access.IdempotentWrite:
			or = anyTopicWriter
		}
		if r.Verdict = a.evaluate(r.Request, or); !r.Verdict.Allows() {
			refusals = append(refusals, r)
		}
	}
	return mode, log, refusals
}
