package plan

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestUnknownRacks(t *testing.T) {
	got := unknownRacks([]string{"zone-a", "zone-typo"}, kadm.BrokerDetails{{}, {Rack: new("zone-a")}})
	if !slices.Equal(got, []string{"zone-typo"}) {
		t.Errorf("got %q", got)
	}
}
