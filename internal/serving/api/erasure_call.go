package api

// The calls of `holdfast topic erase` and `topic trim` are sent as DescribeCluster requests with the tagged field Erasure.
// A client's call applies to the whole cluster, and another broker's only to this broker.

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/audit"
)

// Eraser serves calls about erasures. *erasuresvc.Service implements it.
type Eraser interface {
	Handle(ctx context.Context, call erasure.Call) (erasure.Report, error)
	Local(ctx context.Context, call erasure.Call) erasure.Findings
}

func (a *API) callErasure(r *Request, q *wire.DescribeClusterRequest) (*Reply, Pending) {
	const bytesMax = 256 << 10 // The log starts of 10,000 partitions fit.
	var call erasure.Call
	if len(q.Erasure) > bytesMax || json.Unmarshal(q.Erasure, &call) != nil || call.CutOff < 0 ||
		!slices.Contains([]erasure.Step{erasure.Begin, erasure.Finish, erasure.Check, erasure.PreviewTrim}, call.Step) {
		return respond(r, noReport(kafka.ErrInvalidRequest, fmt.Sprintf("a call is JSON of at most %d bytes, with a step", bytesMax))), nil
	}
	conn := r.Conn
	if isBroker(conn) && call.Metadata > 0 {
		return nil, a.later(r, backgroundMax, func(ctx context.Context) wire.Message {
			report, err := json.Marshal(a.o.Eraser.Local(ctx, call))
			return reportReply(conn, report, err)
		})
	}
	if err := controller.ValidateTopicName(call.Topic); err != nil {
		return respond(r, noReport(kafka.ErrInvalidTopicException, reasonOf(err))), nil
	}
	if err := a.require(conn, wire.KeyDeleteRecords, "Topics", call.Topic); err != nil {
		return respond(r, noReport(codeOf(err), reasonOf(err))), nil
	}
	change := audit.Change{Caller: r.caller(), Kind: audit.Topics, Action: "erase", Name: call.Topic}
	change.Group = a.grantingGroup(conn, permissionFor(wire.KeyDeleteRecords, "Topics"), call.Topic)
	return nil, a.later(r, backgroundMax, func(ctx context.Context) wire.Message {
		found, err := a.o.Eraser.Handle(ctx, call)
		if err != nil {
			return noReport(kafka.ErrRequestTimedOut, err.Error())
		}
		if call.Step == erasure.Finish {
			change.Detail = fmt.Sprintf("cut-off=%s places=%d unknown=%d", erasure.FormatCutOff(found.CutOff), len(found.Places),
				len(found.Unknown))
			a.o.Audit.Changed(change)
		}
		report, err := json.Marshal(found)
		return reportReply(conn, report, err)
	})
}
