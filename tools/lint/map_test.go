package lint

import (
	"path"
	"regexp"
	"strings"
)

const (
	houseMap  = "docs/internals/packages.md"
	frontPage = "ARCHITECTURE.md"
	pathsPage = "docs/internals/paths.md"
)

// pathSpan matches inline code that may name a package, a directory or a file.
var pathSpan = regexp.MustCompile("`([a-z0-9_/]+(?:\\.go|\\.txt)?)`")

// checkHouseMap wants each path in the tables of these pages to exist. A bare file name belongs to the package that
// its row named last. Each directory directly in internal/ must have a README.md or a doc.go.
func checkHouseMap(t *tree) (found []finding) {
	for _, page := range []string{houseMap, frontPage, pathsPage} {
		found = append(found, t.missingPaths(page)...)
	}
	entries := map[string]bool{}
	for _, pkg := range t.packages() {
		entries["internal/"+folderOf(pkg)] = true
	}
	for _, dir := range sortedKeys(entries) {
		if !t.exists(dir+"/README.md") && !t.exists(dir+"/doc.go") {
			found = append(found, finding{dir, 0, "neither a README.md nor a doc.go says what the folder is for"})
		}
	}
	return found
}

// missingPaths returns a finding for each path in the tables of a page that does not exist.
func (t *tree) missingPaths(page string) (found []finding) {
	handwritten, _, _ := strings.Cut(t.markdown[page], packagesMark)
	for i, line := range strings.Split(handwritten, "\n") {
		if !strings.HasPrefix(line, "|") {
			continue
		}
		for _, name := range t.pathsOfRow(line) {
			if !t.exists("internal/" + name) {
				found = append(found, finding{page + "#" + name, i + 1, "there is no internal/" + name})
			}
		}
	}
	return found
}

// pathsOfRow lists the packages and files that a row names, by their paths below internal/.
func (t *tree) pathsOfRow(row string) (paths []string) {
	pkg := ""
	for _, span := range pathSpan.FindAllStringSubmatch(row, -1) {
		name := span[1]
		isFile, isPath := path.Ext(name) != "", strings.Contains(name, "/")
		switch {
		case isFile && isPath:
			pkg = path.Dir(name)
		case isFile:
			name = path.Join(pkg, name)
		case isPath || isOneOf(name, t.layers.order...):
			pkg = name
		default:
			continue // an ordinary word, such as the name of a setting
		}
		paths = append(paths, name)
	}
	return paths
}
