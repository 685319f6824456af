package backups_test

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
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

// backUpAndPurge creates, backs up and deletes a topic. It returns the topic's directory in the store, which has
// one chunk and one manifest per partition.
func backUpAndPurge(v fixture.ArchiveCluster, topic string, partitions int32) (dir string) {
	v.Topic(topic, partitions)
	for i := range partitions {
		v.Produce(v.Admin, topic, i, 0, 1)
	}
	v.Point()
	a := v.Call(archivecall.Call{Kind: archivecall.Show, Topics: []string{topic}})
	deleteTopic(v, topic)
	return path.Join(fixture.StoreDir, a.Archive, a.Topics[0].ID.String())
}

func storedIn(v fixture.ArchiveCluster, dir string) []string {
	return slices.DeleteFunc(v.Stored(""), func(name string) bool { return !strings.HasPrefix(name, dir+"/") })
}

// deletion returns the pending deletion of the given kind, or the zero value if the broker reports no such backlog.
func deletion(v fixture.ArchiveCluster, of archivecall.DeletionKind) archivecall.Deletion {
	for _, w := range v.State().Brokers {
		if i := slices.IndexFunc(w.Deletions, func(d archivecall.Deletion) bool { return d.Kind == of }); i >= 0 {
			return w.Deletions[i]
		}
	}
	return archivecall.Deletion{}
}

func startPurgingRig(t *testing.T) fixture.ArchiveCluster {
	return fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "5000", config.DeletedKeptForKey, "0")
}

func TestArchive_PointsAreMadeWhileAPurgedTopicGoes(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		dir := backUpAndPurge(v, "scratch", 20)
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRemove && strings.HasPrefix(name, dir) {
				return 2 * time.Second
			}
			return 0
		})
		defer func() { // a store call in progress outlives its broker
			v.Store.SetLatency(v.World.Clock, func(vfs.Op, string, int) time.Duration { return 0 })
			<-time.After(2 * time.Second)
		}()
		setForAll(v, config.ArchiveHistoryKey, "0")
		v.Await("the topic begins to go", func() bool { return len(storedIn(v, dir)) < 40 })
		<-time.After(70 * time.Second)
		if s := v.State(); s.Age > 10*time.Second || s.Points > 4 || len(storedIn(v, dir)) == 0 {
			t.Fatalf("with %d objects left, the newest of %d points began %v ago", len(storedIn(v, dir)), s.Points, s.Age)
		}
		awaitTrouble(v, finding.BackupDeletionSlow.Cause, finding.Passing)
		left := deletion(v, archivecall.PurgedTopics).Left
		v.Brokers[0].Kill(1)
		v.StartAll()
		v.Await("it goes on", func() bool { return deletion(v, archivecall.PurgedTopics).Left > 0 })
		if now := deletion(v, archivecall.PurgedTopics).Left; now > left || left >= 20 {
			t.Errorf("%d partitions were left, and %d after a restart", left, now)
		}
		v.Await("the topic has gone", func() bool { return len(storedIn(v, dir)) == 0 })
		awaitNoTrouble(v)
	})
}

func TestArchive_AnObjectThatCannotBeDeletedStopsNoOther(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		v.Point()
		locked := v.Stored(".point")[:1]
		v.Topic("orders", 1)
		for i := range 3 {
			v.Produce(v.Admin, "orders", 0, i, i+1)
			v.Point()
		}
		locked = append(locked, v.Stored(".chunk")[0])
		v.MustTrim("orders", 3)
		for _, topic := range []string{"first", "second"} {
			locked = append(locked, storedIn(v, backUpAndPurge(v, topic, 3))[0])
		}
		for _, name := range locked {
			v.Store.Inject(vfs.Fault{Op: vfs.OpRemove, Path: name})
		}
		setForAll(v, config.ArchiveHistoryKey, "0")
		v.Await("all others go", func() bool { return len(v.Stored(".chunk"))+len(v.Stored(".manifest")) == len(locked)-1 })
		awaitTrouble(v, finding.BackupDeletionFails.Cause, finding.Warning)
		for _, of := range []archivecall.DeletionKind{archivecall.ExpiredPoints, archivecall.PurgedTopics, archivecall.OldObjects} {
			if d := deletion(v, of); d.Error == nil || d.Left == 0 {
				t.Errorf("the status says of %s: %+v", of, d)
			}
		}
		v.Store.Heal()
		awaitNoTrouble(v)
		if left := v.Stored(""); slices.ContainsFunc(locked, func(name string) bool { return slices.Contains(left, name) }) {
			t.Errorf("of %q, the store still has some: %q", locked, left)
		}
	})
}

