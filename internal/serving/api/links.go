package api

// Calls that manage mirror links are sent as DescribeCluster requests with the tagged field Call (decisions/0045).
// Package mirrorsvc handles them.

import (
	"context"
	"encoding/json"
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/serving/auditevents"
)

// Links handles the calls that manage mirror links. *mirrorsvc.Service implements it.
type Links interface {
	HandleCall(ctx context.Context, call mirrorcall.Call, submit mirrorsvc.Submit) mirrorcall.Reply
	HasStandby() bool
	DeleteOffsets(ctx context.Context, group string, topics []string, call func(*purgatory.Waiter) *groupsvc.Ticket) groupsvc.Outcome
}

// callBytesMax is the maximum size of a mirror or archive call. The largest calls carry the committed offsets of
// many groups.
const callBytesMax = 8 << 20

func (a *API) callLink(r *Request, q *wire.DescribeClusterRequest) (*Reply, Pending) {
	refuse := func(code kafka.ErrorCode, why string) (*Reply, Pending) { return respond(r, noReport(code, why)), nil }
	// Check the weakest permission first, so that an unauthorized client cannot make the broker parse megabytes of
	// JSON.
	if !r.Conn.IsOperator() && !a.may(r.Conn, wire.KeyDescribeCluster, "Promote", "") {
		return refuse(kafka.ErrClusterAuthorizationFailed, needs(r.Conn, wire.KeyDescribeCluster, "Promote", ""))
	}
	var call mirrorcall.Call
	if len(q.Call) > callBytesMax || json.Unmarshal(q.Call, &call) != nil {
		return refuse(kafka.ErrInvalidRequest, fmt.Sprintf("a call is JSON of at most %d bytes", callBytesMax))
	}
	switch {
	case call.Kind.Permission() == mirrorcall.Brokers && !isBroker(r.Conn):
		return refuse(kafka.ErrInvalidRequest, "only brokers may send this call")
	case call.Kind.Permission() == mirrorcall.Operators:
	case !a.may(r.Conn, wire.KeyDescribeCluster, "Link", ""):
		return refuse(kafka.ErrClusterAuthorizationFailed, needs(r.Conn, wire.KeyDescribeCluster, "Link", ""))
	}
	conn := r.Conn
	return nil, a.later(r, backgroundMax, func(ctx context.Context) wire.Message {
		answer := a.o.Links.HandleCall(ctx, call, func(ctx context.Context, command controller.Command) (controller.Reply, error) {
			return a.submitFor(ctx, r, command)
		})
		for _, change := range auditevents.ForMirrorCall(call, answer) {
			change.Caller = a.changeCaller(r, change)
			a.o.Audit.Changed(change)
		}
		report, err := json.Marshal(answer)
		return reportReply(conn, report, err)
	})
}
