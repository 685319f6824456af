package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// produceOptions are the flags of produce.
type produceOptions struct {
	input       inputOptions
	acks        string
	compression string
	partitioner string
	unackedFile string
	resume      string
	goesOn      bool
	ackFormat   string
	giveUpAfter time.Duration
	transaction transactionOptions
}

const produceLong = `Retriable errors are retried without limit. The exit status is 0 only if every record was
acknowledged. The last line on stderr counts the acknowledged, failed and unknown records; unknown
ones may be stored.

-f takes rpk's verbs: %v value, %k key, %h headers, %t topic, %p partition, %K and %V lengths, with
{hex}, {base64} or {json}. -f jsonl reads what consume -f jsonl prints. --csv with -Z writes a
tombstone for each row, and needs a file whose only column is the key.

Unlike in kcat, keys are hashed as in Java, and a colon also ends a header's name. Unlike in rpk,
%p needs no -p, and compression is off.

--transaction commits at the end of the input, even if the program that wrote the input crashed.`

const produceExample = `  echo hello | holdfast produce orders
  holdfast produce orders -f '%k %v\n' < pairs.txt
  echo tea | holdfast produce prices -f '%k\n' -Z     delete a key of a compacted topic
  holdfast produce orders --csv --key-column id < orders.csv
  holdfast produce -f jsonl --keep-topics < dump.jsonl
  echo '{"id":7}' | holdfast produce orders --encode  with the topic's schema
  holdfast consume orders --read-committed -o :end -f jsonl | holdfast produce copy -f jsonl --keep-partitions
  holdfast produce orders --unacked-file left.txt < lines.txt || holdfast produce --resume left.txt`

func (a *app) produceCommand() *cobra.Command {
	var o produceOptions
	cmd := &cobra.Command{Use: "produce TOPIC", Aliases: []string{"p"}, Short: "Write records from stdin to a topic", Long: produceLong, Example: produceExample,
		Args: func(cmd *cobra.Command, args []string) error {
			if o.resume != "" || o.input.KeepTopics {
				return command.ArgRange(0, 1)(cmd, args)
			}
			return command.ArgRange(1, 1)(cmd, args)
		},
		ValidArgsFunction: a.CompleteTopics,
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				o.input.Topic = args[0]
			}
			return a.produce(cmd, o)
		})}
	f := cmd.Flags()
	f.StringVarP(&o.input.Format, "format", "f", `%v\n`, "format of the input")
	f.StringVarP(&o.input.Key, "key", "k", "", "key for every record, unless the format has one")
	f.StringArrayVarP(&o.input.Headers, "header", "H", nil, "header NAME:VALUE or NAME=VALUE for every record; may be repeated")
	f.Int32VarP(&o.input.Partition, "partition", "p", -1, "partition for every record; -1 chooses by key")
	f.StringVar(&o.partitioner, "partitioner", "", "hash keys as java, librdkafka or sarama does (default java)")
	f.BoolVar(&o.input.KeepPartitions, "keep-partitions", false, "with -f jsonl: write each record to the partition that its line names")
	f.BoolVar(&o.input.KeepTopics, "keep-topics", false, "with -f jsonl: write each record to its line's topic, or else to TOPIC")
	f.BoolVarP(&o.input.Tombstone, "tombstone", "Z", false, "send an empty value as a tombstone (null)")
	f.BoolVar(&o.input.Text, "text", false, "convert text from Windows: byte order mark, CR LF and UTF-16")
	f.BoolVar(&o.input.CSV, "csv", false, "read CSV with a header row, and write JSON objects")
	f.StringVar(&o.input.KeyColumn, "key-column", "", "with --csv: the column with the keys")
	f.StringVar(&o.input.Separator, "csv-separator", "", `with --csv: the character between columns, such as ; or \t (default: detected from the first row)`)
	f.StringVarP(&o.compression, "compression", "z", "", "none, gzip, snappy, lz4 or zstd (default none)")
	f.StringVar(&o.acks, "acks", "", "all (-1), 1 or 0 (default all)")
	f.StringVar(&o.ackFormat, "ack-format", "", `print every acknowledged record on stdout, for example '%p %o\n'`)
	f.StringVar(&o.unackedFile, "unacked-file", "", "keep the input that was not acknowledged in FILE")
	f.StringVar(&o.resume, "resume", "", "send the contents of an earlier --unacked-file FILE instead of stdin")
	f.BoolVar(&o.goesOn, "continue", false, "with --resume: then read the rest of stdin")
	f.DurationVar(&o.giveUpAfter, "give-up-after", 0, "give up after this long; 0 means never (also --timeout)")
	f.DurationVar(&o.giveUpAfter, "timeout", 0, "the same as --give-up-after")
	_ = f.MarkHidden("timeout")
	o.transaction.addFlags(a, cmd)
	a.encodeFlags(cmd, &o.input.Encode)
	cmd.MarkFlagsMutuallyExclusive("unacked-file", "resume")
	cmd.MarkFlagsMutuallyExclusive("csv", "format")
	cmd.MarkFlagsMutuallyExclusive("keep-partitions", "partition")
	a.CompleteFlag(cmd, "compression",
		cobra.FixedCompletions([]string{"none", "gzip", "snappy", "lz4", "zstd"}, cobra.ShellCompDirectiveNoFileComp))
	a.CompleteFlag(cmd, "partitioner", cobra.FixedCompletions([]string{"java", "librdkafka", "sarama"}, cobra.ShellCompDirectiveNoFileComp))
	a.CompleteFlag(cmd, "acks", cobra.FixedCompletions([]string{"all", "1", "0"}, cobra.ShellCompDirectiveNoFileComp))
	a.ClientFlags(cmd)
	return cmd
}

