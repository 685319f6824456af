package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/serving/report"
	"holdfast/internal/serving/userstats"
)

// UserStats holds what the brokers have counted for each user: the sum, and each broker's own report.
type UserStats struct {
	userstats.Cluster
	Brokers []userstats.Report `json:"brokers"`
}

// ReadUserStats asks every node what its users have done. A broker that gives no report is named in the field Unknown.
func ReadUserStats(ctx context.Context, a *Conn, adm *kadm.Client) (UserStats, error) {
	endpoints, err := a.allEndpoints(ctx, adm, "what its users do")
	if err != nil {
		return UserStats{}, err
	}
	replies := ReadEach(ctx, endpoints, report.UsersRoute)
	if slices.ContainsFunc(replies, func(r Reply[userstats.Report]) bool { return errors.Is(r.Err, ErrDenied) }) {
		return UserStats{}, errMayNotDescribe()
	}
	return sumUserStats(replies), nil
}

// UserStatsAt is ReadUserStats for endpoints that are known already.
func UserStatsAt(ctx context.Context, endpoints []Door) UserStats {
	return sumUserStats(ReadEach(ctx, endpoints, report.UsersRoute))
}

func sumUserStats(replies []Reply[userstats.Report]) UserStats {
	slices.SortFunc(replies, func(x, y Reply[userstats.Report]) int { return cmp.Compare(x.From.Broker, y.From.Broker) })
	reports := []userstats.Report{}
	var unknown []string
	for _, r := range replies {
		err := cmp.Or(r.Err, checkSender(r.From.Broker, r.Value.Broker))
		switch {
		case r.From.unlisted != nil && !r.From.unlisted.Broker: // Clients are never sent to a node that is only a controller.
		case err != nil:
			unknown = append(unknown, fmt.Sprintf("broker %d has not reported its users: %v", r.From.Broker, err))
		default:
			reports = append(reports, r.Value)
		}
	}
	sum := userstats.Sum(reports, unknown)
	for i := range reports {
		reports[i].Successes = nil // Only the sum needs them.
	}
	return UserStats{Cluster: sum, Brokers: reports}
}
