package bench

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
)

// app runs the command, and has its flags.
type app struct {
	*connect.App
	plan          plan
	topic         command.LoadTopic
	keep          bool
	partitions    int32
	replicas      int16
	noIdempotence bool
}

const (
	rateMax       = 100_000_000
	sizeMax       = 16 << 20 // of a record, and of a batch
	batchMin      = 512      // the client takes no less
	producersMax  = 1000
	partitionsMax = 10_000
	durationMax   = 30 * 24 * time.Hour
)

const long = `Write to a new topic as fast as the cluster takes it, or at a fixed rate, and print the
rate, percentiles of the latency and a plot. It works with Holdfast, Apache Kafka and
any other cluster that speaks Kafka's protocol. The defaults are those of Kafka's Java
producer: batches of 16 KiB, a linger of 5 ms, acks=all and idempotence.

The load competes with the cluster's other clients. The topic is deleted at the end,
also after Ctrl-C, which ends the measurement early.

Exit status: 0 every write was acknowledged, 10 some failed, 11 nothing was measured,
or the consumer did not get every record.`

const example = `  holdfast bench                                     against holdfast dev
  holdfast bench -b kafka-1:9092 --warm-up 1m --duration 1m
  holdfast bench --rate 10000 --end-to-end           latency, also up to a consumer
  holdfast bench --pending 1 --linger 0              each record waits for the one before
  holdfast bench -s flush.messages=1 -O json         Apache Kafka with fsync`

// Commands are the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: with}
	cmd := &cobra.Command{Use: "bench", Short: "Measure a cluster's rate and latency", Long: long, Example: example,
		Args: command.Words(0, 0), RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			given := cmd.Flags().Changed
			if err := cmp.Or(a.checkTopicFlags(given), a.plan.check()); err != nil {
				return err
			}
			if err := a.takeProperties(given); err != nil {
				return err
			}
			return a.run(cmd.Context())
		})}
	f, p := cmd.Flags(), &a.plan
	f.DurationVar(&p.duration, "duration", 10*time.Second, "how long to measure")
	f.DurationVar(&p.warmUp, "warm-up", 3*time.Second, "load before the measurement")
	f.IntVar(&p.rate, "rate", 0, "records a second, of all producers together; 0: as many as the cluster takes")
	f.IntVar(&p.producers, "producers", 1, "number of producers, each with connections of its own")
	f.IntVar(&p.pending, "pending", 0, "most records of a producer that wait for an acknowledgement; 0: as many as fit into 32 MiB")
	f.IntVar(&p.size, "record-size", 1024, "bytes in the value of a record")
	f.IntVar(&p.batch, "batch-size", 16384, "most bytes in a batch; a larger record has a batch of its own")
	f.DurationVar(&p.linger, "linger", 5*time.Millisecond, "how long a batch waits for more records")
	f.StringVar(&p.acks, "acks", "", "all (-1), or 1, which is without idempotence (default all)")
	f.BoolVar(&a.noIdempotence, "no-idempotence", false, "write without idempotence")
	f.StringVarP(&p.compression, "compression", "z", "", "none, gzip, snappy, lz4 or zstd (default none)")
	f.BoolVar(&p.endToEnd, "end-to-end", false, "read the records too, and measure the time until a consumer has them")
	f.StringVar(&a.topic.New, "topic", "", "name of the topic to create (default holdfast-bench-RUN)")
	f.BoolVar(&a.keep, "keep", false, "do not delete the new topic at the end")
	f.StringVar(&a.topic.Existing, "existing-topic", "",
		"write to this topic, which exists and stays; its consumers will get the records")
	f.Int32VarP(&a.partitions, "partitions", "p", 6, "number of partitions")
	f.Int16VarP(&a.replicas, "replication-factor", "r", 0,
		"replicas of each partition; 0: three, or one on each broker if they are fewer; -1: the cluster's default")
	f.StringArrayVarP(&a.topic.Settings, "set", "s", nil, "setting of the new topic, KEY=VALUE; may be repeated")
	f.DurationVar(&p.wait, "wait", 30*time.Second, "how long to wait for leaders at the start, and for the last answers at the end")
	_ = cmd.RegisterFlagCompletionFunc("existing-topic", a.CompleteTopics) // fails only for a flag that is not there
	_ = cmd.RegisterFlagCompletionFunc("compression",
		cobra.FixedCompletions([]string{"none", "gzip", "snappy", "lz4", "zstd"}, cobra.ShellCompDirectiveNoFileComp))
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return []*cobra.Command{cmd}
}

