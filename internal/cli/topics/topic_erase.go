package topics

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const topicEraseLong = `First delete the records: with tombstones, "topic trim" or "topic purge". This command then
compacts the topic, removes trimmed segments, wipes the journals, and asks for a new backup upload.
It obeys every pause, and never deletes a restore point or a file that was set aside.

It lists each place that can still hold records that were deleted before the cut-off, with the time
or the command that ends it. It searches no values. You need permission to delete the records.

The exit status is 0 if every broker has answered and no place is left, 10 if one is left, and 11 if
something could not be checked.`

type topicErase struct {
	cutOff string
	check  bool
}

func (a *App) topicEraseCommand() *cobra.Command {
	var o topicErase
	cmd := &cobra.Command{Use: "erase NAME", Short: "Remove the copies of deleted records, and list those that are left",
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteTopics, Long: topicEraseLong,
		Example: "  holdfast topic erase customers\n  holdfast topic erase customers --check --cut-off 2027-01-08T10:30:00.000Z",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			call := erasure.Call{Topic: args[0], Step: erasure.Finish}
			if cmd.Flags().Changed("cut-off") {
				now := a.Streams.Clock.Now()
				at, err := position.ParseTime(o.cutOff, now)
				if err != nil {
					return failure.Usagef("--cut-off: %v", err)
				}
				call.CutOff = kafka.Timestamp(max(at.UnixMilli(), 1))
			}
			if o.check {
				call.Step = erasure.Check
			}
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.eraseTopic(ctx, adm, call) })
		})}
	cmd.Flags().StringVar(&o.cutOff, "cut-off", "", "cover what was deleted before this time, which the first run prints (default: now)")
	cmd.Flags().BoolVar(&o.check, "check", false, "list the places, but change nothing")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) eraseTopic(ctx context.Context, adm *kadm.Client, call erasure.Call) error {
	a.NoAnswerTimer.Stop() // Each call has its own limit.
	if call.Step == erasure.Finish {
		begun, err := ops.CallErasure(ctx, a.Conn, erasure.Call{Topic: call.Topic, CutOff: call.CutOff, Step: erasure.Begin})
		if err != nil {
			return err
		}
		call.CutOff = begun.CutOff
		if begun.IsCompacted {
			a.compactForErasure(ctx, adm, call.Topic)
		}
	}
	r, err := ops.CallErasure(ctx, a.Conn, call)
	if err != nil {
		return err
	}
	a.addLastKeys(ctx, adm, &r)
	err = a.Show(r, func(p *connect.Page, _ bool) { writeErasure(p, r) })
	switch {
	case err != nil && !command.IsBrokenPipe(err):
		return err
	case len(r.Unknown) > 0:
		return command.Exit(command.ExitUnknown)
	case len(r.Places) > 0:
		return command.Exit(command.ExitBad)
	}
	return nil
}

// compactForErasure only warns of a failure, because the report lists the replicas that are not compacted.
func (a *App) compactForErasure(ctx context.Context, adm *kadm.Client, topic string) {
	d, err := describeOne(ctx, adm, topic)
	if err == nil {
		_, _, err = a.compactTopic(ctx, d, topicCompact{skipsTransactions: true})
	}
	if err != nil && ctx.Err() == nil {
		a.Talk("warning: %s was not compacted: %v", topic, err)
	}
}

func describeOne(ctx context.Context, adm *kadm.Client, topic string) (kadm.TopicDetail, error) {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	details, err := adm.ListTopicsWithInternal(ctx, topic)
	return details[topic], display.CmpOr(err, details[topic].Err)
}

// addLastKeys reads the keys of the tombstones that end a partition. A key that cannot be read is left out.
func (a *App) addLastKeys(ctx context.Context, adm *kadm.Client, r *erasure.Report) {
	if !slices.ContainsFunc(r.Places, func(p erasure.Place) bool { return p.Kind == erasure.LastTombstone }) {
		return
	}
	d, _ := describeOne(ctx, adm, r.Topic) // After an error there are no partitions to read.
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	routes := leaders.PartitionsOf(d)
	for i, p := range r.Places {
		isOf := func(route leaders.Partition) bool {
			return slices.Contains(p.Partitions, kafka.PartitionIndex(route.Number))
		}
		at := slices.IndexFunc(routes, isOf)
		if p.Kind != erasure.LastTombstone || at < 0 {
			continue
		}
		f := leaders.Fetch{Partition: routes[at], From: int64(p.Offset), Bytes: 1}
		(&leaders.Reader{Client: a.Client}).Fetch(ctx, false, 0, &f)
		read, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: f.From}, &f.Got, kgo.DefaultDecompressor(), nil)
		if len(read.Records) > 0 && read.Records[0].Offset == f.From {
			r.Places[i].Key = strconv.Quote(string(read.Records[0].Key))
		}
	}
}

func writeErasure(p *connect.Page, r erasure.Report) {
	cutOff := erasure.FormatCutOff(r.CutOff)
	subject := fmt.Sprintf("records of %s that were deleted before %s", r.Topic, cutOff)
	if !r.Exists {
		p.Line("No topic is called %s now. If you have not deleted one, check the name.", r.Topic)
	}
	switch {
	case len(r.Places) > 0:
		p.Line("%s can still hold %s:", units.Plural(len(r.Places), "place"), subject)
	case len(r.Unknown) > 0:
		p.Line("It is unknown whether anything is left of the %s.", subject)
	default:
		p.Line("Nothing is left of the %s.", subject)
	}
	for _, place := range r.Places {
		p.Line("")
		writePlace(p, place)
	}
	p.Line("")
	for _, text := range r.Notes {
		p.Line("%s", display.Clean(text))
	}
	for _, text := range r.Unknown {
		p.Line("Not checked: %s", display.Clean(text))
	}
	p.Line("This command cannot see: %s.", display.Clean(strings.Join(r.NotSeen, "; ")))
	if len(r.Places)+len(r.Unknown) > 0 {
		p.Line("Ask again with `%s`.", shell.Holdfast("topic erase", r.Topic).With("--check", "--cut-off", cutOff))
	}
}

func writePlace(p *connect.Page, place erasure.Place) {
	var where []string
	if len(place.Partitions) > 0 {
		where = append(where, numbered("partition", place.Partitions))
	}
	if len(place.Brokers) > 0 {
		where = append(where, numbered("broker", place.Brokers))
	}
	p.Line("%s: %s", display.Clean(string(place.Kind)), display.Clean(place.Detail))
	line := func(label, text string) {
		if text != "" {
			p.Line("  %-9s %s", label, display.Clean(text))
		}
	}
	line("where", strings.Join(where, " on "))
	line("key", place.Key)
	if place.Until > 0 { // The time is rounded up.
		line("until", "about "+time.UnixMilli(min(int64(place.Until), 1<<47)).Add(time.Minute).UTC().Format("2006-01-02 15:04 UTC"))
	}
	line("held up", place.Suspended)
	line("remedy", place.Remedy)
}

// numbered returns a text such as "partitions 0, 3 and 7 more".
func numbered[N ~int32](noun string, numbers []N) string {
	names := make([]string, len(numbers))
	for i, n := range numbers {
		names[i] = fmt.Sprint(n)
	}
	return units.Noun(len(names), noun) + " " + display.SomeNames(names)
}
