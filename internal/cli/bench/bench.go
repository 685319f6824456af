package bench

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/failure"
	"holdfast/internal/trial/benchload"
)

// app holds the flags of `holdfast bench` and runs the command.
type app struct {
	*connect.App
	plan          benchload.Plan
	topic         command.LoadTopic
	keep          bool
	partitions    int32
	replicas      int16
	noIdempotence bool
}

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

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: with}
	cmd := &cobra.Command{Use: "bench", Short: "Measure a cluster's rate and latency", Long: long, Example: example,
		Args: command.ArgRange(0, 0), RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			given := cmd.Flags().Changed
			if err := cmp.Or(a.checkTopicFlags(given), a.plan.Check()); err != nil {
				return err
			}
			if err := a.applyProperties(given); err != nil {
				return err
			}
			return a.run(cmd.Context())
		})}
	f, p := cmd.Flags(), &a.plan
	f.DurationVar(&p.Duration, "duration", 10*time.Second, "how long to measure")
	f.DurationVar(&p.WarmUp, "warm-up", 3*time.Second, "load before the measurement")
	f.IntVar(&p.Rate, "rate", 0, "records a second, of all producers together; 0: as many as the cluster takes")
	f.IntVar(&p.Producers, "producers", 1, "number of producers, each with connections of its own")
	f.IntVar(&p.Pending, "pending", 0, "most records of a producer that wait for an acknowledgement; 0: as many as fit into 32 MiB")
	f.IntVar(&p.Size, "record-size", 1024, "bytes in the value of a record")
	f.IntVar(&p.Batch, "batch-size", 16384, "most bytes in a batch; a larger record has a batch of its own")
	f.DurationVar(&p.Linger, "linger", 5*time.Millisecond, "how long a batch waits for more records")
	f.StringVar(&p.Acks, "acks", "", "all (-1), or 1, which is without idempotence (default all)")
	f.BoolVar(&a.noIdempotence, "no-idempotence", false, "write without idempotence")
	f.StringVarP(&p.Compression, "compression", "z", "", "none, gzip, snappy, lz4 or zstd (default none)")
	f.BoolVar(&p.EndToEnd, "end-to-end", false, "read the records too, and measure the time until a consumer has them")
	f.StringVar(&a.topic.New, "topic", "", "name of the topic to create (default holdfast-bench-RUN)")
	f.BoolVar(&a.keep, "keep", false, "do not delete the new topic at the end")
	f.StringVar(&a.topic.Existing, "existing-topic", "",
		"write to this topic, which exists and stays; its consumers will get the records")
	f.Int32VarP(&a.partitions, "partitions", "p", 6, "number of partitions")
	f.Int16VarP(&a.replicas, "replicas", "r", 0,
		"replicas of each partition; 0: three, or one on each broker if they are fewer; -1: the cluster's default")
	f.StringArrayVarP(&a.topic.Settings, "set", "s", nil, "setting of the new topic, KEY=VALUE; may be repeated")
	f.DurationVar(&p.Wait, "wait", 30*time.Second, "how long to wait for leaders at the start, and for the last answers at the end")
	a.CompleteFlag(cmd, "existing-topic", a.CompleteTopics)
	a.CompleteFlag(cmd, "compression",
		cobra.FixedCompletions([]string{"none", "gzip", "snappy", "lz4", "zstd"}, cobra.ShellCompDirectiveNoFileComp))
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return []*cobra.Command{cmd}
}

func (a *app) checkTopicFlags(given func(string) bool) error {
	if err := a.topic.Check(given, "topic", "keep", "partitions", "replicas", "set"); err != nil {
		return err
	}
	switch {
	case a.partitions < 1 || a.partitions > benchload.PartitionsMax:
		return failure.Usagef("--partitions %d: expected 1 to %d", a.partitions, benchload.PartitionsMax)
	case a.replicas < -1:
		return failure.Usagef("--replicas %d: expected a number such as 3, or -1 for the cluster's default", a.replicas)
	}
	return nil
}

// applyProperties takes linger, compression and acks from the client properties (-X, a file or a profile) unless a
// flag sets them, and validates the result.
func (a *app) applyProperties(given func(string) bool) error {
	c, err := a.ClientConfig()
	if err != nil {
		return err
	}
	p := &a.plan
	if c.HasLinger && !given("linger") {
		p.Linger = c.Linger
	}
	if p.Linger < 0 || p.Linger > time.Minute {
		return failure.Usagef("--linger %s: expected a time such as 5ms, from 0 to 1m", p.Linger)
	}
	p.Compression = cmp.Or(p.Compression, c.Compression)
	if p.Codec, err = connect.ParseCodec(p.Compression); err != nil {
		return failure.Usagef("--compression %s: %v", p.Compression, err)
	}
	switch p.Acks = cmp.Or(p.Acks, c.Acks); p.Acks {
	case "all", "-1":
		p.Acks, p.Idempotent = "all", !a.noIdempotence
	case "1":
	case "0":
		return failure.Usagef("acks=0: nothing is acknowledged, so there is nothing to measure; use --acks all or --acks 1")
	default:
		return failure.Usagef("--acks %s: expected all, -1 or 1", p.Acks)
	}
	return nil
}
