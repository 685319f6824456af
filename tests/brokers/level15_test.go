package brokers_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// A data directory of feature level 15 must open with a topic that lists a group in retention.groups, and with the
// offsets that another group has missed. testdata/level15/make.sh created the directory.
func TestLevel15_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 5015, 1)
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level15/level15.tar.gz")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		s := gapRig{f, c, kadm.NewClient(c)}
		wantValues(t, f.readAll("orders", 0, 3), numbers(3, 6))
		s.wantMissed("reports", "trim 1 to 2, skipped 3 to 5")
		if answers, err := s.admin.DeleteRecords(t.Context(), ordersOffset(5)); err != nil || answers.Error() == nil {
			t.Errorf("a trim past the named group billing: %v, %v", answers, err)
		}
	})
}
