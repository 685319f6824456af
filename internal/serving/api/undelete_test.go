package api_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func undeleting(id [16]byte, name string) *kmsg.CreateTopicsRequest {
	x := kmsg.CreateTopicsRequestTopic{Topic: name}
	x.UnknownTags.Set(wire.UndeleteTag, id[:])
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{x}}
}

func (c *conn) undelete(id [16]byte, name string) kafka.ErrorCode {
	c.t.Helper()
	return kafka.ErrorCode(ask[*kmsg.CreateTopicsResponse](c, undeleting(id, name)).Topics[0].ErrorCode)
}

func (c *conn) remove(x kmsg.DeleteTopicsRequestTopic, how int8) kmsg.DeleteTopicsResponseTopic {
	c.t.Helper()
	q := &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: 5000, Topics: []kmsg.DeleteTopicsRequestTopic{x}}
	q.UnknownTags.Set(wire.RemovalTag, []byte{byte(how)})
	return ask[*kmsg.DeleteTopicsResponse](c, q).Topics[0]
}

func (c *conn) removeID(id [16]byte, how int8) kafka.ErrorCode {
	c.t.Helper()
	return kafka.ErrorCode(c.remove(kmsg.DeleteTopicsRequestTopic{TopicID: id}, how).ErrorCode)
}

func wantCode(t *testing.T, what string, got, want kafka.ErrorCode) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// Responses that list all topics must include the existing topic and omit the deleted one.
func TestDeletedTopic_IsInNoList(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := threeBrokers(t)
		c := cluster.client()
		for _, name := range []string{"doomed", "stays"} {
			cluster.topic(name, 2, 1)
			cluster.decide(controller.AlterReassignments{Reassignments: []controller.Reassignment{
				{Topic: name, Replicas: []kafka.BrokerID{1, 3}}}})
		}
		c.deleteTopic("doomed")
		for _, q := range []kmsg.Request{
			&kmsg.MetadataRequest{Version: 12},
			&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 10},
			&kmsg.DescribeLogDirsRequest{Version: 4},
			&kmsg.ListPartitionReassignmentsRequest{},
			&kmsg.ListConfigResourcesRequest{Version: 1, ResourceTypes: []int8{int8(topicResource)}},
			&kmsg.ElectLeadersRequest{Version: 2},
		} {
			c.send(q)
			_, answer, err := c.read()
			if err != nil || strings.Contains(string(answer), "doomed") || !strings.Contains(string(answer), "stays") {
				t.Errorf("%T: %q, %v", q, answer, err)
			}
		}
	})
}

// A deleted topic must not be found by its id, by its former name, or by its internal name in the metadata.
func TestDeletedTopic_IsNotFound(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := threeBrokers(t)
		c, id, far := cluster.client(), cluster.topic("t", 1), cluster.topic("far", 2)
		c.deleteTopic("t")
		c.deleteTopic("far")
		for _, id := range []kafka.TopicID{id, far} {
			write, read := produceTo(13, -1, "", one("a")), fetchFrom(0, nil)
			write.Topics[0].TopicID, read.Topics[0].TopicID, read.Version = id, id, 16
			described := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: id}}}
			for what, code := range map[string]int16{
				"produce":  ask[*kmsg.ProduceResponse](c, write).Topics[0].Partitions[0].ErrorCode,
				"fetch":    ask[*kmsg.FetchResponse](c, read).Topics[0].Partitions[0].ErrorCode,
				"metadata": ask[*kmsg.MetadataResponse](c, described).Topics[0].ErrorCode,
				"delete":   int16(c.removeID(id, wire.RemovalNow)),
				"by Java":  ask[*kmsg.MetadataResponse](c, byIDs("", id)).Topics[0].ErrorCode,
			} {
				wantCode(t, what, kafka.ErrorCode(code), kafka.ErrUnknownTopicID)
			}
		}
		for _, name := range []string{"t", meta.WithID("t", id), meta.WithID("far", far)} {
			for what, code := range codesByName(c, name) {
				if code != int16(kafka.ErrUnknownTopicOrPartition) && (name == "t" || code != int16(kafka.ErrInvalidTopicException)) {
					t.Errorf("%s of %s: %v", what, name, kafka.ErrorCode(code))
				}
			}
		}
	})
}

