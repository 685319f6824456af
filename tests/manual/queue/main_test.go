package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/manual/manualtest"
)

func TestGuide_ShowsThisProgram(t *testing.T) { manualtest.WantShown(t, "queues.md") }

// results is an io.Writer that fails its first write and collects the later ones.
type results struct {
	hasFailed bool
	lines     chan string
}

func (r *results) Write(p []byte) (int, error) {
	if !r.hasFailed {
		r.hasFailed = true
		return 0, errors.New("not now")
	}
	r.lines <- strings.TrimSpace(string(p))
	return len(p), nil
}

// One record fails once, and another can never be processed. The commands are taken from the guide.
func TestWork_FinishesEveryJob(t *testing.T) {
	b := manualtest.Start(t)
	b.Run("", "topic", "create", "jobs")
	b.Run("2\nseven\n3\n", "produce", "jobs")
	b.Run("", "topic", "create", "dlq.jobs", "--set", "errors.deadletterqueue.group.enable=true")
	b.Run("", "group", "config", "set", "workers", "errors.deadletterqueue.topic.name=dlq.jobs")
	b.Run("", "group", "config", "set", "workers", "share.auto.offset.reset=earliest")

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	out, done := &results{lines: make(chan string, 100)}, make(chan error, 1)
	go func() { done <- work(ctx, out, kgo.SeedBrokers(b.Address)) }()
	if got := b.Run("", "consume", "dlq.jobs", "-n", "1", "-f", `%v %h{%k=%v }`); !strings.HasPrefix(got, "seven ") ||
		!strings.Contains(got, "__dlq.errors.group=workers") {
		t.Errorf("the dead letter: %q", got)
	}
	if got := slices.Sorted(slices.Values([]string{<-out.lines, <-out.lines})); !slices.Equal(got, []string{"4", "9"}) {
		t.Errorf("the results: %q", got)
	}
	stop()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	got := b.Run("", "group", "describe", "workers")
	for _, want := range []string{"Lag:             0 records", "Accepted:        2", "Dead letters:    1 (topic dlq.jobs)"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing:\n%s", want, got)
		}
	}
}
