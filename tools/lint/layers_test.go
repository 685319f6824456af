package lint

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
)

// layers is layers.txt.
type layers struct {
	paths   map[string]string   // of the packages, by name: the last element
	pure    map[string]bool     // by name
	allowed map[string][]string // by name
	modules map[string][]string // users by module
	lines   map[string]int      // where the line of a package or module is
}

func parseLayers(text string) (layers, error) {
	l := layers{paths: map[string]string{}, pure: map[string]bool{}, allowed: map[string][]string{},
		modules: map[string][]string{}, lines: map[string]int{}}
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		name, list, ok := strings.Cut(line, ":")
		if !ok {
			return l, fmt.Errorf("layers.txt:%d: no colon", i+1)
		}
		into := l.allowed
		if module, is := strings.CutPrefix(name, "module "); is {
			name, into = module, l.modules
		} else {
			pkg, pure := strings.CutPrefix(name, "pure ")
			name = path.Base(pkg)
			l.paths[name], l.pure[name] = pkg, pure
		}
		if into[name] != nil {
			return l, fmt.Errorf("layers.txt:%d: %s has two lines", i+1, name)
		}
		into[name], l.lines[name] = append([]string{}, strings.Fields(list)...), i+1
	}
	for name, list := range l.allowed {
		for _, to := range list {
			if to != "*" && l.allowed[to] == nil {
				return l, fmt.Errorf("layers.txt: %s may import %s, which has no line", name, to)
			}
		}
	}
	for module, users := range l.modules {
		for _, user := range users {
			if l.allowed[user] == nil {
				return l, fmt.Errorf("layers.txt: %s may be used by %s, which has no line", module, user)
			}
		}
	}
	return l, cmp.Or(acyclic(l.allowed), acyclic(l.folders()))
}

// nameOf is the name of the line that counts for a package: its own, or that of the nearest package above it.
func (l layers) nameOf(pkg string) string {
	for ; pkg != "."; pkg = path.Dir(pkg) {
		if name := path.Base(pkg); l.paths[name] == pkg {
			return name
		}
	}
	return ""
}

// rightsOf lists the names under which a package may be allowed a call or a module. What cli, console or ops may do,
// each package of its folder may.
func (l layers) rightsOf(pkg string) []string {
	if folder := folderOf(pkg); isOneOf(folder, "cli", "console", "ops") {
		return []string{l.nameOf(pkg), folder}
	}
	return []string{l.nameOf(pkg)}
}

// folders says which other folders the packages of each folder may import.
func (l layers) folders() map[string][]string {
	edges := map[string][]string{}
	for name, list := range l.allowed {
		from := folderOf(l.paths[name])
		for _, other := range list {
			if to := folderOf(l.paths[other]); other != "*" && to != from {
				edges["folder "+from] = append(edges["folder "+from], "folder "+to)
			}
		}
	}
	return edges
}

// acyclic refuses edges that do not all go down.
func acyclic(edges map[string][]string) error {
	const visiting, done = 1, 2
	state := map[string]int{}
	var visit func(name string) error
	visit = func(name string) error {
		switch state[name] {
		case visiting:
			return fmt.Errorf("layers.txt: %s can import itself in a circle", name)
		case done:
			return nil
		}
		state[name] = visiting
		for _, to := range edges[name] {
			if to == "*" {
				continue
			}
			if err := visit(to); err != nil {
				return err
			}
		}
		state[name] = done
		return nil
	}
	for name := range edges {
		if err := visit(name); err != nil {
			return err
		}
	}
	return nil
}

// checkLayers holds imports to layers.txt.
func checkLayers(t *tree) (found []finding) {
	known := map[string]bool{}
	for _, f := range t.files {
		if f.top() == "" && !known[f.pkg] {
			known[f.pkg] = true
			found = append(found, f.at(f.ast.Package, "package",
				"package %s is not in tools/lint/layers.txt: add it there, with what it may import", f.pkg))
		}
		if f.isTest() || isOneOf(f.top(), "", "tools") {
			continue
		}
		for _, spec := range f.ast.Imports {
			importPath, _ := strconv.Unquote(spec.Path.Value)
			if why := t.layers.refuses(f.pkg, importPath); why != "" {
				found = append(found, f.at(spec.Pos(), importPath, "%s", why))
			}
		}
	}
	return found
}

