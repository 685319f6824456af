package meta_test

import (
	"fmt"
	"iter"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// After every entry of a random history, the image's indexes match a full scan of the image.
func TestIndex_SaysWhatAWalkSays(t *testing.T) {
	unsettled, below, tight := 0, 0, 0
	rapid.Check(t, func(t *rapid.T) {
		h := &history{t: t, image: meta.Empty()}
		for n := range rapid.IntRange(1, 40).Draw(t, "entries") {
			h.image, _ = mustApply(t, h.image, kafka.Offset(n), h.entry()...)
			got, want := []string{}, []string{}
			for topic, p := range h.image.Unsettled() {
				got = append(got, fmt.Sprintf("%s %s", topic.Name, p))
			}
			shares, replicas := map[kafka.BrokerID]meta.BrokerLoad{}, 0
			factors := map[int]int{}
			for _, topic := range h.image.Topics() {
				for _, p := range topic.Partitions {
					for at, id := range p.Replicas {
						s := shares[id]
						if s.Replicas++; at == 0 && topic.Deleted == nil {
							s.Preferred++
						}
						shares[id], replicas = s, replicas+1
					}
					if p.Leader != p.Replicas[0] || len(p.ISR) < len(p.Replicas) || p.IsReassigning() || p.Regrow > 0 || p.Narrowed {
						want = append(want, fmt.Sprintf("%s %s", topic.Name, p))
					}
				}
				if _, own := topic.Configs[meta.MinISRKey]; !own && topic.Deleted == nil {
					factors[topic.Partitions[0].TargetReplicas]++
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("not settled are\n%q\nthe image says\n%q", want, got)
			}
			for id := range kafka.BrokerID(10) {
				if got := h.image.LoadOf(id); got != shares[id] || h.image.ReplicaCount() != replicas {
					t.Fatalf("broker %d has %+v of %d replicas, the image says %+v of %d",
						id, shares[id], replicas, got, h.image.ReplicaCount())
				}
			}
			checkDeletedTopics(t, h.image)
			checkPartitionIndexes(t, h.image)
			tight += checkNeedingAllReplicas(t, h.image)
			unsettled += len(want)
			for factor, sum := -1, 0; factor < 6; factor++ {
				if got := h.image.TopicsBelow(factor); got != sum {
					t.Fatalf("%d topics have a factor below %d, the image says %d", sum, factor, got)
				}
				sum += factors[factor]
				below += sum
			}
		}
	})
	if unsettled == 0 || below == 0 || tight == 0 {
		t.Errorf("%d partitions were not settled, %d topics had a low factor, %d no spare copy", unsettled, below, tight)
	}
}

func checkPartitionIndexes(t *rapid.T, image *meta.Image) {
	check := func(what string, index iter.Seq2[*meta.Topic, meta.Partition], belongs func(*meta.Topic, meta.Partition) bool) {
		var got, want []string
		for topic, p := range index {
			got = append(got, fmt.Sprintf("%s %d %s", topic.Name, p.Index, p))
		}
		for topic := range image.EachTopic() {
			for _, p := range topic.Partitions {
				if belongs(topic, p) {
					want = append(want, fmt.Sprintf("%s %d %s", topic.Name, p.Index, p))
				}
			}
		}
		if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			t.Fatalf("%s are\n%q\nthe image says\n%q", what, want, got)
		}
	}
	check("reshaping", image.Reshaping(), func(_ *meta.Topic, p meta.Partition) bool { return p.IsReassigning() || p.Regrow > 0 })
	for n := range 5 {
		id, byDefault := kafka.BrokerID(n), func(factor int) int { return min(n, factor) }
		check(fmt.Sprint("on broker ", id), image.Hosted(id), func(_ *meta.Topic, p meta.Partition) bool { return p.HasReplica(id) })
		check(fmt.Sprint("off a default of ", n), image.OffDefaultMinISR(byDefault), func(topic *meta.Topic, p meta.Partition) bool {
			_, own := topic.Configs[meta.MinISRKey]
			return !own && p.Regrow == 0 && p.MinISR != byDefault(p.TargetReplicas)
		})
	}
}

// checkNeedingAllReplicas compares Image.NeedingAllReplicas with a full scan, and returns the number of such
// topics.
func checkNeedingAllReplicas(t *rapid.T, image *meta.Image) int {
	want := slices.DeleteFunc(slices.Collect(image.EachTopic()), func(topic *meta.Topic) bool {
		return topic.Deleted != nil || !config.NeedsAllReplicas(topic.Partitions[0].MinISR, topic.Partitions[0].TargetReplicas)
	})
	if got := slices.Collect(image.NeedingAllReplicas()); !slices.Equal(got, want) {
		t.Fatalf("without a spare copy are %v, the image says %v", want, got)
	}
	return len(want)
}

func TestIndex_FindsLikeNames(t *testing.T) {
	h := &history{image: meta.Empty()}
	image, _ := mustApply(t, h.image, 0, h.entry()...)
	create := func(n int, name string) []meta.Record {
		return []meta.Record{&meta.TopicRecord{ID: topicID(n), Name: name}, newPartition(topicID(n), 0)}
	}
	remove := func(n int) []meta.Record { return []meta.Record{&meta.RemoveTopic{ID: topicID(n)}} }
	for n, step := range []struct {
		entry []meta.Record
		want  string
	}{
		{create(1, "a.b_c"), "a.b_c"},
		{append(remove(1), create(2, "a_b.c")...), "a_b.c"},
		{append(remove(2), create(3, "a_b.c")...), "a_b.c"},
		{append(create(4, "a.b.c"), remove(4)...), "a_b.c"},
		{append(remove(3), create(5, "a_b_c")...), "a_b_c"},
		{append(remove(5), create(6, "a.b-c")...), ""},
	} {
		image, _ = mustApply(t, image, kafka.Offset(n+1), step.entry...)
		for _, name := range []string{"a.b.c", "a_b_c", "a.b_c"} {
			got := ""
			if topic := image.TopicLike(name); topic != nil {
				got = topic.Name
			}
			if got != step.want {
				t.Errorf("step %d: %s is like %q, want %q", n, name, got, step.want)
			}
		}
	}
}
