package api_test

import (
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/polling"
)

// onEitherBroker runs a test against Holdfast, or against the Apache Kafka 4.4 that -kafka and -kafka.sasl name. The test
// gets a plain connection, and one that still has to log in.
func onEitherBroker(t *testing.T, test func(t *testing.T, plain, sasl *conn)) {
	if *recordFrom == "" {
		bubble(t, func(t *testing.T) {
			l := startLogins(t, fewCoordinators)
			defer l.stop()
			test(t, l.dial(), l.dialAt(loginAddress))
		})
		return
	}
	dial := func(address string) *conn {
		nc, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = nc.Close() })
		return &conn{t: t, c: nc, client: "test"}
	}
	test(t, dial(*recordFrom), dial(*recordRights))
}

// wantGreeting sends ApiVersions 5 for a cluster and a broker, and checks the response.
func (c *conn) wantGreeting(what string, cluster *string, broker int32, want kafka.ErrorCode) {
	c.t.Helper()
	p := ask[*kmsg.ApiVersionsResponse](c, &kmsg.ApiVersionsRequest{Version: 5, ClientSoftwareName: "test", ClientSoftwareVersion: "1",
		ClusterID: cluster, NodeID: broker})
	if got := kafka.ErrorCode(p.ErrorCode); got != want || (len(p.ApiKeys) > 0) != (want == kafka.ErrNone) {
		c.t.Errorf("%s: %v with %d API keys, want %v", what, got, len(p.ApiKeys), want)
	}
}

func TestApiVersions_ChecksClusterAndBroker(t *testing.T) {
	onEitherBroker(t, func(_ *testing.T, c, sasl *conn) {
		about := ask[*kmsg.MetadataResponse](c, &kmsg.MetadataRequest{Version: 12})
		cluster, broker := about.ClusterID, about.Brokers[0].NodeID
		c.wantGreeting("a bootstrap connection", nil, -1, kafka.ErrNone)
		c.wantGreeting("only a cluster", cluster, -1, kafka.ErrInvalidRequest)
		c.wantGreeting("only a broker", nil, broker, kafka.ErrInvalidRequest)
		c.wantGreeting("another broker", cluster, broker+1, kafka.ErrRebootstrapRequired)
		c.wantGreeting("a negative broker id", cluster, -2, kafka.ErrRebootstrapRequired)
		c.wantGreeting("another cluster", text("other"), broker, kafka.ErrRebootstrapRequired)
		c.wantGreeting("an empty cluster id", text(""), broker, kafka.ErrRebootstrapRequired)
		c.wantGreeting("this broker", cluster, broker, kafka.ErrNone)

		sasl.wantGreeting("before the login", text("other"), broker, kafka.ErrNone)
		sasl.say(handshake(1, "PLAIN"))
		sasl.say(authenticate(1, asAlice))
		sasl.wantGreeting("after the login", text("other"), broker, kafka.ErrRebootstrapRequired)
	})
}

func TestApiVersions_AnswersOwnClientsAtAnyBroker(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		t.Cleanup(l.stop)
		c := l.dialUntilEnd()
		for _, c.client = range []string{"holdfast", "holdfast-console", "holdfast-mirror"} {
			c.wantGreeting(c.client, text("other"), 77, kafka.ErrNone)
		}
	})
}

func TestTxnOffsetCommit_TopicIDsAndGroupErrors(t *testing.T) {
	onEitherBroker(t, func(t *testing.T, c, _ *conn) {
		eventually := polling.Within(time.Minute)
		deleted := c.createTopic("paid", 1)
		ask[kmsg.Response](c, &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"paid"}, TimeoutMillis: 10_000})
		current := c.createTopic("paid", 1)
		ask[kmsg.Response](c, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "billing"})
		join, epoch := kmsg.NewPtrConsumerGroupHeartbeatRequest(), int32(0)
		join.Version, join.Group, join.MemberID, join.RebalanceTimeoutMillis = 1, "billing", "m", 60_000
		join.SubscribedTopicNames, join.Topics = []string{"paid"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		eventually.Until(t, "the member has joined", func() bool {
			epoch = ask[*kmsg.ConsumerGroupHeartbeatResponse](c, join).MemberEpoch
			return epoch > 0
		})
		p := c.firstEpoch("biller")
		commit := func(version int16, group string, epoch int32, topic [16]byte, offset int64) kafka.ErrorCode {
			q := offsetsIn(version, "biller", p).(*kmsg.TxnOffsetCommitRequest)
			q.Group, q.MemberID, q.Generation, q.Topics[0].TopicID, q.Topics[0].Partitions[0].Offset = group, "m", epoch, topic, offset
			answer := ask[*kmsg.TxnOffsetCommitResponse](c, q)
			if got := answer.Topics[0].TopicID; version >= 6 && got != topic {
				t.Errorf("the response has the topic id %x, want %x", got, topic)
			}
			return codeOfStep(answer)
		}
		eventually.Until(t, "a valid commit is accepted", func() bool { return commit(6, "billing", epoch, current, 7) == kafka.ErrNone })
		for _, x := range []struct {
			what      string
			got, want kafka.ErrorCode
		}{
			{"the id of the deleted topic", commit(6, "billing", epoch, deleted, 9), kafka.ErrUnknownTopicID},
			{"no topic id", commit(6, "billing", epoch, [16]byte{}, 9), kafka.ErrUnknownTopicID},
			{"an unknown group", commit(6, "gone", epoch, current, 9), kafka.ErrGroupIDNotFound},
			{"an unknown group in version 5", commit(5, "gone", epoch, current, 9), kafka.ErrIllegalGeneration},
			{"an old epoch", commit(6, "billing", epoch-1, current, 9), kafka.ErrStaleMemberEpoch},
			{"an old epoch in version 5", commit(5, "billing", epoch-1, current, 9), kafka.ErrIllegalGeneration},
			{"a future epoch", commit(6, "billing", epoch+1, current, 9), kafka.ErrStaleMemberEpoch},
			{"EndTxn", codeOfStep(ask[kmsg.Response](c, endTxn(5, "biller", p, true))), kafka.ErrNone},
		} {
			if x.got != x.want {
				t.Errorf("%s: %v, want %v", x.what, x.got, x.want)
			}
		}
		fetch := &kmsg.OffsetFetchRequest{Version: 7, Group: "billing",
			Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "paid", Partitions: []int32{0}}}}
		eventually.Until(t, "the valid offset is committed", func() bool {
			return ask[*kmsg.OffsetFetchResponse](c, fetch).Topics[0].Partitions[0].Offset == 7
		})
	})
}
