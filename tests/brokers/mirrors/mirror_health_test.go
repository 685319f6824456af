package mirrors_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// awaitTroubles waits until the link's problems are exactly `want`, each formatted as "SEVERITY CAUSE".
func awaitTroubles(s fixture.Sites, want ...string) {
	s.T.Helper()
	var got []string
	for range 100 {
		got = nil
		for _, x := range mirrorstatus.Summarize(s.Status()).Problems {
			got = append(got, fmt.Sprint(x.Severity, " ", x.Cause))
		}
		if fmt.Sprint(got) == fmt.Sprint(want) {
			return
		}
		<-time.After(2 * time.Second)
	}
	s.T.Fatalf("the troubles are %q, want %q: %+v", got, want, mirrorstatus.Summarize(s.Status()).Problems)
}

func wantMetrics(s fixture.Sites, lines ...string) {
	s.T.Helper()
	for _, line := range lines {
		s.Target.WantPage(s.Target.Brokers[0], "/metrics", http.StatusOK, "\nholdfast_mirror_"+line)
	}
}

// A standby goes through an outage of its source and a failover. Problems must be reported, but must not make the
// broker unready.
func TestMirror_TroublesAreToldAndStopNoBroker(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1, "mirror.window.max.ms", "90000")
		s.Target.AdminListeners = true
		s.Source.Start()
		s.Target.Start()
		b := s.Target.Brokers[0]
		s.Topic("orders", 1)
		s.Topic("prices", 1, "cleanup.policy", "compact", "delete.retention.ms", "100000")
		s.Write("orders", 0, 3)
		put(s.Source, "prices", "tea", []byte("3"))
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitRounds()
		awaitTroubles(s)
		wantMetrics(s, `partitions{link="old",state="copying"} 2`, `lag_offsets{link="old",topic="orders"} 0`, `left_out{link="old"} 0`,
			`loss_window_max_seconds{link="old"} 90`)

		p := s.Source.Producer("shop")
		p.Open("open", "orders")
		s.AwaitProgress("orders", "waits for the transaction", func(p mirrorcall.Progress) bool { return p.Blocked > 0 })
		wantMetrics(s, `lag_offsets{link="old",topic="orders"} 1`)
		p.MustEnd(true)

		s.Source.StopAll()
		awaitTroubles(s, "warning unreachable")
		awaitTroubles(s, "problem wide-window", "warning unreachable", "warning tombstones")
		wantMetrics(s, `troubled_partitions{cause="unreachable",link="old"} 2`, `partitions{link="old",state="paused"} 2`)
		if code, body := b.Get("/readyz"); code != http.StatusOK || strings.Contains(body, "mirror") {
			t.Errorf("while the source is away, /readyz answers %d: %s", code, body)
		}
		s.Source.StartAll()
		s.AwaitRounds()
		awaitTroubles(s, "warning tombstones")
		acceptAll(s)

		if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		awaitTroubles(s)
		s.Write("orders", 3, 5)
		awaitTroubles(s, "warning late-writes")
		wantMetrics(s, `late_offsets{link="old"} 2`)
		b.LeaveFree(16)
		awaitTroubles(s, "warning held", "warning late-writes")
	})
}
