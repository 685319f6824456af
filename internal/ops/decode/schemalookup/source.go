package schemalookup

import (
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// Source returns the schema as input for a parser. If its references lead to several versions of an import, Source
// chooses among them as the built-in registry does, which means parsing them.
func (s Schema) Source() schema.Source {
	if len(s.graph) > 0 {
		source, err := schemaformats.SourceOf(&s.graph[len(s.graph)-1], func(id schema.ID) *schema.Schema { return &s.graph[id-1] })
		if err == nil {
			return source
		}
	}
	source := schema.Source{Text: s.Text}
	for _, r := range s.References {
		source.Imports = append(source.Imports, schema.Import(r))
	}
	return source
}

// addToGraph appends a schema whose references have been fetched, and returns its position, counted from 1.
func (f *referenceFetcher) addToGraph(a schemaResponse) schema.ID {
	x := schema.Schema{Type: schema.Type(f.schema.Type), Text: *a.Text}
	for _, r := range a.References {
		x.References = append(x.References, schema.Reference{Name: r.Name, Subject: r.Subject, Version: int32(r.Version),
			ID: f.positions[version{r.Subject, r.Version}]})
	}
	f.graph = append(f.graph, x)
	return schema.ID(len(f.graph))
}

// hasTwoVersions reports whether two references have the same name and different texts.
func (s Schema) hasTwoVersions() bool {
	texts := map[string]string{}
	for _, r := range s.References {
		if text, ok := texts[r.Name]; ok && text != r.Text {
			return true
		}
		texts[r.Name] = r.Text
	}
	return false
}
