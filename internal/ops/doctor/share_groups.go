package doctor

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/resend"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/protocol/kafka"
)

// addShareGroups adds each share group as a reader positioned at its first unfinished record. It returns the groups
// whose state could not be fully read.
func (r *groupCollector) addShareGroups(ctx context.Context, source lag.Source, names []string) (silent []string) {
	for piece := range source.LagsInBatches(ctx, names) {
		for _, g := range piece {
			if lags, _ := g.Unanswered(); lags+len(g.Uninitialized()) > 0 || g.Err != nil && !g.IsNotFound() {
				silent = append(silent, g.Group)
			}
			for _, p := range g.Offsets {
				if p.Lag > 0 {
					isRead := slices.ContainsFunc(g.Members, func(m lag.Member) bool { return slices.Contains(m.Topics, p.Topic) })
					r.add(risk.GroupPosition{Group: g.Group, Committed: kafka.Offset(p.Committed), HasNoMember: !isRead}, p.TopicPartition)
				}
			}
		}
		r.addShareProblems(ctx, slices.DeleteFunc(piece, func(g lag.Group) bool { return !slices.ContainsFunc(g.Topics(), r.assesses) }))
	}
	return silent
}

func (r *groupCollector) assesses(topic string) bool { return r.topics[topic] != nil }

// addShareProblems adds the problems of share groups to their topics. Unreadable group settings are reported as
// unknown only if a finding depends on them.
func (r *groupCollector) addShareProblems(ctx context.Context, groups []lag.Group) {
	all := sharesettings.SettingsOf(ctx, r.cl, lag.Names(groups)...)
	missing := r.missingDLQTopics(ctx, groups, all)
	kept := map[string]bool{}
	if len(missing) > 0 {
		deleted, _ := ops.Deletions(ctx, r.conn) // Without an answer, the finding names both fixes.
		for _, t := range deleted.Topics {
			kept[t.Topic] = true
		}
	}
	r.countDeadLetters(ctx, groups, all)
	for _, g := range groups {
		settings, counts := all[g.Group], g.DeadLetterCounts
		if settings.Err != nil && g.LeastQueue.GivenUp > 0 {
			r.unknown("share group %q has given records up, and whether it has a dead letter topic is not known: %v", g.Group, settings.Err)
		}
		for topic, part := range g.ByTopic {
			if t := r.topics[topic]; t != nil {
				q := shareProblemsOf(&part, settings)
				q.MissingTopic, q.IsMissingKept = missing[g.Group], kept[missing[g.Group]]
				// The counts cover all topics of the group, so only one topic reports them: the first topic with dead
				// letters, or the first topic if the group's total omits all dead letters.
				if counts != nil && (part.LeastQueue.DeadLetters > 0 || g.LeastQueue.DeadLetters == 0) {
					q.DeadLetterTopic, q.UnsentLetters, q.ExpiredLetters = settings.DeadLetterTopic, counts.Unsent, counts.ExpiredUnsent
					q.LettersUnknown, counts = counts.Unknown, nil
				}
				t.ShareGroups = append(t.ShareGroups, q)
			}
		}
	}
}

// countDeadLetters counts what has become of the dead letters of all groups with a dead letter topic. A group's own
// total omits the dead letters from before a failover or a restore, so a total of 0 does not exempt the group. The
// time for counting is limited, so the function sorts the groups with the highest totals first.
func (r *groupCollector) countDeadLetters(ctx context.Context, groups []lag.Group, all map[string]sharesettings.Settings) {
	slices.SortStableFunc(groups, func(a, b lag.Group) int { return cmp.Compare(b.LeastQueue.DeadLetters, a.LeastQueue.DeadLetters) })
	for i := range groups {
		settings := all[groups[i].Group]
		if t := r.topics[settings.DeadLetterTopic]; r.localOnly && t != nil && t.IsTiered {
			r.unknown("the dead letters in the tiered topic %s were not counted: `holdfast doctor` counts them", t.Name)
			continue
		}
		groups[i].Settings = &settings
	}
	resend.AddCounts(ctx, r.conn, groups)
}

// missingDLQTopics returns, by share group, the name of the configured dead letter topic if that topic does not
// exist. It checks dead letter topics even if they are not being assessed.
func (r *groupCollector) missingDLQTopics(ctx context.Context, groups []lag.Group,
	all map[string]sharesettings.Settings) map[string]string {
	var names []string
	for _, s := range all {
		if s.DeadLetterTopic != "" {
			names = append(names, s.DeadLetterTopic)
		}
	}
	if slices.Sort(names); len(names) == 0 {
		return nil
	}
	missing := map[string]string{}
	topics, err := kadm.NewClient(r.cl).ListTopics(ctx, slices.Compact(names)...)
	for _, g := range groups {
		name := all[g.Group].DeadLetterTopic
		switch why := display.CmpOr(err, topics[name].Err); {
		case name == "":
		case errors.Is(why, kerr.UnknownTopicOrPartition):
			missing[g.Group] = name
		case why != nil:
			r.unknown("whether the dead letter topic of share group %q exists is not known: %v", g.Group, why)
		}
	}
	return missing
}

// shareProblemsOf returns the problems of one share group in one topic.
func shareProblemsOf(g *lag.Group, settings sharesettings.Settings) risk.ShareGroup {
	// Apache Kafka reports no counts, and does not support redelivery pauses either.
	q := risk.ShareGroup{Group: g.Group, LockMs: settings.LockMs, LacksBackoff: settings.LacksBackoff && g.Queue.IsKnown(),
		ForbidsRenewal: settings.ForbidsRenewal}
	if settings.Err == nil && settings.DeadLetterTopic == "" {
		q.Dropped = g.LeastQueue.GivenUp
	}
	if g.LeastQueue.LocksExpire() {
		q.ExpiredLocks = g.LeastQueue.ExpiredLocks
	}
	for _, j := range g.Blockages() {
		stall := risk.ShareStall{What: j.What, Why: display.Clean(j.Why), Fix: display.Clean(j.Fix)}
		for _, p := range j.Places {
			stall.Partitions = append(stall.Partitions, kafka.PartitionIndex(p.Partition))
		}
		q.Stalls = append(q.Stalls, stall)
	}
	return q
}
