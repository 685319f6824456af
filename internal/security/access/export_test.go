package access

// Without returns the set without the rule.
func (r *Rules) Without(rule Rule) *Rules {
	e := r.Edit()
	e.Remove(rule)
	return e.Rules()
}
