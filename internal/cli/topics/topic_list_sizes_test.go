package topics

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestTopicSizes_APartialSumIsUnknown(t *testing.T) {
	topic := kadm.TopicDetail{Topic: "t", Partitions: kadm.PartitionDetails{0: {Replicas: []int32{1, 2}, ISR: []int32{1}}}}
	for want, sizes := range map[string]map[int32]int64{"100 B, 130 B": {1: 100, 2: 30}, "100 B, ?": {1: 100}, "?, ?": {2: 30}} {
		dirs := kadm.DescribedAllLogDirs{}
		for broker, size := range sizes {
			dirs[broker] = kadm.DescribedLogDirs{"d": {Topics: kadm.DescribedLogDirTopics{"t": {0: {Size: size}}}}}
		}
		one, all := topicSizes(topic, dirs)
		if got := listedSizeText(one) + ", " + listedSizeText(all); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
