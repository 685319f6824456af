package avsc

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/schema"
)

// warningsMax limits the warnings of each kind.
const warningsMax = 10

// DefaultWarnings returns a message for each union whose default is not a value of its first branch. Avro allows
// such a default only since 1.12. A schema of another format has no warnings.
func DefaultWarnings(s schema.Parsed) (warnings []string) {
	p, ok := s.(*parsed)
	if !ok {
		return nil
	}
	var checker defaultChecker
	for _, t := range reachable(p.root) {
		for _, f := range t.Fields {
			if f.Type.Kind != Union || f.defaultFit != usable || checker.fitValue(f.Type.Branches[0], f.defaultValue) == usable {
				continue
			}
			if len(warnings) == warningsMax || checker.steps > defaultStepsMax {
				return warnings
			}
			warnings = append(warnings, fmt.Sprintf("the default of %q is not a value of the union's first branch, %s. "+
				"Readers with Avro 1.11 or older fail on records that lack the field: move the default's branch to the front",
				location{t.name, f.Name}, f.Type.Branches[0].describe()))
		}
	}
	return warnings
}

// reachable returns `root` and every type that it contains, each once.
func reachable(root *Type) []*Type {
	types, isListed := []*Type{root}, map[*Type]bool{root: true}
	for i := 0; i < len(types); i++ {
		for _, inner := range types[i].children() {
			if !isListed[inner] {
				types, isListed[inner] = append(types, inner), true
			}
		}
	}
	return types
}

// children returns the types of a record's fields, the branches of a union, or the element type of an array or map.
func (t *Type) children() []*Type {
	if t.Element != nil {
		return []*Type{t.Element}
	}
	return append(listOf(t.Fields, func(f *Field) *Type { return f.Type }), t.Branches...)
}

// NamespaceWarnings returns a message for each of the writer's types that the reader has in another namespace,
// without an alias. The specification matches such types by their short names, but not every library does.
func NamespaceWarnings(reader, writer schema.Parsed) (warnings []string) {
	p, isAvro := reader.(*parsed)
	w, isAlsoAvro := writer.(*parsed)
	if !isAvro || !isAlsoAvro {
		return nil
	}
	r := resolver{comparison: &schema.Comparison{}, isQueued: map[pair]bool{}}
	r.resolve(p.root, w.root)
	for _, matched := range r.queue {
		from, to := matched.writer.name, matched.reader.name
		if from != to && !slices.Contains(matched.reader.aliases, from) && len(warnings) < warningsMax {
			warnings = append(warnings, fmt.Sprintf("the writer's %s is %q in the reader. Readers that match types by their "+
				"full names fail on it: keep the namespace, or give the reader's type the alias %q",
				matched.writer.describe(), to, from.spell(to.space)))
		}
	}
	return warnings
}
