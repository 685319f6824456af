package server

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// The broker closes no connection without a line in the log: all that a client learns is that it is
// closed. Clients come back at once, so the lines are bounded, and what is left out is counted.

// How many lines there are in closingsEvery for one reason: about one address, and about all.
const (
	closingsEvery     = time.Minute
	closingsOfAddress = 50
	closingsOfReason  = 200
)

// closings counts the lines of the present closingsEvery. Reasons are texts of this program, never
// of a client, so there are few.
type closings struct {
	mu      sync.Mutex
	since   int64
	reasons map[string]*closingsFor
}

type closingsFor struct {
	lines, leftOut int
	byAddress      map[string]int
}

// of is what is counted for a reason. mu is held.
func (all *closings) of(why string) *closingsFor {
	if all.reasons[why] == nil {
		if all.reasons == nil {
			all.reasons = map[string]*closingsFor{}
		}
		all.reasons[why] = &closingsFor{byAddress: map[string]int{}}
	}
	return all.reasons[why]
}

// admit reports whether a closing gets a line of its own.
func (all *closings) admit(ip, why string) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.of(why)
	if r.lines >= closingsOfReason || r.byAddress[ip] >= closingsOfAddress {
		r.leftOut++
		return false
	}
	r.lines++
	r.byAddress[ip]++
	return true
}

// leaveOut counts a closing that gets none.
func (all *closings) leaveOut(why string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.of(why).leftOut++
}

// sumUp says what was left out and begins anew, if the last time is at least so long ago.
func (all *closings) sumUp(log *slog.Logger, now int64, every time.Duration) {
	all.mu.Lock()
	var reasons map[string]*closingsFor
	if now-all.since >= int64(every) {
		reasons, all.reasons, all.since = all.reasons, nil, now
	}
	all.mu.Unlock()
	for _, why := range slices.Sorted(maps.Keys(reasons)) {
		if n := reasons[why].leftOut; n > 0 {
			log.Warn("more connections were closed than the log names", "connections", n, "reason", why)
		}
	}
}

// say tells the log why the connection ends. Only the first reason counts: the others follow from it.
func (c *conn) say(level slog.Level, why string, details ...any) {
	if c.said.Swap(true) || !c.s.closings.admit(c.ip, why) {
		return
	}
	c.s.o.Log.Log(context.Background(), level, "closing connection: "+why,
		append([]any{"client", c.api.Client, "listener", c.api.Listener}, details...)...)
}

// closeFor ends the connection at once, and says why.
func (c *conn) closeFor(level slog.Level, why string, details ...any) {
	c.say(level, why, details...)
	c.close()
}
