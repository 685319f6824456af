package archive_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"holdfast/internal/copying/archive"
)

func TestRoll_TheLastPointOfEachHistoryIsToBeJudged(t *testing.T) {
	stored, err := os.ReadDir("testdata/judged")
	if err != nil {
		t.Fatal(err)
	}
	names := []string{stored[0].Name()}
	for _, point := range []string{"1-41-000000000001", "1-42-9f3a1c07b2e4", "2-1-000000000001", "2-2-000000000001", "2-2-000000000002",
		"2-3-000000000001", "3-1-000000000001"} {
		names = append(names, point+".point")
	}
	if got := fmt.Sprint(
		archive.InventoryOf(names).Unjudged()); got != "[3-1-000000000001 2-3-000000000001 2-2-000000000002 2-2-000000000001]" {
		t.Errorf("they are %s", got)
	}
}

func TestRoll_AJudgedPointStandsForTheEarlierOnesAlsoWhenItIsGone(t *testing.T) {
	for names, want := range map[string]string{
		"1-3-000000000001.point 1-4-000000000001.judged":                           "[]",
		"1-5-000000000001.point 1-4-000000000001.judged":                           "[1-5-000000000001]",
		"1-4-000000000002.point 1-4-000000000001.judged":                           "[1-4-000000000002]",
		"1-3-000000000002.point 1-4-000000000001.judged 1-0-000000000009.conflict": "[1-3-000000000002]",
	} {
		if got := fmt.Sprint(archive.InventoryOf(strings.Fields(names)).Unjudged()); got != want {
			t.Errorf("of %s, they are %s", names, got)
		}
	}
}
