package quota

// Filter chooses entities by one of their parts.
type Filter struct {
	Type string // one of Types
	// Name has to be there, unless it is Absent: then any will do.
	Name Name
}

// Choose reports whether all filters agree to the entity. Strictly, it has no other parts.
func Choose(e Entity, filters []Filter, strict bool) bool {
	for _, f := range filters {
		n := e.Part(f.Type)
		if n == nil || n.Scope == Absent || f.Name.Scope != Absent && *n != f.Name {
			return false
		}
		*n = Name{}
	}
	return !strict || e == Entity{}
}
