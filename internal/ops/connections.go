package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/serving/admin"
)

// Connections lists the open connections of a cluster's running brokers and controllers.
type Connections struct {
	Brokers []admin.ConnectionReport `json:"brokers"`
	// Unknown has a sentence for each running node that has not reported its connections.
	Unknown []string `json:"unknown"`
}

// ListConnections asks every running node for its connections, grouped by some of the admin.ConnectionKeys. A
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
	all := Connections{Brokers: []admin.ConnectionReport{}, Unknown: []string{}}
	AskDoors(ctx, endpoints, admin.ConnectionsRoute+"?by="+strings.Join(by, ","), func(d Door, body []byte, why string) {
		var report admin.ConnectionReport
		switch {
		case why == notAllowed:
			err = errMayNotDescribe()
		case why == isFenced:
		case why == "" && json.Unmarshal(body, &report) == nil:
			all.Brokers = append(all.Brokers, report)
		default:
			if strings.Contains(why, "status 404") {
				why = olderVersion
			}
			all.Unknown = append(all.Unknown, fmt.Sprintf("broker %d has not reported its connections: %s", d.Broker,
				cmp.Or(why, "its report cannot be read")))
		}
	})
	slices.SortFunc(all.Brokers, func(x, y admin.ConnectionReport) int { return cmp.Compare(x.Broker, y.Broker) })
	slices.Sort(all.Unknown)
	return all, cmp.Or(err, ctx.Err())
}
