package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/serving/report"
)

// IsLarge reports whether the cluster has too many partitions to query all at once, according to the first seed
// broker that responds.
func (a *Conn) IsLarge(ctx context.Context) bool {
	if a.Client == nil {
		return false
	}
	for _, seed := range a.Client.SeedBrokers() {
		asking, cancel := context.WithTimeout(ctx, DoorAnswerMax)
		said, err := report.IntroductionRoute.Read(asking, a.At(seed))
		cancel()
		if err == nil {
			return said.Large
		}
	}
	return false
}

// SurveyAll is like Survey for all topics. If `large` is true, the result includes only the partitions that a
// broker lists as unhealthy (see report.Unsettled) and the partitions that refuse writes.
func (a *Conn) SurveyAll(ctx context.Context, adm *kadm.Client, large bool) (*survey, kadm.Metadata, error) {
	if !large {
		return a.Survey(ctx, adm)
	}
	silent := a.SkipUnresponsive(ctx)
	m, err := RetryMetadata(a, func() (kadm.Metadata, error) { return withoutTopics(ctx, a.Client) })
	if err != nil {
		return nil, m, err
	}
	s, err := a.surveyMembers(ctx, adm, m, silent)
	if err != nil {
		return nil, m, err
	}
	if s.shouldAwaitMetadata(m) {
		s.awaitMetadata(ctx, a.Clock, m.Brokers.NodeIDs())
	}
	s.checkBrokerList(ctx, a, m)
	if s.Unsettled, err = s.readUnsettled(ctx); err != nil {
		s.Unanswered = append(s.Unanswered, "no broker has said how the partitions are: "+err.Error())
	}
	s.Partitions = s.Unsettled.Model()
	if n := s.Unsettled.Unlisted.Partitions; n > 0 {
		s.Unanswered = append(s.Unanswered, fmt.Sprintf("%s only counted", units.PluralAs(n,
			"more partition lacks a leader or a replica, and is", "more partitions lack a leader or a replica, and are")))
	}
	if v := s.Evaluate(); !v.IsHealthy() {
		s.addLeaderReports(ctx, report.RefusingRoute, true)
	}
	return s, m, ctx.Err()
}

// newestTriesMax is how many nodes readUnsettled tries.
const newestTriesMax = 3

// readUnsettled reads the unhealthy partitions from the node with the newest metadata, falling back to the next newest
// nodes. The error is that of the last node.
func (s *survey) readUnsettled(ctx context.Context) (unsettled report.Unsettled, err error) {
	endpoints := slices.DeleteFunc(slices.Clone(s.endpoints), func(d Door) bool { return s.Statuses[d.Broker].Topics == 0 })
	slices.SortStableFunc(endpoints, func(x, y Door) int {
		return cmp.Compare(s.Statuses[y.Broker].Quorum.Applied, s.Statuses[x.Broker].Quorum.Applied)
	})
	route := report.UnsettledRoute.With(report.UnsettledQuery(healthcheck.AbsentOf(s.Brokers)))
	err = errors.New("none answers")
	for _, d := range endpoints[:min(len(endpoints), newestTriesMax)] {
		if unsettled, err = route.Read(ctx, d); err == nil {
			break
		}
	}
	return unsettled, err
}

// EachTopic calls `do` for each topic that the user may see, in name order. It pages through
// DescribeTopicPartitions and so never holds all topics in memory, but the topics are not a consistent snapshot.
func EachTopic(ctx context.Context, broker kmsg.Requestor, do func(*kmsg.MetadataResponseTopic)) error {
	q, open := kmsg.NewPtrDescribeTopicPartitionsRequest(), (*kmsg.MetadataResponseTopic)(nil)
	for {
		page, err := q.RequestWith(ctx, broker)
		if err != nil {
			return err
		}
		for _, t := range page.Topics {
			if err := kerr.ErrorForCode(t.ErrorCode); err != nil || t.Topic == nil {
				return fmt.Errorf("topic %s has not been described: %w", display.Clean(display.Deref(t.Topic)), err)
			}
			if open != nil && *open.Topic != *t.Topic {
				do(open)
				open = nil
			}
			if open == nil {
				open = &kmsg.MetadataResponseTopic{Topic: t.Topic, TopicID: t.TopicID, IsInternal: t.IsInternal}
			}
			for _, p := range t.Partitions {
				open.Partitions = append(open.Partitions, kmsg.MetadataResponseTopicPartition{ErrorCode: p.ErrorCode,
					Partition: p.Partition, Leader: p.LeaderID, LeaderEpoch: p.LeaderEpoch,
					Replicas: p.Replicas, ISR: p.ISR, OfflineReplicas: p.OfflineReplicas})
			}
		}
		if page.NextCursor == nil {
			break
		}
		q.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: page.NextCursor.Topic, Partition: page.NextCursor.Partition}
	}
	if open != nil {
		do(open)
	}
	return nil
}
