package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/schema"
)

// subjectsWait bounds the question to the schema registry, whose answer is needed only for a warning.
const subjectsWait = 2 * time.Second

// missingSubjects returns a warning for each rule that no registered schema keeps, or that could not be checked.
func missingSubjects(ctx context.Context, conn *ops.Conn, rules []schema.SubjectRule) (texts []string) {
	ctx, cancel := context.WithTimeout(ctx, subjectsWait)
	defer cancel()
	for _, rule := range rules {
		switch fits, err := schemacopy.Registry(conn.CallSchemas).Fits(ctx, rule, schemacopy.AnyID); {
		case err != nil:
			texts = append(texts, fmt.Sprintf("%s: it is unknown whether this cluster's registry has %s: %v", rule.Topic, rule, err))
		case !fits:
			texts = append(texts, fmt.Sprintf("%s: this cluster's registry has no schema under %s yet. The ids of any other registry "+
				"are refused", rule.Topic, rule))
		}
	}
	return texts
}

// schemaWarnings returns the warnings for new topics that validate schema ids.
func (q CreationRequest) schemaWarnings(ctx context.Context, conn *ops.Conn, topics []TopicCreation) []string {
	settings := map[string]string{}
	for name, value := range q.Settings {
		settings[name] = display.Deref(value)
	}
	var rules []schema.SubjectRule
	for _, t := range topics {
		if t.Refusal == nil {
			rules = append(rules, config.SchemaValidation(settings).Rules(t.Topic)...)
		}
	}
	return missingSubjects(ctx, conn, rules)
}

// schemaWarnings returns the warnings for a change that turns the validation of schema ids on, or gives it another strategy.
func (c Change) schemaWarnings(ctx context.Context, conn *ops.Conn) []string {
	after := map[string]string{}
	maps.Copy(after, c.Before.Values)
	for _, x := range c.Configs {
		if after[x.Name] = display.Deref(x.Value); x.Op == kadm.DeleteConfig {
			delete(after, x.Name)
		}
	}
	old := config.SchemaValidation(c.Before.Values).Rules(c.Topic)
	added := slices.DeleteFunc(config.SchemaValidation(after).Rules(c.Topic),
		func(r schema.SubjectRule) bool { return slices.Contains(old, r) })
	if len(added) == 0 {
		return nil
	}
	return append(missingSubjects(ctx, conn, added), fmt.Sprintf("%s: one record without a valid schema id fails its whole batch. "+
		"`%s` counts such records among the stored ones", c.Topic, shell.Holdfast("schema check", c.Topic)))
}