// checkEdges wants every import that layers.txt allows to be used, so that the file shows
// how the packages depend on each other.
func checkEdges(t *tree) (found []finding) {
	used := map[[2]string]bool{} // by importing package and imported package or module
	for _, f := range t.files {
		if f.isTest() {
			continue
		}
		for _, spec := range f.ast.Imports {
			importPath, _ := strconv.Unquote(spec.Path.Value)
			if isOurs(importPath) {
				used[[2]string{f.top(), t.layers.nameOf(packageOf(importPath))}] = true
				continue
			}
			for module := range t.layers.modules {
				if importPath == module || strings.HasPrefix(importPath, module+"/") {
					for _, user := range t.layers.rightsOf(f.pkg) {
						used[[2]string{user, module}] = true
					}
				}
			}
		}
	}
	unused := func(line, from, to string) {
		if to != "*" && !used[[2]string{from, to}] {
			found = append(found, finding{"tools/lint/layers.txt#" + from + ":" + to, t.layers.lines[line],
				fmt.Sprintf("%s does not import %s: remove it from this line", from, to)})
		}
	}
	for from, list := range t.layers.allowed {
		for _, to := range list {
			unused(from, from, to)
		}
	}
	for module, users := range t.layers.modules {
		for _, from := range users {
			unused(module, from, module)
		}
	}
	return found
}

func (l layers) refuses(pkg, importPath string) string {
	if !strings.Contains(strings.Split(importPath, "/")[0], ".") && !isOurs(importPath) {
		return "" // the standard library
	}
	if !isOurs(importPath) {
		return l.refusesModule(pkg, importPath)
	}
	target := packageOf(importPath)
	if strings.HasSuffix(target, "test") && !strings.HasSuffix(pkg, "test") && l.nameOf(pkg) != "tests" {
		return fmt.Sprintf("%s serves tests, and this is not one", target)
	}
	if l.nameOf(target) == l.nameOf(pkg) {
		return ""
	}
	for _, allowed := range l.allowed[l.nameOf(pkg)] {
		if allowed == "*" || allowed == l.nameOf(target) {
			return ""
		}
	}
	return fmt.Sprintf("%s may not import %s (tools/lint/layers.txt): imports go down only; "+
		"an interface belongs to the package that needs it", pkg, target)
}

func isOurs(importPath string) bool {
	return importPath == modulePath || strings.HasPrefix(importPath, modulePath+"/")
}

func (l layers) refusesModule(pkg, importPath string) string {
	for module, users := range l.modules {
		if importPath != module && !strings.HasPrefix(importPath, module+"/") {
			continue
		}
		if slices.ContainsFunc(l.rightsOf(pkg), func(name string) bool { return isOneOf(name, users...) }) {
			return ""
		}
		return fmt.Sprintf("only %s may use %s (tools/lint/layers.txt)", strings.Join(users, ", "), module)
	}
	return fmt.Sprintf("%s is not a module that shipped code may use: "+
		"it needs a decision note and a line in tools/lint/layers.txt", importPath)
}

// checkKnownNames wants a package behind each line of layers.txt, and a line for each package that a rule names.
// Otherwise a package that moves or is renamed would switch its rules off in silence.
func checkKnownNames(t *tree) (found []finding) {
	const list = "tools/lint/layers.txt#"
	for _, name := range sortedKeys(t.layers.paths) {
		if !slices.ContainsFunc(t.files, func(f *file) bool { return f.top() == name }) {
			found = append(found, finding{list + name, t.layers.lines[name], "there is no package " + t.layers.paths[name]})
		}
	}
	named := slices.Concat(goroutinePackages, filePackages, secretKeepers, formatPackages, healthPackages, dialers,
		[]string{"record", "wire"})
	for _, b := range slices.Concat(bans, bannedImports) {
		named = append(named, b.allowed...)
	}
	for _, name := range named {
		if t.layers.paths[name] == "" {
			found = append(found, finding{list + name, 0, "a rule names " + name + ", which has no line"})
		}
	}
	return found
}
