package avsc

import (
	"encoding/json"
	"slices"
	"strconv"

	"holdfast/internal/protocol/schema"
)

type style uint8

const (
	asText style = iota // asText prints attributes in the same order as Apache Avro's Java library.
	// asForm prints the canonical form, which is equal for equivalent schemas. Schema ids are derived from it, so
	// this output must never change.
	asForm
	// asOutline prints the canonical form of a single definition, in which nested named types appear by name only.
	asOutline
)

// printer converts types to JSON. It defines each named type at its first use, because that is the layout that
// every Avro library can read.
type printer struct {
	style     style
	named     map[name]*Type
	isDefined map[*Type]bool
	isTooDeep bool
}

func printType(root *Type, s style, named map[name]*Type) (string, error) {
	p := printer{style: s, named: named, isDefined: map[*Type]bool{}}
	w := jsonWriter{isCanonical: s != asText}
	w.value(p.tree(root, "", 1), 0)
	// Moving definitions to their first use can nest the printed schema more deeply than its source.
	if p.isTooDeep || w.isTooDeep {
		return "", errTooDeep
	}
	return string(w.out), nil
}

func (p *printer) tree(t *Type, space string, depth int) any {
	o := object{{"type", t.Kind.String()}}
	switch {
	case depth > schema.DepthMax:
		p.isTooDeep = true
	case t.isNamed() && p.needsDefinition(t, depth):
		return p.definition(t, space, depth)
	case t.isNamed():
		return p.reference(t.name, space)
	case t.Kind == Union:
		return listOf(t.Branches, func(branch *Type) any { return p.tree(branch, space, depth+1) })
	case t.Kind == Array:
		o = append(o, member{"items", p.tree(t.Element, space, depth+1)})
	case t.Kind == Map:
		o = append(o, member{"values", p.tree(t.Element, space, depth+1)})
	case len(t.properties) == 0:
		return t.Kind.String()
	}
	return append(o, t.properties...)
}

func (p *printer) needsDefinition(t *Type, depth int) bool {
	if p.style == asOutline {
		return depth == 1
	}
	return !t.isImported && !p.isDefined[t]
}

func (p *printer) reference(n name, space string) string {
	if _, isPrimitive := primitive(n.short); isPrimitive {
		return n.String()
	}
	if p.style == asText && n.space == "" && p.named[name{space, n.short}] == nil {
		return n.short // Omit the leading dot where that is unambiguous, because some Avro libraries do not support it.
	}
	return n.spell(space)
}

func (p *printer) definition(t *Type, space string, depth int) object {
	p.isDefined[t] = true
	o := object{{"type", t.Kind.String()}, {"name", t.name.short}}
	if t.isError {
		o[0].value = "error"
	}
	if t.name.space != space {
		space = t.name.space
		o = append(o, member{"namespace", space})
	}
	o = p.appendDoc(o, t.doc)
	switch t.Kind {
	case Fixed:
		o = append(o, member{"size", json.Number(strconv.Itoa(t.Size))})
	case Enum:
		o = append(o, member{"symbols", listOfStrings(t.Symbols)})
		if t.enumDefault != nil {
			o = append(o, member{"default", *t.enumDefault})
		}
	default:
		o = append(o, member{"fields", listOf(t.Fields, func(f *Field) any { return p.field(f, space, depth) })})
	}
	aliases := listOf(t.aliases, func(alias name) string { return alias.spell(space) })
	return p.appendAliases(append(o, t.properties...), aliases)
}

func (p *printer) field(f *Field, space string, depth int) object {
	o := p.appendDoc(object{{"name", f.Name}, {"type", p.tree(f.Type, space, depth+1)}}, f.doc)
	if f.hasDefault {
		o = append(o, member{"default", f.defaultValue})
	}
	if f.order != "" {
		o = append(o, member{"order", f.order})
	}
	return append(p.appendAliases(o, f.aliases), f.properties...)
}

func (p *printer) appendDoc(o object, doc *string) object {
	if doc == nil || *doc == "" && p.style != asText {
		return o
	}
	return append(o, member{"doc", *doc})
}

func (p *printer) appendAliases(o object, aliases []string) object {
	if len(aliases) == 0 {
		return o
	}
	if p.style != asText {
		aliases = slices.Compact(slices.Sorted(slices.Values(aliases)))
	}
	return append(o, member{"aliases", listOfStrings(aliases)})
}

func listOf[From, To any](items []From, convert func(From) To) []To {
	list := make([]To, len(items))
	for i, item := range items {
		list[i] = convert(item)
	}
	return list
}

func listOfStrings(words []string) []any { return listOf(words, func(word string) any { return word }) }
