package api_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// A connection limit can lock out every administrator. An operator may therefore remove such limits, but may change
// no other setting in the same request.
func TestOperator_RemovesLimitsOnConnections(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := startCluster(t)
		operator := cluster.client()
		operator.operate(cluster.secret)
		const remove, set = kmsg.IncrementalAlterConfigOpDelete, kmsg.IncrementalAlterConfigOpSet
		const refused = kafka.ErrClusterAuthorizationFailed
		for _, x := range []struct {
			broker string
			op     kmsg.IncrementalAlterConfigOp
			keys   []string
			want   kafka.ErrorCode
		}{
			{"", remove, []string{"max.connections", "max.connections.per.ip"}, kafka.ErrNone},
			{"1", remove, []string{"max.connections"}, kafka.ErrNone},
			{"", remove, []string{"max.connections", "log.retention.ms"}, refused},
			{"", remove, nil, refused},
			{"", set, []string{"max.connections"}, refused},
		} {
			r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: x.broker}
			for _, key := range x.keys {
				r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: x.op, Value: new("1")})
			}
			q := kmsg.NewPtrIncrementalAlterConfigsRequest()
			q.Resources = append(q.Resources, r)
			if got := kafka.ErrorCode(ask[*kmsg.IncrementalAlterConfigsResponse](operator, q).Resources[0].ErrorCode); got != x.want {
				t.Errorf("%+v: %v", x, got)
			}
		}
	})
}
