package api_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// operate logs in as the operator, with the broker secret.
func (c *conn) operate(secret auth.Secret) {
	c.t.Helper()
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version, hello.Mechanism = 1, auth.OperatorMechanism
	if p := ask[*kmsg.SASLHandshakeResponse](c, hello); p.ErrorCode != 0 {
		c.t.Fatal(kafka.ErrorCode(p.ErrorCode))
	}
	own := auth.ConnectionOf(c.c.LocalAddr().String(), c.c.RemoteAddr().String())
	machine := auth.NewOperatorClient(secret, auth.Nonce{1}, func(seen auth.Connection) bool { return seen == own })
	for message, done := machine.Hello(), false; !done; {
		q := kmsg.NewPtrSASLAuthenticateRequest()
		q.Version, q.SASLAuthBytes = 1, message
		p := ask[*kmsg.SASLAuthenticateResponse](c, q)
		var err error
		if message, done, err = machine.Step(p.SASLAuthBytes); p.ErrorCode != 0 || err != nil {
			c.t.Fatal(kafka.ErrorCode(p.ErrorCode), err)
		}
	}
}

// An operator may describe topics and brokers, including other brokers, but may not read, write or delete data.
func TestOperator_SeesTheClusterAndNoData(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := startCluster(t)
		c := cluster.client()
		c.createTopic("t", 1)
		cluster.register(2, "b", kafka.DirectoryID{2})
		write(t, c, one("x"))
		operator := cluster.client()
		operator.operate(cluster.secret)

		all := kmsg.NewPtrMetadataRequest()
		all.Version = 12
		m := ask[*kmsg.MetadataResponse](operator, all)
		if len(m.Topics) != 1 || m.Topics[0].ErrorCode != 0 || len(m.Topics[0].Partitions) != 1 {
			t.Errorf("metadata: %+v", m.Topics)
		}
		refused := int16(kafka.ErrTopicAuthorizationFailed)
		if p := ask[*kmsg.ProduceResponse](operator, produceTo(9, -1, "t", one("y"))); p.Topics[0].Partitions[0].ErrorCode != refused {
			t.Errorf("a write: %+v", p.Topics)
		}
		if p := ask[*kmsg.FetchResponse](operator, fetchFrom(0, nil)); p.Topics[0].Partitions[0].ErrorCode != refused {
			t.Errorf("a read: %+v", p.Topics)
		}
		remove := kmsg.NewPtrDeleteTopicsRequest()
		remove.TopicNames = []string{"t"}
		if p := ask[*kmsg.DeleteTopicsResponse](operator, remove); p.Topics[0].ErrorCode != refused {
			t.Errorf("a deletion: %+v", p.Topics)
		}

		cluster.forward = func(_ context.Context, to kafka.BrokerID, _ int16, q, p wire.Message) error {
			name := fmt.Sprintf("%s by %d", q.(*wire.DescribeConfigsRequest).Resources[0].ResourceName, to)
			p.(*wire.DescribeConfigsResponse).Resources = []wire.DescribeConfigsResponseResource{{ResourceName: name}}
			return nil
		}
		for _, x := range []struct {
			who  *conn
			name string
			want string
			code kafka.ErrorCode
		}{
			{operator, "1", "1", kafka.ErrNone}, {operator, "2", "2 by 2", kafka.ErrNone}, {operator, "3", "3", kafka.ErrInvalidRequest},
			{operator, "x", "x", kafka.ErrInvalidRequest}, {c, "2", "2", kafka.ErrInvalidRequest},
		} {
			q := kmsg.NewPtrDescribeConfigsRequest()
			q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: x.name}}
			p := ask[*kmsg.DescribeConfigsResponse](x.who, q)
			if got := p.Resources[0]; got.ResourceName != x.want || got.ErrorCode != int16(x.code) {
				t.Errorf("settings of broker %s: %s, %v", x.name, got.ResourceName, kafka.ErrorCode(got.ErrorCode))
			}
		}
	})
}
