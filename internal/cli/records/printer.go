package records

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/recordjson"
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
	if p.format, err = newFormatter(s, p.name); err != nil {
		return nil, command.BadFormat(p.name, err)
	}
	return p, nil
}

// newFormatter parses an output format in the verbs of rpk or kcat, and warns if the two would read it differently.
func newFormatter(s command.Streams, format string) (*kgo.RecordFormatter, error) {
	format = command.OfKcat(format)
	if command.HasVerb(format, "[|]") {
		return nil, errors.New("rpk's %[, %| and %] are not supported; `holdfast topic describe` shows where partitions start and end")
	}
	if command.HasVerb(format, "T") && !strings.Contains(format, "%T{") {
		fmt.Fprintf(s.Err, "warning: %%T is the length of the topic's name, as in rpk; write %%d for the timestamp, or %%T{ascii}\n")
	}
	return kgo.NewRecordFormatter(format)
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
	enc := recordjson.NewEncoder(p.out)
	if p.name == command.FormatJSON {
		enc.SetIndent("", "  ")
	}
	if p.metaOnly {
		return enc.Encode(printedMeta{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, LeaderEpoch: r.LeaderEpoch,
			Timestamp: r.Timestamp.UnixMilli(), KeySize: len(r.Key), ValueSize: len(r.Value)})
	}
	x := recordjson.Of(r, decoded)
	x.Delivery = r.DeliveryCount()
	return enc.Encode(x)
}
