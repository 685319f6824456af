package backups_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// corruptPoint empties a restore point's object, so that the point is still listed but cannot be read.
func corruptPoint(v fixture.ArchiveCluster, point string) {
	names := v.Stored(point + ".point")
	v.Must(vfs.WriteFile(v.Store, names[0], nil))
}

func TestRestore_ChoosesAmongTheTopicsOfAName(t *testing.T) {
	for name, keptFor := range map[string]string{"in one point": "86400000", "across points": "0"} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1)
				setForAll(v, config.DeletedKeptForKey, keptFor)
				v.Topic("orders", 1)
				for n := range 3 {
					v.Produce(v.Admin, "orders", 0, 2*n, 2*n+2)
					v.Point()
				}
				want := v.Records("orders")
				deleteTopic(v, "orders")
				v.Topic("orders", 1)
				v.Point()
				v.Point()
				plan := planOfOrders(v)
				if len(plan.SameName) != 1 || plan.Topics[0].Offsets != 0 ||
					!strings.Contains(fmt.Sprint(plan.Warnings), "with 6 offsets") {
					t.Fatalf("the plan is %+v", plan)
				}
				call := fixture.RestoreAs("orders", "first", plan.SameName[0].Point)
				call.Choice.TopicID = plan.SameName[0].ID
				v.AwaitRestore(v.BeginRestore(call))
				if got := v.Records("first"); !slices.Equal(got, want) {
					t.Errorf("it has %q", got)
				}
			})
		})
	}
}

func TestRestore_ACopyGivesGroupsNoLagUnasked(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1, config.GroupsKey, "billing")
		v.Produce(v.Admin, "orders", 0, 0, 6)
		v.SeekGroup("billing", "orders", 4)
		v.Point()
		for as, isAsked := range map[string]bool{"unasked": false, "asked": true} {
			call := fixture.RestoreAs("orders", as, "")
			call.Restore.GroupOffsets, call.DryRun = isAsked, true
			plan := v.Call(call).Plan
			if (plan.Groups == 1) != isAsked || strings.Contains(fmt.Sprint(plan.Warnings), "--group-offsets") == isAsked {
				t.Errorf("%s: the plan is %+v", as, plan)
			}
			call.DryRun = false
			number := v.BeginRestore(call)
			v.StopAll() // the restore's options must survive in the metadata
			v.StartAll()
			v.AwaitRestore(number)
			offsets, err := kadm.NewClient(v.Admin).FetchOffsets(t.Context(), "billing")
			v.Must(err)
			settings, err := kadm.NewClient(v.Admin).DescribeTopicConfigs(t.Context(), as)
			v.Must(err)
			waits := slices.ContainsFunc(settings[0].Configs, func(c kadm.Config) bool { return c.MaybeValue() == "billing" })
			if at, has := offsets.Lookup(as, 0); has != isAsked || has && at.At != 4 || waits != isAsked {
				t.Errorf("%s: the group has %+v, and retention waits for it: %t", as, offsets, waits)
			}
		}
	})
}

func TestRestore_SaysThatItTakesAnOlderPoint(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpOrders(v).heal()
		older, newest := v.Point(), v.Point()
		w := successor(v, "")
		corruptPoint(w, newest.Point)
		if plan := planOfOrders(w); plan.Point.Point != older.Point || !strings.Contains(fmt.Sprint(plan.Warnings), newest.Point) {
			t.Errorf("the plan is %+v", plan)
		}
		w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
		wantFailure(w, archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "is not known")
	})
}

func TestClaim_CountsNoMirrorThatHasOnlyWhatAnIncompletePointHas(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		backUpOrders(v).heal()
		w, s := startMirroringRig(v)
		s.Mirror("orders")
		s.AwaitEnd("orders", 6)
		w.StopAll()
		s.Write("orders", 6, 9)
		newest := v.Point()
		v.StopAll()
		addPointWithoutLeaders(v, newest.Point)
		w.StartAll()
		if mayClaim(w) {
			t.Error("a mirror counts with 6 of 9 records")
		}
	})
}

// addPointWithoutLeaders stores a restore point after the point `after`, as a cluster would whose partitions are
// all offline.
func addPointWithoutLeaders(v fixture.ArchiveCluster, after string) {
	a := archivestore.Archive{Store: objects.Directory{FS: v.Store, Root: fixture.StoreDir},
		ID: path.Base(path.Dir(v.Stored(objects.Marker)[0]))}
	id, _ := archive.ParsePointID(after)
	p, err := a.Point(v.T.Context(), id)
	v.Must(err)
	for _, t := range p.Body.Topics {
		for i := range t.Partitions {
			t.Partitions[i] = archive.Partition{Lacks: "it has no leader"}
		}
	}
	id.Number++
	v.Must(a.PutPoint(v.T.Context(), id, p))
}

