package brokers_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/ops/trouble"
)

// guardOrders writes ten records at the source, of which the group "billing" has consumed four. It then sets up a
// standby, and waits until its replication lag (RPO) is known.
func (s sites) guardOrders() sites {
	s.topic("orders", 1)
	s.write("orders", 0, 10)
	s.there.seek("billing", "orders", 4)
	s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
	s.awaitWindow()
	return s
}

func (s sites) awaitWindow() {
	s.t.Helper()
	s.here.within(2*time.Minute, "the loss window is known", func() bool { return s.status().Window > 0 })
}

func (s sites) mustAdmin(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// loseSourceAndRestart kills both clusters and restarts only the standby, which then has only its stored state.
func (s sites) loseSourceAndRestart() {
	for _, b := range slices.Concat(s.there.boxes, s.here.boxes) {
		b.kill(1)
	}
	s.here.startAll()
	s.here.within(time.Minute, "the standby answers", func() bool { return s.status().Controller != nil })
}

// wantNoWindow checks that the status, the metric and a failover plan all report the replication lag (RPO) as
// unknown, and that the status and the plan name the resource `place`.
func (s sites) wantNoWindow(place string, cause mirrorsource.Cause) {
	s.t.Helper()
	status, plan := s.status(), s.plan(forced)
	if status.Window != mirrorcall.Never || plan.Window != mirrorcall.Never {
		s.t.Errorf("the loss window is %v, and %v in the plan", status.Window, plan.Window)
	}
	if !slices.ContainsFunc(status.Omitted, func(o mirrorcall.Omitted) bool { return o.Resource() == place && o.Cause == cause }) {
		s.t.Errorf("want %s (%s) among %+v", place, cause, status.Omitted)
	}
	if !slices.ContainsFunc(plan.Missing, func(o cutover.Obstacle) bool { return o.Resource == place && o.Cause == cause }) {
		s.t.Errorf("want %s (%s) in the plan: %v", place, cause, plan.Missing)
	}
	const known = "holdfast_mirror_loss_window_known"
	if value, is := s.here.sums("", map[string]float64{known: 0})[known]; !is || value != 0 {
		s.t.Error("the metric does not say that the window is not known")
	}
}

func TestWindow_IsUnknownForWhatIsOutsideTheLastRound(t *testing.T) {
	deleteHere := func(s sites) { s.mustAdmin(kadm.NewClient(s.here.admin).DeleteTopic(s.t.Context(), "orders")) }
	for name, c := range map[string]struct {
		change func(sites)
		place  string
		cause  mirrorsource.Cause
	}{
		"deleted here": {deleteHere, "orders", mirrorcall.DeletedHere},
		"copied anew": {func(s sites) {
			s.there.producer("slow").open("holds the round up", "orders")
			deleteHere(s)
			s.awaitEnd("orders", 10)
		}, "orders", mirrorcall.FirstCopy},
		"made anew at the source": {func(s sites) {
			s.mustAdmin(kadm.NewClient(s.there.admin).DeleteTopic(s.t.Context(), "orders"))
			s.awaitRounds()
			s.topic("orders", 1)
			s.awaitRounds()
		}, "orders", mirrorsource.Recreated},
		"name taken": {func(s sites) {
			s.here.createTopic(s.here.admin, "taken", 1, 1)
			s.topic("taken", 1)
			s.awaitRounds()
		}, "taken", mirrorsource.NameTaken},
		"a group has members here": {func(s sites) {
			member := s.here.member("billing", "orders")
			s.there.seek("billing", "orders", 6)
			s.awaitRounds()
			member.Close()
		}, "group billing", mirrorsource.HasMembers},
		"a group is deleted here": {func(s sites) {
			s.mustAdmin(kadm.NewClient(s.here.admin).DeleteGroup(s.t.Context(), "billing"))
		}, "group billing", mirrorcall.DeletedHere},
		"its offsets are deleted here": {func(s sites) {
			s.mustAdmin(kadm.NewClient(s.here.admin).DeleteOffsets(s.t.Context(), "billing", kadm.TopicsSet{"orders": {0: {}}}))
		}, "group billing", mirrorcall.DeletedHere},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				s := newSites(t, 1, 1)
				s.here.doors = true
				s.there.begin()
				s.here.begin()
				c.change(s.guardOrders())
				s.loseSourceAndRestart()
				s.wantNoWindow(c.place, c.cause)
			})
		})
	}
}

