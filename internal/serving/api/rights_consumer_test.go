package api_test

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// liveGroupCase begins the names of the cases about the group "live", whose one member reads the topic t.
const liveGroupCase = "69_consumer_group_describe_"

// liveGroupRights come after all that lists groups.
func liveGroupRights() []entitled {
	describe := func(*groundwork) kmsg.Request { return &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"live"}} }
	return []entitled{
		{liveGroupCase + "topics", []right{onGroup(mayDescribe, "live"), onTopic(mayDescribe, "t")}, describe},
		{liveGroupCase + "other_topics", []right{onGroup(mayDescribe, "live"), onTopic(mayDescribe, "u")}, describe},
	}
}

// prepareCase makes what would not last from the first case to this one.
func (c *conn) prepareCase(x entitled) {
	if !strings.HasPrefix(x.name, liveGroupCase) {
		return
	}
	q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	q.Version, q.Group, q.MemberID, q.RebalanceTimeoutMillis, q.SubscribedTopicNames = 1, "live", "m", 60_000, []string{"t"}
	q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for range 100 {
		p := ask[*kmsg.ConsumerGroupHeartbeatResponse](c, q)
		if p.Assignment != nil && len(p.Assignment.Topics) > 0 {
			return
		}
		q.MemberEpoch = p.MemberEpoch
		<-time.After(200 * time.Millisecond)
	}
	c.t.Fatal("the member of the group live gets no partition")
}
