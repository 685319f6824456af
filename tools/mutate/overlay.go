package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
)

const breakerImport = `; import mutateBreaker "holdfast/tools/mutate/breaker"`

// insertion is text that goes before a byte of a file. None has a line break, so failures name the lines of the real file.
type insertion struct {
	at   int
	text string
}

// writeOverlay writes overlay.json into the folder out, beside a copy of each file with a drawn condition.
// Conditions are numbered from 1. Both folders are absolute.
func writeOverlay(repo, out string, drawn []condition) error {
	insertions := map[string][]insertion{}
	for i, c := range drawn {
		insertions[c.file] = append(insertions[c.file],
			insertion{c.from, fmt.Sprintf("mutateBreaker.Value(%d, ", i+1)}, insertion{c.to, fmt.Sprintf(", %t)", c.replacement)})
	}
	replace := map[string]string{}
	for file, list := range insertions {
		original, changed := filepath.Join(repo, file), filepath.Join(out, file)
		if err := writeCopy(original, changed, list); err != nil {
			return err
		}
		replace[original] = changed
	}
	text, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(out, "overlay.json"), text, 0o600)
}

func writeCopy(original, changed string, insertions []insertion) error {
	source, err := os.ReadFile(original)
	if err != nil {
		return err
	}
	files := token.NewFileSet()
	tree, err := parser.ParseFile(files, original, source, parser.PackageClauseOnly)
	if err != nil {
		return err
	}
	insertions = append(insertions, insertion{files.Position(tree.Name.End()).Offset, breakerImport})
	slices.SortStableFunc(insertions, func(a, b insertion) int { return cmp.Compare(b.at, a.at) })
	for _, in := range insertions {
		source = slices.Insert(source, in.at, []byte(in.text)...)
	}
	if err := os.MkdirAll(filepath.Dir(changed), 0o750); err != nil {
		return err
	}
	return os.WriteFile(changed, source, 0o600)
}
