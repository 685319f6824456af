package vfs

import "testing"

func TestMeter_ReadsSectors(t *testing.T) {
	last := Traffic{Read: 1, Written: 2}
	if got := parseTraffic("     911   5   40   7   12   3   1000   9   0   1   2\n", last); got != (Traffic{20480, 512000}) {
		t.Errorf("got %+v", got)
	}
	if got := parseTraffic("911 5", last); got != last {
		t.Errorf("a short line gives %+v", got)
	}
}
