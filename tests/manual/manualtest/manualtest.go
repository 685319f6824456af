// Package manualtest has helpers for testing the example programs that the user guide shows.
package manualtest

import (
	"bufio"
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cli"
	"holdfast/internal/cli/command"
	"holdfast/internal/cli/serve"
	"holdfast/internal/platform/clock"
)

// WantShown fails the test unless the guide page `name` contains the current directory's main.go verbatim.
func WantShown(t *testing.T, name string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/guide/" + name)
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "```go\n"+string(program)+"```\n") {
		t.Errorf("docs/guide/%s does not show main.go as it is: copy it there", name)
	}
}

// Broker is a Holdfast broker that runs inside the test's process.
type Broker struct {
	Address string
	t       *testing.T
}

func run(ctx context.Context, streams command.Streams, signals chan os.Signal, args ...string) int {
	streams.Clock, streams.Interrupts = clock.Real{}, func() <-chan os.Signal { return signals }
	return cli.Run(ctx, cli.Program{Streams: streams, StartBroker: serve.StartNode, AnswerTimeout: 15 * time.Second}, args)
}

// Run runs a holdfast command against the broker, and returns its output. It fails the test if the command fails.
func (b Broker) Run(input string, args ...string) string {
	t := b.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // The timeout turns a hang into a failure with a message.
	defer cancel()
	var out strings.Builder
	streams := command.Streams{In: strings.NewReader(input), Out: &out, Err: t.Output()}
	if code := run(ctx, streams, nil, append(args, "-b", b.Address)...); code != 0 || ctx.Err() != nil {
		t.Fatalf("holdfast %v: status %d, %v", args, code, ctx.Err())
	}
	return out.String()
}

// Start starts a broker that is stopped when the test ends.
func Start(t *testing.T) Broker {
	log, talk := io.Pipe()
	signals, ended, dir := make(chan os.Signal, 1), make(chan int), t.TempDir()
	go func() {
		streams := command.Streams{In: strings.NewReader(""), Out: io.Discard, Err: talk}
		code := run(context.Background(), streams, signals, "server", "--data-dir", dir, "--admin-listen", "none",
			"--listeners", "PLAINTEXT://127.0.0.1:0", "--set", "group.initial.rebalance.delay.ms=0",
			"--set", "offsets.topic.num.partitions=1", "--set", "transaction.state.log.num.partitions=1")
		talk.CloseWithError(io.EOF)
		ended <- code
	}()
	t.Cleanup(func() {
		signals <- os.Interrupt
		<-ended
	})
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if _, rest, ok := strings.Cut(lines.Text(), "listeners="); ok && strings.Contains(lines.Text(), "msg=ready") {
			// Keep draining the log, so that the broker never blocks on writing to it.
			go func() { _, _ = io.Copy(io.Discard, log) }()
			return Broker{Address: strings.Fields(rest)[0], t: t}
		}
	}
	t.Fatal("the broker has not become ready")
	return Broker{}
}
