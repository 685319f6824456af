package mirrorclient

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kafka lists a streams group, but only StreamsGroupDescribe describes it. The fake knows no such group either.
func TestGroups_AStreamsGroupOfKafkaHasMembersAndTopics(t *testing.T) {
	cluster := kfake.MustCluster(kfake.NumBrokers(1))
	t.Cleanup(cluster.Close)
	connect := func() *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return client
	}
	answer := func(key kmsg.Key, with kmsg.Response) {
		cluster.ControlKey(key.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			with.SetVersion(q.GetVersion())
			return with, nil, true
		})
	}
	versions, err := (&kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1"}).RequestWith(t.Context(), connect())
	if err != nil {
		t.Fatal(err)
	}
	versions.ApiKeys = append(versions.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.StreamsGroupDescribe.Int16()})
	answer(kmsg.ApiVersions, versions)
	answer(kmsg.ListGroups, &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{
		{Group: "stopped", ProtocolType: "streams", GroupType: "streams", GroupState: "Empty"},
		{Group: "undescribed", ProtocolType: "streams", GroupType: "streams", GroupState: "NotReady"},
		{Group: "words", ProtocolType: "streams", GroupType: "streams", GroupState: "Stable"}}})
	topology := &kmsg.StreamsGroupDescribeResponseGroupTopology{Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
		{SourceTopics: []string{"orders"}},
		{RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "repartition"}}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "changelog"}}}}}
	answer(kmsg.StreamsGroupDescribe, &kmsg.StreamsGroupDescribeResponse{Groups: []kmsg.StreamsGroupDescribeResponseGroup{
		{Group: "undescribed"}, {Group: "words", Topology: topology}}})

	got, err := (&Source{client: connect()}).Groups(t.Context(), nil, true)
	if err != nil || len(got.Groups) != 3 {
		t.Fatalf("groups = %+v, %v, want three", got, err)
	}
	for i, want := range []struct {
		members int
		topics  []string
	}{{0, nil}, {1, nil}, {1, []string{"orders", "repartition"}}} {
		if g := got.Groups[i]; g.Error != nil || g.Members != want.members || !slices.Equal(g.Subscribed, want.topics) {
			t.Errorf("group = %+v, want %+v", g, want)
		}
	}
}
