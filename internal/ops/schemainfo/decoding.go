package schemainfo

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/protocol/schema"
)

// ForDecoding returns a client for the schema registry of the cluster that cl connects to. If the cluster turns out
// to have no registry, it is not queried again.
func ForDecoding(cl *kgo.Client) *schemalookup.Client {
	conn := &ops.Conn{Client: cl}
	var isAbsent atomic.Bool
	return schemalookup.NewWithCall("the brokers", func(ctx context.Context, call schema.Call) (schema.Answer, error) {
		if isAbsent.Load() {
			return schema.Answer{}, schemalookup.ErrAbsent
		}
		a, err := conn.CallSchemas(ctx, call)
		if err != nil && hasNoRegistry(ctx, cl, err) {
			isAbsent.Store(true)
			return a, schemalookup.ErrAbsent
		}
		return a, err
	})
}

// hasNoRegistry reports whether the error of a registry call means that the cluster has no registry. A broker with
// a registry never requires a cluster permission for the call. Some other Kafka implementations lack
// DescribeCluster, the request that carries the call.
func hasNoRegistry(ctx context.Context, cl *kgo.Client, err error) bool {
	if errors.Is(err, ops.ErrNoSuchReport) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return true
	}
	known, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, cl)
	return err == nil && known.ErrorCode == 0 &&
		!slices.ContainsFunc(known.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.DescribeCluster.Int16() })
}
