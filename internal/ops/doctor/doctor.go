package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
)

// Survey gathers the facts about the named topics, or about all topics if none are named, including their
// producers, groups, mirror links and backups. Without named topics, it also looks for failing logins.
func Survey(ctx context.Context, a *ops.Conn, adm *kadm.Client, topics []string) (risk.Cluster, error) {
	return survey(ctx, a, adm, topics, true)
}

// SurveyWithoutGroups is the part of Survey whose cost does not grow with the number of groups or users.
func SurveyWithoutGroups(ctx context.Context, a *ops.Conn, adm *kadm.Client, topics []string) (risk.Cluster, error) {
	return survey(ctx, a, adm, topics, false)
}

func survey(ctx context.Context, a *ops.Conn, adm *kadm.Client, topics []string, withGroups bool) (risk.Cluster, error) {
	s, m, err := a.Survey(ctx, adm, topics...)
	if err != nil {
		return risk.Cluster{}, err
	}
	for _, name := range topics {
		if err := m.Topics[name].Err; err != nil {
			return risk.Cluster{}, fmt.Errorf("topic %s: %w", display.Clean(name), err)
		}
	}
	facts := Gather(ctx, a.Client, &s.Cluster, m)
	if s.IsOutOfReach() {
		return facts, nil
	}
	if len(topics) == 0 {
		facts.Topics = slices.DeleteFunc(facts.Topics, func(t risk.Topic) bool { return t.IsGone })
	}
	addWriters(ctx, s.AdminEndpoints(), &facts)
	if !s.Foreign {
		addProducers(ctx, a, &facts, topics, s.HasDropEvidence())
		addTiers(&facts, ops.TieredTopics(ctx, a))
	}
	s.AddServices(ctx, a)
	addMirrors(&facts, mirrorstatus.All(s.Mirrors), s.MirrorsErr)
	addBackups(&facts, archivestatus.Findings(s.Archive), s.ArchiveErr)
	if withGroups {
		addReaders(ctx, a, &facts, false)
	}
	if withGroups && len(topics) == 0 {
		facts.Advice = adviceOnLogins(ops.UserStatsAt(ctx, s.AdminEndpoints()))
	}
	return facts, nil
}

// OfTopic assesses the risks of one topic, without looking at its consumer groups.
func OfTopic(ctx context.Context, a *ops.Conn, adm *kadm.Client, name string) (risk.TopicReport, error) {
	facts, err := SurveyWithoutGroups(ctx, a, adm, []string{name})
	if err != nil {
		return risk.TopicReport{}, err
	}
	r := risk.Assess(facts)
	t := r.Topic(name)
	if t == nil {
		return risk.TopicReport{}, fmt.Errorf("the cluster has not described topic %s", display.Clean(name))
	}
	t.Unknown = append(t.Unknown, r.Unknown...)
	return *t, nil
}
