package avsc

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// nameMax is the maximum length in bytes of a name and of a namespace. The limit exists because both are hashed at
// each use.
const nameMax = 512

// define parses the definition of a record, an enum or a fixed. It returns the Type that is shared by all uses of
// the defined name.
func (p *parser) define(t *Type, o object, parseBody func(*Type, object) error) (_ *Type, err error) {
	if t.name, err = p.parseName(o); err != nil {
		return nil, err
	}
	outer := p.at
	p.at = location{owner: t.name}
	aliases, err := p.parseAliases(o)
	if err != nil {
		return nil, err
	}
	for _, alias := range aliases {
		t.aliases = append(t.aliases, qualify(alias, t.name.space))
	}
	t.doc, t.isImported, t.positions = o.getString("doc"), p.isImport, map[string]int{}
	shared := p.declare(t.name)
	if shared.Kind == undefined {
		*shared = *t
		t = shared
	} else {
		p.repeats = append(p.repeats, t)
	}
	if err := parseBody(t, o); err != nil {
		return nil, err
	}
	p.at = outer
	return shared, nil
}

func (p *parser) parseName(o object) (name, error) {
	space := p.at.owner.space
	if own := o.getString("namespace"); own != nil {
		space = *own
	}
	spelling, _ := o.get("name").(string)
	n := qualify(spelling, space)
	if _, is := primitive(n.short); is && n.space == "" {
		return n, fmt.Errorf("%q is a primitive type: choose another name", n)
	}
	// Only control characters are rejected in a namespace. Debezium builds namespaces from server and table names,
	// which contain dashes and digits.
	if !p.isLax && strings.ContainsFunc(n.space, unicode.IsControl) {
		return n, fmt.Errorf("the namespace %.80q has a control character: remove it", n.space)
	}
	return n, p.checkName(n)
}

func checkLength(n name) error {
	if n.short == "" {
		return errors.New("a name is missing or empty")
	}
	if len(n.short) > nameMax || len(n.space) > nameMax {
		return fmt.Errorf("the name or namespace that begins with %.40q has more than %d bytes", n, nameMax)
	}
	return nil
}

func (p *parser) checkName(n name) error {
	if err := checkLength(n); err != nil {
		return err
	}
	return p.checkLetters(n.short)
}

func (p *parser) checkLetters(word string) error {
	isValid := word != ""
	for i, r := range word {
		isValid = isValid && (r == '_' || unicode.IsLetter(r) || i > 0 && unicode.IsDigit(r))
	}
	if !isValid {
		return p.flawf(location{}, "%.80q is not a valid name: use letters, digits and _, and do not begin with a digit", word)
	}
	return nil
}

// parseAliases returns the "aliases" attribute of o. Any string is accepted as an alias, because a schema fixes an
// invalid name by keeping the old name as an alias.
func (p *parser) parseAliases(o object) ([]string, error) {
	aliases, ok := asStrings(o.get("aliases"))
	if !ok && o.get("aliases") != nil && !p.isLax {
		return nil, errors.New(`"aliases" must be a list of strings`)
	}
	return aliases, nil
}

func asStrings(tree any) ([]string, bool) {
	list, ok := tree.([]any)
	words := make([]string, len(list))
	for i, item := range list {
		if words[i], ok = item.(string); !ok {
			return nil, false
		}
	}
	return words, ok
}

func (p *parser) parseSize(t *Type, o object) error {
	digits, _ := o.get("size").(json.Number)
	if quoted := o.getString("size"); quoted != nil && p.isLax {
		digits = json.Number(*quoted)
	}
	size, err := strconv.ParseInt(string(digits), 10, 32)
	if err != nil || size < 0 {
		return errors.New(`a fixed needs a "size" that is a whole number from 0 to 2147483647`)
	}
	t.Size = int(size)
	return nil
}

func (p *parser) parseSymbols(t *Type, o object) error {
	symbols, ok := asStrings(o.get("symbols"))
	if !ok {
		return errors.New(`an enum needs "symbols", a list of strings`)
	}
	for i, symbol := range symbols {
		if err := p.checkLetters(symbol); err != nil {
			return err
		}
		if t.hasSymbol(symbol) {
			if err := p.flawf(p.at, "the symbol %.80q stands twice: remove one", symbol); err != nil {
				return err
			}
		}
		t.positions[symbol] = i
	}
	t.Symbols, t.enumDefault, t.properties = symbols, o.getString("default"), t.properties.without("default")
	if t.enumDefault != nil && !t.hasSymbol(*t.enumDefault) {
		return p.flawf(p.at, "the default %.80q is not one of the symbols", *t.enumDefault)
	}
	return nil
}

func (p *parser) parseFields(t *Type, o object) error {
	fields, ok := o.get("fields").([]any)
	if !ok {
		return errors.New(`a record needs "fields", a list of objects`)
	}
	for i, tree := range fields {
		f, err := p.parseField(tree)
		if err != nil {
			return err
		}
		if _, has := t.positions[f.Name]; has {
			return errors.New("two fields have this name: rename one")
		}
		t.Fields, t.positions[f.Name] = append(t.Fields, f), i
		p.at.field = ""
	}
	return nil
}

func (p *parser) parseField(tree any) (f *Field, err error) {
	o, ok := tree.(object)
	if !ok {
		return nil, errors.New(`a field must be an object with a "name" and a "type"`)
	}
	f = &Field{doc: o.getString("doc"), properties: o.without("name", "type", "doc", "default", "order", "aliases")}
	f.Name, _ = o.get("name").(string)
	if err := p.checkName(name{short: f.Name}); err != nil {
		return nil, err
	}
	p.at.field = f.Name
	if f.Type, err = p.parseTypeAt(o, "type"); err != nil {
		return nil, err
	}
	if f.aliases, err = p.parseAliases(o); err != nil {
		return nil, err
	}
	f.defaultValue, f.hasDefault = o.find("default")
	if f.Type.Kind == Float || f.Type.Kind == Double {
		f.defaultValue = unquoteNumber(f.defaultValue)
	}
	f.order, err = p.parseOrder(o.get("order"))
	return f, err
}

func (p *parser) parseOrder(tree any) (string, error) {
	word, _ := tree.(string)
	switch order := strings.ToLower(word); {
	case order == "descending" || order == "ignore":
		return order, nil
	case order == "ascending" || tree == nil || p.isLax:
		return "", nil
	}
	return "", errors.New(`"order" must be "ascending", "descending" or "ignore"`)
}
