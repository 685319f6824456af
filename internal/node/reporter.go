package node

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/admin"
	"holdfast/internal/kafka"
	"holdfast/internal/meta"
	"holdfast/internal/peer"
	"holdfast/internal/wire"
)

// reporter lets a client of any broker ask every member how it is.
type reporter struct {
	own   *admin.Reports
	peers *peer.Peers
}

// Report implements api.Reporter.
func (r reporter) Report(ctx context.Context, _ kafka.BrokerID, route string) ([]byte, error) {
	return r.own.Get(ctx, route)
}

// ReportOf implements api.Reporter.
func (r reporter) ReportOf(ctx context.Context, member kafka.BrokerID, route string) ([]byte, error) {
	q, answer := wire.NewDescribeClusterRequest(), wire.NewDescribeClusterResponse()
	q.Route, q.Member = route, int32(member)
	if err := r.peers.For(member, peer.Report).Do(ctx, wire.KeyDescribeCluster, 0, &q, &answer); err != nil {
		return nil, err
	}
	switch code := kafka.ErrorCode(answer.ErrorCode); {
	case code != kafka.ErrNone && answer.ErrorMessage != nil:
		return nil, errors.New(*answer.ErrorMessage)
	case code != kafka.ErrNone:
		return nil, code
	case len(answer.Report) == 0:
		return nil, fmt.Errorf("member %d runs an older version: %w", member, kafka.ErrUnsupportedVersion)
	}
	return answer.Report, nil
}

// membersOf lists everybody who is registered, at the address that other brokers use.
func membersOf(image *meta.Image, addressOf func(*meta.Broker) string) (list []admin.Member) {
	for _, b := range image.Brokers() {
		list = append(list, admin.Member{ID: b.ID, Address: addressOf(b), Broker: b.Role.HoldsPartitions(), MayVote: b.Role.MayVote(),
			Fenced: b.Fenced, Level: int(b.FeatureLevel())})
	}
	return list
}
