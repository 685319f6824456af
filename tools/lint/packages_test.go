package lint

import (
	"fmt"
	"go/doc"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/tests/harness/goldentest"
)

const packagesMark = "<!-- `make gen` writes the rest of this page from the package comments, with tools/lint. -->\n"

// isListed reports whether a package has a row in the list. The packages below cli, console and ops are named after the
// commands and pages that they serve, and a package whose name ends in "test" only helps tests.
func isListed(pkg string) bool {
	isFrontEnd := isOneOf(folderOf(pkg), "cli", "console", "ops") && pkg != folderOf(pkg)
	return !isFrontEnd && !strings.HasSuffix(pkg, "test")
}

// packageList returns a table for each folder, with the first sentence of each listed package's comment.
func packageList(t *tree) string {
	summaries := map[string]string{}
	for _, f := range t.shipped() {
		sentence := new(doc.Package).Synopsis(f.ast.Doc.Text())
		if words := strings.SplitN(sentence, " ", 3); len(words) == 3 && isOneOf(words[0], "Package", "Command") {
			summaries[f.pkg] = strings.NewReplacer("|", `\|`, " __", ` \_\_`).Replace(words[2])
		}
	}
	rows := map[string]string{}
	for _, pkg := range t.packages() {
		if !isListed(pkg) {
			continue
		}
		name := fmt.Sprintf("[`%s`](../../internal/%s)", pkg, pkg)
		if t.layers.pure[pkg] {
			name += "°"
		}
		rows[folderOf(pkg)] += fmt.Sprintf("| %s | %s |\n", name, summaries[pkg])
	}
	var list strings.Builder
	for _, folder := range t.layers.order {
		if rows[folder] != "" {
			fmt.Fprintf(&list, "\n## %s\n\n| package | what it does |\n|---|---|\n%s", folder, rows[folder])
		}
	}
	return list.String()
}

func TestGolden_PackageList(t *testing.T) {
	repository, err := parsedRepository()
	if err != nil {
		t.Fatal(err)
	}
	introduction, _, found := strings.Cut(repository.markdown[houseMap], packagesMark)
	if !found {
		t.Fatalf("%s lacks this line before the list: %s", houseMap, packagesMark)
	}
	list := packageList(repository)
	for row := range strings.Lines(list) {
		if strings.HasSuffix(row, "|  |\n") {
			t.Errorf("begin the comment of this package with \"Package NAME\": %s", row)
		}
	}
	goldentest.Text(t, filepath.Join(root, houseMap), introduction+packagesMark+list)
}
