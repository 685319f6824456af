// Package jsonsyntax locates syntax errors in schemas that are written in JSON.
package jsonsyntax

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"
)

// Locate returns the first syntax error of a text with its line and column. If the text has none, it returns `cause`,
// which is the error of the caller's own parser.
func Locate(text []byte, cause error) error {
	// Only Unmarshal reports an offset from the start of the text.
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(bytes.TrimRight(text, " \t\r\n"), new(json.RawMessage)))
	if !ok {
		return cause
	}
	return fmt.Errorf("%s: %w", Position(text, syntax.Offset-1), syntax)
}

// Position formats the line and column of the byte at an offset. Both count from 1, and columns count characters.
func Position(text []byte, offset int64) string {
	before := text[:min(max(offset, 0), int64(len(text)))]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return fmt.Sprintf("line %d, column %d", 1+bytes.Count(before, []byte("\n")), 1+utf8.RuneCount(line))
}
