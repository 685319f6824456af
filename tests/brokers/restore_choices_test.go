package brokers_test

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

// corruptPoint empties a restore point's object, so that the point is still listed but cannot be read.
func (v archiveRig) corruptPoint(point string) {
	names := v.stored(point + ".point")
	v.must(vfs.WriteFile(v.store, names[0], nil))
}

func TestRestore_ChoosesAmongTheTopicsOfAName(t *testing.T) {
	for name, keptFor := range map[string]string{"in one point": "86400000", "across points": "0"} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1)
				v.setForAll(config.DeletedKeptForKey, keptFor)
				v.topic("orders", 1)
				for n := range 3 {
					v.produce(v.admin, "orders", 0, 2*n, 2*n+2)
					v.point()
				}
				want := v.records("orders")
				v.deleteTopic("orders")
				v.topic("orders", 1)
				v.point()
				v.point()
				plan := v.planOfOrders()
				if len(plan.SameName) != 1 || plan.Topics[0].Offsets != 0 ||
					!strings.Contains(fmt.Sprint(plan.Warnings), "with 6 offsets") {
					t.Fatalf("the plan is %+v", plan)
				}
				call := restoreAs("orders", "first", plan.SameName[0].Point)
				call.Choice.TopicID = plan.SameName[0].ID
				v.awaitRestore(v.beginRestore(call))
				if got := v.records("first"); !slices.Equal(got, want) {
					t.Errorf("it has %q", got)
				}
			})
		})
	}
}

func TestRestore_ACopyGivesGroupsNoLagUnasked(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1, config.GroupsKey, "billing")
		v.produce(v.admin, "orders", 0, 0, 6)
		v.seek("billing", "orders", 4)
		v.point()
		for as, isAsked := range map[string]bool{"unasked": false, "asked": true} {
			call := restoreAs("orders", as, "")
			call.Restore.GroupOffsets, call.DryRun = isAsked, true
			plan := v.call(call).Plan
			if (plan.Groups == 1) != isAsked || strings.Contains(fmt.Sprint(plan.Warnings), "--group-offsets") == isAsked {
				t.Errorf("%s: the plan is %+v", as, plan)
			}
			call.DryRun = false
			number := v.beginRestore(call)
			v.stopAll() // the restore's options must survive in the metadata
			v.startAll()
			v.awaitRestore(number)
			offsets, err := kadm.NewClient(v.admin).FetchOffsets(t.Context(), "billing")
			v.must(err)
			settings, err := kadm.NewClient(v.admin).DescribeTopicConfigs(t.Context(), as)
			v.must(err)
			waits := slices.ContainsFunc(settings[0].Configs, func(c kadm.Config) bool { return c.MaybeValue() == "billing" })
			if at, has := offsets.Lookup(as, 0); has != isAsked || has && at.At != 4 || waits != isAsked {
				t.Errorf("%s: the group has %+v, and retention waits for it: %t", as, offsets, waits)
			}
		}
	})
}

func TestRestore_SaysThatItTakesAnOlderPoint(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpOrders().heal()
		older, newest := v.point(), v.point()
		w := v.successor("")
		w.corruptPoint(newest.Point)
		if plan := w.planOfOrders(); plan.Point.Point != older.Point || !strings.Contains(fmt.Sprint(plan.Warnings), newest.Point) {
			t.Errorf("the plan is %+v", plan)
		}
		w.awaitRestore(w.beginRestore(restoreOrders))
		w.wantFailure(archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "is not known")
	})
}

func TestClaim_CountsNoMirrorThatHasOnlyWhatAnIncompletePointHas(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		v.backUpOrders().heal()
		w, s := v.startMirroringRig()
		s.mirror("orders")
		s.awaitEnd("orders", 6)
		w.stopAll()
		s.write("orders", 6, 9)
		newest := v.point()
		v.stopAll()
		v.addPointWithoutLeaders(newest.Point)
		w.startAll()
		if w.mayClaim() {
			t.Error("a mirror counts with 6 of 9 records")
		}
	})
}

// addPointWithoutLeaders stores a restore point after the point `after`, as a cluster would whose partitions are
// all offline.
func (v archiveRig) addPointWithoutLeaders(after string) {
	a := archivestore.Archive{Store: objects.Directory{FS: v.store, Root: storeDir}, ID: path.Base(path.Dir(v.stored(objects.Marker)[0]))}
	id, _ := archive.ParsePointID(after)
	p, err := a.Point(v.t.Context(), id)
	v.must(err)
	for _, t := range p.Body.Topics {
		for i := range t.Partitions {
			t.Partitions[i] = archive.Partition{Lacks: "it has no leader"}
		}
	}
	id.Number++
	v.must(a.PutPoint(v.t.Context(), id, p))
}

