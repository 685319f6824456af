package broker_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func (r *rig) setDurability(of meta.Resource, value string) {
	r.t.Helper()
	r.must(controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: of,
		Changes: []controller.ConfigChange{{Key: "durability", Value: &value}}}}})
}

// powerCut ends the broker, and with it the page cache.
func (r *rig) powerCut() {
	r.t.Helper()
	r.close()
	r.ground = r.ground.Crash(1)
}

// Who died while a topic was in page-cache mode says so when it is back, though the topic has
// left it meanwhile, and before it can be elected. Where all was synced it has nothing to say.
func TestCached_TheDeadRemember(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.create("t", "2", 1, 2)
		r.setDurability(meta.TopicResource("t"), "page-cache")
		r.produce(id, 100)
		r.catchUp(id, 2)
		r.powerCut()
		r.setDurability(meta.TopicResource("t"), "fsync")
		r.open()
		if told := r.controller.reports(); len(told) != 1 || !slices.Equal(told[0].Replicas, []kafka.TopicIDPartition{id}) {
			t.Fatalf("told: %+v", told)
		}
		if s := r.state(id); s.InSync(self) || slices.Contains(s.ELR, self) || len(r.Damaged()) != 1 {
			t.Errorf("%+v, damaged %v", s, r.Damaged())
		}
		<-time.After(3 * time.Second)
		synctest.Wait()
		r.alterISR(id, 1, 2)
		<-time.After(3 * time.Second)
		synctest.Wait()
		r.powerCut()
		r.open()
		if told := r.controller.reports(); len(told) != 0 || len(r.Damaged()) != 0 {
			t.Errorf("told once more, when everything was synced: %+v, %v", told, r.Damaged())
		}
	})
}

// A broker that stops before the controller has heard of it was not whole, and says so the
// next time.
func TestCached_NobodyHeard(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.create("t", "2", 1, 2)
		r.setDurability(meta.TopicResource("t"), "page-cache")
		r.powerCut()
		r.setDurability(meta.TopicResource("t"), "fsync")
		r.controller.set(func(c controller.Command, decide func() (controller.Reply, error)) (controller.Reply, error) {
			if _, ok := c.(controller.ReportLost); ok {
				return controller.Reply{}, errUnanswered
			}
			return decide()
		})
		r.controller.holdBack()
		go func() {
			<-time.After(time.Second)
			r.stop()
		}()
		r.open()
		if r.IsWhole() {
			t.Error("it stops as one of which nothing is missing")
		}
		r.powerCut()
		r.controller.set(nil)
		r.controller.release()
		r.open()
		if s := r.state(id); !r.IsWhole() || !slices.Contains(s.Lost, self) {
			t.Errorf("%+v", s)
		}
	})
}

// A topic that cannot be noted waits for the disk as before, until it can.
func TestCached_NotBeforeItIsNoted(t *testing.T) {
	for _, of := range []meta.Resource{meta.TopicResource("t"), meta.ClusterResource()} {
		inBubble(t, func(r *rig) { notBeforeItIsNoted(r, of) })
	}
}

func notBeforeItIsNoted(r *rig, of meta.Resource) {
	r.t.Helper()
	t, id := r.t, r.create("t", "2", 1, 2)
	free, total, err := r.ground.Disk.Space("/data")
	if err != nil {
		t.Fatal(err)
	}
	r.ground.Disk.SetCapacity(total - free)
	r.setDurability(of, "page-cache")
	if r.partition(id).IsPageCached() {
		t.Error("it counts what is in the page cache, and nothing says so on the disk")
	}
	r.ground.Disk.SetCapacity(0)
	<-time.After(3 * time.Second)
	synctest.Wait()
	if !r.partition(id).IsPageCached() {
		t.Error("there is room, and it still waits for the disk")
	}
}
