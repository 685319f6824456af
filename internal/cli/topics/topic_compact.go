package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/operation"
	"holdfast/internal/storage/compaction"
)

const topicCompactLong = `Every replica closes its active segment and compacts its log, whatever min.cleanable.dirty.ratio
says. The command waits until all have done so; after Ctrl-C they go on.

The topics need cleanup.policy=compact, and you need permission to delete their records. Records
that are younger than min.compaction.lag.ms stay, and so do tombstones until delete.retention.ms is
over. The last record of a partition always stays. A pattern chooses only compacted topics.

While compaction is paused, as after a restore, the command fails and says when the pause ends.

If the backup has values or tombstones that compaction has removed, their partitions are uploaded
again in the background. Older restore points keep those records until they expire.

--dry-run works for any topic.`

type topicCompact struct {
	partitions     []int32
	dryRun, noWait bool
	// skipsTransactions ends the wait for a replica whose compaction waits for an open transaction.
	skipsTransactions bool
}

func (a *App) topicCompactCommand() *cobra.Command {
	var o topicCompact
	cmd := &cobra.Command{Use: "compact NAME|PATTERN...", Short: "Compact topics now: keep the newest record of each key",
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: a.CompleteTopics, Long: topicCompactLong,
		Example: "  holdfast topic compact prices --dry-run     about how many records would go\n  holdfast topic compact prices",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.compactTopics(ctx, adm, args, o) })
		})}
	f := cmd.Flags()
	f.Int32SliceVarP(&o.partitions, "partitions", "p", nil, "only these partitions")
	f.BoolVar(&o.dryRun, "dry-run", false, "estimate how many records would go, but change nothing")
	f.BoolVar(&o.noWait, "no-wait", false, "return as soon as the brokers have the request")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) compactTopics(ctx context.Context, adm *kadm.Client, names []string, o topicCompact) error {
	short, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	named := slices.Clone(names)
	names, err := matchingTopics(short, adm, named)
	if err != nil {
		return err
	}
	details, err := adm.ListTopicsWithInternal(short, names...)
	if err != nil {
		return err
	}
	settings, err := plan.SettingsOf(short, adm, names...)
	if err != nil {
		return err
	}
	isPlain := func(name string) bool {
		_, known := settings[name].Values["cleanup.policy"]
		return known && !settings[name].IsCompacted() && !o.dryRun
	}
	// Drop topics that are not compacted and were matched only by a pattern, provided that another topic remains.
	if slices.ContainsFunc(names, func(name string) bool { return !isPlain(name) }) {
		names = slices.DeleteFunc(names, func(name string) bool { return isPlain(name) && !slices.Contains(named, name) })
	}
	for _, name := range names {
		if err := choosePartitions(details[name], o.partitions); err != nil {
			return err
		}
		if isPlain(name) {
			policy := display.Clean(settings[name].Values["cleanup.policy"])
			return failure.WithFix(fmt.Errorf("topic %s is not compacted: its cleanup.policy is %s", name, policy),
				"`%s` changes that; --dry-run says how many records would go.",
				shell.Holdfast("topic alter", name).With("--set", "cleanup.policy=compact"))
		}
	}
	a.NoAnswerTimer.Stop()
	var list []topicResult
	var firstErr error
	for _, name := range names {
		r := topicResult{Topic: name, Result: "would-compact"}
		if o.dryRun {
			e, pause, estimateErr := plan.Estimate(ctx, a.Client, details[name])
			r.Detail, err = estimateText(e), estimateErr
			if lag := settings[name].Values["min.compaction.lag.ms"]; lag != "" && lag != "0" {
				r.Detail += "; those younger than min.compaction.lag.ms stay for now"
			}
			if pause != "" {
				r.Detail += "; but the command would fail now, because " + display.Clean(pause)
			}
		} else {
			r.Result, r.Detail, err = a.compactTopic(ctx, details[name], o)
		}
		if err != nil && ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			r, firstErr = failed(name, err, ""), display.CmpOr(firstErr, err)
		}
		list = append(list, r)
	}
	return a.resultsHere(list, firstErr)
}

