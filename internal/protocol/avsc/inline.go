package avsc

import "holdfast/internal/protocol/schema"

// InlinedForm returns the canonical form of the schema with each imported type defined at its first use. A class that
// was generated from the schema carries the schema in this shape, without references.
func InlinedForm(s schema.Source) ([]byte, error) {
	form, err := printInlined(s, asForm)
	return []byte(form), err
}

// InlinedText returns the schema with each imported type defined at its first use, so that a client can parse the text
// without the imports.
func InlinedText(s schema.Source) (string, error) { return printInlined(s, asText) }

func printInlined(s schema.Source, how style) (string, error) {
	root, named, err := parseSource(s, nil)
	if err != nil {
		return "", err
	}
	for _, t := range named {
		t.isImported = false
	}
	return printType(root, how, named)
}
