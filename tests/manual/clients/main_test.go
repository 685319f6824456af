package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/manual/manualtest"
)

func TestGuide_ShowsThisProgram(t *testing.T) { manualtest.WantShown(t, "clients.md") }

// output collects the consumer's lines, and calls stop after the last expected line.
type output struct {
	text  strings.Builder
	lines int
	stop  func()
}

func (o *output) Write(p []byte) (int, error) {
	if o.lines--; o.lines == 0 {
		o.stop()
	}
	return o.text.Write(p)
}

// wantConsumed runs the consumer until it has printed as many lines as `want` has, and compares the lines.
func wantConsumed(t *testing.T, brokers kgo.Opt, want string) {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	out := &output{lines: strings.Count(want, "\n"), stop: stop}
	if err := consume(ctx, out, brokers); err != nil || out.text.String() != want {
		t.Fatalf("the consumer printed %q (%v), want %q", out.text.String(), err, want)
	}
}

// The first consumer fails to process a record, so the second one gets every record. The third gets only a new record.
func TestConsume_CommitsOnlyProcessedRecords(t *testing.T) {
	b := manualtest.Start(t)
	brokers := kgo.SeedBrokers(b.Address)
	b.Run("", "topic", "create", "orders")
	if err := produce(t.Context(), brokers); err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	reader, broken := io.Pipe()
	reader.Close()
	if err := consume(ctx, broken, brokers); !errors.Is(err, io.ErrClosedPipe) {
		t.Fatalf("the consumer with a broken output returned %v", err)
	}

	wantConsumed(t, brokers, "ann=tea\nann=milk\nann=coffee\n")
	b.Run("juice\n", "produce", "orders", "-k", "bob")
	wantConsumed(t, brokers, "bob=juice\n")
}

func TestProduce_ReportsRefusedRecords(t *testing.T) {
	b := manualtest.Start(t)
	b.Run("", "topic", "create", "orders", "--set", "max.message.bytes=1")
	if err := produce(t.Context(), kgo.SeedBrokers(b.Address)); !errors.Is(err, kerr.MessageTooLarge) {
		t.Fatalf("the producer returned %v, want MESSAGE_TOO_LARGE", err)
	}
}
