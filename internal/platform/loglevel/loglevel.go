// Package loglevel changes the level of a running program's log for a limited time.
package loglevel

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
)

// Parse reads one of the names that Kafka has for log levels, in any case of letters.
func Parse(name string) (level slog.Level, ok bool) {
	switch strings.ToUpper(strings.TrimSpace(name)) {
	case "TRACE", "DEBUG":
		return slog.LevelDebug, true
	case "INFO":
		return slog.LevelInfo, true
	case "WARN", "WARNING":
		return slog.LevelWarn, true
	case "ERROR", "FATAL":
		return slog.LevelError, true
	}
	return 0, false
}

// Switch holds the temporary level of a logger and of all loggers that are derived from it. It is safe for concurrent use.
type Switch struct {
	clock     clock.Clock
	original  *slog.Logger
	usual     slog.Level
	temporary atomic.Pointer[State]
}

// State is the level that is in force.
type State struct {
	Level slog.Level
	Until time.Time // Until is when the level goes back to the usual one, or zero if it is the usual one.
}

// Wrap returns a logger that writes to `log`, and the Switch of its level. The handler of `log` must leave the check of the
// level to its method Enabled, as those of package slog do.
func Wrap(ctx context.Context, log *slog.Logger, c clock.Clock) (*slog.Logger, *Switch) {
	s := &Switch{clock: c, original: log, usual: slog.LevelError}
	for _, level := range []slog.Level{slog.LevelWarn, slog.LevelInfo, slog.LevelDebug} {
		if log.Enabled(ctx, level) {
			s.usual = level
		}
	}
	return slog.New(handler{log.Handler(), s}), s
}

// Set changes the level for the time `d`.
func (s *Switch) Set(level slog.Level, d time.Duration) {
	until := s.clock.Now().Add(d)
	s.temporary.Store(&State{Level: level, Until: until})
	s.original.Info("the log level was changed", "to", level, "until", until.UTC().Format(time.RFC3339))
}

// Reset goes back to the usual level.
func (s *Switch) Reset() {
	if s.inForce() != nil {
		s.original.Info("the log level was reset", "to", s.Usual())
	}
	s.temporary.Store(nil)
}

// Usual returns the level that the program was started with.
func (s *Switch) Usual() slog.Level { return s.usual }

// State returns the level that is in force now.
func (s *Switch) State() State {
	if t := s.inForce(); t != nil {
		return *t
	}
	return State{Level: s.Usual()}
}

// inForce returns the temporary level, or nil if there is none or its time is over.
func (s *Switch) inForce() *State {
	t := s.temporary.Load()
	if t != nil && !s.clock.Now().Before(t.Until) {
		if s.temporary.CompareAndSwap(t, nil) {
			s.original.Info("the log level went back", "to", s.usual, "at", t.Until.UTC().Format(time.RFC3339))
		}
		return nil
	}
	return t
}

type handler struct {
	slog.Handler
	level *Switch
}

// Enabled implements slog.Handler.
func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	if t := h.level.inForce(); t != nil {
		return level >= t.Level
	}
	return h.Handler.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.level}
}

// WithGroup implements slog.Handler.
func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.level}
}
