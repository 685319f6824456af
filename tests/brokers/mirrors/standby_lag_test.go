package mirrors_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops/cutover"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// guardOrders writes ten records at the source, of which the group "billing" has consumed four. It then sets up a
// standby, and waits until its replication lag (RPO) is known.
func guardOrders(s fixture.Sites) fixture.Sites {
	s.Topic("orders", 1)
	s.Write("orders", 0, 10)
	s.Source.SeekGroup("billing", "orders", 4)
	s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
	awaitWindow(s)
	return s
}

func awaitWindow(s fixture.Sites) {
	s.T.Helper()
	polling.Within(2*time.Minute).Until(s.T, "the loss window is known", func() bool { return s.Status().Window > 0 })
}

// loseSourceAndRestart kills both clusters and restarts only the standby, which then has only its stored state.
func loseSourceAndRestart(s fixture.Sites) {
	for _, b := range slices.Concat(s.Source.Brokers, s.Target.Brokers) {
		b.Kill(1)
	}
	s.Target.StartAll()
	polling.Within(time.Minute).Until(s.T, "the standby answers", func() bool { return s.Status().Controller != nil })
}

// wantNoWindow checks that the status, the metric and a failover plan all report the replication lag (RPO) as
// unknown, and that the status and the plan name the resource `place`.
func wantNoWindow(s fixture.Sites, place string, cause mirrorsource.Cause) {
	s.T.Helper()
	status, plan := s.Status(), s.Plan(fixture.Forced)
	if status.Window != mirrorcall.Never || plan.Window != mirrorcall.Never {
		s.T.Errorf("the loss window is %v, and %v in the plan", status.Window, plan.Window)
	}
	if !slices.ContainsFunc(status.Omitted, func(o mirrorcall.Omitted) bool { return o.Resource() == place && o.Cause == cause }) {
		s.T.Errorf("want %s (%s) among %+v", place, cause, status.Omitted)
	}
	if !slices.ContainsFunc(plan.Missing, func(o cutover.Obstacle) bool { return o.Resource == place && o.Cause == cause }) {
		s.T.Errorf("want %s (%s) in the plan: %v", place, cause, plan.Missing)
	}
	const known = "holdfast_mirror_loss_window_known"
	if value, is := s.Target.SumMetrics("", map[string]float64{known: 0})[known]; !is || value != 0 {
		s.T.Error("the metric does not say that the window is not known")
	}
}

func TestWindow_IsUnknownForWhatIsOutsideTheLastRound(t *testing.T) {
	deleteHere := func(s fixture.Sites) {
		s.MustAdmin(kadm.NewClient(s.Target.Admin).DeleteTopic(s.T.Context(), "orders"))
	}
	for name, c := range map[string]struct {
		change func(fixture.Sites)
		place  string
		cause  mirrorsource.Cause
	}{
		"deleted here": {deleteHere, "orders", mirrorcall.DeletedHere},
		"copied anew": {func(s fixture.Sites) {
			s.Source.Producer("slow").Open("holds the round up", "orders")
			deleteHere(s)
			s.AwaitEnd("orders", 10)
		}, "orders", mirrorcall.FirstCopy},
		"made anew at the source": {func(s fixture.Sites) {
			s.MustAdmin(kadm.NewClient(s.Source.Admin).DeleteTopic(s.T.Context(), "orders"))
			s.AwaitRounds()
			s.Topic("orders", 1)
			s.AwaitRounds()
		}, "orders", mirrorsource.Recreated},
		"name taken": {func(s fixture.Sites) {
			s.Target.CreateTopic(s.Target.Admin, "taken", 1, 1)
			s.Topic("taken", 1)
			s.AwaitRounds()
		}, "taken", mirrorsource.NameTaken},
		"a group has members here": {func(s fixture.Sites) {
			member := joinGroup(s.Target, "billing", "orders")
			s.Source.SeekGroup("billing", "orders", 6)
			s.AwaitRounds()
			member.Close()
		}, "group billing", mirrorsource.HasMembers},
		"a group is deleted here": {func(s fixture.Sites) {
			s.MustAdmin(kadm.NewClient(s.Target.Admin).DeleteGroup(s.T.Context(), "billing"))
		}, "group billing", mirrorcall.DeletedHere},
		"its offsets are deleted here": {func(s fixture.Sites) {
			s.MustAdmin(kadm.NewClient(s.Target.Admin).DeleteOffsets(s.T.Context(), "billing", kadm.TopicsSet{"orders": {0: {}}}))
		}, "group billing", mirrorcall.DeletedHere},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				s := fixture.NewSites(t, 1, 1)
				s.Target.AdminListeners = true
				s.Source.Start()
				s.Target.Start()
				c.change(guardOrders(s))
				loseSourceAndRestart(s)
				wantNoWindow(s, c.place, c.cause)
			})
		})
	}
}

