package api

// Calls about records that producers have dropped are sent as DescribeCluster requests with the tagged field Signs
// (decisions/0062). A client's call applies to the whole cluster. A call from another broker applies only to this
// broker.

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/audit"
	"holdfast/internal/serving/drop"
)

// filterBytesMax is the maximum size of a client's call about dropped records.
const filterBytesMax = 8 << 10

func (a *API) callDrops(r *Request, q *wire.DescribeClusterRequest) (*Reply, Pending) {
	refuse := func(code kafka.ErrorCode, why string) (*Reply, Pending) { return respond(r, noReport(code, why)), nil }
	answer := func(get func(context.Context) any) (*Reply, Pending) {
		return nil, laterReport(r, func(ctx context.Context) ([]byte, error) { return json.Marshal(get(ctx)) })
	}
	var call drop.Call
	switch {
	case !a.may(r.Conn, wire.KeyDescribeCluster, "", ""):
		return refuse(kafka.ErrClusterAuthorizationFailed, needs(r.Conn, wire.KeyDescribeCluster, "", ""))
	case !isBroker(r.Conn) && len(q.Signs) > filterBytesMax || json.Unmarshal(q.Signs, &call) != nil:
		return refuse(kafka.ErrInvalidRequest, fmt.Sprintf("a call is JSON of at most %d bytes", filterBytesMax))
	case isBroker(r.Conn) && call.Streams != nil:
		return answer(func(context.Context) any { return a.o.Signs.ProducerStates(call.Streams) })
	case isBroker(r.Conn) && call.Refusals:
		return answer(func(context.Context) any { return a.o.Signs.RefusalPart() })
	case isBroker(r.Conn):
		return answer(func(context.Context) any { return a.o.Signs.Part(call) })
	case call.Accept == nil || call.List != nil || call.Streams != nil || call.Refusals:
		return refuse(kafka.ErrInvalidRequest, "a client may only accept producer errors here; /v1/producers lists them")
	// This needs the same permission as accepting an entry of the loss ledger.
	case !r.Conn.IsOperator() && !a.may(r.Conn, wire.KeyElectLeaders, "", ""):
		return refuse(kafka.ErrClusterAuthorizationFailed, needs(r.Conn, wire.KeyElectLeaders, "", ""))
	}
	change := audit.Change{Caller: r.Conn.caller(), Kind: audit.DropEvidence, Action: "accept", Name: call.Accept.Query().Encode()}
	change.Group = a.grantingGroup(r.Conn, &alterCluster, "")
	change.ClientID = r.sender().writer.ClientID
	return answer(func(ctx context.Context) any {
		report := a.o.Signs.Report(ctx, call)
		change.Detail = fmt.Sprintf("the signs of %d producers", len(report.Producers))
		if slices.ContainsFunc(report.BlindSpots, func(f drop.ReportProblem) bool {
			return f.Cause == drop.Silent ||
				f.Cause == drop.Unsaved
		}) {
			change.Result = kafka.ErrRequestTimedOut
		}
		a.o.Audit.Changed(change)
		return report
	})
}