// codesByName sends many kinds of request for partition 0 of a topic, and returns the error code of each.
func codesByName(c *conn, name string) map[string]int16 {
	read := fetchFrom(0, func(q *kmsg.FetchRequest) { q.Topics[0].Topic = name })
	offsets := &kmsg.ListOffsetsRequest{Version: 7, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}}
	trim := &kmsg.DeleteRecordsRequest{TimeoutMillis: 5000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{}}}}}
	elect := &kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: name, Partitions: []int32{0}}}}
	move := &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: name, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{3}}}}}}
	producers := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: name, Partitions: []int32{0}}}}
	described := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
	alter := incremental(topicResource, name, 0, "retention.ms", text("1"))
	return map[string]int16{
		"produce":          ask[*kmsg.ProduceResponse](c, produceTo(9, -1, name, one("a"))).Topics[0].Partitions[0].ErrorCode,
		"fetch":            ask[*kmsg.FetchResponse](c, read).Topics[0].Partitions[0].ErrorCode,
		"list offsets":     ask[*kmsg.ListOffsetsResponse](c, offsets).Topics[0].Partitions[0].ErrorCode,
		"delete records":   ask[*kmsg.DeleteRecordsResponse](c, trim).Topics[0].Partitions[0].ErrorCode,
		"elect":            ask[*kmsg.ElectLeadersResponse](c, elect).Topics[0].Partitions[0].ErrorCode,
		"move":             ask[*kmsg.AlterPartitionAssignmentsResponse](c, move).Topics[0].Partitions[0].ErrorCode,
		"producers":        ask[*kmsg.DescribeProducersResponse](c, producers).Topics[0].Partitions[0].ErrorCode,
		"metadata":         ask[*kmsg.MetadataResponse](c, described).Topics[0].ErrorCode,
		"describe configs": ask[*kmsg.DescribeConfigsResponse](c, describeAll(describe(topicResource, name))).Resources[0].ErrorCode,
		"alter configs":    ask[*kmsg.IncrementalAlterConfigsResponse](c, alter).Resources[0].ErrorCode,
	}
}

// Deleting a topic must complete a produce request that waits for a follower, and waiting fetches with and without
// a session. The follower must still be able to replicate the record.
func TestDeletedTopic_EndsWaitsButNotCopying(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := threeBrokers(t)
		id, two := cluster.topic("t", 1, 2), cluster.follower(2)
		two.fetch(id, 0)
		questions := []kmsg.Request{produceTo(9, -1, "t", one("a")), fetchFrom(0, nil),
			fetchFrom(0, func(q *kmsg.FetchRequest) { q.SessionEpoch = 0 })}
		var waiting []*conn
		for _, q := range questions {
			c := cluster.client()
			c.send(q)
			waiting = append(waiting, c)
		}
		synctest.Wait()
		began := time.Now()
		cluster.client().deleteTopic("t")
		for i, c := range waiting {
			switch p, err := c.answer(questions[i]); p := p.(type) {
			case *kmsg.ProduceResponse:
				wantCode(t, "the write", codes(p)[0], kafka.ErrNotLeaderOrFollower)
			case *kmsg.FetchResponse:
				wantCode(t, fmt.Sprint("reader ", i), kafka.ErrorCode(p.Topics[0].Partitions[0].ErrorCode),
					kafka.ErrUnknownTopicOrPartition)
			default:
				t.Fatal(err)
			}
		}
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("answered after %v", waited)
		}
		if _, p := two.fetch(id, 0); p.ErrorCode != 0 || len(p.RecordBatches) == 0 {
			t.Errorf("the follower: %+v", p)
		}
		wantCode(t, "its progress", two.durable(id, 1), kafka.ErrNone)
	})
}

