package lint

import (
	"fmt"
	"go/ast"
	"strconv"
	"strings"
)

const countsFile = "tools/lint/counts.txt"

// counts is counts.txt: by rule and name, how much there was of something before the rule came.
type counts map[string]map[string]int

func parseCounts(text string) (counts, error) {
	c := counts{"methods": {}, "sleep": {}}
	for i, line := range strings.Split(text, "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		n, err := strconv.Atoi(fields[len(fields)-1])
		if len(fields) != 3 || err != nil || n < 1 || c[fields[0]] == nil || c[fields[0]][fields[1]] != 0 {
			return nil, fmt.Errorf("%s:%d: want methods or sleep, a name that has no other line, and a number above 0", countsFile, i+1)
		}
		c[fields[0]][fields[1]] = n
	}
	return c, nil
}

// compare holds what a rule has counted, by name, to what is recorded. So many are free without a record. A record that
// is too high is a finding too: it would leave room for new ones.
func (c counts) compare(rule string, free int, counted map[string][]finding) (found []finding) {
	for _, name := range sortedKeys(counted) {
		if allowed := max(free, c[rule][name]); len(counted[name]) > allowed {
			last := counted[name][len(counted[name])-1]
			last.message += fmt.Sprintf(" (%s has %d, at most %d)", name, len(counted[name]), allowed)
			found = append(found, last)
		}
	}
	for _, name := range sortedKeys(c[rule]) {
		switch n := len(counted[name]); {
		case n <= free:
			found = append(found, finding{countsFile + "#" + name, 0, fmt.Sprintf("%s is down to %d: remove its line", name, n)})
		case n < c[rule][name]:
			found = append(found, finding{countsFile + "#" + name, 0, fmt.Sprintf("%s is down to %d: write that in its line", name, n)})
		}
	}
	return found
}

const methodsMax = 60

// checkMethods keeps large types from growing. A method that has a version for each system counts once.
func checkMethods(t *tree) []finding {
	counted, seen := map[string][]finding{}, map[declared]bool{}
	for _, f := range t.shipped() {
		f.eachFunc(func(d *ast.FuncDecl) {
			method := declared{f.pkg, funcName(d)}
			if d.Recv == nil || seen[method] {
				return
			}
			seen[method] = true
			name := f.pkg + "." + receiverName(d)
			counted[name] = append(counted[name], f.at(d.Pos(), funcName(d), "too many methods: give new work a type of its own"))
		})
	}
	return t.counts.compare("methods", methodsMax, counted)
}
