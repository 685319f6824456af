package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/serving/report"
)

// Connections lists the open connections of a cluster's running brokers and controllers.
type Connections struct {
	Brokers []report.ConnectionReport `json:"brokers"`
	// Unknown has a sentence for each running node that has not reported its connections.
	Unknown []string `json:"unknown"`
}

// ListConnections asks every running node for its connections, grouped by some of the report.ConnectionKeys. A
// broker that refuses new clients is asked through another broker.
func ListConnections(ctx context.Context, a *Conn, adm *kadm.Client, by []string) (Connections, error) {
	silent := a.SkipUnresponsive(ctx)
	m, err := RetryMetadata(a, func() (kadm.Metadata, error) { return withoutTopics(ctx, a.Client) })
	if err != nil {
		return Connections{}, err
	}
	endpoints := WithUnlisted(a.listedEndpoints(ctx, adm, m.Brokers, silent))
	if len(endpoints) == 0 {
		return Connections{}, fmt.Errorf("no broker at %s reports its connections: %w", a.Target, ErrNoSuchReport)
	}
	all := Connections{Brokers: []report.ConnectionReport{}, Unknown: []string{}}
	for _, r := range ReadEach(ctx, endpoints, report.ConnectionsRoute.With("?by="+strings.Join(by, ","))) {
		switch {
		case r.Err == nil:
			all.Brokers = append(all.Brokers, r.Value)
		case errors.Is(r.Err, ErrDenied):
			err = errMayNotDescribe()
		case !errors.Is(r.Err, errFenced):
			all.Unknown = append(all.Unknown, fmt.Sprintf("broker %d has not reported its connections: %v", r.From.Broker, r.Err))
		}
	}
	slices.SortFunc(all.Brokers, func(x, y report.ConnectionReport) int { return cmp.Compare(x.Broker, y.Broker) })
	slices.Sort(all.Unknown)
	return all, cmp.Or(err, ctx.Err())
}
