package healthcheck_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/healthcheck"
)

func TestCatchUp_EstimatesFromTheRecentRate(t *testing.T) {
	const mib = 1 << 20
	var c healthcheck.CatchUp
	expect := func(want string) {
		t.Helper()
		if got := c.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect("")
	c.Add(0, 2048*mib)
	expect("2.0 GiB left to copy")
	c.Add(1448*time.Second, 600*mib)
	expect("600.0 MiB left to copy, about 10m")
	for i := range 60 {
		c.Add(time.Hour+time.Duration(i)*5*time.Second, 500*mib)
	}
	expect("500.0 MiB left to copy, which is no less than 4m55s ago")
	c.Add(2*time.Hour, 0)
	expect("")
}
