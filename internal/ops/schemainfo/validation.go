package schemainfo

import (
	"context"
	"slices"

	"holdfast/internal/protocol/schema"
)

// Validation says which of a topic's stored keys or values a broker would refuse if it validated their schema ids.
type Validation struct {
	Part     Part            `json:"in"`
	Strategy schema.Strategy `json:"strategy"`
	// Refused counts the keys or values that have no id, or one of RefusedIDs.
	Refused    int64    `json:"refused"`
	WithoutID  int64    `json:"without_id"`
	RefusedIDs []string `json:"refused_ids"`
	// Unknown is the reason why not all ids were looked up, or empty.
	Unknown string `json:"unknown,omitzero"`
}

// Validate applies the brokers' rule to the records that Check has read. It stops at the registry's first error.
func (r Registry) Validate(ctx context.Context, c CheckResult, rule schema.SubjectRule) Validation {
	n := c.withoutID[rule.Part]
	v := Validation{Part: rule.Part, Strategy: rule.Strategy, Refused: n, WithoutID: n, RefusedIDs: []string{}}
	for _, u := range slices.DeleteFunc(slices.Clone(c.Uses), func(u Use) bool { return u.Part != rule.Part }) {
		fits, err := r.Fits(ctx, rule, u.ID)
		if err != nil {
			v.Unknown = err.Error()
			break
		}
		if !fits {
			v.Refused, v.RefusedIDs = v.Refused+u.Records, append(v.RefusedIDs, u.ID)
		}
	}
	return v
}
