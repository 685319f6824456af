package brokers_test

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
)

// backUpAndPurge creates, backs up and deletes a topic. It returns the topic's directory in the store, which has
// one chunk and one manifest per partition.
func (v archiveRig) backUpAndPurge(topic string, partitions int32) (dir string) {
	v.topic(topic, partitions)
	for i := range partitions {
		v.produce(v.admin, topic, i, 0, 1)
	}
	v.point()
	a := v.call(archivecall.Call{Kind: archivecall.Show, Topics: []string{topic}})
	v.deleteTopic(topic)
	return path.Join(storeDir, a.Archive, a.Topics[0].ID.String())
}

func (v archiveRig) storedIn(dir string) []string {
	return slices.DeleteFunc(v.stored(""), func(name string) bool { return !strings.HasPrefix(name, dir+"/") })
}

// deletion returns the pending deletion of the given kind, or the zero value if the broker reports no such backlog.
func (v archiveRig) deletion(of archivecall.DeletionKind) archivecall.Deletion {
	for _, w := range v.state().Brokers {
		if i := slices.IndexFunc(w.Deletions, func(d archivecall.Deletion) bool { return d.Kind == of }); i >= 0 {
			return w.Deletions[i]
		}
	}
	return archivecall.Deletion{}
}

func startPurgingRig(t *testing.T) archiveRig {
	return startArchiveRig(t, 1, config.ArchiveIntervalKey, "5000", config.DeletedKeptForKey, "0")
}

func TestArchive_PointsAreMadeWhileAPurgedTopicGoes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		dir := v.backUpAndPurge("scratch", 20)
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRemove && strings.HasPrefix(name, dir) {
				return 2 * time.Second
			}
			return 0
		})
		defer func() { // a store call in progress outlives its broker
			v.store.SetLatency(v.world.Clock, func(vfs.Op, string, int) time.Duration { return 0 })
			<-time.After(2 * time.Second)
		}()
		v.setForAll(config.ArchiveHistoryKey, "0")
		v.eventually("the topic begins to go", func() bool { return len(v.storedIn(dir)) < 40 })
		<-time.After(70 * time.Second)
		if s := v.state(); s.Age > 10*time.Second || s.Points > 4 || len(v.storedIn(dir)) == 0 {
			t.Fatalf("with %d objects left, the newest of %d points began %v ago", len(v.storedIn(dir)), s.Points, s.Age)
		}
		v.awaitTrouble(archivestatus.Deleting, trouble.Passing)
		left := v.deletion(archivecall.PurgedTopics).Left
		v.boxes[0].kill(1)
		v.startAll()
		v.eventually("it goes on", func() bool { return v.deletion(archivecall.PurgedTopics).Left > 0 })
		if now := v.deletion(archivecall.PurgedTopics).Left; now > left || left >= 20 {
			t.Errorf("%d partitions were left, and %d after a restart", left, now)
		}
		v.eventually("the topic has gone", func() bool { return len(v.storedIn(dir)) == 0 })
		v.awaitNoTrouble()
	})
}

func TestArchive_AnObjectThatCannotBeDeletedStopsNoOther(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		v.point()
		locked := v.stored(".point")[:1]
		v.topic("orders", 1)
		for i := range 3 {
			v.produce(v.admin, "orders", 0, i, i+1)
			v.point()
		}
		locked = append(locked, v.stored(".chunk")[0])
		v.mustTrim("orders", 3)
		for _, topic := range []string{"first", "second"} {
			locked = append(locked, v.storedIn(v.backUpAndPurge(topic, 3))[0])
		}
		for _, name := range locked {
			v.store.Inject(vfs.Fault{Op: vfs.OpRemove, Path: name})
		}
		v.setForAll(config.ArchiveHistoryKey, "0")
		v.eventually("all others go", func() bool { return len(v.stored(".chunk"))+len(v.stored(".manifest")) == len(locked)-1 })
		v.awaitTrouble(archivestatus.Undeleted, trouble.Warning)
		for _, of := range []archivecall.DeletionKind{archivecall.ExpiredPoints, archivecall.PurgedTopics, archivecall.OldObjects} {
			if d := v.deletion(of); d.Error == nil || d.Left == 0 {
				t.Errorf("the status says of %s: %+v", of, d)
			}
		}
		v.store.Heal()
		v.awaitNoTrouble()
		if left := v.stored(""); slices.ContainsFunc(locked, func(name string) bool { return slices.Contains(left, name) }) {
			t.Errorf("of %q, the store still has some: %q", locked, left)
		}
	})
}