// choosePartitions removes from d.Partitions all partitions that are not in `named`. If `named` is empty, it keeps
// them all.
func choosePartitions(d kadm.TopicDetail, named []int32) error {
	if d.Err != nil {
		return fmt.Errorf("topic %s: %w", d.Topic, d.Err)
	}
	if err := plan.CheckPartitions(d.Topic, len(d.Partitions), named); err != nil {
		return err
	}
	maps.DeleteFunc(d.Partitions, func(p int32, _ kadm.PartitionDetail) bool { return len(named) > 0 && !slices.Contains(named, p) })
	return nil
}

// These are the first and the longest pause between polls of the brokers' compaction progress.
const (
	compactPollFirst = 20 * time.Millisecond
	compactPollMax   = time.Second
)

// compactTopic asks the topic's in-sync replicas to compact now and, without o.noWait, waits until they finish and
// have asked for a new backup upload. Other replicas compact once they have caught up.
func (a *App) compactTopic(ctx context.Context, d kadm.TopicDetail, o topicCompact) (result, detail string, err error) {
	_, ends := plan.OffsetRanges(ctx, a.Client, d)
	todo := map[plan.Replica]int64{}
	for _, p := range d.Partitions.Sorted() {
		end, ok := ends.Lookup(d.Topic, p.Partition)
		if !ok || end.Err != nil {
			return "", "", fmt.Errorf("no broker serves partition %d now; see `%s`", p.Partition, shell.Holdfast("topic describe", d.Topic))
		}
		for _, broker := range p.Replicas {
			if slices.Contains(p.ISR, broker) {
				todo[plan.Replica{Broker: broker, Partition: p.Partition}] = end.Offset
			} else {
				a.Talk("warning: broker %d is not in sync with partition %d of %s, and is left out", broker, p.Partition, d.Topic)
			}
		}
	}
	var sum compactedSum
	ran := map[plan.Replica]bool{}
	ask, began, told := maps.Clone(todo), a.Streams.Clock.Now(), false
	for pause := compactPollFirst; ; pause = min(2*pause, compactPollMax) {
		reports, err := plan.AskReplicas(ctx, a.Client, d.Topic, operation.Compact, ask)
		if err != nil {
			return "", "", err
		}
		clear(ask)
		var state string
		for _, r := range reports {
			switch {
			case r.Pause != "":
				return "", "", errors.New(display.Clean(r.Pause))
			case r.Stuck:
				return "", "", fmt.Errorf("partition %d on broker %d: %s", r.Partition, r.Broker, display.Clean(r.State))
			case r.Busy && o.skipsTransactions && strings.HasSuffix(r.State, compaction.HeldByTransaction):
			case r.Busy:
				ask[r.Replica], ran[r.Replica], state = 0, true, r.State
			case r.Broker == d.Partitions[r.Partition].Leader:
				sum.add(r.Report, todo[r.Replica], ran[r.Replica])
			}
		}
		switch {
		case len(ask) == 0 && sum.bytes == 0 && sum.waits != "":
			return "nothing-to-do", "compaction " + sum.waits, nil
		case len(ask) == 0:
			return "compacted", sum.String(), nil
		case o.noWait:
			return "compacting", fmt.Sprintf("`%s` shows how far it is", shell.Holdfast("topic describe", d.Topic)), nil
		case !told && a.Streams.Clock.Since(began) > ops.WaitNoticeDelay:
			told = true
			a.Talk("%s: waiting for %s (%s); compaction goes on after Ctrl-C", d.Topic, units.Plural(len(ask), "replica"),
				display.Clean(state))
		}
		if !clock.Wait(ctx, a.Streams.Clock, pause, nil) {
			return "", "", errors.Join(ctx.Err(), context.Cause(ctx))
		}
	}
}
