package controller_test

import (
	"fmt"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
)

// worldOfRacks returns a cluster with one broker for each letter of `racks`, in the rack named by that letter.
func worldOfRacks(t *testing.T, racks string) *world {
	w := newWorld(t, 0)
	for n, rack := range racks {
		r := registration(n+1, 1)
		r.Rack = string(rack)
		w.join(r)
	}
	return w
}

func TestPlacement_ANewBrokerGetsItsShareOfATopic(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(create(topic("old", 60, 3)))
	w.join(registration(4, 1))
	w.mustDo(create(topic("whole", 12, 3), topic("grown", 1, 3)))
	for n := 2; n <= 12; n++ {
		w.mustDo(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "grown", Count: n}}})
	}
	for _, name := range []string{"whole", "grown"} {
		leaders, replicas := map[kafka.BrokerID]int{}, map[kafka.BrokerID]int{}
		for _, p := range w.image.TopicByName(name).Partitions {
			leaders[p.Leader]++
			for _, id := range p.Replicas {
				replicas[id]++
			}
		}
		if len(leaders) != 4 || spread(leaders) > 0 || spread(replicas) > 2 {
			t.Errorf("%s: leaders %v, replicas %v", name, leaders, replicas)
		}
	}
}

func TestPlacement_LeadershipsOfAStoppedBrokerSpread(t *testing.T) {
	for racks, others := range map[string]int{"aaa": 2, "abc": 2, "aaaa": 3, "aaaaaa": 5, "aabbcc": 4, "abcabc": 4} {
		for _, shape := range [][2]int{{120, 3}, {6, 3}, {1, 3}, {120, 2}, {1, 2}} {
			w := worldOfRacks(t, racks)
			for n := range 120 / shape[0] {
				w.mustDo(create(topic(fmt.Sprint("t", n), shape[0], shape[1])))
			}
			before := w.image
			w.fence(2)
			gained := map[kafka.BrokerID]int{}
			for _, x := range before.Topics() {
				for n, p := range x.Partitions {
					if p.Leader == 2 {
						gained[w.image.TopicByID(x.ID).Partitions[n].Leader]++
					}
				}
			}
			if len(gained) != others || spread(gained) > 1 {
				t.Errorf("racks %s, topics of %d partitions and %d replicas: they go to %v", racks, shape[0], shape[1], gained)
			}
		}
	}
}

func TestPlacement_OnlyItsOwnChoiceIsMarkedAsNarrow(t *testing.T) {
	w := worldOfRacks(t, "abca")
	w.fence(3)
	w.mustDo(create(topic("three", 1, 3), topic("two", 1, 2), topic("four", 1, 4)))
	w.placed("chosen", 1, 4, 2)
	for _, x := range w.image.Topics() {
		if p := x.Partitions[0]; p.Narrowed != (x.Name == "three") {
			t.Errorf("%s: %s", x.Name, p)
		}
	}
}

func TestPlacement_ABrokerWithoutARackAddsNone(t *testing.T) {
	for racks, want := range map[string]struct {
		known    int // the racks of each partition
		narrowed bool
	}{"abcabc": {3, false}, "abab": {2, true}, "aaa": {1, true}} {
		w := worldOfRacks(t, racks)
		w.join(registration(len(racks)+1, 1))
		w.mustDo(create(topic("t", 12, 3)))
		for _, p := range w.image.TopicByName("t").Partitions {
			known := map[string]bool{}
			for _, id := range p.Replicas {
				known[w.image.Broker(id).Rack] = true
			}
			delete(known, "")
			if len(known) != want.known || p.Narrowed != want.narrowed {
				t.Errorf("racks %s and a broker without one: %s is in %d racks, want %+v", racks, p, len(known), want)
			}
		}
	}
}
