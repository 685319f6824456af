package bench

import (
	"fmt"
	"io"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/trial/benchload"
)

// result is the benchmark result, as printed by -O json.
type result struct {
	Load    description            `json:"load"`
	Meaning benchload.AckGuarantee `json:"acknowledgement"`
	// Interrupted is true if Ctrl-C ended the measurement early.
	Interrupted bool `json:"interrupted"`
	benchload.Figures
}

type description struct {
	Topic       string  `json:"topic"`
	Partitions  int     `json:"partitions"`
	Replicas    int     `json:"replicas"`
	Producers   int     `json:"producers"`
	Pending     int     `json:"pending"`
	Rate        int     `json:"rate"`
	RecordSize  int     `json:"record_size"`
	BatchSize   int     `json:"batch_size"`
	Linger      float64 `json:"linger_ms"`
	Acks        string  `json:"acks"`
	Idempotent  bool    `json:"idempotent"`
	Compression string  `json:"compression"`
	WarmUp      float64 `json:"warm_up_seconds"`
}

func describe(p benchload.Plan, t *topic) description {
	return description{Topic: t.name, Partitions: len(t.ends), Replicas: t.replicas, Producers: p.Producers, Pending: p.Window(),
		Rate: p.Rate, RecordSize: p.Size, BatchSize: p.Batch, Linger: benchload.Rounded(p.Linger.Seconds() * 1000), Acks: p.Acks,
		Idempotent: p.Idempotent, Compression: p.Compression, WarmUp: p.WarmUp.Seconds()}
}

// report prints the result and returns the exit status as an error. If writes failed, that status is returned even
// when printing fails, for example on a closed pipe.
func (a *app) report(r result) error {
	err := a.Print(command.Listing{Value: r, Text: func(bool) error {
		_, err := io.WriteString(a.Streams.Out, r.text())
		return err
	}})
	if statusOf[r.Outcome()] == command.ExitOK {
		return err
	}
	if err != nil && !command.IsBrokenPipe(err) {
		a.Talk("error: print the result: %v", err)
	}
	return command.Exit(statusOf[r.Outcome()])
}

func (r result) text() string {
	var b strings.Builder
	row := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-14s"+format+"\n", append([]any{name}, args...)...)
	}
	l := r.Load
	idempotent := "idempotent"
	if !l.Idempotent {
		idempotent = "not idempotent"
	}
	row("rate", "%s records/s, %s MB/s", benchload.Number(r.Rate), benchload.Number(r.Megabytes))
	row("records", "%d of %s in %g s; %d failed", r.Records, units.Size(int64(l.RecordSize)), r.Seconds, r.Failed)
	row("producers", "%d; batches of %s, linger %g ms, acks=%s, %s, compression %s",
		l.Producers, units.Size(int64(l.BatchSize)), l.Linger, l.Acks, idempotent, l.Compression)
	row("partitions", "%d; replicas of each: %d", l.Partitions, l.Replicas)
	row("acknowledged", "%s", display.Clean(r.Meaning.Text))
	if r.Latency != nil {
		rows := [][]any{r.Latency.Row("acknowledgement")}
		if r.EndToEnd != nil {
			rows = append(rows, r.EndToEnd.Row("end to end"))
		}
		b.WriteString("\n" + command.GridText([]any{"LATENCY, MS", "P50", "P90", "P99", "P99.9", "MAX"}, rows))
	}
	b.WriteString(plot("records/s", r.Timeline, func(p benchload.Point) float64 { return p.Rate }))
	b.WriteString(plot("p99, ms", r.Timeline, func(p benchload.Point) float64 { return p.P99 }))
	if notes := r.notes(); len(notes) > 0 {
		b.WriteString("\n" + strings.Join(notes, "\n") + "\n")
	}
	return b.String()
}

// notes returns remarks on figures that show a failure, are incomplete or are easy to misread.
func (r result) notes() (notes []string) {
	note := func(when bool, format string, args ...any) {
		if when {
			notes = append(notes, fmt.Sprintf(format, args...))
		}
	}
	note(r.Failed > r.Unanswered, "FAILED: %s refused, the first with: %s",
		units.PluralAs(r.Failed-r.Unanswered, "write was", "writes were"), display.Clean(r.Failure))
	note(r.Unanswered > 0, "FAILED: %s not acknowledged when the wait ended. A broker is slow or away, "+
		"or too few replicas are in sync.", units.PluralAs(r.Unanswered, "write was", "writes were"))
	note(r.Abandoned > 0, "incomplete: Ctrl-C has ended the wait for the answers to %s.", units.Plural(r.Abandoned, "write"))
	note(r.Interrupted, "note: Ctrl-C has ended the measurement early.")
	note(r.Unread > 0, "incomplete: the consumer had not got %s when the wait ended.", units.Plural(r.Unread, "acknowledged record"))
	note(r.ReadFailure != "", "note: the consumer's first error was: %s", display.Clean(r.ReadFailure))
	note(r.Latency == nil && r.Failed == 0, "incomplete: no record was sent after the warm-up.")
	note(r.Unsent > 0, "note: the rate of %d was not reached. %s had waited.", r.Load.Rate, units.PluralAs(r.Unsent,
		"record was never sent, and counts with the time that it", "records were never sent, and count with the time that they"))
	note(r.Latency != nil && r.Load.Rate == 0 && r.Load.Pending*r.Load.RecordSize > 5*r.Load.BatchSize*r.Load.Partitions,
		"note: at full speed, latency is mostly the wait in the producer. To measure the cluster's, give a lower --rate.")
	return notes
}

var statusOf = map[benchload.Outcome]int{benchload.Complete: command.ExitOK, benchload.Failed: command.ExitBad,
	benchload.Incomplete: command.ExitUnknown}
