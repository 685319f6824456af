package api

// A client requests a status report by sending DescribeCluster with an admin route in a tagged field
// (decisions/0021). If the request names another member, the receiving broker forwards it to that member. Otherwise
// the receiving broker answers it.

import (
	"context"
	"fmt"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/chart"
)

// Reporter provides the status reports of the cluster's members.
type Reporter interface {
	// Report returns this member's response for an admin route. The parameter `asker` is the requesting broker, or
	// NoBroker for a client.
	Report(ctx context.Context, asker kafka.BrokerID, route string) ([]byte, error)
	// ReportOf requests the response for an admin route from another member. It returns ErrUnsupportedVersion if
	// that member does not have the route.
	ReportOf(ctx context.Context, member kafka.BrokerID, route string) ([]byte, error)
}

const (
	// reportWait is the timeout for a report. It is shorter than the CLI's 3 s timeout, so that the CLI learns
	// which member did not respond.
	reportWait = 2500 * time.Millisecond
	// clientRoutes is the prefix of the routes that clients may request.
	clientRoutes = "/v1/"
	// reportsKeptMax is the size of a connection's queued responses at which further reports are rejected.
	reportsKeptMax = 16 << 20
)

func (a *API) report(r *Request, q *wire.DescribeClusterRequest) (*Reply, Pending) {
	if query, isChart := strings.CutPrefix(q.Route, chart.Route+"?"); isChart && a.o.Charts != nil {
		return a.reportChart(r, query)
	}
	route, member := q.Route, kafka.BrokerID(q.Member)
	asker, ofBroker := r.Conn.Peer()
	refuse := func(code kafka.ErrorCode, why string) (*Reply, Pending) { return respond(r, noReport(code, why)), nil }
	switch {
	case !a.may(r.Conn, wire.KeyDescribeCluster, "", ""):
		return refuse(kafka.ErrClusterAuthorizationFailed, needs(r.Conn, wire.KeyDescribeCluster, "", ""))
	case !ofBroker && !strings.HasPrefix(route, clientRoutes):
		return refuse(kafka.ErrInvalidRequest, "a route begins with "+clientRoutes)
	case member == a.o.Self, member == kafka.NoBroker:
		return nil, laterReport(r, func(ctx context.Context) ([]byte, error) { return a.o.Reporter.Report(ctx, asker.Broker, route) })
	case ofBroker, a.o.Quorum.Image().Broker(member) == nil: // A request is forwarded at most once.
		return refuse(kafka.ErrBrokerIDNotRegistered, fmt.Sprintf("broker %d does not know a member %d", a.o.Self, member))
	}
	return nil, laterReport(r, func(ctx context.Context) ([]byte, error) { return a.o.Reporter.ReportOf(ctx, member, route) })
}

// laterReport responds asynchronously with the result of `get`. The limit on queued responses is checked after the
// report is built, because a 40-byte request can produce megabytes, and all pipelined requests may have begun
// before the first one finishes.
func laterReport(r *Request, get func(context.Context) ([]byte, error)) Pending {
	conn := r.Conn
	return later(r, reportWait, func(ctx context.Context) wire.Message {
		report, err := get(ctx)
		return reportReply(conn, report, err)
	})
}

func reportReply(conn *Conn, report []byte, err error) wire.Message {
	switch {
	case err != nil:
		return noReport(codeOf(err), err.Error())
	case conn.unsent.Load() >= reportsKeptMax:
		return noReport(kafka.ErrRequestTimedOut, "too many replies wait on this connection: read them, and ask again")
	}
	out := wire.NewDescribeClusterResponse()
	out.Report = report
	return &out
}

func noReport(code kafka.ErrorCode, why string) wire.Message {
	out := wire.NewDescribeClusterResponse()
	out.ErrorCode, out.ErrorMessage = int16(code), &why
	return &out
}
