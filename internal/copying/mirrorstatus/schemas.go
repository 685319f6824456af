package mirrorstatus

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
)

// SchemasOf returns the state of the link's schema copy. It returns nil if the controller did not reply, and also
// after the last promotion, when the source's registry may be switched off.
func SchemasOf(s mirrorcall.Status) *mirrorcall.Schemas {
	if s.Controller == nil || s.Pattern == "" && !slices.ContainsFunc(s.Topics, mirrorcall.Topic.IsCopying) {
		return nil
	}
	return s.Controller.Schemas
}

func schemaFindings(s mirrorcall.Status) (found []occurrence) {
	x := SchemasOf(s)
	if x == nil {
		return nil
	}
	isSourceSilent := s.Controller.Problem != nil && s.Controller.Problem.Cause != mirrorcall.SchemasUnread
	for i, t := range x.Problems {
		f := occurrence{kind: finding.MirrorLacksSchemas, cause: t.Cause, topic: kafka.SchemasTopic, detail: t.Text,
			predicate: fmt.Sprintf("not all schemas are copied (%s)", t.Cause)}
		switch {
		// another finding already reports this
		case i > 0 && x.Problems[i-1].Cause == t.Cause, t.Cause == mirrorcall.SchemasUnread && isSourceSilent:
			continue
		case t.Cause == mirrorcall.SchemasUnread:
			f.severity = severityAfter(x.Failing)
		}
		found = append(found, f)
	}
	return found
}
