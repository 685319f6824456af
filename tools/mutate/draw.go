package main

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
)

// readKinds returns, for each kind in a list like kinds.txt, all conditions of its files.
func readKinds(repo fs.FS, list string) (map[string][]condition, error) {
	kinds := map[string][]condition{}
	for line := range strings.Lines(list) {
		words := strings.Fields(line)
		if len(words) < 2 || strings.HasPrefix(line, "#") {
			continue
		}
		kind := words[0]
		files, err := filesOf(repo, path.Join("internal", words[1]), words[2:])
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			source, err := fs.ReadFile(repo, file)
			if err != nil {
				return nil, fmt.Errorf("%w: run this at the top of the repository, or correct kinds.txt", err)
			}
			found, err := conditionsOf(file, source)
			if err != nil {
				return nil, err
			}
			for _, c := range found {
				c.kind = kind
				kinds[kind] = append(kinds[kind], c)
			}
		}
	}
	return kinds, nil
}

// filesOf returns the named files of a folder, or all but its tests if none is named.
func filesOf(repo fs.FS, folder string, names []string) (files []string, err error) {
	for _, name := range names {
		files = append(files, path.Join(folder, name+".go"))
	}
	if len(files) > 0 {
		return files, nil
	}
	entries, err := fs.ReadDir(repo, folder)
	for _, e := range entries {
		if path.Ext(e.Name()) == ".go" && !strings.HasSuffix(e.Name(), "_test.go") {
			files = append(files, path.Join(folder, e.Name()))
		}
	}
	return files, err
}

// draw takes the same number of conditions from each kind, or all of a kind that has fewer.
func draw(kinds map[string][]condition, seed uint64, each int) (drawn []condition) {
	random := rand.New(rand.NewPCG(seed, 0))
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		all := kinds[kind]
		chosen := random.Perm(len(all))[:min(each, len(all))]
		slices.Sort(chosen)
		for _, i := range chosen {
			drawn = append(drawn, all[i])
		}
	}
	return drawn
}
