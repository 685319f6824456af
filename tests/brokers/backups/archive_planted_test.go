//go:build faults

package backups_test

import (
	"testing"

	"holdfast/tests/harness/fixture"
)

func TestCopying_GuardsSeePlantedFaults(t *testing.T) { fixture.CheckPlantedFaults(t, guards) }
