package ops

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/serving/report"
)

func TestReadReport_NamesTheMissingReport(t *testing.T) {
	_, err := report.DeletedRoute.With("?topics=0").Read(t.Context(), (&Conn{Target: "b:1"}).At(saysNothing{}))
	if !errors.Is(err, ErrNoSuchReport) || !strings.Contains(err.Error(), "does not serve the report /v1/deleted:") {
		t.Errorf("got %v", err)
	}
}
