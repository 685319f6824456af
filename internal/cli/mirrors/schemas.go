package mirrors

import (
	"cmp"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failbacksteps"
	"holdfast/internal/platform/units"
)

// writeSchemas writes the state of schema copying for a link. It writes nothing if the source has no schemas.
func writeSchemas(p *page, s *mirrorcall.Schemas) {
	switch {
	case s == nil:
	case s.State == mirrorcall.RegistryOff:
		p.Line("Schemas: the link is set to copy none.")
	case s.IDs == 0 && s.URL == "":
	case s.Read == mirrorcall.Never:
		p.Line("Schemas: those of %s have not all been read yet.", cmp.Or(s.URL, "the source"))
	default:
		p.Line("Schemas: %s told by %s, %s ago.", units.Plural(s.IDs, "id"), cmp.Or(s.URL, "the source"), windowText(s.Read))
	}
}

func writeSchemaProblems(p *page, s *mirrorcall.Schemas) {
	if s == nil {
		return
	}
	for _, t := range s.Problems {
		p.Line("warning: %s (%s)", t.Text, t.Cause)
	}
}

func writeMissingSubjects(p *page, missing []cutover.Obstacle) {
	for _, o := range missing {
		p.Line("warning: %s. Import its schemas, or turn its validation off before you start its producers", o.String())
	}
}

func writeStandbyWithoutSubjects(p *page, missing []cutover.Obstacle) {
	for _, o := range missing {
		p.Line("warning: %s.", o.String())
	}
	if len(missing) > 0 {
		p.Line("  Without its subjects, a planned promotion is refused, and a failover turns the validation off. " +
			"`holdfast schema import URL` gets them.")
	}
}

// warnOfMissingSchemas writes a warning if a promotion cannot be sure that all schemas were copied from the source.
func (o *promoteRun) warnOfMissingSchemas(p *page, plan cutover.PromotionPlan) {
	switch s := plan.Schemas; {
	case !plan.IsDue(), s != nil && (s.State == mirrorcall.RegistryNone || s.State == mirrorcall.RegistryOff):
	case o.promotion.Force, s != nil && s.Gap() != nil:
		p.Line("It is not known whether all schemas that records name are here. `holdfast schema check TOPIC` finds the missing ids.")
	}
}

func writeSchemasLeft(p *page, s failbacksteps.Schemas) {
	for _, text := range s.Left {
		p.Line("warning: %s", text)
	}
}