func TestWindow_IsKnownAgainAfterARound(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := guardOrders(fixture.StartSites(t, 1, 1))
		admin := kadm.NewClient(s.Target.Admin)
		s.Target.CreateTopic(s.Target.Admin, "own", 1, 1)
		s.Target.SeekGroup("local", "own", 0)
		s.MustAdmin(admin.DeleteGroup(t.Context(), "local"))
		if status := s.Status(); status.Window == mirrorcall.Never {
			t.Errorf("a group of another topic has cost the window: %+v", status.Omitted)
		}
		s.MustAdmin(admin.DeleteGroup(t.Context(), "billing"))
		s.MustAdmin(admin.DeleteTopic(t.Context(), "orders"))
		awaitWindow(s)
		s.WantPosition("billing", "orders", 4)
		wantEqual(s, "orders", 10)

		// A topic that the source has deleted must not make the replication lag unknown.
		s.MustAdmin(kadm.NewClient(s.Source.Admin).DeleteTopic(t.Context(), "orders"))
		if status := s.AwaitRounds(); status.Window == mirrorcall.Never || status.Listed != 1 {
			t.Errorf("the window is %v, with %+v", status.Window, status.Omitted)
		}
	})
}

func TestWindow_HealthFailsWithoutACopy(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := guardOrders(fixture.StartSites(t, 1, 1))
		s.MustAdmin(kadm.NewClient(s.Source.Admin).DeleteTopic(t.Context(), "orders"))
		s.Topic("orders", 1)
		fails := func() bool { return finding.AnyUnhealthy(mirrorstatus.Summarize(s.Status()).Problems) }
		if <-time.After(4 * time.Minute); fails() {
			t.Errorf("health fails within the limit: %v", mirrorstatus.Summarize(s.Status()).Problems)
		}
		// neither this call nor a restart resets the timer
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "orders"})
		s.Target.Brokers[0].Kill(1)
		s.Target.StartAll()
		if <-time.After(90 * time.Second); !fails() || s.Status().Exposure() < 5*time.Minute {
			t.Errorf("after %v without a copy: %v", s.Status().Exposure(), mirrorstatus.Summarize(s.Status()).Problems)
		}
	})
}

func TestWindow_NamesEveryGroupThatIsLeftOut(t *testing.T) {
	const groups = controller.OmissionsAtOnce + 1
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		// too small for the offset metadata that seek commits
		s.Target.Settings = append(s.Target.Settings, brokertest.Setting("offset.metadata.max.bytes", "1"))
		s.Source.Start()
		s.Target.Start()
		s.Topic("orders", 1)
		for i := range groups {
			s.Source.SeekGroup(fmt.Sprint("group", i), "orders", 0)
		}
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitRounds()
		loseSourceAndRestart(s)
		if omitted, missing := len(s.Status().Omitted), len(s.Plan(fixture.Forced).Missing); omitted != groups || missing < groups {
			t.Errorf("of %d groups, the status names %d and the plan %d", groups, omitted, missing)
		}
		if s.WantPromoted(fixture.Forced); len(s.Status().Omitted) != groups {
			t.Error("the fail-over has forgotten them")
		}
	})
}

func TestWindow_IsNotStatedByABrokerThatIsCutOff(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 3, 1)
		s.Target.AdminListeners = true
		s.Source.Start()
		s.Target.Start()
		b := guardOrders(s).Target.Brokers[0]
		s.Target.World.Network.Partition([]string{b.Host}, s.Target.OtherHosts(b), true)
		defer s.Target.World.Network.Partition([]string{b.Host}, s.Target.OtherHosts(b), false)
		var told mirrorcall.Links
		_, body := b.Get("/v1/mirrors")
		if err := json.Unmarshal([]byte(body), &told); err != nil || len(told.Links) != 1 || told.Links[0].Window != mirrorcall.Never {
			t.Errorf("the others may have deleted a mirror, and it says %s (%v)", body, err)
		}
	})
}

// The source's metadata omits both deleted topics and topics that the link is no longer authorized to see. The
// second case must make the replication lag (RPO) unknown.
func TestWindow_IsUnknownForAHiddenTopic(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Target.AdminListeners = true
		s.Source.Brokers[0].Settings = []config.Setting{brokertest.Setting("super.users", "User:ANONYMOUS")}
		s.Source.Start()
		s.Target.Start()
		guardOrders(s)
		rights := kadm.NewACLs().Allow("User:ANONYMOUS").Groups("*").Clusters().Operations(kadm.OpAll).
			ResourcePatternType(kadm.ACLPatternLiteral)
		s.MustAdmin(kadm.NewClient(s.Source.Admin).CreateACLs(t.Context(), rights))
		s.Source.SetSecurityMode(s.Source.Admin, "enforce")
		s.Source.Brokers[0].Kill(1)
		s.Source.Brokers[0].Settings = nil
		s.Source.StartAll()
		<-time.After(time.Minute)
		wantNoWindow(s, "orders", mirrorsource.Forbidden)
	})
}
