package backups_test

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// newOwner is a cluster that has claimed an archive while the store hid the only restore point with offsets 6 to 8
// of "orders".
type newOwner struct {
	fixture.ArchiveCluster
	hidden string
	want   []string // the records of the hidden restore point
	show   func()
}

func startNewOwner(t *testing.T) (h newOwner) {
	v := fixture.StartArchiveCluster(t, 1)
	backUpThreeChunks(v)
	h.hidden, h.want = v.ReadBack().Verified, v.Records("orders")
	v.StopAll()
	h.show = takeAway(v, h.hidden+".point")
	h.ArchiveCluster = v.Another(1)
	h.AwaitRestore(h.BeginRestore(fixture.RestoreOrders))
	h.Call(claimCall)
	h.VerifiedPoint()
	return h
}

// expireAdopted expires the restore points that were visible at the time of the claim, and waits until they are
// deleted.
func (h newOwner) expireAdopted() {
	setForAll(h.ArchiveCluster, config.ArchiveHistoryKey, "0")
	h.Await("the adopted points go", func() bool { return strings.HasPrefix(h.Points()[0].Point, "2-") })
}

func awaitSaid(v fixture.ArchiveCluster, texts ...string) {
	v.T.Helper()
	v.Await(fmt.Sprintf("health says %q", texts), func() bool {
		return slices.ContainsFunc(archivestatus.Findings(v.State()), func(t finding.Finding) bool {
			return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(t.Text+t.Fix, text) })
		})
	})
}

func wantExpired(v fixture.ArchiveCluster, who, point string) {
	v.T.Helper()
	if p := v.Points()[0]; p.Point != point || archivestatus.StateText(p.Head, p.Health) != "expired" {
		v.T.Errorf("%s lists %s as %s", who, p.Point, archivestatus.StateText(p.Head, p.Health))
	}
	shown := v.Call(archivecall.Call{Kind: archivecall.Show, Choice: archivecall.Choice{Point: point}})
	if state := archivestatus.StateText(*shown.Point, shown.Health); state != "expired" {
		v.T.Errorf("%s shows %s as %s", who, point, state)
	}
}

func TestHidden_APointThatAppearsAfterTheFirstExpiryStaysUntilItIsJudged(t *testing.T) {
	for name, fix := range map[string]func(h newOwner){
		"restored": func(h newOwner) { h.WantRestored("orders", h.hidden, h.want) },
		"given up": func(h newOwner) { h.Call(forcedClaim) },
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				h := startNewOwner(t)
				h.expireAdopted()
				h.show()
				setForAll(h.ArchiveCluster, config.ArchiveIntervalKey, "5000")
				<-time.After(2 * time.Minute)
				if len(h.Stored(h.hidden+".point")) == 0 {
					t.Fatal("the only point with the offsets 6 to 8 is deleted")
				}
				if notes := damageOf(h.ArchiveCluster, h.hidden); len(notes) > 0 {
					t.Errorf("its objects are deleted: %+v", notes)
				}
				if points := h.Stored(".point"); len(points) > 6 {
					t.Errorf("the owner's own points stay, too: %q", points)
				}
				awaitSaid(h.ArchiveCluster, h.hidden, "offsets 6 to 8", "archive claim --force")
				wantFailure(h.ArchiveCluster, claimCall, archivecall.Refused, "offsets 6 to 8")
				fix(h)
				h.Await("it is deleted", func() bool { return len(h.Stored(h.hidden+".point")) == 0 })
				awaitNoTrouble(h.ArchiveCluster)
			})
		})
	}
}

func TestHidden_APointThatIsListedAndCannotBeReadKeepsItsObjects(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		h.expireAdopted()
		h.show()
		heal := h.Store.Inject(vfs.Fault{Op: vfs.OpOpen, Path: h.hidden + ".point", Err: fs.ErrNotExist})
		setForAll(h.ArchiveCluster, config.ArchiveIntervalKey, "5000")
		<-time.After(2 * time.Minute)
		heal()
		h.WantRestored("orders", h.hidden, h.want)
	})
}

func TestHidden_APointWhoseObjectsWentMeanwhileIsNamedAndNeverComplete(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		old := h.Stored(".chunk")
		h.expireAdopted()
		setForAll(h.ArchiveCluster, config.ArchiveIntervalKey, "5000")
		h.Await("the adopted chunks go", func() bool { return len(h.Stored(".chunk")) == len(old)-3 })
		h.show()
		other := h.AnotherOn("third", 1)
		wantExpired(h.ArchiveCluster, "the owner", h.hidden)
		wantExpired(other, "another cluster", h.hidden)
		awaitSaid(h.ArchiveCluster, h.hidden, "have left the store", "archive claim --force")
		h.StopAll()
		other.AwaitRestore(other.BeginRestore(fixture.RestoreOrders))
		other.Call(claimCall)
		other.VerifiedPoint()
		wantExpired(other, "the next owner", h.hidden)
		setForAll(other, config.ArchiveIntervalKey, "5000")
		setForAll(other, config.ArchiveHistoryKey, "0")
		awaitSaid(other, h.hidden, "have left the store", "archive claim --force")
		other.Call(forcedClaim)
		other.Await("it is deleted", func() bool { return len(h.Stored(h.hidden+".point")) == 0 })
	})
}