// produce runs the command.
func (a *app) produce(cmd *cobra.Command, o produceOptions) error {
	a.Streams.Interrupts() // from here on a signal ends with what became of every record
	c, err := a.ClientConfig()
	if err != nil {
		return err
	}
	if o.goesOn && o.resume == "" {
		return failure.Usagef("--continue needs --resume FILE")
	}
	if c.Partitioner == "random" { // A file that is shared with kcat may have this value, which any partition satisfies.
		a.Talk("partitioner=random has no effect here: keys still choose the partition")
		c.Partitioner = ""
	}
	if err := o.input.setPartitioner(cmp.Or(o.partitioner, c.Partitioner)); err != nil {
		return err
	}
	if o.acks != "" {
		c.Acks = o.acks
	}
	if o.compression != "" {
		c.Compression = o.compression
	}
	// The flag --schema-registry asks for encoding, but a registry in the environment or in a profile does not.
	o.input.Encode.On = o.input.Encode != encodeOptions{} || a.SchemaRegistry != ""
	txn, err := newTransaction(cmd, o, c.Acks)
	if err != nil {
		return err
	}
	var keep *ledger
	switch {
	case o.resume != "":
		keep, err = resumeLedger(o.resume, o.goesOn, &o.input, a.Streams.Clock)
	case o.unackedFile != "":
		keep, err = createLedger(o.unackedFile, o.input, a.Streams.Clock, a.ClusterFlags()...)
	}
	if err != nil {
		return err
	}
	if keep != nil {
		defer keep.close()
	}
	p, err := a.newProducing(c, o, keep, txn)
	if err != nil {
		if keep != nil {
			_, _ = keep.settle(true) // nothing was read: no file is left behind
		}
		return err
	}
	return p.run(cmd.Context())
}

// newProducing checks every option before anything is read or sent.
func (a *app) newProducing(c ops.ClientConfig, o produceOptions, keep *ledger, txn *transaction) (*producing, error) {
	p := &producing{app: a, client: c, o: o, keep: keep, clock: a.Streams.Clock, pending: map[int64]time.Time{}, idle: make(chan struct{}, 1), readEnd: make(chan error, 1), begunReading: make(chan struct{})}
	var err error
	if p.source, err = newSource(a.Streams.In, o.input, keep, a.Talk); err != nil {
		return nil, err
	}
	if p.template, err = o.input.template(); err != nil {
		return nil, err
	}
	for _, h := range p.template.Headers {
		if display.IsPadded(h.Key) || display.IsPadded(string(h.Value)) {
			a.Talk("warning: -H stores the header %q with the value %.60q, including the surrounding white space", h.Key, h.Value)
		}
	}
	if o.ackFormat != "" {
		if p.ackFormat, err = newFormatter(a.Streams, o.ackFormat); err != nil {
			return nil, failure.Usagef("--ack-format: %v", err)
		}
	}
	opts, err := producerOptions(c, o.input)
	if err != nil {
		return nil, err
	}
	p.acksNone = c.Acks == "0"
	p.waits = &waits{broker: strings.Join(c.Brokers, ",")}
	p.links = ops.NewLinks(p.clock, c.Secured)
	p.txn, p.checked = txn, map[string]bool{}
	opts = append(opts, txn.options()...)
	p.opened = map[string]*recordEncoder{}
	opts = append(opts, kgo.ProducerBatchMaxBytesFn(p.batchMax))
	opts = append(opts, kgo.Dialer(p.waits.tappingDialer(p.links.Dial)))
	p.cl, err = kgo.NewClient(append(opts, kgo.WithHooks(p.waits, p.links), kgo.WithLogger(p.waits))...)
	if err != nil {
		return nil, failure.Usagef("%v", err)
	}
	return p, nil
}

