package ops

import (
	"errors"
	"strings"
	"testing"
)

func TestReadReport_NamesTheMissingReport(t *testing.T) {
	err := ReadReport(t.Context(), &Conn{Target: "b:1"}, saysNothing{}, "/v1/deleted?topics=0", new(any))
	if !errors.Is(err, ErrNoSuchReport) || !strings.Contains(err.Error(), "does not serve the report /v1/deleted:") {
		t.Errorf("got %v", err)
	}
}
