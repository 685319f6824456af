package quotasvc

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

func TestClient_SilenceOnlyGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Client
		for _, x := range []struct{ wait, longer, muted time.Duration }{
			{0, 0, 0},
			{2 * time.Second, 2 * time.Second, 2 * time.Second},
			{time.Second, 0, 2 * time.Second},
			{3 * time.Second, time.Second, 3 * time.Second},
		} {
			if longer := c.Throttle(clock.Real{}, x.wait); longer != x.longer || c.ThrottledFor() != x.muted {
				t.Errorf("%+v: longer by %v, muted for %v", x, longer, c.ThrottledFor())
			}
		}
		time.Sleep(time.Minute)
		if c.ThrottledFor() != 0 {
			t.Errorf("still muted for %v", c.ThrottledFor())
		}
	})
}
