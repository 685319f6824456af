package grouppages_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/console/consoletest"
)

func readACL(user string, of *kadm.ACLBuilder) *kadm.ACLBuilder {
	return of.Allow("User:" + user).AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead)
}

func (d fixture) grant(acl *kadm.ACLBuilder) {
	d.t.Helper()
	made, err := d.Admin.CreateACLs(d.t.Context(), acl)
	d.must(err)
	d.must(made[0].Err)
}

func (d fixture) revoke(acl *kadm.ACLBuilder) {
	d.t.Helper()
	deleted, err := d.Admin.DeleteACLs(d.t.Context(), acl)
	d.must(err)
	d.must(deleted[0].Err)
}

// consumerOf starts a member of the group `name` that reads the topic `name` as the user `name`, and has committed.
func (d fixture) consumerOf(name string, opts ...kgo.Opt) *kgo.Client {
	d.t.Helper()
	d.topic(name)
	d.AddUser(name)
	d.grant(readACL(name, kadm.NewACLs().Topics(name).Groups(name)))
	cl := d.client(append(opts, kgo.SASL(scram.Auth{User: name, Pass: consoletest.Password}.AsSha256Mechanism()), kgo.ClientID("app"),
		kgo.ConsumerGroup(name), kgo.ConsumeTopics(name), kgo.DisableAutoCommit(), kgo.HeartbeatInterval(100*time.Millisecond))...)
	d.must(cl.CommitRecords(d.t.Context(), cl.PollRecords(d.t.Context(), 1).Records()...))
	return cl
}

// commitAs sends a commit in the name of the member `member`, and returns the error code.
func (d fixture) commitAs(sender, member *kgo.Client, name, metadata string) int16 {
	d.t.Helper()
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Group = name
	q.MemberID, q.Generation = member.GroupMetadata()
	topics, err := d.Admin.ListTopics(d.t.Context(), name)
	d.must(err)
	q.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: name, TopicID: topics[name].ID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 2, LeaderEpoch: -1, Metadata: &metadata}}}}
	response, err := q.RequestWith(d.t.Context(), sender)
	d.must(err)
	return response.Topics[0].Partitions[0].ErrorCode
}

func TestGroupPage_NamesWhatTheBrokersRefuse(t *testing.T) {
	t.Parallel()
	all := start(t, consoletest.Options{Secure: true, Set: []string{"group.initial.rebalance.delay.ms=0",
		"group.consumer.min.heartbeat.interval.ms=100", "group.consumer.heartbeat.interval.ms=100"}})
	all.AddUser("viewer")
	all.grant(kadm.NewACLs().Topics("*").Groups("*").Allow("User:viewer").AllowHosts("*").
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe))
	all.AddUser("auditor")
	all.grant(kadm.NewACLs().Topics("*").Groups("*").Clusters().Allow("User:auditor").AllowHosts("*").
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
	all.b = all.Login("auditor")
	for protocol, opts := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		for name, test := range map[string]func(fixture, string, *kgo.Client){"topic": topicDenied, "group": groupDenied,
			"commit": commitRefused, "stranger": strangerRefused} {
			t.Run(protocol+"-"+name, func(t *testing.T) {
				d := fixture{all.Cluster, t, all.b}
				test(d, protocol+"-"+name, d.consumerOf(protocol+"-"+name, opts...))
			})
		}
	}
	t.Run("share-topic", func(t *testing.T) { shareTopicDenied(fixture{all.Cluster, t, all.b}, "jobs") })
}

func shareTopicDenied(d fixture, name string) {
	d.topic(name)
	d.AddUser(name)
	d.grant(readACL(name, kadm.NewACLs().Topics(name).Groups(name)))
	d.client(kgo.SASL(scram.Auth{User: name, Pass: consoletest.Password}.AsSha256Mechanism()), kgo.ClientID("app"),
		kgo.ShareGroup(name), kgo.ConsumeTopics(name))
	d.shows("/group?name="+name, "Stable")
	d.revoke(readACL(name, kadm.NewACLs().Topics(name)))
	d.shows("/group?name="+name, "The ACLs deny User:"+name+" Read on topic "+name)
}

func topicDenied(d fixture, name string, _ *kgo.Client) {
	d.revoke(readACL(name, kadm.NewACLs().Topics(name)))
	d.shows("/group?name="+name, "The brokers refuse app at 127.0.0.1", "The ACLs deny User:"+name+" Read on topic "+name)
	d.shows("/groups?q="+name, "consumer refused")
	d.b = d.Login("viewer")
	if page := d.shows("/group?name="+name, "Members 1"); strings.Contains(page.Text(), "User:"+name) {
		d.t.Errorf("a user who may not see the ACLs learns of them: %s", page.Text())
	}
}

func groupDenied(d fixture, name string, _ *kgo.Client) {
	d.revoke(readACL(name, kadm.NewACLs().Groups(name)))
	d.shows("/group?name="+name, "The brokers have refused the heartbeats of app at 127.0.0.1", "GROUP_AUTHORIZATION_FAILED",
		"The ACLs deny User:"+name+" Read on this group")
}

func commitRefused(d fixture, name string, cl *kgo.Client) {
	d.commitAs(cl, cl, name, strings.Repeat("m", 5000))
	d.shows("/group?name="+name, "The brokers have refused the commits of app at 127.0.0.1", "offset.metadata.max.bytes")
	if code := d.commitAs(cl, cl, name, ""); code != 0 {
		d.t.Fatalf("a small commit gets error %d", code)
	}
	if page := d.shows("/group?name="+name, "and later accepted"); strings.Contains(page.Text(), "The brokers have refused") {
		d.t.Error(page.Text())
	}
}

func strangerRefused(d fixture, name string, cl *kgo.Client) {
	viewer := d.client(kgo.SASL(scram.Auth{User: "viewer", Pass: consoletest.Password}.AsSha256Mechanism()), kgo.ClientID("app"))
	code := d.commitAs(viewer, cl, name, "")
	if page := d.shows("/group?name="+name, "Members 1"); code == 0 || strings.Contains(page.Text(), "refuse") {
		d.t.Errorf("a commit with another user's member id gets error %d, and the page says: %s", code, page.Text())
	}
}
