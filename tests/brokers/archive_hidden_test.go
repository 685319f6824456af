package brokers_test

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/platform/vfs"
)

// newOwner is a cluster that has claimed an archive while the store hid the only restore point with offsets 6 to 8
// of "orders".
type newOwner struct {
	archiveRig
	hidden string
	want   []string // the records of the hidden restore point
	show   func()
}

func startNewOwner(t *testing.T) (h newOwner) {
	v := startArchiveRig(t, 1)
	v.backUpThreeChunks()
	h.hidden, h.want = v.reading().Verified, v.records("orders")
	v.stopAll()
	h.show = v.takeAway(h.hidden + ".point")
	h.archiveRig = v.another(1)
	h.awaitRestore(h.beginRestore(restoreOrders))
	h.call(claimCall)
	h.verifiedPoint()
	return h
}

// expireAdopted expires the restore points that were visible at the time of the claim, and waits until they are
// deleted.
func (h newOwner) expireAdopted() {
	h.setForAll(config.ArchiveHistoryKey, "0")
	h.eventually("the adopted points go", func() bool { return strings.HasPrefix(h.listed()[0].Point, "2-") })
}

func (v archiveRig) awaitSaid(texts ...string) {
	v.t.Helper()
	v.eventually(fmt.Sprintf("health says %q", texts), func() bool {
		return slices.ContainsFunc(archivestatus.Findings(v.state()), func(t archivestatus.Finding) bool {
			return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(t.Text+t.Fix, text) })
		})
	})
}

func (v archiveRig) wantExpired(who, point string) {
	v.t.Helper()
	if p := v.listed()[0]; p.Point != point || archivestatus.StateText(p.Head, p.Health) != "expired" {
		v.t.Errorf("%s lists %s as %s", who, p.Point, archivestatus.StateText(p.Head, p.Health))
	}
	shown := v.call(archivecall.Call{Kind: archivecall.Show, Choice: archivecall.Choice{Point: point}})
	if state := archivestatus.StateText(*shown.Point, shown.Health); state != "expired" {
		v.t.Errorf("%s shows %s as %s", who, point, state)
	}
}

func TestHidden_APointThatAppearsAfterTheFirstExpiryStaysUntilItIsJudged(t *testing.T) {
	for name, fix := range map[string]func(h newOwner){
		"restored": func(h newOwner) { h.wantRestored("orders", h.hidden, h.want) },
		"given up": func(h newOwner) { h.call(forcedClaim) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				h := startNewOwner(t)
				h.expireAdopted()
				h.show()
				h.setForAll(config.ArchiveIntervalKey, "5000")
				<-time.After(2 * time.Minute)
				if len(h.stored(h.hidden+".point")) == 0 {
					t.Fatal("the only point with the offsets 6 to 8 is deleted")
				}
				if notes := h.damage(h.hidden); len(notes) > 0 {
					t.Errorf("its objects are deleted: %+v", notes)
				}
				if points := h.stored(".point"); len(points) > 6 {
					t.Errorf("the owner's own points stay, too: %q", points)
				}
				h.awaitSaid(h.hidden, "offsets 6 to 8", "archive claim --force")
				h.wantFailure(claimCall, archivecall.Refused, "offsets 6 to 8")
				fix(h)
				h.eventually("it is deleted", func() bool { return len(h.stored(h.hidden+".point")) == 0 })
				h.awaitNoTrouble()
			})
		})
	}
}

func TestHidden_APointThatIsListedAndCannotBeReadKeepsItsObjects(t *testing.T) {
	bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		h.expireAdopted()
		h.show()
		heal := h.store.Inject(vfs.Fault{Op: vfs.OpOpen, Path: h.hidden + ".point", Err: fs.ErrNotExist})
		h.setForAll(config.ArchiveIntervalKey, "5000")
		<-time.After(2 * time.Minute)
		heal()
		h.wantRestored("orders", h.hidden, h.want)
	})
}

func TestHidden_APointWhoseObjectsWentMeanwhileIsNamedAndNeverComplete(t *testing.T) {
	bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		old := h.stored(".chunk")
		h.expireAdopted()
		h.setForAll(config.ArchiveIntervalKey, "5000")
		h.eventually("the adopted chunks go", func() bool { return len(h.stored(".chunk")) == len(old)-3 })
		h.show()
		other := h.anotherOn("third", 1)
		h.wantExpired("the owner", h.hidden)
		other.wantExpired("another cluster", h.hidden)
		h.awaitSaid(h.hidden, "have left the store", "archive claim --force")
		h.stopAll()
		other.awaitRestore(other.beginRestore(restoreOrders))
		other.call(claimCall)
		other.verifiedPoint()
		other.wantExpired("the next owner", h.hidden)
		other.setForAll(config.ArchiveIntervalKey, "5000")
		other.setForAll(config.ArchiveHistoryKey, "0")
		other.awaitSaid(h.hidden, "have left the store", "archive claim --force")
		other.call(forcedClaim)
		other.eventually("it is deleted", func() bool { return len(h.stored(h.hidden+".point")) == 0 })
	})
}

