package archives

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/records"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const catLong = `Partitions are printed one after the other. Without --point or --time, the command reads the newest
restore point that has the topic.

Name the store with --url, with --config and the file of a broker, or with HOLDFAST_ARCHIVE_URL. Keys come
from that file or from the brokers' variables, such as HOLDFAST_ARCHIVE_S3_SECRET_ACCESS_KEY.

-o, -f and --decode are those of "consume"; the schemas come from the point.
A missing or corrupt chunk ends the command with status 1. A lost list of chunks is rebuilt, with a warning.`

// cat holds the flags and state of one run of `archive cat`.
type cat struct {
	readOnlyRun
	records.PrintFlags
	offset     string
	partitions []int32
	number     int64
	printed    int64
	decodes    bool
}

func catCommand(a *connect.App) *cobra.Command {
	o := &cat{readOnlyRun: readOnlyRun{run: run{App: a}}}
	cmd := &cobra.Command{Use: "cat TOPIC", Short: "Print the records of a topic from the store, without a cluster", Long: catLong,
		Args: command.ArgRange(1, 1), ValidArgsFunction: cobra.NoFileCompletions, RunE: command.Run(o.cat),
		Example: "  holdfast archive cat orders --url /mnt/backups -f jsonl\n" +
			"  holdfast archive cat orders --config server.properties --time -2h -p 0 -o 100:200 -f '%o %v\\n'"}
	f := cmd.Flags()
	f.StringVarP(&o.offset, "offset", "o", "start", "where to begin, and where to end")
	f.Int32SliceVarP(&o.partitions, "partitions", "p", nil, "only these partitions")
	f.Int64VarP(&o.number, "num", "n", 0, "stop after this many records; 0 is no limit")
	f.BoolVar(&o.decodes, "decode", false, "show keys and values that have a schema id as JSON")
	o.Flags(a.App, cmd)
	cmd.MarkFlagsMutuallyExclusive("decode", "meta-only")
	o.storeFlags(cmd)
	o.idFlag(cmd)
	return cmd
}

// cat prints a topic's records from a restore point. It installs no signal handler, so that a signal ends the
// process with a non-zero status.
func (o *cat) cat(cmd *cobra.Command, args []string) error {
	span, err := position.ParseOffsets(o.offset, o.Streams.Clock.Now())
	switch err = display.CmpOr(err, position.CheckUnits(o.offset)); {
	case err != nil:
		return failure.Usagef("-o %s: %v", o.offset, err)
	case o.number < 0:
		return failure.Usagef("-n %d: expected a number of records", o.number)
	}
	out, err := o.Printer(o.Streams)
	if err = display.CmpOr(err, o.parseSelection(cmd, o.Streams)); err != nil {
		return err
	}
	store, err := o.open()
	if err != nil {
		return err
	}
	o.choice.SkipUnreadable = true
	c, err := store.Choose(cmd.Context(), o.choice, "", args)
	if err != nil {
		return store.Explain(err)
	}
	if o.decodes {
		err = o.decodeTopic(cmd.Context(), c, c.Topic(args[0]), span, out)
	} else {
		err = o.printTopic(cmd.Context(), c, c.Topic(args[0]), span, out.Print)
	}
	err = c.Archive.OrExpired(cmd.Context(), c.ID, err)
	return display.CmpOr(store.Explain(err), out.Flush())
}

func (o *cat) decodeTopic(ctx context.Context, c *archivestore.ChosenPoint, t *archive.Topic, span position.OffsetRange,
	out *records.Printer) error {
	switch kept := c.Registry(); {
	case kept == nil:
		return failure.WithFix(fmt.Errorf("point %s has no schemas: the cluster's own registry had none", c.ID),
			"Leave out --decode, or restore the topic and read it with `holdfast consume --schema-registry URL`.")
	case kept.IsIncomplete():
		o.Say("warning: the point may lack schemas (%s: %s)", kept.Name, kept.Partition(0).Lacks)
	}
	all, err := c.Schemas(ctx)
	if err != nil {
		return err
	}
	each, end := out.Decoding(ctx, o.App, schemalookup.NewStatic("point "+c.ID.String(), all.Schemas))
	defer end()
	return o.printTopic(ctx, c, t, span, each)
}

type printer func(*kgo.Record) error

var errLimitReached = errors.New("so many records are printed")

func (o *cat) printTopic(ctx context.Context, c *archivestore.ChosenPoint, t *archive.Topic, span position.OffsetRange, out printer) error {
	if i := slices.IndexFunc(o.partitions, func(p int32) bool { return p < 0 || int(p) >= len(t.Partitions) }); i >= 0 {
		return failure.Usagef("-p %d: topic %s has %s in point %s",
			o.partitions[i], t.Name, units.Plural(len(t.Partitions), "partition"), c.ID)
	}
	o.Say("reading point %s", o.pointText(c.Head))
	for _, x := range c.Skipped {
		o.Say("warning: %s", unreadableText(x))
	}
	for _, other := range c.Body.Topics {
		if other.Name == t.Name && other.ID != t.ID && !other.Excluded {
			o.Say("warning: the point has another topic of that name, with %s: --id=%s", units.Plural(other.Offsets(), "offset"),
				kafka.TopicID(other.ID))
		}
	}
	if t.IsPartial() {
		o.Say("warning: %s began as a copy that was not completed; an earlier point may have all of its original", t.Name)
	}
	if t.IsMirror() {
		o.Say("warning: %s was a mirror, so the point has only what had been copied from its source", t.Name)
	}
	for i, part := range t.Partitions {
		if len(o.partitions) > 0 && !slices.Contains(o.partitions, int32(i)) {
			continue
		}
		if part.Lacks != "" {
			o.Say("warning: %s-%d is incomplete in this point: %s", t.Name, i, part.Lacks)
		}
		switch {
		case !isOutside(span.From, part) && !isOutside(span.To, part):
		case part.From == part.To:
			o.Say("warning: %s-%d is empty in this point", t.Name, i)
		default:
			o.Say("warning: of %s-%d, this point has only the offsets from %d to below %d", t.Name, i, part.From, part.To)
		}
		from := restore.Partition{Archive: c.Archive, Topic: t, Index: kafka.PartitionIndex(i), Point: c.ID,
			Rebuilt: func(damage error) {
				o.Say("warning: %s-%d: %v; its chunks are read without that list", t.Name, i, damage)
			}}
		err := from.Records(ctx, span, func(r *kgo.Record) error { return o.print(out, r) })
		if errors.Is(err, errLimitReached) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func isOutside(p position.Point, part archive.Partition) bool {
	return p.Kind == position.PointExact && (p.N < int64(part.From) || p.N > int64(part.To))
}

func (o *cat) print(out printer, r *kgo.Record) error {
	if err := out(r); err != nil {
		return err
	}
	if o.printed++; o.printed == o.number {
		return errLimitReached
	}
	return nil
}
