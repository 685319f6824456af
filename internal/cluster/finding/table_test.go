package finding

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"holdfast/tests/harness/goldentest"
)

// A broker cannot know what an application intends, so a warning about one needs harm that the broker has seen.
func TestKinds_WarnOfAnApplicationOnlyForHarm(t *testing.T) {
	// These are about the brokers' own state and limits, transactions, or failed sends.
	others := []*Kind{GroupsUnloaded, OffsetsTopicUncreatable, GroupMemory, ProducerMemory, FailedSends, ProducersUnlisted,
		TransactionInDoubt, TransactionStuck, TransactionsRefused, MarkerUnreadable, LongTransaction, TransactionTopicUncreatable,
		ManyTransactionalIDs, SchemasUnloaded, SchemaMemory, GroupsWithoutMetrics}
	for _, k := range slices.Concat(clients.Kinds, []*Kind{MissedRecords, NearRetention, BehindRetention, NoDeadLetters}) {
		if k.Severity >= Warning && k.Harm == "" && !slices.Contains(others, k) {
			t.Errorf("%s states no harm: give it one, or show it as a fact in a describe command", k)
		}
	}
}

// Scripts, alert rules and other versions read these names, so the golden file may only gain lines.
func TestGolden_TheTableIsCompleteAndKeepsItsNames(t *testing.T) {
	var lines []string
	seen, isCode := map[string]bool{}, regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`)
	for k := range Kinds {
		if seen[k.Code] || !isCode.MatchString(k.Code) || k.Severity == Safe || k.Meaning == "" || k.Remedy == "" {
			t.Errorf("%q needs a unique code in lower case, a severity, a meaning and a remedy", k)
		}
		seen[k.Code], lines = true, append(lines, fmt.Sprintf("%s check=%q cause=%q", k, k.Check, k.Cause))
	}
	for _, name := range severityNames {
		lines = append(lines, "severity "+name)
	}
	slices.Sort(lines)
	goldentest.Lines(t, "testdata/names.txt", lines, func(_, _ string) bool { return false })
}
