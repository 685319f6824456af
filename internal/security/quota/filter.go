package quota

// Filter matches quota entities by one component, as in a DescribeClientQuotas request.
type Filter struct {
	Type string // the entity type, one of Types
	// Name is the value that the component must have. If its scope is Absent, any value of the component matches.
	Name Name
}

// Matches reports whether the entity satisfies all filters. If `strict` is true, the entity must also have no
// components other than those in the filters.
func Matches(e Entity, filters []Filter, strict bool) bool {
	for _, f := range filters {
		n := e.Part(f.Type)
		if n == nil || n.Scope == Absent || f.Name.Scope != Absent && *n != f.Name {
			return false
		}
		*n = Name{}
	}
	return !strict || e == Entity{}
}
