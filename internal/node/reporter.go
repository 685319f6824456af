package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/chartsvc"
	"holdfast/internal/serving/report"
)

// reporter implements api.Reporter, which lets a client of any broker request the status of every cluster member.
type reporter struct {
	own     *admin.Reports
	peers   *peer.Peers
	node    *Node
	console consoleHost
}

// Report implements api.Reporter.
func (r reporter) Report(ctx context.Context, asker kafka.BrokerID, route string) ([]byte, error) {
	switch {
	case route == handshakeRoute:
		return []byte("ok"), r.peers.Handshake(asker)
	case route == report.ConsoleLinkRoute.Path:
		return r.console.link()
	case route == report.RatesRoute.Path:
		return asJSON(r.node.ownLoad())
	case strings.HasPrefix(route, chartsvc.RoutePrefix):
		return r.node.charts.Serve(route)
	case route == report.SpaceRoute.Path, route == report.SizesRoute.Path, strings.HasPrefix(route, controllerRoute):
		return r.node.serveReassignRoute(ctx, route)
	}
	return r.own.FetchReport(ctx, route)
}

// handshakeRoute makes the receiving broker open a new connection back to the requesting broker. Clients cannot
// request this route.
const handshakeRoute = "handshake"

// handshakeWait is the timeout of a handshakeRoute request. It is longer than the other broker takes to connect and
// authenticate.
const handshakeWait = 5 * time.Second

// handshakes opens a new connection to a member and has the member open one back. Each broker authenticates with
// the first secret in its own file, so one direction can work while the other fails.
func (r reporter) handshakes(ctx context.Context, member kafka.BrokerID) error {
	if err := r.peers.Handshake(member); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeWait)
	defer cancel()
	if _, err := r.ReportOf(ctx, member, handshakeRoute); err != nil {
		return fmt.Errorf("from there to here: %w", err)
	}
	return nil
}

// ReportOf implements api.Reporter.
func (r reporter) ReportOf(ctx context.Context, member kafka.BrokerID, route string) ([]byte, error) {
	q, answer := wire.NewDescribeClusterRequest(), wire.NewDescribeClusterResponse()
	q.Route, q.Member = route, int32(member)
	send := r.node.send
	if route == handshakeRoute { // This request tests the direct link, so it must not be relayed.
		send = r.node.sendDirectly
	}
	if err := send(ctx, member, peer.Report, &q, &answer); err != nil {
		return nil, err
	}
	switch code := kafka.ErrorCode(answer.ErrorCode); {
	case code == kafka.ErrUnsupportedVersion && answer.ErrorMessage != nil:
		return nil, admin.UnknownRouteError(*answer.ErrorMessage)
	case code != kafka.ErrNone && answer.ErrorMessage != nil:
		return nil, errors.New(*answer.ErrorMessage)
	case code != kafka.ErrNone:
		return nil, code
	}
	return answer.Report, nil
}

// peerReports is the source for the reports of another member.
type peerReports struct {
	node   *Node
	member kafka.BrokerID
}

// FetchReport implements report.Source.
func (p peerReports) FetchReport(ctx context.Context, path string) ([]byte, error) {
	return reporter{node: p.node}.ReportOf(ctx, p.member, path)
}

// members lists all registered brokers and controllers, each with its inter-broker address.
func (n *Node) members(image *meta.Image) (list []report.Member) {
	for _, b := range image.Brokers() {
		list = append(list, report.Member{ID: b.ID, Address: n.addressOf(b), Broker: b.Role.HoldsPartitions(), MayVote: b.Role.MayVote(),
			Fenced: b.Fenced, Level: int(b.FeatureLevel()), Rack: b.Rack, Stage: image.DepartureOf(b.ID).Stage.String(),
			Demoted: image.IsDemoted(b.ID), Hangs: b.Fenced && n.life.Delays.DiskHangs(b.ID), Retains: image.DepartureOf(b.ID).Retains})
	}
	return list
}
