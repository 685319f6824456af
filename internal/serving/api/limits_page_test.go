package api_test

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/api"
)

func TestLimitsPage_HasTheSizeOfEveryRequest(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, served := range api.Served() {
		size, _ := wire.Limits(served.Key)
		if !regexp.MustCompile(fmt.Sprintf(`(?m)^\| %d \|.* %s[, ]`, size>>10, wire.Name(served.Key))).Match(page) {
			t.Errorf("limits.md does not list %s with %d KiB", wire.Name(served.Key), size>>10)
		}
	}
}
