//go:build faults

package mirrors_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestMirror_EachVerdictOnAnEmptyAnswerIsSeen(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		found := fmt.Sprint(withheldVerdicts(t, "empty-answer-counts"))
		for _, verdict := range []string{"status:", "round:", "verify:", "promotion:"} {
			if !strings.Contains(found, verdict) {
				t.Errorf("%q was not noticed: %s", verdict, found)
			}
		}
	})
}

func TestCopying_GuardsSeePlantedFaults(t *testing.T) { fixture.CheckPlantedFaults(t, guards) }
