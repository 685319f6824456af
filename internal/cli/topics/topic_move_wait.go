package topics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// replicaSizes returns the size in bytes of each replica, by partition and broker. Brokers that do not respond
// promptly are left out.
func replicaSizes(ctx context.Context, adm *kadm.Client, t topicAssignment) map[int32]map[int32]int64 {
	ctx, cancel := context.WithTimeout(ctx, ops.DoorAnswerMax)
	defer cancel()
	// The error is ignored, because the sizes are only displayed.
	dirs, _ := adm.DescribeAllLogDirs(ctx, kadm.TopicDetails{t.Topic: t.TopicDetail}.TopicsSet())
	sizes := map[int32]map[int32]int64{}
	dirs.Each(func(d kadm.DescribedLogDir) {
		for index, p := range d.Topics[t.Topic] {
			if sizes[index] == nil {
				sizes[index] = map[int32]int64{}
			}
			sizes[index][d.Broker] = p.Size
		}
	})
	return sizes
}

func largest(byBroker map[int32]int64) (most int64) {
	for _, n := range byBroker {
		most = max(most, n)
	}
	return most
}

// largestReplicas returns the size of each partition's largest replica, in bytes.
func largestReplicas(ctx context.Context, adm *kadm.Client, t topicAssignment) map[int32]int64 {
	sizes := map[int32]int64{}
	for index, byBroker := range replicaSizes(ctx, adm, t) {
		sizes[index] = largest(byBroker)
	}
	return sizes
}

// unfinished returns the partitions whose reassignment is not complete. It is complete when it is not listed any
// more, the replicas equal the target, and every new replica is in the ISR. The list of reassignments alone is not
// enough, because a broker may not have learnt of the reassignment yet.
func (o topicMove) unfinished(before, now topicAssignment) []int32 {
	return slices.DeleteFunc(slices.Clone(o.partitions), func(index int32) bool {
		p := now.Partitions[index]
		_, isMoving := now.moves[index]
		return !isMoving && slices.Equal(p.Replicas, o.to) && len(without(without(o.to, before.Partitions[index].Replicas), p.ISR)) == 0
	})
}

// timeEstimator estimates the remaining time of a reassignment from how far the remaining bytes have fallen since
// their peak.
type timeEstimator struct {
	since time.Time
	from  int64
}

func (p *timeEstimator) text(now time.Time, left int64) string {
	if left > p.from {
		*p = timeEstimator{now, left}
	}
	text := units.Size(left) + " left"
	if done := p.from - left; done > 0 {
		text += ", " + units.Estimate(int64(now.Sub(p.since).Seconds()*float64(left)/float64(done)))
	}
	return text
}

// unlistedGrace is how long an unfinished reassignment may be missing from the cluster's list before the command
// says so. The list and the topic's metadata briefly disagree whenever a reassignment starts or ends.
const unlistedGrace = 5 * time.Second

// moveWaitText says what a reassignment to the brokers `to` is waiting for. `unlisted` is the time since the cluster
// last listed the reassignment.
func moveWaitText(to, running []int32, unlisted time.Duration) string {
	text := fmt.Sprintf("the partitions are moving to brokers %v", to)
	if away := without(to, running); len(away) > 0 {
		return fmt.Sprintf("%s; broker %d is down: start it", text, away[0])
	}
	if unlisted >= unlistedGrace {
		return fmt.Sprintf("no reassignment to brokers %v is running; somebody may have cancelled it", to)
	}
	return text
}

func awaitMoves(ctx context.Context, a *App, adm *kadm.Client, before topicAssignment, o topicMove) error {
	var speed timeEstimator
	lastListed := a.Streams.Clock.Now()
	err := connect.Follow(ctx, a.App, o.wait, func(ctx context.Context) (p connect.Progress, err error) {
		now, err := fetchAssignment(ctx, adm, before.Topic)
		if err = display.CmpOr(err, now.Err); err != nil {
			return p, err
		}
		open := o.unfinished(before, now)
		if len(open) == 0 {
			a.Talk("%s: %s on brokers %v",
				display.Clean(now.Topic), units.PluralAs(len(o.partitions), "partition is", "partitions are"), o.to)
			return p, nil
		}
		if len(now.moves) > 0 {
			lastListed = a.Streams.Clock.Now()
		}
		p.Waits = moveWaitText(o.to, now.running, a.Streams.Clock.Since(lastListed))
		sizes, left := replicaSizes(ctx, adm, now), int64(0)
		for _, index := range open {
			for _, id := range without(o.to, now.Partitions[index].ISR) {
				left += largest(sizes[index]) - sizes[index][id]
			}
		}
		p.Figures = fmt.Sprintf("%s and %s", units.Plural(len(open), "partition"), speed.text(a.Streams.Clock.Now(), left))
		return p, nil
	})
	return connect.IfUnfinished(err, fmt.Sprintf("The reassignments go on. Run the command again to wait for them, or `%s` to end them.",
		shell.Holdfast("topic move", before.Topic).With("--cancel")))
}
