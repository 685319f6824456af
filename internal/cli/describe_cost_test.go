package cli_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/wire"
)

func TestTopicDescribe_AsksOnlyAboutItsTopics(t *testing.T) {
	t.Parallel()
	c, addr := fake(t, "a", "b", "other")
	asked := newCall("").out
	c.ControlKey(kmsg.Metadata.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		if request.(*kmsg.MetadataRequest).Topics == nil {
			t.Error("the metadata of all topics is asked for")
		}
		return nil, nil, false
	})
	c.ControlKey(kmsg.DescribeCluster.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		out := request.ResponseKind().(*kmsg.DescribeClusterResponse)
		request.(*kmsg.DescribeClusterRequest).UnknownTags.Each(func(tag uint32, value []byte) {
			if tag != wire.RouteTag {
				return
			}
			route, body := (&kbin.Reader{Src: value}).CompactString(), `{"checks":[{"name":"serving","ok":true}]}`
			if route != "/v1/status" {
				fmt.Fprint(asked, route, " ")
				body = `{"topics":{}}`
			}
			out.UnknownTags.Set(wire.ReportTag, kbin.AppendCompactString(nil, body))
		})
		return out, nil, true
	})
	hf(t, "", "topic", "describe", "a", "-b", addr).want(t, 0, "Weak acks:           none")
	hf(t, "", "topic", "describe", "a", "b", "-b", addr).want(t, 0)
	if asked.String() != "/v1/partitions?topic=a /v1/weak-acks?topic=a /v1/partitions?topics=a%2Cb /v1/weak-acks?topics=a%2Cb " {
		t.Errorf("it has asked for %s", asked)
	}
}

func TestTopicDescribe_SaysWhatIsUnknown(t *testing.T) {
	t.Parallel()
	c, addr := fake(t, "a", "b")
	c.ControlKey(kmsg.ListOffsets.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		answer := request.ResponseKind().(*kmsg.ListOffsetsResponse)
		answer.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "a", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{}}}}
		return answer, nil, true
	})
	for _, format := range []string{"text", "json"} {
		hf(t, "", "topic", "describe", "*", "--short", "-O", format, "-b", addr).
			want(t, 11, "warning: the offsets of 5 of 6 partitions are unknown: the leader has left it out of its answer")
	}
}

func TestGroupDescribe_GroupsOfAPartitionShareAFetch(t *testing.T) {
	t.Parallel()
	const groups = 50
	c, addr := fake(t, "t")
	hf(t, strings.Repeat("a\n", groups), "produce", "t", "-p", "0", "-b", addr).want(t, 0)
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for i := range groups {
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, int64(i), -1)
		if err := kadm.NewClient(cl).CommitAllOffsets(t.Context(), fmt.Sprint("g", i), offsets); err != nil {
			t.Fatal(err)
		}
	}
	var fetches, code atomic.Int32
	c.ControlKey(kmsg.Fetch.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		fetches.Add(1)
		answer, asked := request.ResponseKind().(*kmsg.FetchResponse), request.(*kmsg.FetchRequest).Topics[0]
		answer.Topics = []kmsg.FetchResponseTopic{{Topic: asked.Topic, TopicID: asked.TopicID,
			Partitions: []kmsg.FetchResponseTopicPartition{{ErrorCode: int16(code.Load())}}}}
		return answer, nil, code.Load() != 0
	})
	if r := hf(t, "", "group", "describe", "g*", "-b", addr).want(t, 0); fetches.Load() != 1 || strings.Contains(r.out, "? behind") {
		t.Errorf("%d fetches: %s", fetches.Load(), r.out)
	}
	code.Store(int32(kerr.TopicAuthorizationFailed.Code))
	hf(t, "", "group", "describe", "g*", "-b", addr).want(t, 0, "? behind")
	code.Store(int32(kerr.KafkaStorageError.Code))
	hf(t, "", "group", "describe", "g*", "-b", addr).want(t, 11, "warning: BEHIND of 50 of 50 groups is unknown")
}

func TestTopicList_SaysWhySizesAreUnknown(t *testing.T) {
	t.Parallel()
	c, addr := fake(t, "a")
	c.ControlKey(kmsg.DescribeLogDirs.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return nil, nil, true
	})
	hf(t, "", "topic", "list", "-O", "wide", "-b", addr).want(t, 0, "warning: some sizes are unknown: no answer in time")
}
