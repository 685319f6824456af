package cli_test

import (
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

func TestGroupList_WarnsOfGroupsWithoutACoordinator(t *testing.T) {
	t.Parallel()
	c, addr := fake(t, "t")
	hf(t, "", "group", "list", "-b", addr).want(t, 0)
	c.ControlKey(kmsg.Metadata.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		answer, at := request.ResponseKind().(*kmsg.MetadataResponse), netip.MustParseAddrPort(addr)
		answer.Brokers = []kmsg.MetadataResponseBroker{{Host: at.Addr().String(), Port: int32(at.Port())}}
		answer.Topics = []kmsg.MetadataResponseTopic{{Topic: new(kafka.OffsetsTopic),
			Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: -1}}}}
		return answer, nil, true
	})
	hf(t, "", "group", "list", "-b", addr).want(t, 11, "may be missing: there is no leader for 1 partition of __consumer_offsets")
}

func TestGroupDescribe_APatternWarnsOfUnlistedGroups(t *testing.T) {
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	addr, coordinator := c.ListenAddrs()[0], c.CoordinatorFor("g")
	hf(t, "a\nb\nc\n", "produce", "t", "-b", addr).want(t, 0)
	hf(t, "", "consume", "t", "-g", "g", "-o", "start", "-n", "1", "-b", addr).want(t, 0)
	c.ControlKey(kmsg.ListGroups.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		answer := request.ResponseKind().(*kmsg.ListGroupsResponse)
		answer.ErrorCode = kerr.UnknownServerError.Code
		return answer, nil, c.CurrentNode() != coordinator
	})
	hf(t, "", "group", "list", "-O", "json", "-b", addr).want(t, 11, "are not listed", `"lag": 2`)
	hf(t, "", "group", "describe", "*", "-b", addr).want(t, 11, "are not listed", "COMMITTED")
}
