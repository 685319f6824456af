package schemaformats

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/protocol/avsc"
	"holdfast/internal/protocol/protofile"
	"holdfast/internal/protocol/schema"
)

// olderImportsMax limits the older versions of imports in one schema, because each is parsed and compared.
const olderImportsMax = 10

// SourceOf returns a schema's text with its imports. If the references lead to several versions of an import, and
// the versions are interchangeable, the result has only the newest.
func SourceOf(s *schema.Schema, find Find) (schema.Source, error) {
	all, err := sourceOf(s, find)
	if err != nil {
		return all, err
	}
	source, _ := chooseVersions(s, all, find) // A stored schema with a conflict is parsed laxly, with all its imports.
	return source, nil
}

// chooseVersions reduces `all`, the source of s, to the newest version of each import. If that is not safe, it
// returns `all` with an error that names the subject that refers to the older version.
func chooseVersions(s *schema.Schema, all schema.Source, find Find) (schema.Source, error) {
	graph := newImportGraph(s, find)
	older := graph.olderVersions()
	if len(older) == 0 {
		return all, nil
	}
	// The versions may not collide, for example if they define different Avro types. Colliding Avro types are an
	// error for the lax parser too.
	if _, err := parse(s.Type, schema.Source{Text: all.Text, Imports: all.Imports, IsLax: s.Type == schema.Avro}); err == nil {
		return all, nil
	}
	if len(older) > olderImportsMax {
		return all, graph.conflict(older[0], fmt.Sprintf("a schema may lead to at most %d older versions", olderImportsMax))
	}
	comparison := &schema.Comparison{IsLenient: true}
	for _, old := range older {
		if why := graph.whyNotInterchangeable(old, comparison); why != "" {
			return all, graph.conflict(old, why)
		}
	}
	if _, err := graph.parse(s); err != nil {
		return all, graph.conflict(older[0], fmt.Sprintf("with the newer version, the schema is not valid (%v)", err))
	}
	return graph.source(s), nil
}

// keepImportedSum sets ShortSum to the sum that the schema has if it is parsed laxly with all versions of its
// imports. Stored schemas from other registries have that sum, and a Protobuf option can make it differ.
func (d *Draft) keepImportedSum(all schema.Source) {
	all.IsLax = true
	if parsed, err := parse(d.Type, all); err == nil {
		d.ShortSum = sumOf(&d.Schema, parsed.Form())
	}
}

// importEdge is a reference, together with the reference that leads to the schema that has it. `holder` is the
// zero value for a reference of the root schema.
type importEdge struct {
	schema.Reference
	holder schema.Reference
}

// importGraph holds the direct and indirect references of a schema for which sourceOf has succeeded.
type importGraph struct {
	format schema.Type
	find   Find
	edges  []importEdge // edges is sorted by name, and then from the oldest version to the newest.
	newest map[string]schema.Reference
}

func newImportGraph(s *schema.Schema, find Find) *importGraph {
	g := &importGraph{format: s.Type, find: find, newest: map[string]schema.Reference{}}
	seen := map[schema.Reference]bool{}
	for queue := []schema.Reference{{}}; len(queue) > 0; queue = queue[1:] {
		from := s
		if queue[0] != (schema.Reference{}) {
			from = find(queue[0].ID)
		}
		for _, r := range from.References {
			g.edges = append(g.edges, importEdge{r, queue[0]})
			if !seen[r] {
				queue, seen[r] = append(queue, r), true
			}
		}
	}
	slices.SortFunc(g.edges, func(a, b importEdge) int {
		return cmp.Or(compareReferences(a.Reference, b.Reference), compareReferences(a.holder, b.holder))
	})
	for _, e := range g.edges {
		g.newest[e.Name] = e.Reference
	}
	return g
}

func compareReferences(a, b schema.Reference) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version), cmp.Compare(a.Subject, b.Subject))
}

// olderVersions returns one edge for each version that differs from the newest version of the same name.
func (g *importGraph) olderVersions() (older []importEdge) {
	for _, e := range g.edges {
		isBuiltIn := g.format == schema.Protobuf && protofile.IsBuiltIn(e.Name)
		if !isBuiltIn && g.find(e.ID).Text != g.find(g.newest[e.Name].ID).Text {
			older = append(older, e)
		}
	}
	return slices.CompactFunc(older, func(a, b importEdge) bool { return a.Reference == b.Reference })
}

// source returns the text of s with the newest version of each import.
func (g *importGraph) source(s *schema.Schema) schema.Source {
	source, seen := schema.Source{Text: s.Text}, map[string]bool{}
	var follow func(*schema.Schema)
	follow = func(from *schema.Schema) {
		for _, r := range from.References {
			if !seen[r.Name] {
				seen[r.Name] = true
				target := g.find(g.newest[r.Name].ID)
				follow(target)
				source.Imports = append(source.Imports, schema.Import{Name: r.Name, Text: target.Text})
			}
		}
	}
	follow(s)
	return source
}

func (g *importGraph) parse(s *schema.Schema) (schema.Parsed, error) {
	source := g.source(s)
	source.IsLax = true
	return parse(g.format, source)
}

// whyNotInterchangeable returns "" if it does not matter to a record whether a client takes the old or the newest
// version of an import. Clients do take different versions, depending on the order of the references.
func (g *importGraph) whyNotInterchangeable(old importEdge, c *schema.Comparison) string {
	older, err := g.parse(g.find(old.ID))
	newer, newerErr := g.parse(g.find(g.newest[old.Name].ID))
	if err := cmp.Or(err, newerErr); err != nil {
		return fmt.Sprintf("they cannot be compared (%v)", err)
	}
	newer.Reads(older, c)
	older.Reads(newer, c)
	switch {
	case c.Err() != nil:
		return c.Err().Error()
	case len(c.Findings) > 0:
		return "they are not compatible in both directions" + formatFinding(c.Findings[0])
	case g.format == schema.Avro && !avsc.HaveSameEncoding(older, newer):
		return "they encode records differently, so a client that takes the other version would misread the records"
	}
	return ""
}

func (g *importGraph) conflict(old importEdge, why string) error {
	newest := g.newest[old.Name]
	holder, fix := "this schema", "Refer to the newer version"
	if old.holder != (schema.Reference{}) {
		holder = fmt.Sprintf("version %d of subject %q", old.holder.Version, old.holder.Subject)
		fix = fmt.Sprintf("Register a version of %q that refers to the newer version, and refer to that", old.holder.Subject)
	}
	return schema.Errorf(schema.InvalidSchema, "Invalid schema: its references lead to two versions of %.200q, and %s. "+
		"The newer is version %d of subject %q, but %s refers to version %d of subject %q. %s",
		old.Name, why, newest.Version, newest.Subject, holder, old.Version, old.Subject, fix)
}
