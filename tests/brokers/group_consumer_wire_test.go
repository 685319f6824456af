package brokers_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// rawMember is a member of the group "g" that sends the requests of the consumer protocol (KIP-848) by hand.
type rawMember struct {
	line  *line
	id    string
	epoch int32
	holds []kmsg.ConsumerGroupHeartbeatRequestTopic
}

type heartbeatRequest = kmsg.ConsumerGroupHeartbeatRequest

func (b *rawMember) heartbeat(changes ...func(*heartbeatRequest)) kafka.ErrorCode {
	q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	q.Version, q.Group, q.MemberID, q.MemberEpoch, q.RebalanceTimeoutMillis = 1, "g", b.id, b.epoch, 60_000
	q.Topics = append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, b.holds...)
	for _, change := range changes {
		change(q)
	}
	p := ask[*kmsg.ConsumerGroupHeartbeatResponse](b.line, q)
	if p.ErrorCode == 0 {
		b.epoch, b.holds = p.MemberEpoch, nil
		for _, t := range p.Assignment.Topics {
			b.holds = append(b.holds, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.TopicID, Partitions: t.Partitions})
		}
	}
	return kafka.ErrorCode(p.ErrorCode)
}

// wantPartitions sends heartbeats for five seconds, and then checks that the member owns `want` partitions.
func (b *rawMember) wantPartitions(want int) {
	b.line.t.Helper()
	for range 5 {
		<-time.After(time.Second)
		if code := b.heartbeat(); code != kafka.ErrNone {
			b.line.t.Fatalf("the heartbeat of %s: %v", b.id, code)
		}
	}
	got := 0
	for _, t := range b.holds {
		got += len(t.Partitions)
	}
	if got != want {
		b.line.t.Fatalf("%s holds %d partitions, want %d", b.id, got, want)
	}
}

func subscribing(topics ...string) func(*heartbeatRequest) {
	return func(q *heartbeatRequest) { q.SubscribedTopicNames = topics }
}

func wantRefusal(t testing.TB, what string, got, want kafka.ErrorCode) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

func (l *line) rule(resource kmsg.ACLResourceType, name string, permission kmsg.ACLPermissionType) {
	l.t.Helper()
	q := kmsg.NewPtrCreateACLsRequest()
	q.Version = 3
	q.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: resource, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:ANONYMOUS", Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: permission,
	}}
	wantRefusal(l.t, "a rule for "+name, kafka.ErrorCode(ask[*kmsg.CreateACLsResponse](l, q).Results[0].ErrorCode), kafka.ErrNone)
}

func TestConsumerProtocol_MembersGetOnlyTopicsThatTheyMayDescribe(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "offsets.topic.num.partitions", "1", "super.users", "User:ANONYMOUS")
		r.mustStart()
		defer func() { _ = r.stop() }()
		c, l := r.client(), r.line()
		r.createTopic(c, "open", 1)
		r.createTopic(c, "secret", 2)
		l.rule(kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLPermissionTypeAllow)
		l.rule(kmsg.ACLResourceTypeGroup, "*", kmsg.ACLPermissionTypeAllow)
		l.rule(kmsg.ACLResourceTypeTopic, "open", kmsg.ACLPermissionTypeAllow)
		alterCluster(t, kadm.NewClient(c), "security.mode", "enforce")
		c.Close()
		r.flags[len(r.flags)-1] = setting("super.users", "User:root")
		restart := func(seed uint64) {
			l.close()
			r.kill(seed)
			r.mustStart()
			r.findCoordinator()
			l = r.line()
		}
		restart(10)
		defer func() { l.close() }()

		m := &rawMember{line: l, id: "m"}
		wantRefusal(t, "a topic by name", m.heartbeat(subscribing("open", "secret")), kafka.ErrTopicAuthorizationFailed)
		wantRefusal(t, "a pattern", m.heartbeat(func(q *heartbeatRequest) { q.SubscribedTopicRegex = new(".*") }), kafka.ErrNone)
		m.wantPartitions(1)
		l.rule(kmsg.ACLResourceTypeTopic, "secret", kmsg.ACLPermissionTypeAllow)
		m.wantPartitions(3)

		restart(20)
		m.line = l
		<-time.After(time.Second) // the new coordinator computes a target assignment before the member's first heartbeat
		describe := func() kmsg.ConsumerGroupDescribeResponseGroup {
			return ask[*kmsg.ConsumerGroupDescribeResponse](l, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}).Groups[0]
		}
		if g := describe(); g.State != "Stable" || g.Epoch != m.epoch {
			t.Fatalf("after a restart: %+v", g)
		}
		l.rule(kmsg.ACLResourceTypeTopic, "secret", kmsg.ACLPermissionTypeDeny)
		wantRefusal(t, "describing the group", kafka.ErrorCode(describe().ErrorCode), kafka.ErrTopicAuthorizationFailed)
		m.wantPartitions(1)
		wantRefusal(t, "describing it afterwards", kafka.ErrorCode(describe().ErrorCode), kafka.ErrNone)
	})
}

func TestConsumerProtocol_SessionsGoOnWhileTheDiskIsFull(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "offsets.topic.num.partitions", "1", "group.consumer.min.session.timeout.ms", "6000")
		r.ground.Disk.SetCapacity(1 << 30)
		r.mustStart()
		defer func() { _ = r.stop() }()
		c, l := r.client(), r.line()
		defer c.Close()
		defer l.close()
		r.createTopic(c, "t", 2)
		r.findCoordinator()
		q := kmsg.NewPtrIncrementalAlterConfigsRequest()
		q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "consumer.session.timeout.ms", Value: new("12000")}}}}
		wantRefusal(t, "the group's setting", kafka.ErrorCode(ask[*kmsg.IncrementalAlterConfigsResponse](l, q).Resources[0].ErrorCode), 0)
		l.found("classic") // a classic group whose only member times out while the disk is full
		stays, dies := &rawMember{line: l, id: "stays"}, &rawMember{line: l, id: "dies"}
		wantRefusal(t, "join", stays.heartbeat(subscribing("t")), kafka.ErrNone)
		wantRefusal(t, "join", dies.heartbeat(subscribing("t")), kafka.ErrNone)
		stays.wantPartitions(1)

		r.ground.Disk.SetCapacity(1)
		for range 4 {
			stays.wantPartitions(1)
		}
		wantRefusal(t, "a new subscription", stays.heartbeat(subscribing("t", "u")), kafka.ErrCoordinatorNotAvailable)
		wantRefusal(t, "a new member", (&rawMember{line: l, id: "new"}).heartbeat(subscribing("t")), kafka.ErrCoordinatorNotAvailable)
		if got := len(l.describe("g").Members); got != 2 {
			t.Fatalf("%d members on a full disk", got)
		}
		r.ground.Disk.SetCapacity(1 << 30)
		stays.wantPartitions(2) // with the broker's session timeout of 45 s, the dead member would still be in the group
	})
}
