package brokers_test

import "testing"

// A data directory of feature level 13 must open with its records and with a second broker marked as demoted.
// testdata/level13/make.sh created the directory.
func TestLevel13_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 4913, 1)
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level13/level13.tar.gz")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		wantValues(t, f.readAll("orders", 0, 3), numbers(0, 3))
		if members := statusOf(t, c, 1).Members; len(members) != 2 || members[0].Demoted || !members[1].Demoted {
			t.Errorf("members %+v", members)
		}
	})
}
