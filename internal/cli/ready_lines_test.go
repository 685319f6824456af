package cli_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
)

// warming is a fake broker whose Ready returns true from the third call on.
type warming struct {
	pretend
	asked atomic.Int64
}

func (w *warming) Ready() bool { return w.asked.Add(1) >= 3 }

// lineWriter passes each write to a function, as a string.
type lineWriter func(string)

func (w lineWriter) Write(p []byte) (int, error) {
	w(string(p))
	return len(p), nil
}

func TestServer_SaysKafkasWordsWhenTheCompatImageIsReady(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(file, []byte(config.CompatSettings), 0o600); err != nil {
		t.Fatal(err)
	}
	var broker warming
	call := newCall("")
	call.start = func(ctx context.Context, o command.BrokerOptions) (command.Running, error) {
		_, err := broker.start(ctx, o)
		return &broker, err
	}
	out := lineWriter(func(said string) {
		if broker.asked.Load() < 3 {
			t.Errorf("before the broker is ready: %s", said)
		}
		for _, words := range []string{"Transitioning from RECOVERY to RUNNING", "[KafkaServer id=7] started", "Kafka Server started"} {
			if !strings.Contains(said, words) {
				t.Errorf("%q is missing in %s", words, said)
			}
		}
		call.interrupts <- os.Interrupt
	})
	if code := call.runTo(t, out, "server", "--config", file, "--data-dir", filepath.Dir(file)); code != 0 || !broker.stopped {
		t.Fatalf("status %d: %s", code, call.err)
	}
}
