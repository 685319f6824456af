package clients_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

// rawMember is a member of the group "g" that sends the requests of the consumer protocol (KIP-848) by hand.
type rawMember struct {
	line  *brokertest.Conn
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
	p := brokertest.RoundTrip[*kmsg.ConsumerGroupHeartbeatResponse](b.line, q)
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
	b.line.T.Helper()
	for range 5 {
		<-time.After(time.Second)
		if code := b.heartbeat(); code != kafka.ErrNone {
			b.line.T.Fatalf("the heartbeat of %s: %v", b.id, code)
		}
	}
	got := 0
	for _, t := range b.holds {
		got += len(t.Partitions)
	}
	if got != want {
		b.line.T.Fatalf("%s holds %d partitions, want %d", b.id, got, want)
	}
}

func subscribing(topics ...string) func(*heartbeatRequest) {
	return func(q *heartbeatRequest) { q.SubscribedTopicNames = topics }
}

func rule(l *brokertest.Conn, resource kmsg.ACLResourceType, name string, permission kmsg.ACLPermissionType) {
	l.T.Helper()
	q := kmsg.NewPtrCreateACLsRequest()
	q.Version = 3
	q.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: resource, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:ANONYMOUS", Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: permission,
	}}
	brokertest.WantCode(l.T, "a rule for "+name,
		kafka.ErrorCode(brokertest.RoundTrip[*kmsg.CreateACLsResponse](l, q).Results[0].ErrorCode), kafka.ErrNone)
}

func TestConsumerProtocol_MembersGetOnlyTopicsThatTheyMayDescribe(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "offsets.topic.num.partitions", "1", "super.users", "User:ANONYMOUS")
		r.MustStart()
		c, l := r.Client(), r.Dial()
		r.CreateTopic(c, "open", 1)
		r.CreateTopic(c, "secret", 2)
		rule(l, kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLPermissionTypeAllow)
		rule(l, kmsg.ACLResourceTypeGroup, "*", kmsg.ACLPermissionTypeAllow)
		rule(l, kmsg.ACLResourceTypeTopic, "open", kmsg.ACLPermissionTypeAllow)
		brokertest.AlterCluster(t, kadm.NewClient(c), "security.mode", "enforce")
		c.Close()
		r.Settings[len(r.Settings)-1] = brokertest.Setting("super.users", "User:root")
		restart := func(seed uint64) {
			l.Close()
			r.Kill(seed)
			r.MustStart()
			r.AwaitCoordinator()
			l = r.Dial()
		}
		restart(10)
		defer func() { l.Close() }()

		m := &rawMember{line: l, id: "m"}
		brokertest.WantCode(t, "a topic by name", m.heartbeat(subscribing("open", "secret")), kafka.ErrTopicAuthorizationFailed)
		brokertest.WantCode(t, "a pattern", m.heartbeat(func(q *heartbeatRequest) { q.SubscribedTopicRegex = new(".*") }), kafka.ErrNone)
		m.wantPartitions(1)
		rule(l, kmsg.ACLResourceTypeTopic, "secret", kmsg.ACLPermissionTypeAllow)
		m.wantPartitions(3)

		restart(20)
		m.line = l
		<-time.After(time.Second) // the new coordinator computes a target assignment before the member's first heartbeat
		describe := func() kmsg.ConsumerGroupDescribeResponseGroup {
			return brokertest.RoundTrip[*kmsg.ConsumerGroupDescribeResponse](l,
				&kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}).Groups[0]
		}
		if g := describe(); g.State != "Stable" || g.Epoch != m.epoch {
			t.Fatalf("after a restart: %+v", g)
		}
		rule(l, kmsg.ACLResourceTypeTopic, "secret", kmsg.ACLPermissionTypeDeny)
		brokertest.WantCode(t, "describing the group", kafka.ErrorCode(describe().ErrorCode), kafka.ErrTopicAuthorizationFailed)
		m.wantPartitions(1)
		brokertest.WantCode(t, "describing it afterwards", kafka.ErrorCode(describe().ErrorCode), kafka.ErrNone)
	})
}

func TestConsumerProtocol_SessionsGoOnWhileTheDiskIsFull(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "offsets.topic.num.partitions", "1", "group.consumer.min.session.timeout.ms", "6000")
		r.Env.Disk.SetCapacity(1 << 30)
		r.MustStart()
		c, l := r.Client(), r.Dial()
		defer c.Close()
		defer l.Close()
		r.CreateTopic(c, "t", 2)
		r.AwaitCoordinator()
		q := kmsg.NewPtrIncrementalAlterConfigsRequest()
		q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "consumer.session.timeout.ms", Value: new("12000")}}}}
		brokertest.WantCode(t, "the group's setting",
			kafka.ErrorCode(brokertest.RoundTrip[*kmsg.IncrementalAlterConfigsResponse](l, q).Resources[0].ErrorCode), 0)
		l.CreateGroup("classic") // a classic group whose only member times out while the disk is full
		stays, dies := &rawMember{line: l, id: "stays"}, &rawMember{line: l, id: "dies"}
		brokertest.WantCode(t, "join", stays.heartbeat(subscribing("t")), kafka.ErrNone)
		brokertest.WantCode(t, "join", dies.heartbeat(subscribing("t")), kafka.ErrNone)
		stays.wantPartitions(1)

		r.Env.Disk.SetCapacity(1)
		for range 4 {
			stays.wantPartitions(1)
		}
		brokertest.WantCode(t, "a new subscription", stays.heartbeat(subscribing("t", "u")), kafka.ErrCoordinatorNotAvailable)
		brokertest.WantCode(t, "a new member", (&rawMember{line: l, id: "new"}).heartbeat(subscribing("t")),
			kafka.ErrCoordinatorNotAvailable)
		if got := len(l.DescribeGroup("g").Members); got != 2 {
			t.Fatalf("%d members on a full disk", got)
		}
		r.Env.Disk.SetCapacity(1 << 30)
		stays.wantPartitions(2) // with the broker's session timeout of 45 s, the dead member would still be in the group
	})
}

func TestConsumerProtocol_ANewCoordinatorBelievesARelease(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 1, Settings: []string{"offsets.topic.num.partitions", "1"}})
		c := f.Client()
		f.CreateTopic(c, "t", 2, 3)
		old := f.Coordinator(c, "g")
		f.AwaitISR(c, kafka.OffsetsTopic, 0, 3)
		<-time.After(time.Second)
		l := f.Dial(old)
		defer func() { l.Close() }()
		first, second := &rawMember{line: l, id: "first"}, &rawMember{line: l, id: "second"}
		brokertest.WantCode(t, "join", first.heartbeat(subscribing("t")), kafka.ErrNone)
		first.wantPartitions(2)
		brokertest.WantCode(t, "join", second.heartbeat(subscribing("t")), kafka.ErrNone)
		second.wantPartitions(0)
		brokertest.WantCode(t, "the heartbeat that is told to revoke", first.heartbeat(), kafka.ErrNone)

		l.Close()
		old.Kill(1)
		<-time.After(5 * time.Second)
		l = f.Dial(f.Coordinator(c, "g"))
		first.line, second.line = l, l
		first.wantPartitions(1)
		second.wantPartitions(1)
	})
}