// Runs through delete, undelete and purge, and checks the error codes and the audit log.
func TestUndelete_TagsAndTheAuditLog(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := startCluster(t)
		c, id, other := cluster.client(), cluster.topic("t", 1), cluster.topic("other", 1)
		heard := func(want string) {
			t.Helper()
			if got := strings.ReplaceAll(cluster.heard.take(), id.String(), "ID"); got != want {
				t.Errorf("heard\n%s\nwant\n%s", got, want)
			}
		}
		ask[*kmsg.ProduceResponse](c, produceTo(9, -1, "t", one("a")))
		wantCode(t, "purging a topic that is not deleted", c.removeID(id, wire.RemovalPurge), kafka.ErrUnknownTopicID)
		wantCode(t, "undeleting one", c.undelete(id, "u"), kafka.ErrUnknownTopicID)
		wantCode(t, "an unknown removal", c.removeID(id, 9), kafka.ErrInvalidRequest)
		byName := c.remove(kmsg.DeleteTopicsRequestTopic{Topic: text("t")}, wire.RemovalPurge)
		wantCode(t, "a purge by name", kafka.ErrorCode(byName.ErrorCode), kafka.ErrInvalidRequest)
		c.deleteTopic("t")
		heard(`delete topic "t" (): NONE`)

		dry, mixed := undeleting(id, "u"), undeleting(id, "u")
		dry.ValidateOnly, mixed.Topics = true, append(mixed.Topics, kmsg.CreateTopicsRequestTopic{Topic: "v", NumPartitions: 1})
		wantCode(t, "only validated", kafka.ErrorCode(ask[*kmsg.CreateTopicsResponse](c, dry).Topics[0].ErrorCode), kafka.ErrNone)
		wantCode(t, "beside another", kafka.ErrorCode(ask[*kmsg.CreateTopicsResponse](c, mixed).Topics[0].ErrorCode),
			kafka.ErrInvalidRequest)
		wantCode(t, "onto a name in use", c.undelete(id, "other"), kafka.ErrTopicAlreadyExists)
		heard(`undelete topic "other" (id=ID force=false): TOPIC_ALREADY_EXISTS`)
		wantCode(t, "undelete", c.undelete(id, "u"), kafka.ErrNone)
		heard(`undelete topic "u" (id=ID force=false): NONE`)
		if end := c.end("u"); end != 1 {
			t.Errorf("%d records have come back", end)
		}

		c.deleteTopic("u")
		wantCode(t, "purge", c.removeID(id, wire.RemovalPurge), kafka.ErrNone)
		wantCode(t, "delete now", c.removeID(other, wire.RemovalNow), kafka.ErrNone)
		heard(`delete topic "u" (): NONE` + "\n" + `purge topic "u" (id=ID): NONE` + "\n" + `delete topic "other" (now=true): NONE`)
		if n := cluster.quorum.Image().TopicCount(); n != 0 {
			t.Errorf("%d topics are kept", n)
		}
	})
}

// Undelete must be denied if any one of its four permissions is missing.
func TestUndelete_NeedsEveryRight(t *testing.T) {
	all := []aclGrant{onCluster(mayAlter), onTopic(mayDelete, "old"), onTopic(mayRead, "old"), onTopic(mayCreate, "new")}
	for lacks := range all {
		bubble(t, func(t *testing.T) {
			l := startRuled(t)
			defer l.stop()
			boss, ann := l.as("boss"), l.as("ann")
			id := boss.createTopic("old", 1)
			boss.deleteTopic("old")
			boss.setSecurity("enforce")
			grant(boss, "User:ann", "*", slices.Delete(slices.Clone(all), lacks, lacks+1))
			want := kafka.ErrTopicAuthorizationFailed
			if lacks == 0 {
				want = kafka.ErrClusterAuthorizationFailed
			}
			wantCode(t, fmt.Sprint("without ", all[lacks]), ann.undelete(id, "new"), want)
			grant(boss, "User:ann", "*", all[lacks:lacks+1])
			wantCode(t, "with all", ann.undelete(id, "new"), kafka.ErrNone)
		})
	}
}

// A purge requires Delete on the topic's former name, and must not reveal that name to an unauthorized client.
func TestPurge_NeedsDeleteOnTheOldName(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startRuled(t)
		defer l.stop()
		boss, ann := l.as("boss"), l.as("ann")
		id := boss.createTopic("payroll", 1)
		boss.deleteTopic("payroll")
		boss.setSecurity("enforce")
		p := ann.remove(kmsg.DeleteTopicsRequestTopic{TopicID: id}, wire.RemovalPurge)
		if p.ErrorCode != int16(kafka.ErrTopicAuthorizationFailed) || p.Topic != nil || strings.Contains(*p.ErrorMessage, "payroll") {
			t.Errorf("without a right: %+v", p)
		}
		grant(boss, "User:ann", "*", []aclGrant{onTopic(mayDelete, "payroll")})
		wantCode(t, "with it", ann.removeID(id, wire.RemovalPurge), kafka.ErrNone)
	})
}
