package risk

import (
	"encoding/json"
	"fmt"
	"testing"

	"holdfast/internal/cluster/finding"
)

func TestFindings_KeepTheDoctorsKeys(t *testing.T) {
	got, err := json.Marshal(Findings{finding.NoBackoff.With(finding.Finding{Text: "a", Why: "b", Fix: "c"})})
	const want = `[{"level":"safe","cause":"no-pause","what":"a","why":"b","advice":"c","code":"no-pause","severity":"passing"}]`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestAllFindings_HasEachOnceWithAllCommands(t *testing.T) {
	r := Report{Unknown: []string{"no answer"}}
	for _, name := range []string{"a", "b"} {
		f := finding.PageCache.With(finding.Finding{Text: "lost", Commands: []string{"alter " + name}})
		r.Topics = append(r.Topics, TopicReport{Name: name, Findings: Findings{f}})
	}
	all := r.AllFindings()
	if len(all) != 2 || fmt.Sprint(all[0].Topics, all[0].Commands) != "[a b] [alter a alter b]" || all[1].Kind != finding.NotChecked {
		t.Errorf("got %+v", all)
	}
}
