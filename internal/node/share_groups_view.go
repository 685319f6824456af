package node

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/coordinator/groupseries"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
)

// shareGroupMetrics collects the share group metrics for admin.View.Queues. It sends requests to the partition
// leaders, so it is called only for a metrics scrape.
func (n *Node) shareGroupMetrics(series groupseries.Choice) admin.ShareMetrics {
	return unlessHung(n.probe.Hung(), func() admin.ShareMetrics {
		measured := n.dispatcher.MeasureNamed(context.Background(), n.coord.SharePartitionsOf(series.Shown))
		all := sumShareMetrics(measured, n.o.Env.Clock.Now())
		all.Hidden, all.Sessions = series.Hidden.Topics, n.dispatcher.Sessions()
		return all
	}, func() admin.ShareMetrics { return admin.ShareMetrics{IsUnknown: true} })
}

// groupTopic identifies one topic of one share group.
type groupTopic struct{ group, topic string }

func (x groupTopic) compare(y groupTopic) int {
	return cmp.Or(cmp.Compare(x.group, y.group), cmp.Compare(x.topic, y.topic))
}

// sumShareMetrics adds up the share-partition figures for each group and topic.
func sumShareMetrics(measured []sharepartitionsvc.PartitionStats, now time.Time) (all admin.ShareMetrics) {
	sums := map[groupTopic]*admin.ShareTopicMetrics{}
	for i := range measured {
		m := &measured[i]
		name := groupTopic{m.Group, m.Topic}
		if sums[name] == nil {
			sums[name] = &admin.ShareTopicMetrics{Group: m.Group, Topic: m.Topic}
		}
		addFigures(sums[name], &m.QueueFigures, now)
	}
	for _, name := range slices.SortedFunc(maps.Keys(sums), groupTopic.compare) {
		all.List = append(all.List, *sums[name])
	}
	return all
}

func addFigures(q *admin.ShareTopicMetrics, f *wire.QueueFigures, now time.Time) {
	if wire.QueueProblem(f.Trouble) != wire.NoProblem {
		q.Stuck++
	}
	if !f.Known {
		q.Unknown++
		return
	}
	q.Waiting += f.Waiting
	q.InFlight += f.InFlight
	q.Archiving += f.Archiving
	q.Accepted += f.Accepted
	q.DeadLetters += f.DeadLetters
	q.Dropped += f.GivenUp
	q.Expired += f.Expired
	q.Paused += f.Paused
	q.ExpiredLocks += f.ExpiredLocks
	q.Redeliveries += f.Redeliveries
	q.WaitingAtMost = q.WaitingAtMost || f.Waiting > 0 && !f.IsWaitingExact
	q.ExpiredAtMost = q.ExpiredAtMost || f.Expired > 0 && !f.IsExpiredExact
	q.LacksAge = q.LacksAge || f.Oldest < 0 && f.Lag() > 0
	if f.Oldest >= 0 {
		q.Oldest = max(q.Oldest, now.Sub(time.UnixMilli(f.Oldest)))
	}
}

// maxStuckChecks limits the lines about stuck share-partitions that one broker adds to the health report.
const maxStuckChecks = 10

// shareGroupChecks returns one health check for each combination of share group, topic and kind of persistent
// problem. The oldest problem comes first.
func shareGroupChecks(problems []sharepartitionsvc.Problem) (list []finding.Finding) {
	type subject struct {
		groupTopic
		kind wire.QueueProblem
	}
	problems = slices.DeleteFunc(problems, func(t sharepartitionsvc.Problem) bool { return t.For < healthcheck.StuckAfter })
	slices.SortStableFunc(problems, func(x, y sharepartitionsvc.Problem) int { return cmp.Compare(y.For, x.For) })
	of := func(t sharepartitionsvc.Problem) subject { return subject{groupTopic{t.Group, t.Topic}, t.Kind} }
	partitions := map[subject]int{}
	var firsts []sharepartitionsvc.Problem
	for _, t := range problems {
		if partitions[of(t)]++; partitions[of(t)] == 1 {
			firsts = append(firsts, t)
		}
	}
	for _, t := range firsts[:min(len(firsts), maxStuckChecks)] {
		list = append(list, healthcheck.StuckShareGroup(t.Group, t.Topic, partitions[of(t)], t.For,
			healthcheck.DescribeStuck(t.Kind, t.Group, t.Why)))
	}
	if more := len(firsts) - len(list); more > 0 {
		list = append(list, finding.StuckShareGroup.Newf("%d more of this kind are not shown", more))
	}
	return list
}
