package grouppages_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console/consoletest"
)

func TestGroup_ShowsWhatItHasMissed(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{})
	d.topic("orders")
	d.commit("billing", "orders", 2)
	before := kadm.Offsets{}
	before.AddOffset("orders", 0, 5, -1)
	_, err := d.Admin.DeleteRecords(t.Context(), before)
	d.must(err)
	d.shows("/group?name=billing", "The group has missed 3 offsets", "2 to 4", "trim")
	d.commit("billing", "orders", 10)
	d.shows("/group?name=billing", "5 to 9", "holdfast group seek billing --topic orders -p 0 --to 5",
		"holdfast group accept billing", "The group has nothing left to read")
}
