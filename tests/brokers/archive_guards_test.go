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

// pointBeforeATrim returns a point with records of "orders" that the next point has not.
func (v vault) pointBeforeATrim() string {
	v.topic("orders", 1)
	v.produce(v.admin, "orders", 0, 0, 3)
	first := v.point()
	v.produce(v.admin, "orders", 0, 3, 6)
	v.mustTrim("orders", 3)
	v.point()
	return first.Point
}

// spoiled is an error if a point cannot be read whole.
func (v vault) spoiled(point string) error {
	if notes := v.damage(point); len(notes) > 0 {
		return fmt.Errorf("point %s is spoiled: %v", point, notes)
	}
	return nil
}

// keptPointStaysWhole: older points expire, while this one has a topic that is purged and records that are trimmed.
func keptPointStaysWhole(t *testing.T, faults string) error {
	v := plantedVault(t, faults, config.ArchiveIntervalKey, "10000", config.DeletedKeptForKey, "0")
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
	return v.spoiled(point)
}

// listedPointStaysWhole: the store refuses to delete points, so one that has expired can still be chosen.
func listedPointStaysWhole(t *testing.T, faults string) error {
	v := plantedVault(t, faults, config.ArchiveIntervalKey, "5000")
	point, chunk := v.pointBeforeATrim(), v.stored(".chunk")[0]
	heal := v.store.Inject(vfs.Fault{Op: vfs.OpRemove, Path: "*.point"})
	v.setForAll(config.ArchiveHistoryKey, "1000")
	<-time.After(30 * time.Second)
	harm := v.spoiled(point)
	heal()
	v.eventually("the chunk goes after its point", func() bool { return !slices.Contains(v.stored(".chunk"), chunk) })
	return harm
}

// nothingGoesByAnEmptyListing: the store shows neither points nor claims for a while, so it would not show another owner either.
func nothingGoesByAnEmptyListing(t *testing.T, faults string) error {
	v := plantedVault(t, faults, config.ArchiveIntervalKey, "5000")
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
	return v.spoiled(point)
}

// formerOwnerDeletesNothing: the next thing that it does after another cluster's claim is an expiry, and not a point.
func formerOwnerDeletesNothing(t *testing.T, faults string) error {
	v := plantedVault(t, faults)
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

// displacedPointIsNotAnnounced: the new owner has not seen that point, and restores would not take it.
func displacedPointIsNotAnnounced(t *testing.T, faults string) error {
	v := plantedVault(t, faults)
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
	if answer, _ := v.try(call); answer.Point != nil { // a displaced cluster refuses
		return errors.New("`archive point` succeeds in an archive that another cluster owns")
	}
	if got := v.state().Ownership; got != "displaced" {
		t.Errorf("the former owner is %s", got)
	}
	return nil
}
