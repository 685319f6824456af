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

// missingSubjects returns an obstacle for each topic that validates schema ids, and would refuse every id after its promotion.
func (l Link) missingSubjects(ctx context.Context, topics []mirrorcall.Topic) (list []Obstacle) {
	var err error
	for _, t := range topics {
		for _, rule := range config.SchemaValidation(t.Settings).Rules(t.Name) {
			fits := false
			if err == nil || schema.CodeOf(err) == schema.Forbidden { // A registry that is down delays a failover only once.
				fits, err = schemacopy.Registry(l.Conn.CallSchemas).Fits(ctx, rule, schemacopy.AnyID)
			}
			if err != nil {
				list = append(list, obstacle(NoSubject, t.Name, "it validates schema ids, and %s could not be looked up: %v", rule, err))
			} else if !fits {
				list = append(list, obstacle(NoSubject, t.Name, "it validates schema ids, and the registry here lacks %s", rule))
			}
		}
	}
	return list
}
