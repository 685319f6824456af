package backups_test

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
	"holdfast/tests/harness/fixture"
)

var guards = []fixture.Guard{
	{Name: "a restore after a cancel", Run: restoreAfterACancel, Plants: []string{"half-copy-counts"}},
	{Name: "a restore after a finish", Run: restoreAfterAFinish, Plants: []string{"half-copy-counts"}},
	{Name: "a claim with half copies", Run: claimWithHalfCopies, Plants: []string{"half-copy-counts"}},
	{Name: "a copy of a running restore", Run: copyOfAHalfCopy(false), Plants: []string{"half-copy-counts"}},
	{Name: "a copy of a finished restore", Run: copyOfAHalfCopy(true), Plants: []string{"half-copy-counts"}},
	{Name: "a kept point", Run: keptPointStaysWhole, Plants: []string{"purge-before-expiry", "sweep-by-newest"}},
	{Name: "an expired point that cannot be deleted", Run: listedPointStaysWhole, Plants: []string{"objects-before-points"}},
	{Name: "a listing without the claim", Run: nothingGoesByAnEmptyListing, Plants: []string{"listing-without-claim"}},
	{Name: "a former owner", Run: formerOwnerDeletesNothing, Plants: []string{"delete-for-any-owner"}},
	{Name: "a claim while a point is stored", Run: displacedPointIsNotAnnounced, Plants: []string{"point-without-check"}},
}

func TestCopying_Guards(t *testing.T) { fixture.CheckGuards(t, guards) }

// pointBeforeATrim returns a restore point that has records of "orders" which are trimmed before the next restore
// point.
func pointBeforeATrim(v fixture.ArchiveCluster) string {
	v.Topic("orders", 1)
	v.Produce(v.Admin, "orders", 0, 0, 3)
	first := v.Point()
	v.Produce(v.Admin, "orders", 0, 3, 6)
	v.MustTrim("orders", 3)
	v.Point()
	return first.Point
}

// verifyPoint returns an error if any part of the restore point cannot be read.
func verifyPoint(v fixture.ArchiveCluster, point string) error {
	if notes := damageOf(v, point); len(notes) > 0 {
		return fmt.Errorf("point %s is spoiled: %v", point, notes)
	}
	return nil
}

// keptPointStaysWhole checks that a retained restore point stays readable while older points expire. The retained
// point has a topic that is later purged and records that are later trimmed.
func keptPointStaysWhole(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults, config.ArchiveIntervalKey, "10000", config.DeletedKeptForKey, "0")
	setForAll(v, config.ArchiveHistoryKey, "60000")
	<-time.After(80 * time.Second)
	v.Topic("purged", 1)
	v.Produce(v.Admin, "purged", 0, 0, 3)
	point := pointBeforeATrim(v)
	deleteTopic(v, "purged")
	before := v.State().Brokers[0].Deleted
	<-time.After(45 * time.Second)
	if v.State().Brokers[0].Deleted == before {
		t.Fatal("nothing has expired: this test shows nothing")
	}
	return verifyPoint(v, point)
}

// listedPointStaysWhole checks that an expired restore point stays readable while the store refuses to delete it,
// because a restore can still choose that point.
func listedPointStaysWhole(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults, config.ArchiveIntervalKey, "5000")
	point, chunk := pointBeforeATrim(v), v.Stored(".chunk")[0]
	heal := v.Store.Inject(vfs.Fault{Op: vfs.OpRemove, Path: "*.point"})
	setForAll(v, config.ArchiveHistoryKey, "1000")
	<-time.After(30 * time.Second)
	harm := verifyPoint(v, point)
	heal()
	v.Await("the chunk goes after its point", func() bool { return !slices.Contains(v.Stored(".chunk"), chunk) })
	return harm
}

// nothingGoesByAnEmptyListing checks that nothing is stored or deleted while the store lists neither restore points
// nor claims. Such a store would also hide the claim of another owner.
func nothingGoesByAnEmptyListing(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults, config.ArchiveIntervalKey, "5000")
	point := pointBeforeATrim(v)
	points := path.Dir(v.Stored(".point")[0])
	v.Must(v.Store.Rename(points, "/hidden"))
	setForAll(v, config.ArchiveHistoryKey, "1000")
	<-time.After(30 * time.Second)
	if made := v.Stored(".point"); len(made) > 0 {
		return fmt.Errorf("it has gone on with %q", made)
	}
	if why := v.State().Watch.PointError; why == nil || why.Cause != objects.NoStore {
		t.Errorf("the controller's trouble is %v", why)
	}
	setForAll(v, config.ArchiveHistoryKey, "3600000")
	v.Must(v.Store.Rename("/hidden", points))
	return verifyPoint(v, point)
}

// formerOwnerDeletesNothing checks that a cluster deletes no restore points after another cluster has claimed the
// archive, even if its next action is an expiry and not a new point.
func formerOwnerDeletesNothing(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults)
	pointBeforeATrim(v)
	v.Another(1).Call(archivecall.Call{Kind: archivecall.Claim, Force: true})
	adopted := v.Stored(".point")
	setForAll(v, config.ArchiveHistoryKey, "0")
	<-time.After(20 * time.Second)
	left := v.Stored(".point")
	if gone := slices.DeleteFunc(adopted, func(name string) bool { return slices.Contains(left, name) }); len(gone) > 0 {
		return fmt.Errorf("it has deleted %q", gone)
	}
	if got := v.State().Ownership; got != "displaced" {
		t.Errorf("the former owner is %s", got)
	}
	return nil
}

// displacedPointIsNotAnnounced checks that a restore point which is stored after another cluster's claim is not
// reported as a success. The new owner has not seen that point, and restores would not use it.
func displacedPointIsNotAnnounced(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults)
	v.Point()
	w := v.Another(1)
	var isStoring atomic.Bool
	v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
		if op == vfs.OpWrite && strings.Contains(name, ".point") && !isStoring.Swap(true) {
			return 5 * time.Second
		}
		return 0
	})
	call := archivecall.Call{Kind: archivecall.Point}
	call.After = v.Call(call).After
	v.Await("the point is being stored", isStoring.Load)
	w.Call(archivecall.Call{Kind: archivecall.Claim, Force: true})
	<-time.After(10 * time.Second)
	if answer, _ := v.Try(call); answer.Point != nil { // a cluster that has lost ownership refuses the call
		return errors.New("`archive point` succeeds in an archive that another cluster owns")
	}
	if got := v.State().Ownership; got != "displaced" {
		t.Errorf("the former owner is %s", got)
	}
	return nil
}