func TestRestore_OneBadObjectStopsOnlyItsPartition(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpOrders(v).heal()
		second := v.Stored(".chunk")[1]
		v.Topic("wide", 16) // enough partitions for every restore fetcher
		for p := range int32(16) {
			v.Produce(v.Admin, "wide", p, 0, 3)
		}
		v.Point()
		w := successor(v, "")
		w.Must(w.Store.Remove(second))
		number := restoreHalf(w, archivecall.Call{Restore: archivecall.RestoreOptions{All: true}})
		w.Await("the others are copied", func() bool { return w.State().Restores[0].Copied == 16 })
		a := w.Call(archivecall.Call{Kind: archivecall.Finish, Number: number, DryRun: true})
		if a.Shortfall != (archivecall.Shortfall{Partitions: 1, Offsets: 3}) || !strings.Contains(a.Lacking[0].Text, ".chunk is missing") {
			t.Errorf("it lacks %+v: %+v", a.Shortfall, a.Lacking)
		}
		deleteTopic(w, "orders")
		if r := w.AwaitRestore(number); r.Phase != "restored" || r.Topics != 1 {
			t.Errorf("without the damaged topic: %+v", r)
		}
	})
}

func TestRestore_KeepsToItsThrottle(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const rate = 2000
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		for range 10 {
			put(v, "orders", "key", 10)
			v.Point()
		}
		call := fixture.RestoreAs("orders", "copy", "")
		call.Restore.Throttle = new(int64(rate))
		number := v.BeginRestore(call)
		<-time.After(20 * time.Second)
		if r := v.State().Restores[0]; !r.Running || r.Throttle != rate || r.Bytes < 10*rate || r.Bytes > 30*rate {
			t.Fatalf("after 20 s: %+v", r)
		}
		v.Call(archivecall.Call{Kind: archivecall.Throttle, Throttling: archivecall.ThrottleChange{Restore: number}})
		<-time.After(10 * time.Second)
		if r := v.State().Restores[0]; r.Phase != "restored" {
			t.Errorf("10 s without a throttle: %+v", r)
		}
		wantFailure(v, archivecall.Call{Kind: archivecall.Throttle, Throttling: archivecall.ThrottleChange{Restore: number}},
			archivecall.Refused, "is not running")
	})
}

func TestRestore_AnObjectThatFailsSlowlyLeavesTheOthersTheirTime(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const partitions, points = 16, 20
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("wide", partitions)
		for n := range points {
			for p := range int32(partitions) {
				v.Produce(v.Admin, "wide", p, n, n+1)
			}
			v.Point()
		}
		w, bad := successor(v, ""), v.Stored(".chunk")[0]
		w.Must(vfs.WriteFile(w.Store, bad, nil))
		w.Store.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
			switch {
			case op != vfs.OpOpen || !strings.HasSuffix(name, ".chunk"):
				return 0
			case name == bad:
				return 20 * time.Second
			}
			return time.Second
		})
		began := time.Now()
		w.BeginRestore(archivecall.Call{Topics: []string{"wide"}})
		w.Await("the others are copied", func() bool { return w.State().Restores[0].Copied == partitions-1 })
		if took := time.Since(began); took > 70*time.Second {
			t.Errorf("they took %v", took)
		}
		w.StopAll()
		<-time.After(time.Minute) // stopping a broker does not wait for store calls in progress
	})
}

func TestRestore_ThePlanWarnsOfKnownDamage(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("other", 1)
		h := backUpOrders(v)
		damageOf(v, h.point)
		var sound string
		v.Await("a later point is sound", func() bool {
			sound = v.Point().Point
			<-time.After(time.Minute)
			return v.State().Reading.Verified == sound
		})
		for topic, isDamaged := range map[string]bool{"orders": true, "other": false} {
			call := fixture.RestoreAs(topic, "copy", h.point)
			call.DryRun = true
			text := fmt.Sprint(v.Call(call).Plan.Warnings)
			if strings.Contains(text, "orders-0 will stop at") != isDamaged ||
				strings.Contains(text, "verified restore point is "+sound) != isDamaged {
				t.Errorf("%s: %s", topic, text)
			}
		}
	})
}
