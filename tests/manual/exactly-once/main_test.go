package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli"
	"holdfast/internal/cli/command"
	"holdfast/internal/cli/serve"
	"holdfast/internal/platform/clock"
)

func TestGuide_ShowsThisProgram(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guide/exactly-once.md")
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "```go\n"+string(program)+"```\n") {
		t.Error("docs/guide/exactly-once.md does not show main.go as it is: copy it there")
	}
}

// The first run dies between writing its records and committing them. The second one copies everything, and nothing twice.
func TestShout_CopiesEachRecordOnce(t *testing.T) {
	address := startBroker(t)
	holdfast(t, address, "", "topic", "create", "words", "shouts", "-p", "1")
	holdfast(t, address, "one\ntwo\nthree\n", "produce", "words", "--transaction")

	first, die := context.WithCancel(t.Context())
	if err := shout(first, kgo.SeedBrokers(address), kgo.WithHooks(afterWrite(die))); first.Err() == nil {
		t.Fatalf("the first run has ended by itself: %v", err)
	}
	if got := holdfast(t, address, "", "consume", "shouts", "--read-committed", "-o", ":end", "-f", `%v\n`); got != "" {
		t.Fatalf("the first run has committed %q", got)
	}

	second, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- shout(second, kgo.SeedBrokers(address)) }()
	holdfast(t, address, "", "consume", "shouts", "--read-committed", "-n", "3")
	stop()
	<-done
	const want = "ONE\nTWO\nTHREE\n"
	if got := holdfast(t, address, "", "consume", "shouts", "--read-committed", "-o", ":end", "-f", `%v\n`); got != want {
		t.Errorf("committed: %q", got)
	}
	if got := holdfast(t, address, "", "consume", "shouts", "-o", ":end", "-f", `%v\n`); got != want+want {
		t.Errorf("with the aborted records of the first run: %q", got)
	}
	if got := holdfast(t, address, "", "group", "describe", "shouters"); !strings.Contains(got, "Lag:             0 record(s)") {
		t.Errorf("the offsets were not committed with the records:\n%s", got)
	}
}

// afterWrite is called when a batch is acknowledged.
type afterWrite func()

func (f afterWrite) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	f()
}

func run(ctx context.Context, input string, out, talk io.Writer, signals chan os.Signal, args ...string) int {
	streams := command.Streams{In: strings.NewReader(input), Out: out, Err: talk, Clock: clock.Real{},
		Interrupts: func() <-chan os.Signal { return signals }}
	return cli.Run(ctx, cli.Program{Streams: streams, StartBroker: serve.StartNode}, args)
}

// holdfast runs a command, and returns its output.
func holdfast(t *testing.T, address, input string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // so that a failure ends with a message
	defer cancel()
	var out strings.Builder
	if code := run(ctx, input, &out, t.Output(), nil, append(args, "-b", address)...); code != 0 || ctx.Err() != nil {
		t.Fatalf("holdfast %v: status %d, %v", args, code, ctx.Err())
	}
	return out.String()
}

func startBroker(t *testing.T) (address string) {
	log, talk := io.Pipe()
	signals, ended, dir := make(chan os.Signal, 1), make(chan int), t.TempDir()
	go func() {
		code := run(context.Background(), "", io.Discard, talk, signals, "server", "--data-dir", dir, "--admin-listen", "none",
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
			go func() { _, _ = io.Copy(io.Discard, log) }() // the broker must not wait for its log
			return strings.Fields(rest)[0]
		}
	}
	t.Fatal("the broker has not become ready")
	return ""
}
