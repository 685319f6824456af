package records

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/clock"
)

type consumeOptions struct {
	PrintFlags
	offset     string
	partitions []int32
	number     int64
	regex      bool
	committed  bool
	group      string
	shareGroup string
	exec       string
	execLimit  time.Duration
	hasOffset  bool // -o was given
	decode     decodeOptions
	filter     filterOptions
}

const consumeLong = `Records are printed until Ctrl-C, -n or the end of -o.

-o says where to begin and, after a colon, where to end (exclusive):
  start, end      the first record; only new records
  47  +2  -3      an offset; 2 records after the start; 3 before the end
  10:20  :end     from 10 up to 20; everything written so far, then stop
  @TIME  @T1:T2   from a time on; between two times. TIME is RFC 3339, a date,
                  milliseconds since 1970, or a duration before now: @-7d:-1h

As in Kafka, a time stands for the offset of the first record at or after it, and is no filter. If
timestamps are out of order, older records can follow T1, and records of the period can follow T2.

Without -f, each record is printed as JSON over several lines; with -f jsonl, on one
line. A key or value that is not UTF-8 appears as key_base64 or value_base64. -f
takes rpk's format verbs: %v value, %k key, %t topic, %p partition, %o offset,
%e leader epoch, %d timestamp, %h{...} headers, with {hex} or {base64}.

Unlike in kcat, a null has the length 0, -O chooses JSON, and -r is not a registry. kcat's %s and %S
work, but %T is the timestamp only beside one of them. Unlike in rpk, @NUMBER is never in seconds,
-b names brokers, -r matches whole names, and --meta-only also omits keys and headers.

--decode shows Avro, Protobuf and JSON Schema records as JSON: in %k and %v, or in the fields
key_decoded and value_decoded beside the bytes. What does not decode is printed as bytes, with
the reason. If the schema registry is unavailable, consume stops before that record and does
not commit it. -X list shows the properties for the registry's login and TLS.

--key, --key-contains, --value, --header and --field print only the records that satisfy all of
them, and -n counts those. Keys and values are searched as bytes and, with a schema id, as JSON,
also without --decode. A record that may match but does not decode is reported on stderr. The search
is case-sensitive, and 0x00ff also stands for two bytes. --field takes a path such as items.0.price,
alone if the field must exist, or with = != > >= < <= or ~ (contains) and a text.

Records of transactions are printed whether these commit or not, unless --read-committed is given.
With it, a partition ends where its oldest open transaction begins. The marker that ends a
transaction takes an offset and is never printed, so -o -1 prints nothing if a partition ends with a
transaction: use -o -2.

--group reads as a member of a consumer group and continues where the group stopped.
Offsets are committed only after the records were written to stdout: killing this
program loses nothing, and at most repeats the last records.

--share-group makes it a worker of a queue: each record goes to one worker of the group, and is
accepted only after it was written to stdout. A record in a pipe counts as written, so use --exec to
accept a job only after it was processed. A topic that is new to the group begins at -o, which is
start or end, unless -o is left out and the group has a share.auto.offset.reset.

--exec runs a line of /bin/sh for each job, one at a time. Exit status 0 accepts the job, and any
other releases it. Its value is on stdin, or what -f makes of it. The environment has JOB_TOPIC,
JOB_PARTITION, JOB_OFFSET, JOB_TIMESTAMP, JOB_DELIVERY_COUNT and JOB_KEY. Ctrl-C lets the
command finish its job; a second one stops it. A command may run for any time, with a warning
each minute, unless --exec-timeout stops it and releases its job.`

const consumeExample = `  holdfast consume orders                          everything from the start, then new records
  holdfast consume orders -o :end -f '%p %o %k %v\n'
  holdfast consume orders -o @-1h -n 10
  holdfast consume orders --read-committed -o :end
  holdfast consume orders -f jsonl | jq .value
  holdfast consume orders -o :end --key ann --field 'items.price>100'
  holdfast consume orders --decode --schema-registry http://localhost:8081 -f '%v\n'
  holdfast consume orders --proto order.proto --message shop.Order --key-type long
  holdfast consume orders --group billing --read-committed -f '%v\n' >> orders.txt
  holdfast consume jobs --share-group workers -n 1 -f '%v\n'
  holdfast consume jobs --share-group workers --exec ./resize.sh
  holdfast consume 'order.*' -r -o end --meta-only`

