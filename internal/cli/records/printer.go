package records

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/failure"
)

// PrintFlags holds the flags that choose how records are printed.
type PrintFlags struct {
	format   string
	output   string // the value of -O: "json", "jsonl" or ""
	metaOnly bool
}

// Flags adds --format, --output and --meta-only to cmd.
func (o *PrintFlags) Flags(a *command.App, cmd *cobra.Command) {
	f, names := cmd.Flags(), []string{command.FormatJSON, command.FormatJSONL}
	f.StringVarP(&o.format, "format", "f", "json", `format of a record, such as '%v\n'; json is JSON over several lines, jsonl on one`)
	f.StringVarP(&o.output, "output", "O", "", "json or jsonl: the same as -f json, -f jsonl")
	f.BoolVar(&o.metaOnly, "meta-only", false, "print the sizes of keys and values instead of their bytes")
	a.CompleteFlag(cmd, "output", cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp))
	a.CompleteFlag(cmd, "format",
		cobra.FixedCompletions(append(names, `%v\n`, `%k %v\n`), cobra.ShellCompDirectiveNoFileComp))
	cmd.MarkFlagsMutuallyExclusive("output", "format")
}

// Printer prints records to stdout.
type Printer struct {
	out      *bufio.Writer
	name     string               // the format as the user gave it
	format   *kgo.RecordFormatter // format is nil for JSON output.
	metaOnly bool
}

// Printer returns a Printer for the chosen format, or a usage error if the format is invalid.
func (o *PrintFlags) Printer(s command.Streams) (_ *Printer, err error) {
	p := &Printer{out: bufio.NewWriterSize(command.Verbatim(s.Out), 64<<10), name: cmp.Or(o.output, o.format), metaOnly: o.metaOnly}
	switch {
	case p.name == command.FormatJSON || p.name == command.FormatJSONL:
		return p, nil
	case o.output != "":
		return nil, failure.Usagef("-O %s: records are printed as json or jsonl; -f takes a format such as '%%v\\n'", o.output)
	case p.name == command.FormatYAML || p.name == command.FormatText || p.name == command.FormatWide:
		return nil, failure.Usagef("-f %s: records are printed as json or jsonl, or by a format such as '%%v\\n'", p.name)
	case command.WordFormat.MatchString(p.name):
		return nil, command.WordAsFormat(p.name, "the only names it knows are json and jsonl")
	}
	if p.format, err = kgo.NewRecordFormatter(command.OfKcat(p.name)); err != nil {
		return nil, command.BadFormat(p.name, err)
	}
	return p, nil
}

// Print prints one record. The output may stay buffered until Flush.
func (p *Printer) Print(r *kgo.Record) error { return p.print(r, decode.Results{}) }

// Flush writes the buffered output to stdout.
func (p *Printer) Flush() error { return p.out.Flush() }

func (p *Printer) print(r *kgo.Record, decoded decode.Results) error {
	if p.format == nil {
		return p.printJSON(r, decoded)
	}
	r.Key, r.Value = textOf(decoded.Key, r.Key), textOf(decoded.Value, r.Value)
	if p.metaOnly {
		r.Key, r.Value = nil, nil
	}
	_, err := p.out.Write(p.format.AppendRecord(p.out.AvailableBuffer(), r))
	return err
}

// printedRecord is the JSON form of a record.
type printedRecord struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Offset      int64  `json:"offset"`
	LeaderEpoch int32  `json:"leader_epoch"`
	Timestamp   int64  `json:"timestamp"` // milliseconds since 1970
	// Delivery is the delivery count, set only in a share group.
	Delivery    int32                   `json:"delivery_count,omitempty"`
	Headers     []command.PrintedHeader `json:"headers,omitempty"`
	Key         *string                 `json:"key,omitempty"`
	KeyBase64   string                  `json:"key_base64,omitempty"`
	KeySize     *int                    `json:"key_size,omitempty"`
	Value       *string                 `json:"value"`
	ValueBase64 string                  `json:"value_base64,omitempty"`
	ValueSize   *int                    `json:"value_size,omitempty"`
	printedDecoding
}

// printedMeta is the JSON form of a record with --meta-only: sizes instead of the key and value.
type printedMeta struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Offset      int64  `json:"offset"`
	LeaderEpoch int32  `json:"leader_epoch"`
	Timestamp   int64  `json:"timestamp"`
	KeySize     int    `json:"key_size"`
	ValueSize   int    `json:"value_size"`
}

func (p *Printer) printJSON(r *kgo.Record, decoded decode.Results) error {
	enc := json.NewEncoder(c1Escaper{p.out})
	enc.SetEscapeHTML(false)
	if p.name == command.FormatJSON {
		enc.SetIndent("", "  ")
	}
	if p.metaOnly {
		return enc.Encode(printedMeta{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, LeaderEpoch: r.LeaderEpoch,
			Timestamp: r.Timestamp.UnixMilli(), KeySize: len(r.Key), ValueSize: len(r.Value)})
	}
	x := printedRecord{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, LeaderEpoch: r.LeaderEpoch,
		Timestamp: r.Timestamp.UnixMilli(), Delivery: r.DeliveryCount()}
	x.Key, x.KeyBase64 = command.Printable(r.Key)
	x.Value, x.ValueBase64 = command.Printable(r.Value)
	x.printedDecoding = printedOf(decoded)
	for _, h := range r.Headers {
		x.Headers = append(x.Headers, command.PrintableHeader(h.Key, h.Value))
	}
	return enc.Encode(x)
}

// c1Escaper is a writer that escapes C1 control characters in JSON. Each Write must be one whole JSON value.
type c1Escaper struct{ to *bufio.Writer }

func (e c1Escaper) Write(text []byte) (int, error) {
	if _, err := e.to.Write(escapeC1(text)); err != nil {
		return 0, err
	}
	return len(text), nil
}

// escapeC1 escapes the control characters U+0080 to U+009F in JSON text. JSON allows them in strings, but a
// terminal would interpret them.
func escapeC1(text []byte) []byte {
	const lead, last = 0xc2, 0x9f // In UTF-8 these characters are 0xc2 followed by 0x80 to 0x9f.
	if bytes.IndexByte(text, lead) < 0 {
		return text
	}
	out := make([]byte, 0, len(text))
	for i, c := range text {
		if i > 0 && text[i-1] == lead && c <= last {
			out = fmt.Appendf(out[:len(out)-1], `\u%04x`, c)
		} else {
			out = append(out, c)
		}
	}
	return out
}