// The owner may delete expired objects before its next restore point tells other clusters about the expiry.
func TestHidden_OtherClustersKnowAtOnceThatItHasExpired(t *testing.T) {
	bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		h.expireAdopted()
		h.show()
		h.anotherOn("third", 1).wantExpired("another cluster", h.hidden)
	})
}

func TestHidden_APointIsNamedAlsoWhileNoOtherExpires(t *testing.T) {
	bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		h.expireAdopted()
		h.setForAll(config.ArchiveHistoryKey, "600000")
		h.setForAll(config.ArchiveIntervalKey, "60000")
		h.show()
		h.awaitSaid(h.hidden, "archive claim --force")
	})
}

func TestHidden_APointIsSoundOnlyIfAScrubHasSeenIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		verdictOf := func(point string) archivecall.Verdict {
			return h.call(archivecall.Call{Kind: archivecall.Show, Choice: archivecall.Choice{Point: point}}).Health.Verdict
		}
		oldest := h.listed()[0].Point
		h.setForAll(config.ArchiveScrubKey, "60000")
		<-time.After(time.Minute)
		h.eventually("the adopted points are sound", func() bool { return verdictOf(oldest) == archivecall.VerdictVerified })
		h.show()
		if verdict := verdictOf(h.hidden); verdict != archivecall.VerdictUnread {
			t.Errorf("nobody has read it, and it is %s", verdict)
		}
		<-time.After(time.Minute)
		h.eventually("the next scrub reads it", func() bool { return verdictOf(h.hidden) == archivecall.VerdictVerified })
		h.call(forcedClaim)
		h.expireAdopted()
		h.eventually("the notes go with the points", func() bool { return len(h.stored(".scrubbed")) == 0 })
	})
}

func TestHidden_APointThatWasRefusedKeepsItsObjectsWhenItIsHiddenAgain(t *testing.T) {
	for name, prepare := range map[string]func(h newOwner){"before the first expiry": func(newOwner) {},
		"after it": newOwner.expireAdopted} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				h := startNewOwner(t)
				prepare(h)
				h.show()
				h.setForAll(config.ArchiveHistoryKey, "0")
				h.setForAll(config.ArchiveIntervalKey, "5000")
				h.awaitSaid(h.hidden, "offsets 6 to 8")
				show := h.takeAway(h.hidden + ".point")
				<-time.After(5 * time.Minute)
				h.awaitSaid(h.hidden, "no longer lists")
				show()
				h.wantRestored("orders", h.hidden, h.want)
				h.takeAway(h.hidden + ".point")
				_, _ = h.try(forcedClaim) // the warning may have cleared already
				h.eventually("the adopted points go", func() bool { return strings.HasPrefix(h.listed()[0].Point, "2-") })
				h.awaitNoTrouble()
			})
		})
	}
}

func TestHidden_TheLastAdoptedPointIsListedWhenItIsLost(t *testing.T) {
	bubble(t, func(t *testing.T) {
		h := startNewOwner(t)
		adopted := slices.DeleteFunc(h.listed(), func(l archivecall.PointInfo) bool { return strings.HasPrefix(l.Point, "2-") })
		last := adopted[len(adopted)-1].Point
		h.takeAway(last + ".point")
		if !slices.ContainsFunc(h.listed(), func(l archivecall.PointInfo) bool { return l.Point == last && l.Error != nil }) {
			t.Errorf("%s is not listed as missing", last)
		}
	})
}

func TestHidden_APointThatTheOwnerHasSeenOnceKeepsItsObjects(t *testing.T) {
	for name, see := range map[string]func(h newOwner){
		"in a list":      func(h newOwner) { h.listed() },
		"in a new point": func(h newOwner) { h.point() },
		"in a dry claim": func(h newOwner) {
			h.wantFailure(archivecall.Call{Kind: claimCall.Kind, DryRun: true}, archivecall.Refused, "6 to 8")
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				h := startNewOwner(t)
				h.show()
				see(h)
				show := h.takeAway(h.hidden + ".point")
				h.setForAll(config.ArchiveHistoryKey, "0")
				h.setForAll(config.ArchiveIntervalKey, "5000")
				h.awaitSaid(h.hidden, "no longer lists")
				show()
				h.wantRestored("orders", h.hidden, h.want)
			})
		})
	}
}
