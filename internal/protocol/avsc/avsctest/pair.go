package avsctest

import (
	"fmt"
	"slices"
)

// Pick returns a random number from 0 to n-1.
type Pick func(n int) int

// Version is a valid Avro schema, with some binary-encoded records that conform to it.
type Version struct {
	Text    string
	Records [][]byte
}

// Pair generates a random schema and a modified version of that schema. Either version may be returned as the
// reader. The two texts always differ.
func Pair(pick Pick) (reader, writer Version) {
	g := generator{pick: pick}
	root := g.record(3)
	writer = g.version(root)
	for range 1 + pick(3) {
		g.change(g.shapes[pick(len(g.shapes))])
	}
	if root.text(map[*shape]bool{}) == writer.Text {
		root.fields = append(root.fields, g.field(1))
	}
	reader = g.version(root)
	if pick(3) == 0 {
		return writer, reader
	}
	return reader, writer
}

type generator struct {
	pick   Pick
	names  int
	shapes []*shape
	named  []*shape
}

var primitives = []string{"int", "long", "float", "double", "string", "bytes", "null", "boolean"}

func (g *generator) version(root *shape) Version {
	v := Version{Text: root.text(map[*shape]bool{})}
	for range 5 {
		v.Records = append(v.Records, root.appendValue(nil, g.pick, 2))
	}
	return v
}

func (g *generator) newName() string {
	g.names++
	return fmt.Sprint("n", g.names)
}

func (g *generator) add(s shape) *shape {
	g.shapes = append(g.shapes, &s)
	return &s
}

func (g *generator) addNamed(s shape) *shape {
	s.space, s.name = fmt.Sprint("space", g.pick(2)), g.newName()
	g.named = append(g.named, g.add(s))
	return g.named[len(g.named)-1]
}

func (g *generator) record(depth int) *shape {
	s := g.addNamed(shape{kind: "record"})
	for range 1 + g.pick(4) {
		s.fields = append(s.fields, g.field(depth-1))
	}
	return s
}

func (g *generator) field(depth int) *field {
	return &field{name: g.newName(), shape: g.shape(depth), hasDefault: g.pick(2) == 0}
}

func (g *generator) shape(depth int) *shape {
	switch choice := g.pick(10); {
	case choice < 2 || choice > 4 && depth <= 0:
		return g.add(shape{kind: primitives[g.pick(len(primitives))]})
	case choice == 2:
		return g.addNamed(shape{kind: "enum", symbols: []string{"A", "B"}, hasDefault: g.pick(3) == 0})
	case choice == 3:
		return g.addNamed(shape{kind: "fixed", size: 1 + g.pick(3)})
	case choice == 4: // Recursive references only occur inside an array or a map, so that values and defaults can be finite.
		return g.add(shape{kind: "array", inner: []*shape{g.named[g.pick(len(g.named))]}})
	case choice == 5:
		return g.add(shape{kind: []string{"array", "map"}[g.pick(2)], inner: []*shape{g.shape(depth - 1)}})
	case choice == 6:
		return g.record(depth)
	}
	union := g.add(shape{kind: "union"})
	g.addBranch(union, 0)
	for range g.pick(4) {
		g.addBranch(union, depth-1)
	}
	return union
}

func (g *generator) addBranch(union *shape, depth int) {
	s := g.shape(depth)
	if s.kind != "union" && !slices.ContainsFunc(union.inner, func(b *shape) bool { return b.kind == s.kind && b.name == s.name }) {
		union.inner = slices.Insert(union.inner, g.pick(len(union.inner)+1), s)
	}
}

func (g *generator) change(s *shape) {
	switch {
	case s.name != "" && g.pick(4) == 0:
		g.rename(s)
	case s.kind == "fixed":
		s.size++
	case s.kind == "enum":
		s.symbols, s.hasDefault = append([]string{g.newName()}, s.symbols[g.pick(2):]...), g.pick(3) == 0
	case s.kind == "union":
		s.inner = s.inner[g.pick(2):]
		g.addBranch(s, 0)
	case s.inner != nil:
		s.inner[0] = g.replace(s.inner[0])
	case s.kind == "record":
		g.changeFields(s)
	default:
		g.changeFields(g.named[0])
	}
}

func (g *generator) rename(s *shape) {
	if g.pick(2) == 0 {
		s.alias = s.fullName()
	}
	if g.pick(2) == 0 {
		s.space = g.newName()
	} else {
		s.name = g.newName()
	}
}

func (g *generator) changeFields(s *shape) {
	i := g.pick(len(s.fields))
	switch f, choice := s.fields[i], g.pick(8); {
	case choice == 0:
		s.fields = slices.Insert(s.fields, i, g.field(1))
	case choice == 1 && len(s.fields) > 1:
		s.fields = slices.Delete(s.fields, i, i+1)
	case choice == 2:
		f.name, f.alias = g.newName(), f.name
	case choice == 3:
		slices.Reverse(s.fields)
		f.hasDefault = !f.hasDefault
	default:
		f.shape = g.replace(f.shape)
	}
}

func (g *generator) replace(s *shape) *shape {
	switch choice := g.pick(3); {
	case choice > 0 && slices.Contains(primitives, s.kind):
		return g.add(shape{kind: primitives[g.pick(len(primitives))]})
	case choice == 1:
		return g.shape(1)
	case s.kind == "union":
		return s.inner[g.pick(len(s.inner))]
	}
	union := g.add(shape{kind: "union", inner: []*shape{s}})
	g.addBranch(union, 1)
	return union
}
