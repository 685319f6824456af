//go:build rig

package copies_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/harness/rig"
)

// difference is a case in which Holdfast deliberately gives another outcome than Kafka.
type difference struct {
	// row is the first cell of the row in docs/guide/differences.md that gives the reason.
	row             string
	readers, places []string
	ours            map[step]outcome
}

// step is one run through one history.
type step struct{ run, history string }

// copied are the places that have only committed records.
var copied = []string{evicted, mirror, promoted, promotedEvicted, restored, attached}

var differences = []difference{
	{
		row:     "aborted records and transaction markers in a mirror, a restored topic or evicted records",
		readers: []string{"java-uncommitted"}, places: copied,
		ours: map[step]outcome{{inCopy, "abort"}: {"2", 7, 7}},
	},
	{
		row:     "a final transaction marker in a mirror, a restored topic or evicted records",
		readers: []string{"franz-go-markers"}, places: copied,
		ours: map[step]outcome{
			{inCopy, "commit"}: {"2 3 5 6(commit)", 7, 7},
			{inCopy, "abort"}:  {"2 6(commit)", 7, 7},
			{inCopy, "gap"}:    {"4 7(commit)", 8, 8},
		},
	},
	{
		// Java commits its position even if it has read nothing, so it has the log start offset on Kafka too.
		row:     "a copied group's offset below the log start",
		readers: []string{"franz-go", "franz-go-markers", "brod"}, places: raised,
		ours: map[step]outcome{{inCopy, "emptied"}: {"", 4, 4}},
	},
	{
		row:     "a copied group's offset below the log start",
		readers: []string{"librdkafka"}, places: raised,
		ours: map[step]outcome{{inCopy, "emptied"}: {"", noPosition, 4}},
	},
	{
		row:     "a new topic's first leader epoch",
		readers: []string{"franz-go-epoch-0"}, places: []string{original},
		ours: map[step]outcome{
			{inCopy, "record"}:       {"(ErrDataLoss) 0 1 2 3", 4, 4},
			{inCopy, "commit"}:       {"(ErrDataLoss) 0 1 2 3 5", 7, 6},
			{inCopy, "abort"}:        {"(ErrDataLoss) 0 1 2", 7, 3},
			{inCopy, "gap"}:          {"(ErrDataLoss) 0 1 4", 8, 5},
			{afterRestart, "record"}: {"(ErrDataLoss) 0 1 2 3 4", 5, 5},
			{afterRestart, "commit"}: {"(ErrDataLoss) 0 1 2 3 5 7", 8, 8},
			{afterRestart, "abort"}:  {"(ErrDataLoss) 0 1 2 7", 8, 8},
			{afterRestart, "gap"}:    {"(ErrDataLoss) 0 1 4 8", 9, 9},
			{afterRestart, "trim"}:   {"(ErrDataLoss) 4 5 6", 7, 7},
		},
	},
}

// raised are the places in which a group's offset is raised to the log start offset when it is copied.
var raised = []string{mirror, promoted, promotedEvicted, restored, attached}

// noPosition is librdkafka's position until it has returned a record or passed a marker.
const noPosition = -1001

func listedOutcome(at subject) (outcome, bool) {
	for _, d := range differences {
		ours, differs := d.ours[step{at.run, at.history}]
		if differs && slices.Contains(d.readers, at.reader) && slices.Contains(d.places, at.place) {
			return ours, true
		}
	}
	return outcome{}, false
}

func TestDifferencesAreInTheGuide(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(rig.Root(), "docs/guide/differences.md"))
	must(t, err)
	for _, d := range differences {
		if !strings.Contains(string(page), "\n| "+d.row+" |") {
			t.Errorf("differences.md has no row for %q, want one with the reason", d.row)
		}
	}
}