func TestRestore_OneBadObjectStopsOnlyItsPartition(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpOrders().heal()
		second := v.stored(".chunk")[1]
		v.topic("wide", 16) // enough partitions for every restore fetcher
		for p := range int32(16) {
			v.produce(v.admin, "wide", p, 0, 3)
		}
		v.point()
		w := v.successor("")
		w.must(w.store.Remove(second))
		number := w.restoreHalf(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}})
		w.eventually("the others are copied", func() bool { return w.state().Restores[0].Copied == 16 })
		a := w.call(archivecall.Call{Kind: archivecall.Finish, Number: number, DryRun: true})
		if a.Shortfall != (archivecall.Shortfall{Partitions: 1, Offsets: 3}) || !strings.Contains(a.Lacking[0].Text, ".chunk is missing") {
			t.Errorf("it lacks %+v: %+v", a.Shortfall, a.Lacking)
		}
		w.deleteTopic("orders")
		if r := w.awaitRestore(number); r.Phase != "restored" || r.Topics != 1 {
			t.Errorf("without the damaged topic: %+v", r)
		}
	})
}

func TestRestore_KeepsToItsThrottle(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const rate = 2000
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		for range 10 {
			v.put("orders", "key", 10)
			v.point()
		}
		call := restoreAs("orders", "copy", "")
		call.Restore.Throttle = new(int64(rate))
		number := v.beginRestore(call)
		<-time.After(20 * time.Second)
		if r := v.state().Restores[0]; !r.Running || r.Throttle != rate || r.Bytes < 10*rate || r.Bytes > 30*rate {
			t.Fatalf("after 20 s: %+v", r)
		}
		v.call(archivecall.Call{Kind: archivecall.Throttle, Throttling: archivecall.ThrottleChange{Restore: number}})
		<-time.After(10 * time.Second)
		if r := v.state().Restores[0]; r.Phase != "restored" {
			t.Errorf("10 s without a throttle: %+v", r)
		}
		v.wantFailure(archivecall.Call{Kind: archivecall.Throttle, Throttling: archivecall.ThrottleChange{Restore: number}},
			archivecall.Refused, "is not running")
	})
}

func TestRestore_AnObjectThatFailsSlowlyLeavesTheOthersTheirTime(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const partitions, points = 16, 20
		v := startArchiveRig(t, 1)
		v.topic("wide", partitions)
		for n := range points {
			for p := range int32(partitions) {
				v.produce(v.admin, "wide", p, n, n+1)
			}
			v.point()
		}
		w, bad := v.successor(""), v.stored(".chunk")[0]
		w.must(vfs.WriteFile(w.store, bad, nil))
		w.store.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
			switch {
			case op != vfs.OpOpen || !strings.HasSuffix(name, ".chunk"):
				return 0
			case name == bad:
				return 20 * time.Second
			}
			return time.Second
		})
		began := time.Now()
		w.beginRestore(archivecall.Call{Topics: []string{"wide"}})
		w.eventually("the others are copied", func() bool { return w.state().Restores[0].Copied == partitions-1 })
		if took := time.Since(began); took > 70*time.Second {
			t.Errorf("they took %v", took)
		}
		w.stopAll()
		<-time.After(time.Minute) // stopping a broker does not wait for store calls in progress
	})
}

func TestRestore_ThePlanWarnsOfKnownDamage(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("other", 1)
		h := v.backUpOrders()
		v.damage(h.point)
		var sound string
		v.eventually("a later point is sound", func() bool {
			sound = v.point().Point
			<-time.After(time.Minute)
			return v.state().Reading.Verified == sound
		})
		for topic, isDamaged := range map[string]bool{"orders": true, "other": false} {
			call := restoreAs(topic, "copy", h.point)
			call.DryRun = true
			text := fmt.Sprint(v.call(call).Plan.Warnings)
			if strings.Contains(text, "orders-0 will stop at") != isDamaged ||
				strings.Contains(text, "verified restore point is "+sound) != isDamaged {
				t.Errorf("%s: %s", topic, text)
			}
		}
	})
}
