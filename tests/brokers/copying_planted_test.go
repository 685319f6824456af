//go:build faults

package brokers_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestMirror_EachVerdictOnAnEmptyAnswerIsSeen(t *testing.T) {
	bubble(t, func(t *testing.T) {
		found := fmt.Sprint(withheldVerdicts(t, "empty-answer-counts"))
		for _, verdict := range []string{"status:", "round:", "verify:", "promotion:"} {
			if !strings.Contains(found, verdict) {
				t.Errorf("%q was not noticed: %s", verdict, found)
			}
		}
	})
}

func TestCopying_GuardsSeePlantedFaults(t *testing.T) {
	for _, g := range guards {
		for _, fault := range g.plants {
			t.Run(g.name+"/"+fault, func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					harm := g.run(t, fault)
					if harm == nil {
						t.Error("it was not noticed")
					}
					t.Log(harm)
				})
			})
		}
	}
}
