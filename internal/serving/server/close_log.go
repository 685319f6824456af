package server

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// The broker logs the reason whenever it closes a connection, because the client learns only that the connection
// was closed. Clients reconnect immediately, so these log lines are rate-limited, and the suppressed lines are
// counted.

// These constants limit the log lines for one close reason within closeLogWindow, per client address and in total.
const (
	closeLogWindow       = time.Minute
	closeLinesPerAddress = 50
	closeLinesPerReason  = 200
)

// closeLog counts the log lines about closed connections in the current closeLogWindow. The map stays small,
// because the reasons are fixed strings that never come from a client.
type closeLog struct {
	mu      sync.Mutex
	since   int64
	reasons map[string]*closeCounts
}

type closeCounts struct {
	lines, suppressed int
	byAddress         map[string]int
}

// of returns the counters for a close reason, and creates them if necessary. The caller must hold mu.
func (all *closeLog) of(why string) *closeCounts {
	if all.reasons[why] == nil {
		if all.reasons == nil {
			all.reasons = map[string]*closeCounts{}
		}
		all.reasons[why] = &closeCounts{byAddress: map[string]int{}}
	}
	return all.reasons[why]
}

// admit counts a closed connection, and reports whether the rate limit allows a log line for it.
func (all *closeLog) admit(ip, why string) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.of(why)
	if r.lines >= closeLinesPerReason || r.byAddress[ip] >= closeLinesPerAddress {
		r.suppressed++
		return false
	}
	r.lines++
	r.byAddress[ip]++
	return true
}

// suppress counts a closed connection that gets no log line.
func (all *closeLog) suppress(why string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.of(why).suppressed++
}

// logSummary logs how many lines were suppressed and starts a new window, if the current window is at least `every`
// old.
func (all *closeLog) logSummary(log *slog.Logger, now int64, every time.Duration) {
	all.mu.Lock()
	var reasons map[string]*closeCounts
	if now-all.since >= int64(every) {
		reasons, all.reasons, all.since = all.reasons, nil, now
	}
	all.mu.Unlock()
	for _, why := range slices.Sorted(maps.Keys(reasons)) {
		if n := reasons[why].suppressed; n > 0 {
			log.Warn("suppressed log lines about closed connections", "connections", n, "reason", why)
		}
	}
}

// logClose logs why the connection is being closed. Only the first reason is logged, because later errors are its
// consequences.
func (c *conn) logClose(level slog.Level, why string, details ...any) {
	if c.said.Swap(true) || !c.s.closings.admit(c.ip, why) {
		return
	}
	c.s.o.Log.Log(context.Background(), level, "closing connection: "+why,
		append([]any{"client", c.api.Client, "listener", c.api.Listener}, details...)...)
}

// closeFor logs the reason and closes the connection immediately.
func (c *conn) closeFor(level slog.Level, why string, details ...any) {
	c.logClose(level, why, details...)
	c.close()
}
