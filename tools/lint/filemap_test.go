package lint

import (
	"path"
	"regexp"
	"strings"
)

var mappedFile = regexp.MustCompile(`[\w*]+\.(?:go|txt)\b`)

// fileMap returns the files that the map in a package comment names: those in the indented
// lines below "File map". They may be patterns; NN stands for a number.
func fileMap(comment string) (names []string) {
	_, below, _ := strings.Cut(comment, "File map")
	for line := range strings.Lines(below) {
		if strings.HasPrefix(line, "\t") {
			names = append(names, mappedFile.FindAllString(line, -1)...)
		}
	}
	return names
}

func matches(pattern, name string) bool {
	ok, _ := path.Match(strings.ReplaceAll(pattern, "NN", "[0-9]*"), name)
	return ok
}

// mappedFrom is the number of files, without tests, from which a package of the product needs a file map. In a smaller one, the
// names of the files say enough.
const mappedFrom = 15

// checkFileMaps demands a file map of large packages, and compares every map with the files. Test files may be left out.
func checkFileMaps(t *tree) (found []finding) {
	files := map[string][]string{} // by directory
	for _, f := range t.files {
		files[path.Dir(f.path)] = append(files[path.Dir(f.path)], path.Base(f.path))
	}
	mapped := map[string]bool{}
	for _, doc := range t.files {
		names := fileMap(doc.ast.Doc.Text())
		if len(names) == 0 {
			continue
		}
		dir := path.Dir(doc.path)
		mapped[dir] = true
		used := map[string]bool{}
		for _, file := range files[dir] {
			known := file == path.Base(doc.path) || strings.HasSuffix(file, "_test.go")
			for _, name := range names {
				if matches(name, file) {
					known, used[name] = true, true
				}
			}
			if !known {
				found = append(found, doc.at(doc.ast.Package, file, "the file map lacks %s: say there what it is for", file))
			}
		}
		for _, name := range names {
			if !used[name] && !t.exists(dir+"/"+name) {
				found = append(found, doc.at(doc.ast.Package, name, "the file map names %s, which does not exist", name))
			}
		}
	}
	return append(found, missingFileMaps(t, mapped)...)
}

func missingFileMaps(t *tree, mapped map[string]bool) (found []finding) {
	counts := map[string]int{}
	for _, f := range t.files {
		dir := path.Dir(f.path)
		if f.isTest() || mapped[dir] || !strings.HasPrefix(dir, "internal/") {
			continue
		}
		counts[dir]++
		if counts[dir] == mappedFrom {
			found = append(found, f.at(f.ast.Package, dir, "the package has %d files or more: give its doc.go a file map", mappedFrom))
		}
	}
	return found
}