func TestArchive_AnExpiredPointThatStaysKeepsItsObjects(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		v.topic("purged", 1)
		v.produce(v.admin, "purged", 0, 0, 3)
		point := v.pointBeforeATrim()
		v.deleteTopic("purged")
		v.produce(v.admin, "orders", 0, 6, 9)
		before := v.stored(".chunk")
		v.point()
		later := slices.DeleteFunc(v.stored(".chunk"), func(name string) bool { return slices.Contains(before, name) })
		v.mustTrim("orders", 9)
		v.store.Inject(vfs.Fault{Op: vfs.OpRemove, Path: point + ".point"})
		v.setForAll(config.ArchiveHistoryKey, "0")
		v.awaitGone(later[0])
		<-time.After(time.Minute)
		v.wantWhole(point)
	})
}

func TestArchive_AStoreThatDeletesNothingGetsPoints(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		first := v.pointBeforeATrim()
		v.backUpAndPurge("scratch", 2)
		v.store.Inject(vfs.Fault{Op: vfs.OpRemove})
		v.setForAll(config.ArchiveHistoryKey, "120000")
		<-time.After(5 * time.Minute)
		v.awaitTrouble(archivestatus.Undeleted, trouble.Warning)
		var listings atomic.Int64
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpList && strings.HasSuffix(name, "/points") {
				listings.Add(1)
			}
			return 0
		})
		<-time.After(5 * time.Minute)
		s, listed := v.state(), len(v.stored(".point"))
		if s.Age > 10*time.Second || s.Points > 30 || listed < 100 || trouble.HasProblem(archivestatus.Findings(s)) {
			t.Errorf("the metadata has %d of %d points, the newest began %v ago: %v", s.Points, listed, s.Age, archivestatus.Findings(s))
		}
		if perPoint := listings.Load() / 60; perPoint > 4 {
			t.Errorf("the points are listed %d times for each", perPoint)
		}
		v.wantWhole(first)
	})
}

func TestArchive_NothingIsDeletedWithoutTheClaimOrTheOldestPoint(t *testing.T) {
	hide := func(v archiveRig, name string) (heal func()) {
		v.must(v.store.Rename(name, "/hidden"))
		return func() { v.must(v.store.Rename("/hidden", name)) }
	}
	refuse := func(v archiveRig, name string) func() { return v.store.Inject(vfs.Fault{Op: vfs.OpRead, Path: name}) }
	for how, spoil := range map[string]func(archiveRig, string) func(){"hidden": hide, "unreadable": refuse} {
		for _, kind := range []string{".claim", ".point"} {
			t.Run(fmt.Sprint(how, kind), func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					v := startArchiveRig(t, 1)
					v.pointBeforeATrim()
					before, names := v.stored(""), v.stored(kind)
					v.eventually("the points are read back", func() bool { return v.state().Reading.Unread == 0 })
					heal := spoil(v, names[len(names)-1])
					v.setForAll(config.ArchiveHistoryKey, "0")
					<-time.After(12 * time.Minute)
					if !slices.ContainsFunc(archivestatus.Findings(v.state()), func(t archivestatus.Finding) bool {
						return t.Cause == archivestatus.Undeleted || t.Cause == archivestatus.ExpiryBlocked
					}) {
						t.Errorf("health does not say that nothing is deleted: %v", archivestatus.Findings(v.state()))
					}
					heal()
					if left := v.stored(""); slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(left, name) }) {
						t.Errorf("of %q, only these are left: %q", before, left)
					}
					v.setForAll(config.ArchiveIntervalKey, "5000")
					v.eventually("the old chunk goes", func() bool { return len(v.stored(".chunk")) == 1 })
				})
			})
		}
	}
}

func TestArchive_InitReplacesAClaimThatCannotBeRead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		v.pointBeforeATrim()
		v.must(v.store.Spoil(v.stored(".claim")[0], 0))
		v.setForAll(config.ArchiveHistoryKey, "0")
		v.awaitTrouble(archivestatus.Undeleted, trouble.Warning)
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.eventually("the old chunk goes", func() bool { return len(v.stored(".chunk")) == 1 })
		v.awaitNoTrouble()
	})
}
