package main

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// docPaths lists the documentation that a release includes, and the deployment files to which the documentation
// refers.
var docPaths = []string{"README.md", "CHANGELOG.md", "SECURITY.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "LICENSE", "docs", "deploy"}

// readDocs reads the documentation files for a release. The files keep their relative paths, so that links between
// them work. Only files tracked by git are included, because an untracked deploy/.env may hold a secret.
func (r *release) readDocs() ([]file, error) {
	list, err := command(r.root, "git", append([]string{"ls-files", "-z", "--error-unmatch", "--"}, docPaths...)...)
	if err != nil {
		return nil, err
	}
	names := strings.Split(strings.TrimSuffix(list, "\x00"), "\x00")
	packed := slices.Concat(names, foldersOf(names))
	var files []file
	for _, name := range names {
		f, err := r.read(name, name)
		if err != nil {
			return nil, err
		}
		if strings.HasSuffix(name, ".md") {
			f.content = []byte(unlinkSource(name, string(f.content), packed))
		}
		files = append(files, f)
	}
	return files, nil
}

// docsIn returns the documentation files with their paths moved below `top`, and the directories that these files
// need.
func (r *release) docsIn(top string) (files []file, folders []string) {
	var names []string
	for _, f := range r.docs {
		names = append(names, f.path)
		f.path = path.Join(top, f.path)
		files = append(files, f)
	}
	folders = []string{top}
	for _, folder := range foldersOf(names) {
		folders = append(folders, path.Join(top, folder))
	}
	return files, folders
}

// foldersOf returns the sorted parent directories of relative paths. For docs/guide/alerts.md, these are docs and
// docs/guide.
func foldersOf(names []string) (folders []string) {
	for _, name := range names {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			folders = append(folders, dir)
		}
	}
	slices.Sort(folders)
	return slices.Compact(folders)
}

// fileLink matches a Markdown link or image with a relative target. It captures the text, and the target without
// its anchor.
var fileLink = regexp.MustCompile(`!?\[([^\]]*)\]\(([^):#\s]+)(?:#[^)\s]*)?\)`)

// unlinkSource replaces links to files that the release does not include with plain text, such as "tests
// (`tests/README.md` in the source)".
func unlinkSource(page, text string, packed []string) string {
	return fileLink.ReplaceAllStringFunc(text, func(link string) string {
		m := fileLink.FindStringSubmatch(link)
		target := path.Join(path.Dir(page), m[2])
		if slices.Contains(packed, target) {
			return link
		}
		return m[1] + " (`" + target + "` in the source)"
	})
}
