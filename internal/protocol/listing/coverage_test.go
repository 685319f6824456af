package listing_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/listing"
	"holdfast/internal/protocol/wire"
)

// cluster has two brokers, and two partitions of __consumer_offsets. Partition N has the group gN.
type cluster struct {
	isKafka, hidesTopic bool
	// leaders has the leaders of both partitions for each ListGroups request. The last entry stays. Broker 3 is down.
	leaders    [][2]int32
	isFlapping bool // Every Metadata response has a new leader epoch.
	lists      int
	epoch      int32
}

func (c *cluster) now() [2]int32 { return c.leaders[min(c.lists, len(c.leaders)-1)] }

func (c *cluster) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	topic := kmsg.MetadataResponseTopic{}
	if c.isFlapping {
		c.epoch++
	}
	for p, leader := range c.now() {
		topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(p), Leader: leader,
			LeaderEpoch: c.epoch})
	}
	if c.hidesTopic {
		topic = kmsg.MetadataResponseTopic{ErrorCode: kerr.TopicAuthorizationFailed.Code}
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}, nil
}

func (c *cluster) RequestSharded(context.Context, kmsg.Request) (shards []kgo.ResponseShard) {
	leaders := c.now()
	c.lists++
	for _, id := range []int32{1, 2} {
		told := wire.NewListGroupsResponse()
		for p, leader := range leaders {
			if leader == id {
				told.Groups = append(told.Groups, wire.ListGroupsResponseGroup{Group: fmt.Sprint("g", p)})
				told.Listed = append(told.Listed, int32(p))
			}
		}
		if c.isKafka {
			told.Listed = nil
		} else {
			told.Partitions = 2
		}
		answer := &kmsg.ListGroupsResponse{Version: 5}
		err := answer.ReadFrom(told.Append(nil, 5))
		shards = append(shards, kgo.ResponseShard{Meta: kgo.BrokerMetadata{NodeID: id}, Resp: answer, Err: err})
	}
	if leaders[1] == 3 {
		shards = append(shards, kgo.ResponseShard{Meta: kgo.BrokerMetadata{NodeID: 3}, Err: errors.New("refused")})
	}
	return shards
}

func TestGroups_AreCompleteOrSayWhyNot(t *testing.T) {
	const noLeader = "missing: there is no leader for 1 partition"
	for name, c := range map[string]struct {
		cluster
		groups, verdict string
	}{
		"all have a leader":     {cluster{leaders: [][2]int32{{1, 2}}, hidesTopic: true}, "[g0 g1]", "complete"},
		"one has none":          {cluster{leaders: [][2]int32{{1, -1}}, hidesTopic: true}, "[g0]", noLeader},
		"they take turns":       {cluster{leaders: [][2]int32{{1, -1}, {-1, 2}}}, "[g0 g1]", "complete"},
		"a leader is down":      {cluster{leaders: [][2]int32{{1, 3}}}, "[g0]", "missing: no answer from broker 3"},
		"a leader is replaced":  {cluster{leaders: [][2]int32{{1, 3}, {1, 2}}}, "[g0 g1]", "complete"},
		"Kafka":                 {cluster{isKafka: true, leaders: [][2]int32{{1, 2}}}, "[g0 g1]", "complete"},
		"Kafka lacks a leader":  {cluster{isKafka: true, leaders: [][2]int32{{1, -1}}}, "[g0]", noLeader},
		"Kafka elects a leader": {cluster{isKafka: true, leaders: [][2]int32{{1, -1}, {1, -1}, {1, 2}}}, "[g0 g1]", "complete"},
		"Kafka's epochs change": {cluster{isKafka: true, leaders: [][2]int32{{1, 2}}, isFlapping: true}, "[g0 g1]", "missing"},
		"Kafka hides the topic": {cluster{isKafka: true, leaders: [][2]int32{{1, -1}}, hidesTopic: true}, "[g0]", "unchecked"},
		"Kafka hides it, and a broker is down": {cluster{isKafka: true, leaders: [][2]int32{{1, 3}}, hidesTopic: true}, "[g0]",
			"missing: no answer from broker 3"},
	} {
		synctest.Test(t, func(t *testing.T) {
			listed, err := listing.Groups(t.Context(), &c.cluster)
			verdict := "complete"
			if listed.Missing != nil {
				verdict = "missing: " + listed.Missing.Error()
			} else if listed.Unchecked != nil {
				verdict = "unchecked"
			}
			if got := fmt.Sprint(listed.Names()); err != nil || got != c.groups || !strings.HasPrefix(verdict, c.verdict) {
				t.Errorf("%s: got %s (%s), error %v; want %s (%s)", name, got, verdict, err, c.groups, c.verdict)
			}
		})
	}
}
