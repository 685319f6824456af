package lint

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/harness/goldentest"
)

const (
	decisionsIndex = "docs/internals/decisions/README.md"
	otherSubjects  = "Other subjects"
)

var indexedDecision = regexp.MustCompile(`(?m)^- \[?(\d{4})`)

// indexOfDecisions returns the index with a line for every note. A note keeps the subject under which the present
// index lists its number.
func indexOfDecisions(markdown map[string]string) string {
	sections := strings.Split(markdown[decisionsIndex], "\n## ")
	var subjects []string
	subjectOf, lines := map[string]string{}, map[string]string{}
	for _, section := range sections[1:] {
		subject, list, _ := strings.Cut(section, "\n")
		subjects = append(subjects, subject)
		for _, m := range indexedDecision.FindAllStringSubmatch(list, -1) {
			subjectOf[m[1]] = cmp.Or(subjectOf[m[1]], subject)
		}
	}
	if !slices.Contains(subjects, otherSubjects) {
		subjects = append(subjects, otherSubjects)
	}
	for _, name := range sortedKeys(markdown) {
		if path.Dir(name) == path.Dir(decisionsIndex) && name != decisionsIndex {
			number, _, _ := strings.Cut(path.Base(name), "-")
			title, _, _ := strings.Cut(strings.TrimPrefix(markdown[name], "# "), "\n")
			lines[cmp.Or(subjectOf[number], otherSubjects)] += fmt.Sprintf("- [%s](%s)\n", title, path.Base(name))
		}
	}
	index := sections[0]
	for _, subject := range subjects {
		if lines[subject] != "" {
			index += "\n## " + subject + "\n\n" + lines[subject]
		}
	}
	return index
}

func TestGolden_IndexOfDecisions(t *testing.T) {
	repository, err := parsedRepository()
	if err != nil {
		t.Fatal(err)
	}
	goldentest.Text(t, filepath.Join(root, decisionsIndex), indexOfDecisions(repository.markdown))
}

func TestIndexOfDecisions_FollowsTheNotes(t *testing.T) {
	dir := path.Dir(decisionsIndex)
	got := indexOfDecisions(map[string]string{
		decisionsIndex:     "# Decisions\n\n## Storage\n\n- 0003\n- [0001: old](0001-a.md)\n- [0002: deleted](0002-b.md)\n",
		dir + "/0001-a.md": "# 0001: renamed\n",
		dir + "/0003-c.md": "# 0003: filed\n",
		dir + "/0004-d.md": "# 0004: new\n",
	})
	const want = "# Decisions\n\n## Storage\n\n- [0001: renamed](0001-a.md)\n- [0003: filed](0003-c.md)\n" +
		"\n## Other subjects\n\n- [0004: new](0004-d.md)\n"
	if got != want {
		t.Errorf("the index is\n%s\nwant\n%s", got, want)
	}
}