func (a *app) consumeCommand() *cobra.Command {
	var o consumeOptions
	cmd := &cobra.Command{Use: "consume TOPIC...", Aliases: []string{"c"}, Short: "Read records of topics", Long: consumeLong, Example: consumeExample,
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: a.CompleteTopics,
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			ctx, cancel := a.Interruptible(cmd.Context())
			defer cancel()
			o.hasOffset = cmd.Flags().Changed("offset")
			if cmd.Flags().Changed("share-group") && o.shareGroup == "" {
				return failure.Usagef("--share-group: expected the name of a group")
			}
			if cmd.Flags().Changed("exec") && (strings.TrimSpace(o.exec) == "" || o.shareGroup == "") {
				return failure.Usagef("--exec: expected a command, and --share-group")
			}
			if cmd.Flags().Changed("exec-timeout") && (o.execLimit < 0 || o.exec == "") {
				return failure.Usagef("--exec-timeout: expected a duration such as 10m, or 0 for no limit, and --exec")
			}
			if o.exec != "" && !cmd.Flags().Changed("format") {
				o.format = "%v"
			}
			return a.consume(ctx, args, o)
		})}
	f := cmd.Flags()
	f.StringVarP(&o.offset, "offset", "o", "start", "where to begin, and where to end")
	f.Int32SliceVarP(&o.partitions, "partitions", "p", nil, "only these partitions")
	f.Int64VarP(&o.number, "num", "n", 0, "stop after this many records; 0 is no limit")
	f.StringVarP(&o.group, "group", "g", "", "read as a member of this consumer group; commit only what was written out")
	f.StringVar(&o.shareGroup, "share-group", "", "work as a member of this share group; accept only what was written out")
	f.StringVar(&o.exec, "exec", "", "with --share-group: run this shell command for each job; exit status 0 accepts it")
	f.DurationVar(&o.execLimit, "exec-timeout", 0, "with --exec: stop a command after this long, and release its job; 0 is no limit")
	cmd.MarkFlagsMutuallyExclusive("group", "share-group")
	f.BoolVarP(&o.regex, "regex", "r", false, "treat topics as regular expressions")
	f.BoolVar(&o.committed, "read-committed", false, "do not print records of aborted or open transactions")
	a.CompleteFlag(cmd, "offset", cobra.FixedCompletions([]string{"start", "end", ":end", "@-1h"}, cobra.ShellCompDirectiveNoFileComp))
	a.CompleteFlag(cmd, "group", a.CompleteGroups)
	a.CompleteFlag(cmd, "share-group", a.CompleteGroups)
	o.Flags(a.App.App, cmd)
	a.decodeFlags(cmd, &o.decode)
	o.filter.addFlags(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// check refuses what does not fit together, before anything is asked.
func (o *consumeOptions) check(span position.OffsetRange) error {
	if o.number < 0 {
		return failure.Usagef("-n %d: expected a number of records", o.number)
	}
	if err := o.decode.check(o.metaOnly && !o.filter.isSet()); err != nil {
		return err
	}
	if o.filter.isSet() && (o.group != "" || o.shareGroup != "") {
		return failure.Usagef("a filter cannot be combined with --group or --share-group, because the group would skip the records " +
			"that do not match; search without the group")
	}
	if o.shareGroup != "" {
		return o.checkShare(span)
	}
	if o.group == "" {
		return nil
	}
	if len(o.partitions) > 0 {
		return failure.Usagef("-p cannot be combined with --group: the group decides who reads which partition")
	}
	if !isStartOrEnd(span) {
		return failure.Usagef("-o %s cannot be combined with --group, where it can only be start or end, for a group that has committed "+
			"nothing; `holdfast group seek` resets a group's offsets", o.offset)
	}
	return nil
}

func isStartOrEnd(span position.OffsetRange) bool {
	return span.To.Kind == position.PointNone && (span.From.Kind == position.PointStart || span.From.Kind == position.PointEnd)
}

// consuming is one run of consume.
type consuming struct {
	app      *app
	o        consumeOptions
	out      *Printer
	exec     *executor      // nil: records go to stdout
	left     int64          // records to go; -1: without limit
	chosen   []string       // the topics, with patterns resolved
	least    int64          // records before this offset are not printed
	decoding *recordDecoder // nil: neither the output nor a filter decodes
	filter   *recordFilter  // nil: every record is printed
	// forbidsRenewal: the share group refuses to renew locks.
	forbidsRenewal bool
	// altered: it was said that records came with a wrong checksum.
	altered bool
	// uncommitted: it was said that records of transactions are printed, however those end.
	uncommitted bool
	// ends are where bounded partitions end; a partition that has come there is
	// taken out. nil: not bounded.
	ends map[string]map[int32]int64
	// next are the first offsets of those partitions that have not been seen.
	next map[string]map[int32]int64
	// written are their high watermarks when a read of committed records began.
	written kadm.ListedOffsets
}

func (a *app) consume(ctx context.Context, topics []string, o consumeOptions) error {
	span, err := position.ParseOffsets(o.offset, a.Streams.Clock.Now())
	if err != nil {
		return failure.Usagef("-o %s: %v", o.offset, err)
	}
	o.decode.on = o.decode.on || a.SchemaRegistry != "" // the flag; a variable or a profile does not ask for decoding
	printTo := a.Streams
	var x *executor
	if o.exec != "" {
		x = &executor{line: o.exec, limit: o.execLimit, streams: a.Streams}
		printTo.Out = &x.input
	}
	out, err := o.Printer(printTo)
	if err != nil {
		return err
	}
	if err := o.check(span); err != nil {
		return err
	}
	if err := position.CheckUnits(o.offset); err != nil {
		a.Talk("warning: -o: %v", err)
	}
	c := &consuming{app: a, o: o, out: out, exec: x, left: o.number}
	if err := c.checkOutput(ctx); err != nil {
		return endOfConsume(ctx, err)
	}
	if o.number == 0 {
		c.left = -1
	}
	if o.decode.enabled() || o.filter.isSet() {
		if c.decoding, err = a.newRecordDecoder(o.decode, out.name); err != nil {
			return err
		}
		defer c.decoding.close()
	}
	if o.filter.isSet() {
		if c.filter, err = newRecordFilter(o.filter, c.decoding); err != nil {
			return err
		}
		defer c.filter.close()
	}
	return c.run(ctx, topics, span)
}

// run connects, and reads until the end.
func (c *consuming) run(ctx context.Context, topics []string, span position.OffsetRange) error {
	a := c.app
	adm, client, err := a.Admin(ctx)
	if err != nil {
		return endOfConsume(ctx, err)
	}
	c.o.committed = c.o.committed || client.ReadCommitted
	c.tellUnused(client)
	opts, err := c.planWhenPossible(ctx, planning{adm, client}, topics, span)
	if c.decoding == nil {
		adm.Close()
	} else {
		defer adm.Close()
		c.decoding.useCluster(a.Client)
	}
	if err != nil {
		return endOfConsume(ctx, connect.Explain(client.Brokers, err))
	}
	if c.ends != nil && len(c.ends) == 0 {
		return nil // nothing lies between the bounds
	}
	seen := &presence{clock: a.Streams.Clock}
	opts = append(append(client.Options(), opts...), kgo.WithHooks(seen), kgo.WithLogger(seen))
	if c.o.shareGroup != "" {
		watched, stop := context.WithCancel(ctx)
		defer stop()
		go seen.watch(watched, a)
		return endOfConsume(ctx, connect.Explain(client.Brokers, c.consumeShare(ctx, opts)))
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return failure.Usagef("%v", err)
	}
	defer cl.CloseAllowingRebalance()
	defer c.leaveForRestart(ctx, cl, client)
	watched, stop := context.WithCancel(ctx)
	defer stop()
	go seen.watch(watched, a)
	if c.o.committed && c.ends == nil {
		go c.watchTransactions(watched, cl)
	}
	err = c.poll(ctx, cl)
	return endOfConsume(ctx, connect.Explain(client.Brokers, display.CmpOr(err, c.out.Flush())))
}

// endOfConsume makes Ctrl-C a success.
func endOfConsume(ctx context.Context, err error) error {
	if ctx.Err() != nil && (errors.Is(err, context.Canceled) || err == nil) {
		return nil
	}
	return err
}

// planning is what plan asks with.
type planning struct {
	adm    *kadm.Client
	client ops.ClientConfig
}

// planWhenPossible waits while somebody answers, and the broker that leads a partition
// does not: another one will lead it, or it comes back.
func (c *consuming) planWhenPossible(ctx context.Context, with planning, topics []string, r position.OffsetRange) ([]kgo.Opt, error) {
	for said := false; ; {
		opts, err := c.plan(ctx, with, topics, r)
		if !ops.IsUnavailable(err) {
			return opts, err
		}
		if _, other := with.adm.BrokerMetadata(ctx); other != nil {
			return nil, display.CmpOr(ctx.Err(), err)
		}
		if !said {
			if errors.Is(err, kerr.KafkaStorageError) {
				c.app.Talk("waiting: the starting point cannot be found, because a broker cannot read the records there until they "+
					"are replaced from another replica (%v); `holdfast cluster health` says more", err)
			} else {
				c.app.Talk("waiting for the leader of a partition: %v; reading starts as soon as there is one", err)
			}
			said = true
		}
		if !clock.Wait(ctx, c.app.Streams.Clock, planPause, nil) {
			return nil, ctx.Err()
		}
	}
}

// planPause is how soon a partition without a leader that answers is looked at again.
const planPause = 500 * time.Millisecond

// followerRecheck is how often a consumer with a rack asks the leader which replica to read from. By default, franz-go
// waits 30 minutes for a follower that has died.
const followerRecheck = 5 * time.Second

// plan looks the topics up and decides what the client reads.
func (c *consuming) plan(ctx context.Context, with planning, topics []string, r position.OffsetRange) ([]kgo.Opt, error) {
	adm, client := with.adm, with.client
	// A marker may be the last thing in a partition: it shows that the end is reached, and a group commits behind it.
	opts := []kgo.Opt{kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchMaxWait(500 * time.Millisecond), kgo.KeepControlRecords()}
	if client.Rack != "" {
		opts = append(opts, kgo.Rack(client.Rack), kgo.RecheckPreferredReplicaInterval(followerRecheck))
	}
	if c.o.committed {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	topics, err := c.topics(ctx, adm, topics)
	if err != nil {
		return nil, err
	}
	c.chosen = topics
	if r.From == (position.Point{Kind: position.PointExact}) {
		r.From.Kind = position.PointStart // also of partitions that are added later
	}
	if c.o.shareGroup != "" {
		return nil, c.planShare(ctx, adm, r.From)
	}
	if c.o.group != "" {
		return append(opts, c.groupOptions(client, topics, r.From)...), nil
	}
	bounded := r.To.Kind != position.PointNone
	if r.From.Kind == position.PointExact {
		c.least = r.From.N
	} else if !bounded && len(c.o.partitions) == 0 {
		return append(opts, kgo.ConsumeTopics(topics...), kgo.ConsumeStartOffset(r.From.Offset())), nil
	}
	read, err := c.planPartitions(ctx, adm, topics, r)
	return append(opts, kgo.ConsumePartitions(read)), err
}

// planPartitions decides where each partition begins, and where it ends.
func (c *consuming) planPartitions(ctx context.Context, adm *kadm.Client, topics []string, r position.OffsetRange) (
	map[string]map[int32]kgo.Offset, error) {
	bounded := r.To.Kind != position.PointNone
	all, err := c.listBounds(ctx, adm, topics)
	if areKnown := all.Only(topics, c.o.partitions); err != nil && !areKnown {
		return nil, err
	}
	from, err := all.Resolve(ctx, adm, r.From, topics)
	if err != nil {
		return nil, err
	}
	to := from
	if bounded {
		if err := c.extendPastCorruption(ctx, c.app.Client, all); err != nil {
			return nil, err
		}
		if to, err = all.Resolve(ctx, adm, r.To, topics); err != nil {
			return nil, err
		}
		c.written = all.Written
		c.ends, c.next = map[string]map[int32]int64{}, map[string]map[int32]int64{}
	}
	read := map[string]map[int32]kgo.Offset{}
	reached := bounded
	for topic, partitions := range from {
		for number, start := range partitions {
			if !c.reads(number) {
				continue
			}
			// Nothing beyond the end of now can be waited for: a bound there means "all".
			end, _ := all.Ends.Lookup(topic, number)
			if start > c.least && c.least > 0 {
				c.app.Talk("topic %s partition %d starts at offset %d: earlier records were deleted", topic, number, start)
			}
			stop := min(to[topic][number], end.Offset)
			held := all.Held(topic, number)
			if bounded && held > 0 && stop == end.Offset {
				c.reportOpenTxn(topic, number, stop)
			}
			if bounded && start >= stop {
				continue
			}
			if bounded {
				display.Put(c.ends, topic, number, stop)
				display.Put(c.next, topic, number, start)
			}
			display.Put(read, topic, number, kgo.NewOffset().At(start))
			reached = reached || start+held >= c.least
		}
	}
	if !reached { // rather a slip of the keyboard than a wish to wait for it
		return nil, fmt.Errorf("-o %d: no partition has that many records yet: %w", c.least, kerr.OffsetOutOfRange)
	}
	return read, nil
}

// poll prints records until everything that was asked for is printed.
func (c *consuming) poll(ctx context.Context, cl *kgo.Client) error {
	const most = 10_000
	for c.left != 0 {
		want := int64(most)
		if c.left > 0 && c.filter == nil {
			want = min(want, c.left)
		}
		fetches := c.pollRecords(ctx, cl, int(want))
		printed, stopped := c.printAll(ctx, fetches)
		if err := c.out.Flush(); err != nil { // only what the kernel has is committed
			return err
		}
		if c.o.group != "" {
			if err := c.commit(ctx, cl, upTo(fetches.Records(), printed)); err != nil {
				return err
			}
		}
		if stopped != nil {
			return stopped
		}
		if ctx.Err() != nil {
			return nil
		}
		for _, e := range fetches.Errors() {
			if isAltered(e.Err) {
				c.waitForCopy(ctx, e)
			} else if !c.passes(e.Err) {
				return faultOf(e)
			}
		}
		if c.ends != nil && c.passedEnds(fetches) {
			return nil
		}
	}
	return nil
}

// faultOf says what an error met. One of the group's session belongs to no topic.
func faultOf(e kgo.FetchError) error {
	if e.Topic == "" {
		return inBrokersWords(e.Err)
	}
	return fmt.Errorf("read topic %s partition %d: %w", e.Topic, e.Partition, e.Err)
}

// printAll prints records in the order of fetches.Records, and returns how many lie before the first that fails.
func (c *consuming) printAll(ctx context.Context, fetches kgo.Fetches) (printed int, _ error) {
	for it := fetches.RecordIter(); !it.Done(); printed++ {
		if err := c.print(ctx, it.Next()); err != nil {
			return printed, err
		}
	}
	return printed, nil
}

// print prints a record that lies within the bounds.
func (c *consuming) print(ctx context.Context, r *kgo.Record) error {
	if c.left == 0 || r.Offset < c.least || r.Attrs.IsControl() {
		return nil
	}
	if c.ends != nil {
		end, open := c.ends[r.Topic][r.Partition]
		if !open || r.Offset >= end {
			return nil
		}
	}
	if c.filter != nil {
		matches, err := c.filter.test(ctx, r)
		if !matches {
			return err
		}
	}
	if c.left > 0 {
		c.left--
	}
	c.warnOfUncommitted(r)
	var decoded decode.Results
	if c.o.decode.enabled() && !c.o.metaOnly {
		var err error
		if decoded, err = c.decoding.record(ctx, r); err != nil {
			return err
		}
	}
	return c.out.print(r, decoded)
}

// passedEnds closes the partitions that have been read to their end, and reports
// whether all have. A partition whose last offsets hold no record for us (they were
// aborted or compacted) ends with the next record or marker behind them.
func (c *consuming) passedEnds(fetches kgo.Fetches) bool {
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		end, open := c.ends[p.Topic][p.Partition]
		if !open || len(p.Records) == 0 {
			return
		}
		next := max(c.next[p.Topic][p.Partition], p.Records[len(p.Records)-1].Offset+1)
		display.Put(c.next, p.Topic, p.Partition, next)
		if next >= end {
			c.close(p.Topic, p.Partition)
		}
	})
	return len(c.ends) == 0
}

// close takes a partition out that has been read to its end.
func (c *consuming) close(topic string, number int32) {
	delete(c.ends[topic], number)
	if len(c.ends[topic]) == 0 {
		delete(c.ends, topic)
	}
}
