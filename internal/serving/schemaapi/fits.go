package schemaapi

import (
	"context"
	"strings"

	"holdfast/internal/protocol/schema"
)

// subjectRule returns the rule in the query, and an error if the caller may not describe the subjects of its topic.
func (r *request) subjectRule() (schema.SubjectRule, error) {
	rule := schema.SubjectRule{Topic: r.query.Get("topic"), Part: schema.Part(r.query.Get("part")),
		Strategy: schema.Strategy(r.query.Get("strategy"))}
	if rule.Part != schema.Key && rule.Part != schema.Value {
		return rule, schema.Errorf(schema.BadRequest, "the parameter part is %.40q: expected key or value", rule.Part)
	}
	return rule, r.require(Describe, rule.Topic+"-"+string(rule.Part))
}

// idFits answers schemacopy.Registry.Fits. A deleted version still fits, because producers cache their ids for ever. Only the
// answer false needs the controller's confirmation.
func idFits(_ context.Context, r *request) (any, error) {
	rule, err := r.subjectRule()
	if err != nil {
		return nil, err
	}
	for _, id := range append(r.IDsOf(strings.ToLower(r.args[0])), r.id()) {
		for subject := range r.SubjectsOf(id) {
			if r.Schema(id) != nil && rule.Fits(subject) {
				r.skipConfirm = true
				return true, nil
			}
		}
	}
	return false, nil
}

// anyIDFits is idFits for schemacopy.AnyID.
func anyIDFits(_ context.Context, r *request) (any, error) {
	rule, err := r.subjectRule()
	if err != nil {
		return nil, err
	}
	for use := range r.UsesFrom(0, "") {
		if rule.Fits(use.Subject) && r.Schema(use.ID) != nil {
			return true, nil
		}
	}
	return false, nil
}
