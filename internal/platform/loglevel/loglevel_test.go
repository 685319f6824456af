package loglevel

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
)

func TestSwitch_GoesBackByItself(t *testing.T) {
	var out strings.Builder
	now := clock.NewSim(time.Unix(1000, 0))
	log, level := Wrap(t.Context(), slog.New(slog.NewTextHandler(&out, nil)), now)
	derived := log.With("part", "x").WithGroup("g")
	derived.Debug("before")
	level.Set(slog.LevelDebug, time.Minute)
	now.Advance(time.Minute - time.Second)
	derived.Debug("during")
	now.Advance(time.Second)
	derived.Debug("after")
	if got := out.String(); strings.Count(got, "level=DEBUG") != 1 || !strings.Contains(got, "msg=during part=x") {
		t.Errorf("the log is %q, want only the debug line `during`", got)
	}
	if got := level.State(); got != (State{Level: slog.LevelInfo}) {
		t.Errorf("afterwards the state is %+v, want INFO without an end", got)
	}
}
