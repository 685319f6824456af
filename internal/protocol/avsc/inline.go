package avsc

import "holdfast/internal/protocol/schema"

// InlinedForm returns the canonical form of the schema with each imported type defined at its first use. A class that
// was generated from the schema carries the schema in this shape, without references.
func InlinedForm(s schema.Source) ([]byte, error) {
	root, named, err := parseSource(s, nil)
	if err != nil {
		return nil, err
	}
	for _, t := range named {
		t.isImported = false
	}
	form, err := printType(root, asForm, named)
	return []byte(form), err
}
