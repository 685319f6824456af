package avsc

import (
	"errors"
	"fmt"

	"holdfast/internal/protocol/schema"
)

// typeKeys are the JSON keys that Avro reserves in a type, so they are never kept as custom properties. A reserved
// key that has no meaning for the type, such as "name" on an array, is dropped.
var typeKeys = []string{"type", "name", "namespace", "doc", "aliases", "fields", "symbols", "items", "values", "size"}

// parser parses the text of one schema. A schema and its imports each get a parser, and these parsers share `named`
// and `defaults`.
type parser struct {
	named    map[name]*Type
	defaults *defaultChecker
	isLax    bool
	isImport bool
	flaws    flaws // flaws is nil, except while CheckSuccessor runs.

	added   []*Type // added lists the types that this text has added to `named`.
	repeats []*Type // repeats lists the definitions of names that were already defined.
	depth   int
	at      location // at is the location being parsed. After an error, it is the location of the error.
}

// location identifies a named type, or a field of a named type, in error messages. The zero value is the top level
// of the schema.
type location struct {
	owner name
	field string
}

func (p location) String() string {
	if p.field == "" {
		return p.owner.String()
	}
	return p.owner.String() + "." + p.field
}

func (p *parser) parseText(text string) (*Type, error) {
	tree, err := readJSON(text, p.isLax)
	if err != nil {
		return nil, err
	}
	root, err := p.parseType(tree)
	if err != nil && p.at != (location{}) {
		return nil, fmt.Errorf("in %q: %w", p.at, err)
	}
	if err != nil {
		return nil, err
	}
	if err := p.checkDefinitions(); err != nil {
		return nil, err
	}
	return root, p.checkDefaults()
}

func (p *parser) parseType(tree any) (*Type, error) {
	p.depth++
	defer func() { p.depth-- }()
	if p.depth > schema.DepthMax {
		return nil, errTooDeep
	}
	switch tree := tree.(type) {
	case string:
		if kind, ok := primitive(tree); ok {
			return &Type{Kind: kind}, nil
		}
		return p.lookUp(tree)
	case []any:
		return p.parseUnion(tree)
	case object:
		return p.parseObject(tree)
	}
	return nil, errors.New(`a type must be a name in quotes such as "null", an object, or a list for a union`)
}

func (p *parser) parseTypeAt(o object, key string) (*Type, error) {
	tree, has := o.find(key)
	if !has {
		return nil, fmt.Errorf("%q is missing", key)
	}
	return p.parseType(tree)
}

func (p *parser) parseObject(o object) (t *Type, err error) {
	word, ok := o.get("type").(string)
	if !ok && p.isLax {
		return p.parseTypeAt(o, "type")
	}
	if !ok {
		return nil, errors.New(`an object needs a "type" that is a string, such as "record"`)
	}
	t = &Type{properties: o.without(typeKeys...)}
	switch word {
	case "array":
		t.Kind = Array
		t.Element, err = p.parseTypeAt(o, "items")
	case "map":
		t.Kind = Map
		t.Element, err = p.parseTypeAt(o, "values")
	case "record", "error":
		t.Kind, t.isError = Record, word == "error"
		return p.define(t, o, p.parseFields)
	case "enum":
		t.Kind = Enum
		return p.define(t, o, p.parseSymbols)
	case "fixed":
		t.Kind = Fixed
		return p.define(t, o, p.parseSize)
	default:
		if t.Kind, ok = primitive(word); !ok {
			return p.lookUp(word)
		}
	}
	return t, err
}

func (p *parser) parseUnion(branches []any) (*Type, error) {
	union := &Type{Kind: Union}
	seen := map[any]bool{}
	for _, tree := range branches {
		branch, err := p.parseType(tree)
		if err != nil {
			return nil, err
		}
		if branch.Kind == Union {
			return nil, errors.New("a union holds a union: list all branches in one")
		}
		var identity any = branch.Kind
		if branch.isNamed() {
			identity = branch
		}
		if seen[identity] {
			if err := p.flawf(p.at, "a union has %s twice: remove one", branch.describe()); err != nil {
				return nil, err
			}
		}
		seen[identity] = true
		union.Branches = append(union.Branches, branch)
	}
	return union, nil
}

// lookUp resolves a type name, first in the enclosing namespace and then without a namespace. An unknown name gets
// a placeholder type, and must be defined later in the schema.
func (p *parser) lookUp(spelling string) (*Type, error) {
	n := qualify(spelling, p.at.owner.space)
	if global := p.named[qualify(spelling, "")]; global != nil && p.named[n] == nil {
		return global, nil
	}
	return p.declare(n), checkLength(n)
}

func (p *parser) declare(n name) *Type {
	t := p.named[n]
	if t == nil {
		t = &Type{Kind: undefined, name: n}
		p.named[n] = t
		p.added = append(p.added, t)
	}
	return t
}

// checkDefinitions returns an error if a name is undefined or has two different definitions. Identical definitions
// may repeat, because two imports can each contain the same type.
func (p *parser) checkDefinitions() error {
	for _, t := range p.added {
		if t.Kind == undefined {
			return fmt.Errorf("the type %q is unknown: define it, or add a reference to the schema that does", t.name)
		}
	}
	for _, t := range p.repeats {
		first, err := p.named[t.name].printOutline()
		if err != nil {
			return err
		}
		second, err := t.printOutline()
		if err != nil {
			return err
		}
		if first != second {
			return fmt.Errorf("the type %q has two different definitions: rename one, or use the same version everywhere", t.name)
		}
	}
	return nil
}

// printOutline returns the type's definition in the asOutline style. The result is cached, because one long
// definition may be compared with many short redefinitions.
func (t *Type) printOutline() (_ string, err error) {
	if t.outline == "" {
		t.outline, err = printType(t, asOutline, nil)
	}
	return t.outline, err
}
