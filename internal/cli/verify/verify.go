package verify

import (
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/failure"
	"holdfast/internal/trial/ackfile"
	"holdfast/internal/trial/history"
)

// app holds the flags of `holdfast verify` and runs the command.
type app struct {
	*connect.App
	check, file    string
	topic          command.LoadTopic
	duration, wait time.Duration
	rate, size     int
	acks           string
	noIdempotence  bool
	partitions     int32
	replicas       int16
}

const (
	rateMax = 1_000_000
	sizeMax = 512 << 10 // sizeMax keeps a batch of one record below the 1 MB that brokers accept by default.
)

const long = `Write numbered records to a new topic, note each acknowledgement in a local file, and
read everything back. Meanwhile, break what you like. It works with Holdfast, Apache
Kafka and any other cluster that speaks Kafka's protocol.

The topic and the file stay, so that --check can repeat the verdict later. Ctrl-C ends
the writing early, and the verdict follows.

Exit status: 0 every acknowledged record is there, 10 records are lost, doubled or
reordered, 11 undecided, because a partition cannot be read or retention came first.`

const example = `  holdfast verify -b kafka-1:9092,kafka-2:9092 --duration 10m
  holdfast verify --duration 0 --file night.acks     until Ctrl-C
  holdfast verify --check night.acks                 is all of it still there?
  holdfast verify --acks 1 -r 3                      as a producer with acks=1 would fare`

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: with}
	cmd := &cobra.Command{Use: "verify", Short: "Test whether a cluster loses acknowledged records", Long: long, Example: example,
		Args: command.ArgRange(0, 0), RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if err := a.checkFlags(cmd); err != nil {
				return err
			}
			if cmd.Flags().Changed("check") {
				return a.checkAgain(cmd.Context())
			}
			return a.run(cmd.Context())
		})}
	f := cmd.Flags()
	f.DurationVar(&a.duration, "duration", time.Minute, "how long to write; 0: until Ctrl-C")
	f.StringVar(&a.file, "file", "", "new file for the acknowledgements (default holdfast-verify-RUN.acks)")
	f.StringVar(&a.check, "check", "", "write nothing, and check the file of an earlier run")
	f.StringVar(&a.topic.New, "topic", "", "name of the topic to create (default holdfast-verify-RUN)")
	f.StringVar(&a.topic.Existing, "existing-topic", "", "write to this topic, which exists; its consumers will get the records")
	f.Int32VarP(&a.partitions, "partitions", "p", 0, "number of partitions; 0: as many as give every broker a leader")
	f.Int16VarP(&a.replicas, "replicas", "r", -1, "replicas of each partition; -1 uses the cluster's default")
	f.StringArrayVarP(&a.topic.Settings, "set", "s", nil, "setting of the new topic, KEY=VALUE; may be repeated")
	f.IntVar(&a.rate, "rate", 1000, "records a second, over all partitions; fewer if the cluster is slower")
	f.IntVar(&a.size, "record-size", 100, "bytes in the value of a record")
	f.StringVar(&a.acks, "acks", "", "all (-1), or 1, which is without idempotence (default all)")
	f.BoolVar(&a.noIdempotence, "no-idempotence", false, "write without idempotence; a retry may then store a record twice")
	f.DurationVar(&a.wait, "wait", 30*time.Second, "how long to wait for a partition that does not answer, at the start and at the end")
	a.CompleteFlag(cmd, "existing-topic", a.CompleteTopics)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return []*cobra.Command{cmd}
}

// creatingFlags apply only to a new topic, and writingFlags only to a run that writes. Neither may be combined with
// --check.
var (
	creatingFlags = []string{"topic", "partitions", "replicas", "set"}
	writingFlags  = []string{"duration", "file", "existing-topic", "rate", "record-size", "acks", "no-idempotence"}
)

func (a *app) checkFlags(cmd *cobra.Command) error {
	given := cmd.Flags().Changed
	for _, name := range slices.Concat(writingFlags, creatingFlags) {
		if given("check") && given(name) {
			return failure.Usagef("--%s has no effect with --check, which writes nothing", name)
		}
	}
	if err := a.topic.Check(given, creatingFlags...); err != nil {
		return err
	}
	switch {
	case a.duration < 0:
		return failure.Usagef("--duration %s: expected a time such as 10m, or 0 for no limit", a.duration)
	case a.wait <= 0:
		return failure.Usagef("--wait %s: expected a time such as 30s", a.wait)
	case a.rate < 1 || a.rate > rateMax:
		return failure.Usagef("--rate %d: expected 1 to %d", a.rate, rateMax)
	case a.size < history.ValueSizeMin || a.size > sizeMax:
		return failure.Usagef("--record-size %d: expected %d to %d", a.size, history.ValueSizeMin, sizeMax)
	case a.partitions < 0 || a.partitions > ackfile.PartitionsMax:
		return failure.Usagef("--partitions %d: expected at most %d", a.partitions, ackfile.PartitionsMax)
	}
	return nil
}

// isAcksOne parses the value of --acks or -X acks and reports whether it is 1. It rejects acks=0, which leaves
// nothing to verify.
func isAcksOne(acks string) (bool, error) {
	switch acks {
	case "all", "-1":
		return false, nil
	case "1":
		return true, nil
	case "0":
		return false, failure.Usagef("acks=0: nothing is acknowledged, so there is nothing to verify; use --acks all or --acks 1")
	}
	return false, failure.Usagef("--acks %s: expected all, -1 or 1", acks)
}
