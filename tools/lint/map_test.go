package lint

import (
	"path"
	"regexp"
	"strings"
)

const (
	houseMap  = "docs/internals/packages.md"
	clientMap = "docs/internals/packages-clients.md"
	frontPage = "ARCHITECTURE.md"
	pathsPage = "docs/internals/paths.md"
)

// pathSpan matches inline code that may name a package, a directory or a file.
var pathSpan = regexp.MustCompile("`([a-z0-9_/]+(?:\\.go|\\.txt)?)`")

// checkHouseMap keeps the documented package list accurate. Its tables must name every package of layers.txt by
// path, and each path in those tables, in frontPage and in pathsPage must exist. A bare file name belongs to the
// package that its row named last. Each directory directly in internal/ must have a README.md or a doc.go.
func checkHouseMap(t *tree) (found []finding) {
	named, found := t.pathsOfPage(houseMap)
	clients, missing := t.pathsOfPage(clientMap)
	found = append(found, missing...)
	for _, page := range []string{frontPage, pathsPage} {
		_, gone := t.pathsOfPage(page)
		found = append(found, gone...)
	}
	entries := map[string]bool{}
	for _, name := range sortedKeys(t.layers.paths) {
		pkg := t.layers.paths[name]
		if isOneOf(pkg, "cmd", "tests", "tools") {
			continue
		}
		entries["internal/"+folderOf(pkg)] = true
		if !named[pkg] && !clients[pkg] {
			found = append(found, finding{houseMap + "#" + pkg, 0, "no table names `" + pkg + "`: say there what it does"})
		}
	}
	for _, dir := range sortedKeys(entries) {
		if !t.exists(dir+"/README.md") && !t.exists(dir+"/doc.go") {
			found = append(found, finding{dir, 0, "neither a README.md nor a doc.go says what the folder is for"})
		}
	}
	return found
}

// pathsOfPage returns the paths that the tables of a page name, and a finding for each path that does not exist.
func (t *tree) pathsOfPage(page string) (named map[string]bool, found []finding) {
	named = map[string]bool{}
	for i, line := range strings.Split(t.markdown[page], "\n") {
		if !strings.HasPrefix(line, "|") {
			continue
		}
		for _, name := range t.pathsOfRow(line) {
			named[name] = true
			if path.Ext(name) != "" {
				named[path.Dir(name)] = true
			}
			if !t.exists("internal/" + name) {
				found = append(found, finding{page + "#" + name, i + 1, "there is no internal/" + name})
			}
		}
	}
	return named, found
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
		case isPath || t.layers.paths[name] == name:
			pkg = name
		default:
			continue // an ordinary word, such as the name of a setting
		}
		paths = append(paths, name)
	}
	return paths
}