// The owner may delete expired objects before its next restore point tells other clusters about the expiry.
func TestHidden_OtherClustersKnowAtOnceThatItHasExpired(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		h.expireAdopted()
		h.show()
		wantExpired(h.AnotherOn("third", 1), "another cluster", h.hidden)
	})
}

func TestHidden_APointIsNamedAlsoWhileNoOtherExpires(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		h.expireAdopted()
		setForAll(h.ArchiveCluster, config.ArchiveHistoryKey, "600000")
		setForAll(h.ArchiveCluster, config.ArchiveIntervalKey, "60000")
		h.show()
		awaitSaid(h.ArchiveCluster, h.hidden, "archive claim --force")
	})
}

func TestHidden_APointIsSoundOnlyIfAScrubHasSeenIt(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		verdictOf := func(point string) archivecall.Verdict {
			return h.Call(archivecall.Call{Kind: archivecall.Show, Choice: archivecall.Choice{Point: point}}).Health.Verdict
		}
		oldest := h.Points()[0].Point
		setForAll(h.ArchiveCluster, config.ArchiveScrubKey, "60000")
		<-time.After(time.Minute)
		h.Await("the adopted points are sound", func() bool { return verdictOf(oldest) == archivecall.VerdictVerified })
		h.show()
		if verdict := verdictOf(h.hidden); verdict != archivecall.VerdictUnread {
			t.Errorf("nobody has read it, and it is %s", verdict)
		}
		<-time.After(time.Minute)
		h.Await("the next scrub reads it", func() bool { return verdictOf(h.hidden) == archivecall.VerdictVerified })
		h.Call(forcedClaim)
		h.expireAdopted()
		h.Await("the notes go with the points", func() bool { return len(h.Stored(".scrubbed")) == 0 })
	})
}

func TestHidden_APointThatWasRefusedKeepsItsObjectsWhenItIsHiddenAgain(t *testing.T) {
	for name, prepare := range map[string]func(h newOwner){"before the first expiry": func(newOwner) {},
		"after it": newOwner.expireAdopted} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				h := startNewOwner(t)
				prepare(h)
				h.show()
				setForAll(h.ArchiveCluster, config.ArchiveHistoryKey, "0")
				setForAll(h.ArchiveCluster, config.ArchiveIntervalKey, "5000")
				awaitSaid(h.ArchiveCluster, h.hidden, "offsets 6 to 8")
				show := takeAway(h.ArchiveCluster, h.hidden+".point")
				<-time.After(5 * time.Minute)
				awaitSaid(h.ArchiveCluster, h.hidden, "no longer lists")
				show()
				h.WantRestored("orders", h.hidden, h.want)
				takeAway(h.ArchiveCluster, h.hidden+".point")
				_, _ = h.Try(forcedClaim) // the warning may have cleared already
				h.Await("the adopted points go", func() bool { return strings.HasPrefix(h.Points()[0].Point, "2-") })
				awaitNoTrouble(h.ArchiveCluster)
			})
		})
	}
}

func TestHidden_TheLastAdoptedPointIsListedWhenItIsLost(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		adopted := slices.DeleteFunc(h.Points(), func(l archivecall.PointInfo) bool { return strings.HasPrefix(l.Point, "2-") })
		last := adopted[len(adopted)-1].Point
		takeAway(h.ArchiveCluster, last+".point")
		if !slices.ContainsFunc(h.Points(), func(l archivecall.PointInfo) bool { return l.Point == last && l.Error != nil }) {
			t.Errorf("%s is not listed as missing", last)
		}
	})
}

func TestHidden_APointThatTheOwnerHasSeenOnceKeepsItsObjects(t *testing.T) {
	for name, see := range map[string]func(h newOwner){
		"in a list":      func(h newOwner) { h.Points() },
		"in a new point": func(h newOwner) { h.Point() },
		"in a dry claim": func(h newOwner) {
			wantFailure(h.ArchiveCluster, archivecall.Call{Kind: claimCall.Kind, DryRun: true}, archivecall.Refused, "6 to 8")
		},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				h := startNewOwner(t)
				h.show()
				see(h)
				show := takeAway(h.ArchiveCluster, h.hidden+".point")
				setForAll(h.ArchiveCluster, config.ArchiveHistoryKey, "0")
				setForAll(h.ArchiveCluster, config.ArchiveIntervalKey, "5000")
				awaitSaid(h.ArchiveCluster, h.hidden, "no longer lists")
				show()
				h.WantRestored("orders", h.hidden, h.want)
			})
		})
	}
}
