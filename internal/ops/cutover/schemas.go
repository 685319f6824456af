package cutover

import (
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/schema"
)

// copySchemas waits for a schema copy that begins now, after the records have been copied. It returns an obstacle
// for each reason why schemas may be missing.
func (l Link) copySchemas(ctx context.Context, r Promotion, p *PromotionPlan) ([]Obstacle, error) {
	if len(p.scope.topics) == 0 && p.scope.pattern == nil {
		return nil, nil
	}
	since := l.Conn.Clock.Now()
	_, err := l.await(ctx, func() (waits string, err error) {
		if p.Schemas, err = l.requestSchemas(ctx, since); err != nil || p.Schemas == nil || r.AllowsMissingSchemas {
			return "", err
		}
		return waitReason(gapsOf(p.Schemas)), nil
	})
	if err != nil || p.Schemas == nil || r.AllowsMissingSchemas {
		return nil, err
	}
	return gapsOf(p.Schemas), nil
}

// requestSchemas returns the result of a schema copy that began after `since`. It returns nil if the brokers run a
// version that copies no schemas.
func (l Link) requestSchemas(ctx context.Context, since time.Time) (*mirrorcall.Schemas, error) {
	status, err := l.Status(ctx)
	switch {
	case err != nil:
		return nil, err
	case status.Controller == nil:
		return nil, errors.New("the controller has not said whether the schemas are copied")
	case status.Controller.Schemas == nil:
		return nil, nil
	}
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.AwaitSchemas,
		Schemas: mirrorcall.SchemasCall{Within: l.Conn.Clock.Since(since)}})
	if a.Error != nil && a.Error.Cause == mirrorcall.SchemasUnread {
		last := status.Controller.Schemas
		last.Problems = append([]mirrorsource.Error{*a.Error}, last.Problems...)
		return last, nil
	}
	return &a.Schemas, err
}

func gapsOf(s *mirrorcall.Schemas) (list []Obstacle) {
	for _, t := range s.Problems {
		if mirrorcall.IsSchemaGap(t.Cause) {
			list = append(list, Obstacle{Cause: t.Cause, Text: t.Text})
		}
	}
	return list
}

// withoutSchemas removes the obstacles about schemas that a standby's last sync round reported, because a promotion
// triggers a newer schema copy.
func withoutSchemas(list []Obstacle) []Obstacle {
	return slices.DeleteFunc(list, func(o Obstacle) bool { return mirrorcall.IsSchemaGap(o.Cause) })
}

// missingSubject is a part of a topic's records whose schema ids are validated, and for which no subject is known to fit.
type missingSubject struct {
	rule schema.SubjectRule
	err  error // err is why the registry could not be asked, or nil if it lacks the subject.
}

func (m missingSubject) obstacle() Obstacle {
	if m.err != nil {
		return obstacle(NoSubject, m.rule.Topic, "it validates schema ids, and %s could not be looked up: %v", m.rule, m.err)
	}
	return obstacle(NoSubject, m.rule.Topic, "it validates schema ids, and the registry here lacks %s", m.rule)
}

func (l Link) findMissingSubjects(ctx context.Context, topics []mirrorcall.Topic) (list []missingSubject) {
	var err error
	for _, t := range topics {
		for _, rule := range config.SchemaValidation(t.Settings).Rules(t.Name) {
			fits := false
			if err == nil || schema.CodeOf(err) == schema.Forbidden { // A registry that is down delays a failover only once.
				fits, err = schemacopy.Registry(l.Conn.CallSchemas).Fits(ctx, rule, schemacopy.AnyID)
			}
			if err != nil || !fits {
				list = append(list, missingSubject{rule, err})
			}
		}
	}
	return list
}

// missingSubjects returns an obstacle for each topic that validates schema ids, and would refuse every id after its promotion.
func (l Link) missingSubjects(ctx context.Context, topics []mirrorcall.Topic) (list []Obstacle) {
	for _, m := range l.findMissingSubjects(ctx, topics) {
		list = append(list, m.obstacle())
	}
	return list
}

// StandbyWithoutSubjects is missingSubjects for the topics of a standby. It returns nothing before the standby's first round,
// which also copies the schemas.
func (l Link) StandbyWithoutSubjects(ctx context.Context, status mirrorcall.Status) []Obstacle {
	if status.Pattern == "" || status.Rounds == 0 {
		return nil
	}
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, optionalTimeout)
	defer cancel()
	return l.missingSubjects(ctx, copying(status.Topics))
}

// planUnvalidated makes a forced promotion drop each validation that would refuse every write. A validation stays if the
// registry could not be asked.
func (l Link) planUnvalidated(ctx context.Context, p *PromotionPlan) {
	p.unvalidated = map[string][]schema.Part{}
	for _, m := range l.findMissingSubjects(ctx, p.scope.topics) {
		if m.err != nil {
			p.NoSubjects = append(p.NoSubjects, m.obstacle())
			continue
		}
		p.Unvalidated = append(p.Unvalidated, m.obstacle())
		p.unvalidated[m.rule.Topic] = append(p.unvalidated[m.rule.Topic], m.rule.Part)
	}
}
