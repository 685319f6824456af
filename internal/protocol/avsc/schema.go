package avsc

import (
	"fmt"

	"holdfast/internal/protocol/schema"
)

type parsed struct {
	root       *Type
	form, text string
}

func (p *parsed) Form() []byte { return []byte(p.form) }
func (p *parsed) Text() string { return p.text }

// Parse parses and validates an Avro schema. The schema may use every named type that its imports define.
func Parse(s schema.Source) (schema.Parsed, error) {
	root, named, err := parseSource(s, nil)
	if err != nil {
		return nil, err
	}
	p := &parsed{root: root}
	if p.form, err = printType(root, asForm, named); err != nil {
		return nil, err
	}
	if p.text, err = printType(root, asText, named); err != nil {
		return nil, err
	}
	// The printed text is stored and must parse again, and it can be longer than the source. So its size is checked
	// too.
	s.Text = p.text
	if err := checkSize(s); err != nil {
		return nil, err
	}
	return p, nil
}

// ParseType parses an Avro schema like Parse, but returns the root Type, for callers that decode records.
func ParseType(s schema.Source) (*Type, error) {
	root, _, err := parseSource(s, nil)
	return root, err
}

func parseSource(s schema.Source, known flaws) (*Type, map[name]*Type, error) {
	if err := checkSize(s); err != nil {
		return nil, nil, err
	}
	named, defaults := map[name]*Type{}, &defaultChecker{}
	for _, imported := range s.Imports {
		// Imports are parsed leniently, because they were validated when they were registered.
		p := parser{named: named, defaults: defaults, isLax: true, isImport: true}
		if _, err := p.parseText(imported.Text); err != nil {
			return nil, nil, fmt.Errorf("reference %.200q: %w", imported.Name, err)
		}
	}
	p := parser{named: named, defaults: defaults, isLax: s.IsLax, flaws: known}
	root, err := p.parseText(s.Text)
	return root, named, err
}

func checkSize(s schema.Source) error {
	if len(s.Imports) > schema.ReferencesMax {
		return fmt.Errorf("the schema has %d references, and at most %d are allowed", len(s.Imports), schema.ReferencesMax)
	}
	size := len(s.Text)
	for _, imported := range s.Imports {
		size += len(imported.Text)
	}
	if size > schema.BytesMax {
		return fmt.Errorf("the schema and its references have %d bytes, and at most %d are allowed", size, schema.BytesMax)
	}
	return nil
}
