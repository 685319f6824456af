package restoresvc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/storage/objects"
)

// schemaMessagesMax is how many rejected schemas and subjects get a message of their own in a restore plan.
const schemaMessagesMax = 10

// planSchemas reads the restore point's schemas, and merges them as a dry run. Every restore takes all schemas,
// because a restore point does not record which schema ids a topic uses.
func (p *restorePlanner) planSchemas(ctx context.Context) (err error) {
	t, wish := p.point.Registry(), p.call.Restore
	switch {
	case t == nil && wish.OnlySchemas:
		p.addObstacle("topic %s in point %s is a client's, and not the registry's; restore it with --topic", kafka.SchemasTopic,
			p.Point.Point)
		return nil
	case t == nil:
		return nil
	case wish.SkipSchemas:
		p.warn("the schemas of the point are left out, so records may not decode, or may decode wrongly where an id has another meaning")
		p.planIDConflicts(ctx)
		return nil
	case t.IsIncomplete() && !wish.AllowIncomplete:
		p.addObstacle("point %s may lack schemas (%s: %s); choose a complete point of `holdfast archive list` with --point, or take what "+
			"this one has with --allow-incomplete", p.Point.Point, t.Name, t.Partition(0).Lacks)
	case t.IsIncomplete():
		p.warn("the point may lack schemas (%s: %s)", t.Name, t.Partition(0).Lacks)
	}
	p.schemas, err = p.point.Schemas(ctx)
	if archivestore.IsDamage(err) {
		p.s.o.Damaged(ctx, Damage{Origin: p.origin(), Topic: t, Err: err})
		p.addObstacle("%v. Put the object back, or choose another point with --point%s",
			p.s.orExpired(ctx, p.point.Archive, p.origin(), err), p.skipSchemasHint())
		return nil
	}
	if err != nil {
		return err
	}
	if err := p.mergeSchemas(ctx, true); err != nil {
		return err
	}
	p.warnOfSchemaSettings(ctx)
	return nil
}

// warnOfSchemaSettings names the settings of the registry in the restore point that the merge leaves out. A restore of some
// topics into the point's own cluster needs no such warning, because the registry there has the newer settings.
func (p *restorePlanner) warnOfSchemaSettings(ctx context.Context) {
	if wish := p.call.Restore; !wish.All && !wish.OnlySchemas && p.Point.Cluster == p.image.ClusterID().String() {
		return
	}
	here, err := p.s.o.Schemas.Export(ctx, "")
	if err != nil {
		p.warn("the settings of the schema registry are not compared with those of the point: %v", err)
		return
	}
	reportFirst(p.warn, schemacopy.InventoryOf(here.Bundle).UnmergedSettings(p.schemas.Subjects))
}

// planIDConflicts handles --skip-schemas. It keeps only the schema ids that mean a different schema in this
// cluster, so that the merge marks them as conflicting. Errors are only warnings, because users also skip schemas
// when the schemas or the registry cannot be read.
func (p *restorePlanner) planIDConflicts(ctx context.Context) {
	all, err := p.point.Schemas(ctx)
	var tried schema.MergeResult
	if err == nil {
		tried, err = p.s.o.Schemas.Merge(ctx,
			schema.Merge{Bundle: schema.Bundle{Schemas: all.Schemas}, Mode: schema.MergeRestore, IsDryRun: true})
	}
	if err != nil {
		p.warn("which ids have another meaning here is not known, and `holdfast schema check` will not tell: %v", err)
	}
	refused := map[schema.ID]bool{}
	var texts []string
	for _, o := range tried.Obstacles {
		refused[o.ID] = true
		texts = append(texts, o.Text)
	}
	reportFirst(p.warn, texts)
	p.schemas.Schemas = slices.DeleteFunc(all.Schemas, func(x schema.Schema) bool { return !refused[x.ID] })
}

