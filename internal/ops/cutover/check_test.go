package cutover

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorsource"
)

func TestCheck_NamesWhatCannotMove(t *testing.T) {
	var r Report
	topics := []string{"new", "old"}
	r.checkSettings(topics, map[string]map[string]string{
		"new": {"message.format.version": "0.11.0-IV2"}, "old": {"message.format.version": "0.10.2-IV0"}})
	r.checkGroups([]mirrorsource.Group{
		{Name: "elsewhere", Members: 1, ShareMemberTopics: []string{"other"}},
		{Name: "workers", Members: 1, ShareMemberTopics: []string{"new"}},
		{Name: "wordy", Commits: []mirrorsource.Commit{{Topic: "new", Metadata: strings.Repeat("x", 5000)}}},
	}, topics, nil)
	for text, want := range map[string]string{"before Kafka 0.11": "old", "share groups": "workers", "metadata": "wordy"} {
		if !slices.ContainsFunc(r.Findings, func(f finding.Finding) bool {
			return strings.Contains(f.Text, text) && slices.Equal(f.Names, []string{want})
		}) {
			t.Errorf("no finding about %s names just %s: %+v", text, want, r.Findings)
		}
	}
}

func TestCheck_IsNotMisledByABusyGroup(t *testing.T) {
	var r Report
	r.checkGroups([]mirrorsource.Group{{Name: "busy", Pending: []string{"t"}, Error: &mirrorsource.Error{}}}, []string{"t"}, nil)
	if len(r.Findings) != 1 || !strings.HasPrefix(r.Findings[0].Text, "1 have offsets in these topics") {
		t.Errorf("findings = %+v, want only the count of groups", r.Findings)
	}
}

func TestCopyPlan_NamesTheTopicsThatAreTieredAtTheSource(t *testing.T) {
	p := CopyPlan{Topics: []PlannedMirror{{Topic: "local"}, {Topic: "tiered"}, {Topic: "unknown"}}}
	p.noteTiered(map[string]map[string]string{"local": {"remote.storage.enable": "false"}, "tiered": {"remote.storage.enable": "true"}})
	if !slices.Equal(p.Tiered, []string{"tiered"}) {
		t.Errorf("got %v", p.Tiered)
	}
}
