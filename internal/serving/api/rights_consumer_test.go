package api_test

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// liveGroupCase is the name prefix of the cases about the group "live", whose only member consumes topic t.
const liveGroupCase = "69_consumer_group_describe_"

// liveGroupACLCases returns the cases about the group "live". They must run after all cases that list groups.
func liveGroupACLCases() []aclCase {
	describe := func(*aclFixture) kmsg.Request { return &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"live"}} }
	return []aclCase{
		{liveGroupCase + "topics", []aclGrant{onGroup(mayDescribe, "live"), onTopic(mayDescribe, "t")}, describe},
		{liveGroupCase + "other_topics", []aclGrant{onGroup(mayDescribe, "live"), onTopic(mayDescribe, "u")}, describe},
	}
}

// prepareCase joins the group "live" just before a case that needs it, because the membership would expire if it
// were set up at the start.
func (c *conn) prepareCase(x aclCase) {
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
