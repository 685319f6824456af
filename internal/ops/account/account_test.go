package account

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/lag"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/report"
)

func wantFigures(t *testing.T, s Stage, want string) {
	t.Helper()
	var parts []string
	for _, f := range s.Figures {
		parts = append(parts, string(f.Outcome)+" "+f.Amount())
	}
	if got := strings.Join(parts, ", "); got != want {
		t.Errorf("%s: %s\nwant %s", s.Kind, got, want)
	}
}

func TestProducers_KindsAndDoubtfulSignsStandApart(t *testing.T) {
	row := func(w drop.Writer, kind drop.Kind, authorized bool, n int64) drop.Producer {
		return drop.Producer{Activity: drop.Activity{Writer: w},
			Evidence: []drop.Evidence{{Cause: drop.Cause{Kind: kind, Authorized: authorized}, Records: n}}}
	}
	report := drop.Report{Producers: []drop.Producer{
		row(drop.Writer{Topic: "t", User: "a", ClientID: "shop"}, drop.Refused, true, 1),
		row(drop.Writer{User: "a", ClientID: "shop"}, drop.Reported, true, 2),
		row(drop.Writer{User: "b", ClientID: "shop"}, drop.Reported, true, 4),
		row(drop.Writer{User: "c", Others: true}, drop.Lost, true, 8),
		row(drop.Writer{Topic: "t", User: "d"}, drop.Refused, false, 16),
		row(drop.Writer{Topic: "t", User: "e"}, drop.Reported, true, 32),
	}}
	report.Producers[5].Evidence[0].InTransaction = true
	stages := producerStages("t", queryResult[drop.Report]{value: report})
	wantFigures(t, stages[0], "lost 0 records, refused 1 send, given-up 0 sends, reported 0 sends")
	wantFigures(t, stages[1], "lost 8 records, reported 2 sends")
	wantFigures(t, stages[2], "refused 16 sends")
	wantFigures(t, stages[3], "reported 32 sends")
	report.BlindSpots = []drop.ReportProblem{{Broker: 2, Cause: drop.Silent}}
	wantFigures(t, producerStages("t", queryResult[drop.Report]{value: report})[0],
		"lost unknown, refused at least 1 send, given-up unknown, reported unknown")
}

func TestLog_ALossThatNamesTooFewPartitionsMayBeOfTheTopic(t *testing.T) {
	const offsets = "acknowledged 0 offsets, deleted 0 offsets, kept 0 offsets, losses "
	for want, x := range map[string]report.Incident{
		"1 entry":   {Loss: true, Partitions: 1, Ranges: []report.IncidentRange{{Topic: "t"}}},
		"0 entries": {Loss: true, Partitions: 1, Ranges: []report.IncidentRange{{Topic: "u"}}},
		"unknown":   {Loss: true, Partitions: 2, Ranges: []report.IncidentRange{{Topic: "u"}}},
	} {
		wantFigures(t, logStage("t", nil, queryResult[[]report.Incident]{value: []report.Incident{x}}), offsets+want)
	}
}

func TestBackup_VouchesForNoDamagedPointAndNoCutLog(t *testing.T) {
	b := queryResult[backup]{value: backup{hasArchive: true, partitions: []archive.Partition{{To: 10}}}}
	wantFigures(t, backupStage([]lag.PartitionLag{{Start: 12, End: 15}}, b), "copied 10 offsets, not-copied 3 offsets")
	wantFigures(t, backupStage([]lag.PartitionLag{{End: 8}}, b), "copied 10 offsets, not-copied unknown")
	b.value.proof = &archivecall.PointHealth{Verdict: archivecall.VerdictDamaged}
	wantFigures(t, backupStage([]lag.PartitionLag{{End: 10}}, b), "copied unknown, not-copied unknown")
}

func TestConsumerGroup_CountsAGapOnce(t *testing.T) {
	at := func(committed int64) []lag.PartitionLag {
		return []lag.PartitionLag{{Committed: committed, Start: 5, End: 9}}
	}
	stored := queryResult[lag.Missed]{value: lag.Missed{Offsets: 3, Gaps: []lag.MissedRange{{Range: lag.Range{First: 2, Last: 4}}}}}
	wantFigures(t, consumerStage("g", at(2), queryResult[lag.Missed]{}), "read 2 offsets, missed 3 offsets, waiting 4 offsets")
	wantFigures(t, consumerStage("g", at(2), stored), "read 2 offsets, missed 3 offsets, waiting 4 offsets")
	wantFigures(t, consumerStage("g", at(9), stored), "read 6 offsets, missed 3 offsets, waiting 0 offsets")
	wantFigures(t, consumerStage("g", at(9), queryResult[lag.Missed]{err: errors.New("silent")}),
		"read at most 9 offsets, missed unknown, waiting 0 offsets")
}

func TestConsumerGroup_KnowsWhatWaitsInAnAddedPartition(t *testing.T) {
	for known, waiting := range map[int64]string{9: "9", lag.Unknown: "at most 9"} {
		positions := []lag.PartitionLag{{Committed: 2, End: 2}, {Committed: -1, End: 9, Lag: known}}
		wantFigures(t, consumerStage("g", positions, queryResult[lag.Missed]{}),
			"read 2 offsets, missed 0 offsets, waiting "+waiting+" offsets")
	}
}
