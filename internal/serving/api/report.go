package api

// Reports: DescribeCluster with a route of the admin listener in a tag (decisions/0021). The member
// that is named answers for itself; any other passes the question on. If none is named, whoever is asked answers.

import (
	"context"
	"fmt"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Reporter tells how the members of the cluster are.
type Reporter interface {
	// Report is what a route of this member's admin listener answers. asker is the broker that
	// asks, NoBroker for a client.
	Report(ctx context.Context, asker kafka.BrokerID, route string) ([]byte, error)
	// ReportOf asks another member for the same. One of an older version is ErrUnsupportedVersion.
	ReportOf(ctx context.Context, member kafka.BrokerID, route string) ([]byte, error)
}

const (
	// reportWait is less than the 3 s that the command line waits, so that it learns who is silent.
	reportWait = 2500 * time.Millisecond
	// clientRoutes begins the routes that clients may ask for.
	clientRoutes = "/v1/"
	// reportsKeptMax is how many bytes of finished replies a connection may have in line and still get a report.
	reportsKeptMax = 16 << 20
)

func (a *API) report(r *Request, q *wire.DescribeClusterRequest) (*Reply, Pending) {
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
	case ofBroker, a.o.Quorum.Image().Broker(member) == nil: // a question is passed on once at most
		return refuse(kafka.ErrBrokerIDNotRegistered, fmt.Sprintf("broker %d does not know a member %d", a.o.Self, member))
	}
	return nil, laterReport(r, func(ctx context.Context) ([]byte, error) { return a.o.Reporter.ReportOf(ctx, member, route) })
}

// laterReport answers with what get returns. A request of 40 bytes can ask for megabytes, and all of a
// connection's may have begun before the first is finished: so the bound is looked at afterwards.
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
