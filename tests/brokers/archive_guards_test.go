package brokers_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

// pointBeforeATrim returns a restore point that has records of "orders" which are trimmed before the next restore
// point.
func (v archiveRig) pointBeforeATrim() string {
	v.topic("orders", 1)
	v.produce(v.admin, "orders", 0, 0, 3)
	first := v.point()
	v.produce(v.admin, "orders", 0, 3, 6)
	v.mustTrim("orders", 3)
	v.point()
	return first.Point
}

// verifyPoint returns an error if any part of the restore point cannot be read.
func (v archiveRig) verifyPoint(point string) error {
	if notes := v.damage(point); len(notes) > 0 {
		return fmt.Errorf("point %s is spoiled: %v", point, notes)
	}
	return nil
}

// keptPointStaysWhole checks that a retained restore point stays readable while older points expire. The retained
// point has a topic that is later purged and records that are later trimmed.
func keptPointStaysWhole(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults, config.ArchiveIntervalKey, "10000", config.DeletedKeptForKey, "0")
	v.setForAll(config.ArchiveHistoryKey, "60000")
	<-time.After(80 * time.Second)
	v.topic("purged", 1)
	v.produce(v.admin, "purged", 0, 0, 3)
	point := v.pointBeforeATrim()
	v.deleteTopic("purged")
	before := v.state().Brokers[0].Deleted
	<-time.After(45 * time.Second)
	if v.state().Brokers[0].Deleted == before {
		t.Fatal("nothing has expired: this test shows nothing")
	}
	return v.verifyPoint(point)
}

// listedPointStaysWhole checks that an expired restore point stays readable while the store refuses to delete it,
// because a restore can still choose that point.
func listedPointStaysWhole(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults, config.ArchiveIntervalKey, "5000")
	point, chunk := v.pointBeforeATrim(), v.stored(".chunk")[0]
	heal := v.store.Inject(vfs.Fault{Op: vfs.OpRemove, Path: "*.point"})
	v.setForAll(config.ArchiveHistoryKey, "1000")
	<-time.After(30 * time.Second)
	harm := v.verifyPoint(point)
	heal()
	v.eventually("the chunk goes after its point", func() bool { return !slices.Contains(v.stored(".chunk"), chunk) })
	return harm
}

// nothingGoesByAnEmptyListing checks that nothing is stored or deleted while the store lists neither restore points
// nor claims. Such a store would also hide the claim of another owner.
func nothingGoesByAnEmptyListing(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults, config.ArchiveIntervalKey, "5000")
	point := v.pointBeforeATrim()
	points := path.Dir(v.stored(".point")[0])
	v.must(v.store.Rename(points, "/hidden"))
	v.setForAll(config.ArchiveHistoryKey, "1000")
	<-time.After(30 * time.Second)
	if made := v.stored(".point"); len(made) > 0 {
		return fmt.Errorf("it has gone on with %q", made)
	}
	if why := v.state().Watch.PointError; why == nil || why.Cause != objects.NoStore {
		t.Errorf("the controller's trouble is %v", why)
	}
	v.setForAll(config.ArchiveHistoryKey, "3600000")
	v.must(v.store.Rename("/hidden", points))
	return v.verifyPoint(point)
}

// formerOwnerDeletesNothing checks that a cluster deletes no restore points after another cluster has claimed the
// archive, even if its next action is an expiry and not a new point.
func formerOwnerDeletesNothing(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults)
	v.pointBeforeATrim()
	v.another(1).call(archivecall.Call{Kind: archivecall.Claim, Force: true})
	adopted := v.stored(".point")
	v.setForAll(config.ArchiveHistoryKey, "0")
	<-time.After(20 * time.Second)
	left := v.stored(".point")
	if gone := slices.DeleteFunc(adopted, func(name string) bool { return slices.Contains(left, name) }); len(gone) > 0 {
		return fmt.Errorf("it has deleted %q", gone)
	}
	if got := v.state().Ownership; got != "displaced" {
		t.Errorf("the former owner is %s", got)
	}
	return nil
}

// displacedPointIsNotAnnounced checks that a restore point which is stored after another cluster's claim is not
// reported as a success. The new owner has not seen that point, and restores would not use it.
func displacedPointIsNotAnnounced(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults)
	v.point()
	w := v.another(1)
	var isStoring atomic.Bool
	v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
		if op == vfs.OpWrite && strings.Contains(name, ".point") && !isStoring.Swap(true) {
			return 5 * time.Second
		}
		return 0
	})
	call := archivecall.Call{Kind: archivecall.Point}
	call.After = v.call(call).After
	v.eventually("the point is being stored", isStoring.Load)
	w.call(archivecall.Call{Kind: archivecall.Claim, Force: true})
	<-time.After(10 * time.Second)
	if answer, _ := v.try(call); answer.Point != nil { // a cluster that has lost ownership refuses the call
		return errors.New("`archive point` succeeds in an archive that another cluster owns")
	}
	if got := v.state().Ownership; got != "displaced" {
		t.Errorf("the former owner is %s", got)
	}
	return nil
}
