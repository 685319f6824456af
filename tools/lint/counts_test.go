package lint

import (
	"fmt"
	"strconv"
	"strings"
)

const countsFile = "tools/lint/counts.txt"

// counts is the contents of counts.txt: the number of tolerated existing violations, by rule and name.
type counts map[string]map[string]int

func parseCounts(text string) (counts, error) {
	c := counts{"sleep": {}}
	for i, line := range strings.Split(text, "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		n, err := strconv.Atoi(fields[len(fields)-1])
		if len(fields) != 3 || err != nil || n < 1 || c[fields[0]] == nil || c[fields[0]][fields[1]] != 0 {
			return nil, fmt.Errorf("%s:%d: want sleep, a name that has no other line, and a number above 0", countsFile, i+1)
		}
		c[fields[0]][fields[1]] = n
	}
	return c, nil
}

// compare checks a rule's violations, by name, against the recorded counts. Up to `free` violations need no record.
// A record that is too high is also reported, because it would leave room for new violations.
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
