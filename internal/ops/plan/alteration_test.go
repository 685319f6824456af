package plan

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
)

// addLaggingGroups creates n topics. Topic i has i+2 records that are an hour old, and the group of the same name has
// read one of them.
func (c fakeCluster) addLaggingGroups(n int) (topics []string) {
	for i := range n {
		name := fmt.Sprint("topic-", i)
		_, err := c.adm.CreateTopic(c.t.Context(), 1, 1, nil, name)
		c.must(err)
		for range i + 2 {
			c.must(c.conn.Client.ProduceSync(c.t.Context(), &kgo.Record{Topic: name, Timestamp: time.Now().Add(-time.Hour)}).FirstErr())
		}
		var offsets kadm.Offsets
		offsets.AddOffset(name, 0, 1, -1)
		c.must(c.adm.CommitAllOffsets(c.t.Context(), name, offsets))
		topics = append(topics, name)
	}
	return topics
}

// count counts the requests with a key from now on.
func (c fakeCluster) count(key kmsg.Key) *atomic.Int32 {
	n := new(atomic.Int32)
	c.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		n.Add(1)
		return nil, nil, false
	})
	return n
}

var oneMinute = []kadm.AlterConfig{{Name: AgeKey, Value: new("60000")}}

func TestAlterTopics_ReadsTheGroupsOnceForAllTopics(t *testing.T) {
	c := startFake(t)
	topics := c.addLaggingGroups(5)
	lists, fetches := c.count(kmsg.ListGroups), c.count(kmsg.OffsetFetch)
	_, err := AlterTopics(t.Context(), c.conn, AlterationRequest{Topics: topics[:1], Configs: oneMinute})
	c.must(err)
	listsOfOne, fetchesOfOne := lists.Swap(0), fetches.Swap(0)
	a, err := AlterTopics(t.Context(), c.conn, AlterationRequest{Topics: topics, Configs: oneMinute})
	c.must(err)
	for i, x := range a.Topics {
		want := []Unread{{Group: topics[i], Records: int64(i + 1), Most: int64(i + 1)}}
		if !slices.Equal(x.Expiry.Unread, want) || x.Unknown != nil {
			t.Errorf("unread in %s = %v with the error %v, want %v", x.Topic, x.Expiry.Unread, x.Unknown, want)
		}
	}
	if len(a.Topics) != len(topics) || lists.Load() != listsOfOne || fetches.Load() != fetchesOfOne {
		t.Errorf("planned %d topics with %d ListGroups and %d OffsetFetch, want %d with the %d and %d that one topic needs",
			len(a.Topics), lists.Load(), fetches.Load(), len(topics), listsOfOne, fetchesOfOne)
	}
}

func TestAddGroups_ListsTheGroupsOnceToFindMissingOnes(t *testing.T) {
	c := startFake(t)
	lists := c.count(kmsg.ListGroups)
	waitFor := func(groups string) TopicAlteration {
		return TopicAlteration{Waiting: ParseRetentionWait(groups, ""), Change: Change{
			Before: Settings{Values: map[string]string{config.GroupsKey: "named-before"}}}}
	}
	a := Alteration{Topics: []TopicAlteration{waitFor("billing,named-before,typo"), waitFor("billing"), waitFor("other")}}
	AddGroups(t.Context(), c.conn, Alteration{Topics: []TopicAlteration{waitFor("typo")}})
	listsOfOne := lists.Swap(0)
	AddGroups(t.Context(), c.conn, a)
	for i, want := range [][]string{{"typo"}, nil, {"other"}} {
		if got := a.Topics[i].Missing; !slices.Equal(got, want) {
			t.Errorf("missing groups of topic %d = %v, want %v", i, got, want)
		}
	}
	if lists.Load() != listsOfOne {
		t.Errorf("%d ListGroups, want the %d that one topic needs", lists.Load(), listsOfOne)
	}
}

func TestAlterTopics_AFailedOffsetMakesOnlyItsTopicUnknown(t *testing.T) {
	for name, x := range map[string]struct {
		groupError  int16
		wantUnknown []bool
	}{
		"one partition fails":   {0, []bool{true, false}},
		"the whole group fails": {kerr.UnknownServerError.Code, []bool{true, true}},
	} {
		c := startFake(t)
		topics := c.addLaggingGroups(2)
		described, err := c.adm.ListTopics(t.Context())
		c.must(err)
		c.ControlKey(kmsg.OffsetFetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			q, _ := r.(*kmsg.OffsetFetchRequest)
			answer := &kmsg.OffsetFetchResponse{Version: q.Version}
			failed := []kmsg.OffsetFetchResponseGroupTopic{{Topic: topics[0], TopicID: described[topics[0]].ID,
				Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: -1, ErrorCode: kerr.UnknownServerError.Code}}}}
			for _, g := range q.Groups {
				answer.Groups = append(answer.Groups,
					kmsg.OffsetFetchResponseGroup{Group: g.Group, Topics: failed, ErrorCode: x.groupError})
			}
			return answer, nil, true
		})
		a, err := AlterTopics(t.Context(), c.conn, AlterationRequest{Topics: topics, Configs: oneMinute})
		c.must(err)
		for i, want := range x.wantUnknown {
			if got := a.Topics[i]; (got.Unknown != nil) != want || (got.Expiry.Unknown != nil) != want {
				t.Errorf("%s: the errors of %s are %v and %v, want errors: %t", name, got.Topic, got.Unknown, got.Expiry.Unknown, want)
			}
		}
	}
}
