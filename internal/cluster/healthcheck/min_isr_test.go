package healthcheck

import (
	"strings"
	"testing"
)

func TestHeadroomAdvice_LowersTheMinISROnlyWhileThatIsSafe(t *testing.T) {
	if got := headroomAdvice("t", 3); !strings.Contains(got, "`holdfast topic alter t --set min.insync.replicas=2`") {
		t.Errorf("three replicas: %s", got)
	}
	if got := headroomAdvice("t", 2); got != "With 3 brokers, `holdfast topic alter t -r 3` adds a replica" {
		t.Errorf("two replicas: %s", got)
	}
}
