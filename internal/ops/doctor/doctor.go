package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
)

// Survey gathers the facts about the named topics, or about all topics if none are named, including their
// producers, groups, mirror links and backups. Without named topics, it also looks for failing logins.
func Survey(ctx context.Context, a *ops.Conn, adm *kadm.Client, topics []string) (risk.Cluster, error) {
	facts, endpoints, err := surveyTopics(ctx, a, adm, topics)
	if err != nil {
		return facts, err
	}
	addReaders(ctx, a, &facts, false)
	if len(topics) == 0 {
		facts.Advice = adviceOnLogins(ops.UserStatsAt(ctx, endpoints))
	}
	return facts, nil
}

// SurveyWithoutGroups is the part of Survey whose cost does not grow with the number of groups or users.
func SurveyWithoutGroups(ctx context.Context, a *ops.Conn, adm *kadm.Client, topics []string) (risk.Cluster, error) {
	facts, _, err := surveyTopics(ctx, a, adm, topics)
	return facts, err
}

// surveyTopics is SurveyWithoutGroups, and also returns the endpoints at which the brokers can be asked for more.
func surveyTopics(ctx context.Context, a *ops.Conn, adm *kadm.Client, topics []string) (risk.Cluster, []ops.Door, error) {
	s, m, err := a.Survey(ctx, adm, topics...)
	if err != nil {
		return risk.Cluster{}, nil, err
	}
	for _, name := range topics {
		if err := m.Topics[name].Err; err != nil {
			return risk.Cluster{}, nil, fmt.Errorf("topic %s: %w", display.Clean(name), err)
		}
	}
	facts := Gather(ctx, a.Client, &s.Cluster, m)
	if len(topics) == 0 {
		facts.Topics = slices.DeleteFunc(facts.Topics, func(t risk.Topic) bool { return t.IsGone })
	}
	addWriters(ctx, s.AdminEndpoints(), &facts)
	if !s.Foreign {
		addProducers(ctx, a, &facts, topics, s.HasDropEvidence())
		addTiers(&facts, ops.TieredTopics(ctx, a))
	}
	links, err := s.Mirrors(ctx, a)
	addMirrors(&facts, links, err)
	problems, err := s.Backups(ctx, a)
	addBackups(&facts, problems, err)
	return facts, s.AdminEndpoints(), nil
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
