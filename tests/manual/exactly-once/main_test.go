package main

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/manual/manualtest"
)

func TestGuide_ShowsThisProgram(t *testing.T) { manualtest.WantShown(t, "exactly-once.md") }

// The first run stops between writing its records and committing them. The second run must copy every record
// exactly once.
func TestShout_CopiesEachRecordOnce(t *testing.T) {
	b := manualtest.Start(t)
	b.Run("", "topic", "create", "words", "shouts", "-p", "1")
	b.Run("one\ntwo\nthree\n", "produce", "words", "--transaction")

	first, die := context.WithCancel(t.Context())
	if err := shout(first, kgo.SeedBrokers(b.Address), kgo.WithHooks(afterWrite(die))); first.Err() == nil {
		t.Fatalf("the first run has ended by itself: %v", err)
	}
	if got := b.Run("", "consume", "shouts", "--read-committed", "-o", ":end", "-f", `%v\n`); got != "" {
		t.Fatalf("the first run has committed %q", got)
	}

	second, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- shout(second, kgo.SeedBrokers(b.Address)) }()
	b.Run("", "consume", "shouts", "--read-committed", "-n", "3")
	stop()
	<-done
	const want = "ONE\nTWO\nTHREE\n"
	if got := b.Run("", "consume", "shouts", "--read-committed", "-o", ":end", "-f", `%v\n`); got != want {
		t.Errorf("committed: %q", got)
	}
	if got := b.Run("", "consume", "shouts", "-o", ":end", "-f", `%v\n`); got != want+want {
		t.Errorf("with the aborted records of the first run: %q", got)
	}
	if got := b.Run("", "group", "describe", "shouters"); !strings.Contains(got, "Lag:             0 records") {
		t.Errorf("the offsets were not committed with the records:\n%s", got)
	}
}

// afterWrite is a franz-go hook that is called when a batch is acknowledged.
type afterWrite func()

func (f afterWrite) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	f()
}
