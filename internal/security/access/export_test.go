package access

// Without returns a copy of the ACL set with `rule` removed.
func (r *Rules) Without(rule Rule) *Rules {
	e := r.Edit()
	e.Remove(rule)
	return e.Rules()
}
