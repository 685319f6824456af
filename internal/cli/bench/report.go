package bench

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"holdfast/internal/cli/command"
)

// result is what -O json prints.
type result struct {
	Load    description `json:"load"`
	Meaning meaning     `json:"acknowledgement"`
	// Interrupted: Ctrl-C has ended the measurement early.
	Interrupted bool `json:"interrupted"`
	figures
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

// figures are of the measurement; what failed or was not read is of the warm-up too.
type figures struct {
	Seconds     float64      `json:"seconds"`
	Records     int64        `json:"records"`
	Rate        float64      `json:"records_per_second"`
	Megabytes   float64      `json:"megabytes_per_second"`
	Latency     *percentiles `json:"latency_ms"`
	EndToEnd    *percentiles `json:"end_to_end_ms,omitempty"`
	Failed      int64        `json:"failed"`
	Unanswered  int64        `json:"unanswered"` // of those that failed
	Abandoned   int64        `json:"abandoned"`  // Ctrl-C has ended the wait for their answers
	Failure     string       `json:"first_failure,omitempty"`
	Unsent      int64        `json:"unsent"`
	Unread      int64        `json:"unread"`
	ReadFailure string       `json:"first_read_failure,omitempty"`
	Timeline    []point      `json:"timeline"`
}

type percentiles struct {
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99_9"`
	Max  float64 `json:"max"`
}

// point is a part of the measurement.
type point struct {
	Until float64 `json:"until_second"`
	Rate  float64 `json:"records_per_second"`
	P99   float64 `json:"p99_ms"`
}

func describe(p plan, t *topic) description {
	return description{Topic: t.name, Partitions: len(t.ends), Replicas: t.replicas, Producers: p.producers, Pending: p.window(),
		Rate: p.rate, RecordSize: p.size, BatchSize: p.batch, Linger: rounded(p.linger.Seconds() * 1000), Acks: p.acks,
		Idempotent: p.idempotent, Compression: p.compression, WarmUp: p.warmUp.Seconds()}
}

// report prints the result and returns its status. Failed writes are never hidden behind an output that was closed.
func (a *app) report(r result) error {
	err := a.Print(command.Listing{Value: r, Text: func(bool) error {
		_, err := io.WriteString(a.Streams.Out, r.text())
		return err
	}})
	if r.status() == command.ExitOK {
		return err
	}
	if err != nil && !command.QuietEnd(err) {
		a.Talk("error: print the result: %v", err)
	}
	return command.Exit(r.status())
}

func (f figures) status() int {
	switch {
	case f.Failed > 0:
		return command.ExitBad
	case f.Latency == nil || f.Unread > 0 || f.Abandoned > 0:
		return command.ExitUnknown
	}
	return command.ExitOK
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
	row("rate", "%s records/s, %s MB/s", number(r.Rate), number(r.Megabytes))
	row("records", "%d of %s in %g s; %d failed", r.Records, command.BytesText(int64(l.RecordSize)), r.Seconds, r.Failed)
	row("producers", "%d; batches of %s, linger %g ms, acks=%s, %s, compression %s",
		l.Producers, command.BytesText(int64(l.BatchSize)), l.Linger, l.Acks, idempotent, l.Compression)
	row("partitions", "%d; replicas of each: %d", l.Partitions, l.Replicas)
	row("acknowledged", "%s", command.Clean(r.Meaning.Text))
	if r.Latency != nil {
		rows := [][]any{r.Latency.row("acknowledgement")}
		if r.EndToEnd != nil {
			rows = append(rows, r.EndToEnd.row("end to end"))
		}
		b.WriteString("\n" + command.GridText([]any{"LATENCY, MS", "P50", "P90", "P99", "P99.9", "MAX"}, rows))
	}
	b.WriteString(plot("records/s", r.Timeline, func(p point) float64 { return p.Rate }))
	b.WriteString(plot("p99, ms", r.Timeline, func(p point) float64 { return p.P99 }))
	if notes := r.notes(); len(notes) > 0 {
		b.WriteString("\n" + strings.Join(notes, "\n") + "\n")
	}
	return b.String()
}

func (p *percentiles) row(name string) []any {
	return []any{name, number(p.P50), number(p.P90), number(p.P99), number(p.P999), number(p.Max)}
}

// notes say what is wrong with the figures, or easily misread.
func (r result) notes() (notes []string) {
	note := func(when bool, format string, args ...any) {
		if when {
			notes = append(notes, fmt.Sprintf(format, args...))
		}
	}
	note(r.Failed > r.Unanswered, "FAILED: %d writes were refused, the first with: %s", r.Failed-r.Unanswered, command.Clean(r.Failure))
	note(r.Unanswered > 0, "FAILED: %d writes were not acknowledged when the wait ended. A broker is slow or away, "+
		"or too few replicas are in sync.", r.Unanswered)
	note(r.Abandoned > 0, "incomplete: Ctrl-C has ended the wait for the answers to %d writes.", r.Abandoned)
	note(r.Interrupted, "note: Ctrl-C has ended the measurement early.")
	note(r.Unread > 0, "incomplete: the consumer had not got %d acknowledged records when the wait ended.", r.Unread)
	note(r.ReadFailure != "", "note: the consumer's first error was: %s", command.Clean(r.ReadFailure))
	note(r.Latency == nil && r.Failed == 0, "incomplete: no record was sent after the warm-up.")
	note(r.Unsent > 0, "note: the rate of %d was not reached. %d records were never sent, and count with the time that they had waited.",
		r.Load.Rate, r.Unsent)
	note(r.Latency != nil && r.Load.Rate == 0 && r.Load.Pending*r.Load.RecordSize > 5*r.Load.BatchSize*r.Load.Partitions,
		"note: at full speed, latency is mostly the wait in the producer. To measure the cluster's, give a lower --rate.")
	return notes
}

// number has three digits, or all that stand before the point.
func number(v float64) string {
	decimals := 0
	for limit := 100.0; v > 0 && v < limit && decimals < 3; limit /= 10 {
		decimals++
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}
