package brokers_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/mirrorstatus"
)

// awaitTroubles waits until the link's problems are exactly `want`, each formatted as "SEVERITY CAUSE".
func (s sites) awaitTroubles(want ...string) {
	s.t.Helper()
	var got []string
	for range 100 {
		got = nil
		for _, x := range mirrorstatus.Summarize(s.status()).Problems {
			got = append(got, fmt.Sprint(x.Severity, " ", x.Cause))
		}
		if fmt.Sprint(got) == fmt.Sprint(want) {
			return
		}
		<-time.After(2 * time.Second)
	}
	s.t.Fatalf("the troubles are %q, want %q: %+v", got, want, mirrorstatus.Summarize(s.status()).Problems)
}

func (s sites) wantMetrics(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		s.here.wantPage(s.here.boxes[0], "/metrics", http.StatusOK, "\nholdfast_mirror_"+line)
	}
}

// A standby goes through an outage of its source and a failover. Problems must be reported, but must not make the
// broker unready.
func TestMirror_TroublesAreToldAndStopNoBroker(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1, "mirror.window.max.ms", "90000")
		s.here.doors = true
		s.there.begin()
		s.here.begin()
		b := s.here.boxes[0]
		s.topic("orders", 1)
		s.topic("prices", 1, "cleanup.policy", "compact", "delete.retention.ms", "100000")
		s.write("orders", 0, 3)
		s.there.put("prices", "tea", []byte("3"))
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.awaitRounds()
		s.awaitTroubles()
		s.wantMetrics(`partitions{link="old",state="copying"} 2`, `lag_offsets{link="old",topic="orders"} 0`, `left_out{link="old"} 0`,
			`loss_window_max_seconds{link="old"} 90`)

		p := s.there.producer("shop")
		p.open("open", "orders")
		s.await("orders", "waits for the transaction", func(p mirrorcall.Progress) bool { return p.Blocked > 0 })
		s.wantMetrics(`lag_offsets{link="old",topic="orders"} 1`)
		p.mustEnd(true)

		s.there.stopAll()
		s.awaitTroubles("warning unreachable")
		s.awaitTroubles("problem wide-window", "warning unreachable", "warning tombstones")
		s.wantMetrics(`troubled_partitions{cause="unreachable",link="old"} 2`, `partitions{link="old",state="paused"} 2`)
		if code, body := s.here.get(b, "/readyz"); code != http.StatusOK || strings.Contains(body, "mirror") {
			t.Errorf("while the source is away, /readyz answers %d: %s", code, body)
		}
		s.there.startAll()
		s.awaitRounds()
		s.awaitTroubles("warning tombstones")
		s.acceptAll()

		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		s.awaitTroubles()
		s.write("orders", 3, 5)
		s.awaitTroubles("warning late-writes")
		s.wantMetrics(`late_offsets{link="old"} 2`)
		b.leaveFree(16)
		s.awaitTroubles("warning held", "warning late-writes")
	})
}
