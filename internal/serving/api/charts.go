package api

// A client requests the chart of a topic or a group like a status report, with the route chart.Route
// (decisions/0070). A chart needs no permission on the cluster: it needs the permissions of ListOffsets or OffsetFetch,
// with which the client could have sampled the offsets itself.

import (
	"context"
	"encoding/json"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/chart"
)

// Charts gathers the recent traffic of a topic, or the recent lag of a group, from all brokers.
type Charts interface {
	// Report returns the chart. A group's lag includes only the topics for which mayDescribe returns true.
	Report(ctx context.Context, q chart.Query, mayDescribe func(topic string) bool) (chart.Report, error)
	// EarlierEnds tells when the records of a partition arrived, from `offset` on, if a group of this broker reads it.
	EarlierEnds(p kafka.TopicIDPartition, offset kafka.Offset) []clienthistory.EarlierEnd
}

func (a *API) reportChart(r *Request, query string) (*Reply, Pending) {
	q, ok := chart.ParseQuery(query)
	if !ok {
		return respond(r, noReport(kafka.ErrInvalidRequest, "a chart needs exactly one of the parameters topic and group")), nil
	}
	key, field := wire.KeyListOffsets, "Topics"
	if q.IsGroup {
		key, field = wire.KeyOffsetFetch, "Groups"
	}
	if code := a.refusal(r.Conn, key, field, q.Name); code != kafka.ErrNone {
		return respond(r, noReport(code, needs(r.Conn, key, field, q.Name))), nil
	}
	conn := r.Conn
	return nil, laterReport(r, func(ctx context.Context) ([]byte, error) {
		report, err := a.o.Charts.Report(ctx, q, func(topic string) bool { return a.sees(conn, wire.KeyOffsetFetch, "Topics", topic) })
		if err != nil {
			return nil, err
		}
		return json.Marshal(report)
	})
}