// restoreSchemas merges the planned schemas into the registry. It can fail on problems that the plan did not show:
// an id that was imported since, or a reference to a schema that the restore point has lost.
func (p *restorePlanner) restoreSchemas(ctx context.Context) error {
	if p.call.Restore.SkipSchemas {
		if _, err := p.s.o.Schemas.Merge(ctx, schema.Merge{Bundle: p.schemas, Mode: schema.MergeRestore}); err != nil {
			return objects.Errorf(causeOf(err), "the ids with another meaning cannot be marked in the registry here: %v", err)
		}
	}
	if p.Schemas == nil {
		return nil
	}
	if err := p.mergeSchemas(ctx, false); err != nil || len(p.Obstacles) == 0 {
		return err
	}
	return refuse("only some schemas were added, and no topic: %s", p.Obstacles[0])
}

func (p *restorePlanner) mergeSchemas(ctx context.Context, isDry bool) error {
	merged, err := p.s.o.Schemas.Merge(ctx, schema.Merge{Bundle: p.schemas, Mode: schema.MergeRestore, IsDryRun: isDry})
	if err != nil {
		return objects.Errorf(causeOf(err), "the registry here does not take the point's schemas: %v. Repair that%s",
			err, p.skipSchemasHint())
	}
	p.Schemas = &archivecall.PlannedSchemas{InPoint: len(p.schemas.Schemas), Added: merged.Schemas, Subjects: merged.Subjects}
	var blocking, passing []string
	for _, x := range p.schemas.Schemas {
		if x.IsDisputed {
			passing = append(passing, fmt.Sprintf("id %d: %v", x.ID, schema.ErrDisputed))
		}
	}
	for _, o := range merged.Obstacles {
		switch {
		case o.ID == 0, o.Cause == schema.Incomplete && p.call.Restore.AllowIncomplete:
			passing = append(passing, o.Text)
		case o.Cause == schema.Incomplete:
			blocking = append(blocking, o.Text+"; --allow-incomplete goes on without it")
		default:
			blocking = append(blocking, o.Text+", so records with that id would be misread; restore into another cluster"+
				p.skipSchemasHint())
		}
	}
	reportFirst(p.addObstacle, blocking)
	reportFirst(p.warn, passing)
	return nil
}

func reportFirst(report func(string, ...any), texts []string) {
	for _, text := range texts[:min(len(texts), schemaMessagesMax)] {
		report("schemas: %s", text)
	}
	if more := len(texts) - schemaMessagesMax; more > 0 {
		report("schemas: %d more are not taken", more)
	}
}

// skipSchemasHint returns a suffix for an error message that suggests --skip-schemas. It is empty if only schemas
// are restored.
func (p *restorePlanner) skipSchemasHint() string {
	if p.call.Restore.OnlySchemas {
		return ""
	}
	return ", or restore the records alone with --skip-schemas"
}

// causeOf classifies an error of the schema registry as Refused, or as Retriable if repeating the request may help.
func causeOf(err error) objects.Cause {
	if e, is := errors.AsType[*schema.Error](err); is && e.Code != schema.Unavailable && e.Code != schema.OutcomeUnknown {
		return archivecall.Refused
	}
	return archivecall.Retriable
}

// MissingSchemas counts the schema ids in a restore point that this cluster's registry lacks, or that mean a
// different schema there.
func (s *Service) MissingSchemas(ctx context.Context, point *archivestore.ChosenPoint) (int, error) {
	all, err := point.Schemas(ctx)
	if err != nil {
		return 0, refuse("%v", err)
	}
	var needed schema.Bundle
	for _, x := range all.Schemas {
		if !x.IsErased {
			needed.Schemas = append(needed.Schemas, x)
		}
	}
	merged, err := s.o.Schemas.Merge(ctx, schema.Merge{Bundle: needed, Mode: schema.MergeRestore, IsDryRun: true})
	if err != nil {
		return 0, objects.Errorf(causeOf(err), "ask the registry here: %v", err)
	}
	return merged.Schemas + len(merged.Obstacles), nil
}