func TestArchive_AnExpiredPointThatStaysKeepsItsObjects(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		v.Topic("purged", 1)
		v.Produce(v.Admin, "purged", 0, 0, 3)
		point := pointBeforeATrim(v)
		deleteTopic(v, "purged")
		v.Produce(v.Admin, "orders", 0, 6, 9)
		before := v.Stored(".chunk")
		v.Point()
		later := slices.DeleteFunc(v.Stored(".chunk"), func(name string) bool { return slices.Contains(before, name) })
		v.MustTrim("orders", 9)
		v.Store.Inject(vfs.Fault{Op: vfs.OpRemove, Path: point + ".point"})
		setForAll(v, config.ArchiveHistoryKey, "0")
		awaitGone(v, later[0])
		<-time.After(time.Minute)
		wantWhole(v, point)
	})
}

func TestArchive_AStoreThatDeletesNothingGetsPoints(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		first := pointBeforeATrim(v)
		backUpAndPurge(v, "scratch", 2)
		v.Store.Inject(vfs.Fault{Op: vfs.OpRemove})
		setForAll(v, config.ArchiveHistoryKey, "120000")
		<-time.After(5 * time.Minute)
		awaitTrouble(v, finding.BackupDeletionFails.Cause, finding.Warning)
		var listings atomic.Int64
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpList && strings.HasSuffix(name, "/points") {
				listings.Add(1)
			}
			return 0
		})
		<-time.After(5 * time.Minute)
		s, listed := v.State(), len(v.Stored(".point"))
		if s.Age > 10*time.Second || s.Points > 30 || listed < 100 || finding.AnyUnhealthy(archivestatus.Findings(s)) {
			t.Errorf("the metadata has %d of %d points, the newest began %v ago: %v", s.Points, listed, s.Age, archivestatus.Findings(s))
		}
		if perPoint := listings.Load() / 60; perPoint > 4 {
			t.Errorf("the points are listed %d times for each", perPoint)
		}
		wantWhole(v, first)
	})
}

func TestArchive_NothingIsDeletedWithoutTheClaimOrTheOldestPoint(t *testing.T) {
	hide := func(v fixture.ArchiveCluster, name string) (heal func()) {
		v.Must(v.Store.Rename(name, "/hidden"))
		return func() { v.Must(v.Store.Rename("/hidden", name)) }
	}
	refuse := func(v fixture.ArchiveCluster, name string) func() {
		return v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: name})
	}
	for how, spoil := range map[string]func(fixture.ArchiveCluster, string) func(){"hidden": hide, "unreadable": refuse} {
		for _, kind := range []string{".claim", ".point"} {
			t.Run(fmt.Sprint(how, kind), func(t *testing.T) {
				brokertest.Bubble(t, func(t *testing.T) {
					v := fixture.StartArchiveCluster(t, 1)
					pointBeforeATrim(v)
					before, names := v.Stored(""), v.Stored(kind)
					v.Await("the points are read back", func() bool { return v.State().Reading.Unread == 0 })
					heal := spoil(v, names[len(names)-1])
					setForAll(v, config.ArchiveHistoryKey, "0")
					<-time.After(12 * time.Minute)
					if !slices.ContainsFunc(archivestatus.Findings(v.State()), func(t finding.Finding) bool {
						return t.Kind == finding.BackupDeletionFails || t.Kind == finding.BackupExpiryBlocked
					}) {
						t.Errorf("health does not say that nothing is deleted: %v", archivestatus.Findings(v.State()))
					}
					heal()
					if left := v.Stored(""); slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(left, name) }) {
						t.Errorf("of %q, only these are left: %q", before, left)
					}
					setForAll(v, config.ArchiveIntervalKey, "5000")
					v.Await("the old chunk goes", func() bool { return len(v.Stored(".chunk")) == 1 })
				})
			})
		}
	}
}

func TestArchive_InitReplacesAClaimThatCannotBeRead(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startPurgingRig(t)
		pointBeforeATrim(v)
		v.Must(v.Store.Spoil(v.Stored(".claim")[0], 0))
		setForAll(v, config.ArchiveHistoryKey, "0")
		awaitTrouble(v, finding.BackupDeletionFails.Cause, finding.Warning)
		v.Call(archivecall.Call{Kind: archivecall.Init})
		v.Await("the old chunk goes", func() bool { return len(v.Stored(".chunk")) == 1 })
		awaitNoTrouble(v)
	})
}
