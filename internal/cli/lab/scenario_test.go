package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cli/command"
	"holdfast/internal/platform/clock"
	"holdfast/internal/trial/labserver"
)

// newApp returns an app that is never interrupted. The tests run it in a synctest bubble, which also detects leaked
// goroutines.

func newApp(out io.Writer, format string) *app {
	never := make(chan os.Signal)
	streams := command.Streams{Out: out, Err: io.Discard, Clock: clock.Real{}, Interrupts: func() <-chan os.Signal { return never }}
	return &app{&command.App{Program: command.Program{Streams: streams, Version: "test"}, Format: format}}
}

func mustFind(t *testing.T, name string) labserver.Scenario {
	t.Helper()
	sc, ok := labserver.ScenarioNamed(name)
	if !ok {
		t.Fatalf("there is no scenario %q", name)
	}
	return sc
}

// A scenario's result depends on whether records were actually lost, not on the scenario's name.
func TestRun_ASafeScenarioThatLosesExitsWith10(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sc := mustFind(t, "defaults")
		sc.Setup = labserver.WithWeakAcks
		var out bytes.Buffer
		a := newApp(&out, command.FormatJSON)
		if status := command.Report(a.Streams, a.run(t.Context(), []labserver.Scenario{sc})); status != command.ExitBad {
			t.Errorf("exit status %d", status)
		}
		var got []labserver.ScenarioReport
		if err := json.Unmarshal(out.Bytes(), &got); err != nil || got[0].Result != labserver.Unexpected ||
			!slices.Equal(got[0].Lost, []int{4}) {
			t.Errorf("%v: %s", err, &out)
		}
	})
}

func TestRun_AnInterruptedScenarioExitsWith11(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		var out bytes.Buffer
		a := newApp(&out, command.FormatText)
		status := command.Report(a.Streams, a.run(ctx, labserver.Scenarios))
		if status != command.ExitUnknown || !strings.HasSuffix(out.String(), "accident: undecided: interrupted\n\n") {
			t.Errorf("exit status %d:\n%s", status, &out)
		}
	})
}