func TestWindow_IsKnownAgainAfterARound(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1).guardOrders()
		admin := kadm.NewClient(s.here.admin)
		s.here.createTopic(s.here.admin, "own", 1, 1)
		s.here.seek("local", "own", 0)
		s.mustAdmin(admin.DeleteGroup(t.Context(), "local"))
		if status := s.status(); status.Window == mirrorcall.Never {
			t.Errorf("a group of another topic has cost the window: %+v", status.Omitted)
		}
		s.mustAdmin(admin.DeleteGroup(t.Context(), "billing"))
		s.mustAdmin(admin.DeleteTopic(t.Context(), "orders"))
		s.awaitWindow()
		s.wantPosition("billing", "orders", 4)
		s.wantEqual("orders", 10)

		// A topic that the source has deleted must not make the replication lag unknown.
		s.mustAdmin(kadm.NewClient(s.there.admin).DeleteTopic(t.Context(), "orders"))
		if status := s.awaitRounds(); status.Window == mirrorcall.Never || status.Listed != 1 {
			t.Errorf("the window is %v, with %+v", status.Window, status.Omitted)
		}
	})
}

func TestWindow_HealthFailsWithoutACopy(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1).guardOrders()
		s.mustAdmin(kadm.NewClient(s.there.admin).DeleteTopic(t.Context(), "orders"))
		s.topic("orders", 1)
		fails := func() bool { return trouble.HasProblem(mirrorstatus.Summarize(s.status()).Problems) }
		if <-time.After(4 * time.Minute); fails() {
			t.Errorf("health fails within the limit: %v", mirrorstatus.Summarize(s.status()).Problems)
		}
		// neither this call nor a restart resets the timer
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "orders"})
		s.here.boxes[0].kill(1)
		s.here.startAll()
		if <-time.After(90 * time.Second); !fails() || s.status().Exposure() < 5*time.Minute {
			t.Errorf("after %v without a copy: %v", s.status().Exposure(), mirrorstatus.Summarize(s.status()).Problems)
		}
	})
}

func TestWindow_NamesEveryGroupThatIsLeftOut(t *testing.T) {
	const groups = controller.OmissionsAtOnce + 1
	bubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1)
		// too small for the offset metadata that seek commits
		s.here.extra = append(s.here.extra, setting("offset.metadata.max.bytes", "1"))
		s.there.begin()
		s.here.begin()
		s.topic("orders", 1)
		for i := range groups {
			s.there.seek(fmt.Sprint("group", i), "orders", 0)
		}
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.awaitRounds()
		s.loseSourceAndRestart()
		if omitted, missing := len(s.status().Omitted), len(s.plan(forced).Missing); omitted != groups || missing < groups {
			t.Errorf("of %d groups, the status names %d and the plan %d", groups, omitted, missing)
		}
		if s.wantPromoted(forced); len(s.status().Omitted) != groups {
			t.Error("the fail-over has forgotten them")
		}
	})
}

func TestWindow_IsUnknownBelowItsLevelToo(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1)
		s.here.boxes[0].level = meta.LevelCutover - 1
		s.there.begin()
		s.here.begin()
		s.guardOrders().mustAdmin(kadm.NewClient(s.here.admin).DeleteTopic(t.Context(), "orders"))
		if window := s.status().Window; window != mirrorcall.Never {
			t.Errorf("the loss window is %v without the topic", window)
		}
		s.awaitWindow()
		s.wantEqual("orders", 10)
	})
}

func TestWindow_IsNotStatedByABrokerThatIsCutOff(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		s := newSites(t, 3, 1)
		s.here.doors = true
		s.there.begin()
		s.here.begin()
		b := s.guardOrders().here.boxes[0]
		s.here.world.Network.Partition([]string{b.host}, s.here.others(b), true)
		defer s.here.world.Network.Partition([]string{b.host}, s.here.others(b), false)
		var told mirrorcall.Links
		_, body := s.here.get(b, "/v1/mirrors")
		if err := json.Unmarshal([]byte(body), &told); err != nil || len(told.Links) != 1 || told.Links[0].Window != mirrorcall.Never {
			t.Errorf("the others may have deleted a mirror, and it says %s (%v)", body, err)
		}
	})
}

// The source's metadata omits both deleted topics and topics that the link is no longer authorized to see. The
// second case must make the replication lag (RPO) unknown.
func TestWindow_IsUnknownForAHiddenTopic(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1)
		s.here.doors = true
		s.there.boxes[0].extra = []config.Setting{setting("super.users", "User:ANONYMOUS")}
		s.there.begin()
		s.here.begin()
		s.guardOrders()
		rights := kadm.NewACLs().Allow("User:ANONYMOUS").Groups("*").Clusters().Operations(kadm.OpAll).
			ResourcePatternType(kadm.ACLPatternLiteral)
		s.mustAdmin(kadm.NewClient(s.there.admin).CreateACLs(t.Context(), rights))
		s.there.setMode(s.there.admin, "enforce")
		s.there.boxes[0].kill(1)
		s.there.boxes[0].extra = nil
		s.there.startAll()
		<-time.After(time.Minute)
		s.wantNoWindow("orders", mirrorsource.Forbidden)
	})
}