// producerOptions are those of a client that never gives a record up by itself.
func producerOptions(c ops.ClientConfig, in inputOptions) ([]kgo.Opt, error) {
	acks, err := connect.ParseAcks(c.Acks)
	if err != nil {
		return nil, failure.Usagef("--acks %s: %v", c.Acks, err)
	}
	codec, err := connect.ParseCodec(c.Compression)
	if err != nil {
		return nil, failure.Usagef("-z %s: %v", c.Compression, err)
	}
	opts := append(c.Options(), kgo.RequiredAcks(acks), kgo.ProducerBatchCompression(codec), kgo.ProducerLinger(c.Linger),
		kgo.RequestRetries(math.MaxInt32), kgo.RetryTimeout(0), kgo.RecordRetries(math.MaxInt64), kgo.UnknownTopicRetries(-1), kgo.AlwaysRetryEOF(),
		kgo.ConsiderMissingTopicDeletedAfter(math.MaxInt64), kgo.DefaultProduceTopic(in.Topic), kgo.MaxBufferedBytes(bufferedBytesMax),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return min(time.Second, 50*time.Millisecond<<min(tries, 5)) }))
	if acks != kgo.AllISRAcks() {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	if in.namesPartitions() {
		return append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner())), nil
	}
	return append(opts, in.partitioner().Option()), nil
}

// batchBytes is the largest batch where a topic says nothing else: Kafka's default of
// max.message.bytes.
const batchBytes = 1_000_012

// bufferedBytesMax limits the records that wait for their acknowledgement. Reading pauses at that size. It is also
// the size of the largest batch.
const bufferedBytesMax = 64 << 20

// fit makes batches as large as the topic takes them: small records must not be refused
// because many of them go together, nor a large one because most topics do not take it.
// A cluster that does not tell gets batches as always. The client counts before it
// compresses and the topic after: with compression no batch is made smaller than always,
// or a record would be refused here that the topic takes.
func (p *producing) fit(settings kadm.ResourceConfig) {
	smallest, largest := int64(512), int64(bufferedBytesMax) // that the client makes, and that is sensible
	if codec, err := connect.ParseCodec(p.client.Compression); err != nil || codec != kgo.NoCompression() {
		smallest = batchBytes
	}
	most, ok := display.NumberOf(settings, "max.message.bytes")
	if !ok {
		return
	}
	if segment, ok := display.NumberOf(settings, "segment.bytes"); ok {
		most = min(most, segment)
	}
	p.batchLimits.Store(settings.Name, int32(min(max(most, smallest), largest)))
}

// batchMax returns the largest batch in bytes for a topic. A topic that was not opened gets the limit of the argument's topic.
func (p *producing) batchMax(topic string) int32 {
	for _, name := range []string{topic, p.o.input.Topic} {
		if most, ok := p.batchLimits.Load(name); ok {
			return most.(int32)
		}
	}
	return batchBytes
}

// connect waits until a broker answers and the topic exists. It waits without
// limit; stop ends it.
func (p *producing) connect(ctx context.Context) error {
	if err := p.openTopic(ctx, p.o.input.Topic); err != nil {
		return err
	}
	return p.txn.begin(ctx, p.cl)
}

// openTopic waits until a broker answers, checks that the topic exists, and reads its settings and schemas. Without a
// topic, it only waits for a broker.
func (p *producing) openTopic(ctx context.Context, topic string) error {
	adm := kadm.NewClient(p.cl)
	const looks = 2 // an ended connection may be a start that goes on for long
	for tries := 1; ; tries++ {
		// A broker that refuses the connection answers Ping at once; requests would
		// be tried again inside the client where nobody sees it.
		try, cancel := context.WithTimeout(ctx, ops.DialTimeout)
		err := p.cl.Ping(try)
		if err == nil && topic != "" {
			var topics kadm.TopicDetails
			if topics, err = adm.ListTopicsWithInternal(try, topic); err == nil {
				err = topics.Error()
			}
			if errors.Is(err, kerr.UnknownTopicOrPartition) && p.awaitNewTopic(try, topic) {
				err = nil
			}
			if err == nil {
				p.useSettings(try, adm, topic)
			}
		}
		cancel()
		var code *kerr.Error
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			p.opened[topic], err = p.loadSchemas(ctx, topic)
			return err
		case tries <= looks || connect.IsSecurityError(err):
			if why := connect.ExplainSecured(ctx, p.client, err); why != nil {
				return why
			}
		}
		switch {
		case errors.As(err, &code) && (!code.Retriable || errors.Is(code, kerr.UnknownTopicOrPartition)):
			return connect.Explain(p.client.Brokers, fmt.Errorf("topic %s: %w", display.Clean(topic), err))
		}
		p.waits.note(err)
		timer := p.clock.NewTimer(250 * time.Millisecond)
		select {
		case <-timer.C():
		case <-ctx.Done():
			timer.Stop()
			return ctx.Err()
		}
	}
}
