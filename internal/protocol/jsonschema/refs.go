package jsonschema

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

const addressBytesMax = 2048

// defaultBase is the base URL of a schema that has no $id.
var defaultBase = &url.URL{Scheme: "registry", Path: "/"}

var (
	errNoDocument = errors.New("it is not among the references, and nothing is fetched; register it and list it as a reference")
	errNoTarget   = errors.New("no schema stands there")
	errAmbiguous  = errors.New("two different schemas have that name; refer to only one version of it")
)

// addresses maps a URL or an anchor name to the subschema that it identifies. The entry is nil if the name is
// ambiguous.
type addresses map[string]*value

func (a addresses) add(name string, v *value) {
	if other, ok := a[name]; ok && other != v {
		v = nil
	}
	a[name] = v
}

// scope is the context in which references are resolved: a schema document, or a subschema that has its own $id.
type scope struct {
	top     *value
	base    *url.URL
	draft   draft
	isLax   bool
	anchors addresses
	ids     addresses // ids holds every $id in the enclosing document.
}

type reference struct {
	from    *node
	keyword *value
	scope   *scope
}

func join(base *url.URL, address string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSuffix(address, "#"))
	if err != nil { // A registry reference's name can be any text, so an invalid URL is treated as a path.
		u = &url.URL{Path: address}
	}
	if base.Opaque != "" { // A relative address cannot be resolved against a URN.
		base = defaultBase
	}
	u = base.ResolveReference(u)
	if len(u.String()) > addressBytesMax {
		return nil, fmt.Errorf("the address has more than %d bytes", addressBytesMax)
	}
	return u, nil
}

func (b *builder) buildDocument(v *value, base *url.URL, isLax bool) *node {
	if !v.isSchema() {
		b.fail(v, "a JSON Schema is an object, true or false")
	}
	return b.build(v, &scope{top: v, base: base, draft: draft7, isLax: isLax, ids: addresses{}})
}

func (b *builder) buildImport(name string, v *value, importer *url.URL) {
	for _, base := range []*url.URL{importer, defaultBase} {
		u, err := join(base, name)
		if err != nil {
			b.fail(v, "%v", err)
			return
		}
		b.names.add(u.String(), v)
		b.buildDocument(v, u, true)
	}
}

// enter returns the scope of the subschema v, and registers the $id and the anchors by which v can be referenced.
func (b *builder) enter(v *value, outer *scope) *scope {
	d, isKnown := outer.draft, true
	if named := v.get("$schema"); named.isString() {
		if d, isKnown = dialectAt(named.text); !isKnown {
			d = outer.draft
		}
	}
	id := v.get("$id")
	if d == draft4 {
		id = v.get("id")
	}
	var address, anchor string
	if id.isString() && (d >= draft2019 || v == outer.top || v.get("$ref") == nil) {
		address, anchor, _ = strings.Cut(id.text, "#")
	}
	if !isKnown && !outer.isLax {
		b.fail(v, "$schema is %s; name draft 4, 6, 7, 2019-09 or 2020-12, such as %s", quote(v.get("$schema").text), drafts[draft7])
	}
	s := outer
	if address != "" || v == outer.top {
		base, err := join(outer.base, address)
		if err != nil {
			b.fail(v, "%v", err)
			return outer
		}
		s = &scope{top: v, base: base, draft: d, isLax: outer.isLax, anchors: addresses{}, ids: outer.ids}
		name := base.String()
		s.ids.add(name, v)
		b.ids.add(name, v)
	}
	if anchor != "" {
		s.anchors.add(anchor, v)
	}
	for _, named := range []*value{v.get("$anchor"), v.get("$dynamicAnchor")} {
		if named.isString() {
			s.anchors.add(named.text, v)
		}
	}
	return s
}

func (b *builder) link(r reference) {
	keyword, text := r.keyword.name, r.keyword.text
	address, fragment, _ := strings.Cut(text, "#")
	if _, isDraft := draftAt(address); isDraft {
		r.from.rule(keyword, allKinds).mark(text)
		return
	}
	var target *node
	top, err := b.findDocument(address, r.scope)
	if err == nil {
		target, err = b.findFragment(top, fragment)
	}
	switch {
	case err != nil && !r.scope.isLax:
		b.fail(r.keyword, "cannot resolve %s: %v", quote(text), err)
	case errors.Is(err, errNoDocument):
		r.from.rule(keyword, allKinds).mark(r.scope.base.String() + " " + text)
	// The target is not known here, so a change anywhere in the documents counts as a change of the target.
	case err != nil || keyword != "$ref":
		r.from.rule(keyword, allKinds).mark(string(b.sourceDigest[:]) + text)
	default:
		b.targets[r.keyword] = target
		r.from.allOf = append(r.from.allOf, target)
		r.from.mark("$ref")
		r.from.children = append(r.from.children, &target.fingerprint)
	}
}

func (b *builder) findDocument(address string, s *scope) (*value, error) {
	if address == "" {
		return s.top, nil
	}
	// The address is also tried without the base URL, because clients often give a registry reference the literal
	// text of the $ref as its name.
	for _, try := range []struct {
		among addresses
		base  *url.URL
	}{{s.ids, s.base}, {b.names, s.base}, {b.names, defaultBase}, {b.ids, s.base}} {
		u, err := join(try.base, address)
		if err != nil {
			return nil, err
		}
		if v, ok := try.among[u.String()]; v != nil {
			return v, nil
		} else if ok {
			return nil, errAmbiguous
		}
	}
	return nil, errNoDocument
}

func (b *builder) findFragment(v *value, fragment string) (*node, error) {
	fragment, err := url.PathUnescape(fragment)
	if err != nil {
		return nil, err
	}
	s := b.scopes[v]
	if fragment != "" && fragment[0] != '/' {
		if anchored := s.anchors[fragment]; anchored != nil {
			return b.built[anchored], nil
		}
		return nil, errNoTarget
	}
	for _, name := range strings.Split(fragment, "/")[1:] {
		if at, err := strconv.Atoi(name); err == nil && v.is(arrayKind) && at >= 0 && at < len(v.members) {
			v = v.members[at]
		} else if v = v.get(pointerUnescaper.Replace(name)); v == nil {
			return nil, errNoTarget
		}
		if inner := b.scopes[v]; inner != nil {
			s = inner
		}
	}
	if !v.isSchema() {
		return nil, errNoTarget
	}
	return b.build(v, s), nil
}