func (a *app) checkTopicFlags(given func(string) bool) error {
	if err := a.topic.Check(given, "topic", "keep", "partitions", "replication-factor", "set"); err != nil {
		return err
	}
	switch {
	case a.partitions < 1 || a.partitions > partitionsMax:
		return command.Usagef("--partitions %d: expected 1 to %d", a.partitions, partitionsMax)
	case a.replicas < -1:
		return command.Usagef("--replication-factor %d: expected a number such as 3, or -1 for the cluster's default", a.replicas)
	}
	return nil
}

func (p plan) check() error {
	switch {
	case p.duration < time.Millisecond || p.duration > durationMax:
		return command.Usagef("--duration %s: expected a time such as 30s, from 1ms to 720h", p.duration)
	case p.warmUp < 0 || p.warmUp > durationMax:
		return command.Usagef("--warm-up %s: expected a time such as 10s, from 0 to 720h", p.warmUp)
	case p.wait <= 0 || p.wait > durationMax:
		return command.Usagef("--wait %s: expected a time such as 30s", p.wait)
	case p.rate < 0 || p.rate > rateMax:
		return command.Usagef("--rate %d: expected 1 to %d, or 0 for no limit", p.rate, rateMax)
	case p.producers < 1 || p.producers > producersMax:
		return command.Usagef("--producers %d: expected 1 to %d", p.producers, producersMax)
	case p.size < 1 || p.size > sizeMax:
		return command.Usagef("--record-size %d: expected 1 to %d", p.size, sizeMax)
	case p.endToEnd && p.size < stampBytes:
		return command.Usagef("--record-size %d: with --end-to-end a record carries its time, and needs %d bytes", p.size, stampBytes)
	case p.batch < batchMin || p.batch > sizeMax:
		return command.Usagef("--batch-size %d: expected %d to %d", p.batch, batchMin, sizeMax)
	case p.pending < 0:
		return command.Usagef("--pending %d: expected a number of records, or 0", p.pending)
	case p.window() > bufferAll/p.producers/(p.size+recordOverhead):
		return command.Usagef("the records that wait would take more than %s; lower --producers, --record-size or --pending",
			command.BytesText(bufferAll))
	}
	return nil
}

// takeProperties fills in what -X, a file or a profile says and no flag does.
func (a *app) takeProperties(given func(string) bool) error {
	c, err := a.ClientConfig()
	if err != nil {
		return err
	}
	p := &a.plan
	if c.HasLinger && !given("linger") {
		p.linger = c.Linger
	}
	if p.linger < 0 || p.linger > time.Minute {
		return command.Usagef("--linger %s: expected a time such as 5ms, from 0 to 1m", p.linger)
	}
	p.compression = cmp.Or(p.compression, c.Compression)
	if p.codec, err = connect.ParseCodec(p.compression); err != nil {
		return command.Usagef("--compression %s: %v", p.compression, err)
	}
	switch p.acks = cmp.Or(p.acks, c.Acks); p.acks {
	case "all", "-1":
		p.acks, p.idempotent = "all", !a.noIdempotence
	case "1":
	case "0":
		return command.Usagef("acks=0: nothing is acknowledged, so there is nothing to measure; use --acks all or --acks 1")
	default:
		return command.Usagef("--acks %s: expected all, -1 or 1", p.acks)
	}
	return nil
}
