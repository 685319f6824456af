package accessadmin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/security/quota"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
)

// Throttled holds the clients that quotas have throttled within the time drop.ThrottledFor.
type Throttled struct {
	all []drop.Throttling
	// Unknown has a sentence, without a final period, for each reason why throttled clients may be missing.
	Unknown []string
}

// ReadThrottled asks the brokers which clients they have throttled. It reports a failure in Throttled.Unknown, because a
// user may be allowed to read the quotas but not to describe the cluster.
func ReadThrottled(ctx context.Context, a *ops.Conn) Throttled {
	ctx, cancel := context.WithTimeout(ctx, 2*ops.DoorAnswerMax)
	defer cancel()
	r, err := ops.Producers(ctx, a, drop.Filter{Topic: new("")}) // The filter leaves out the producers of all topics.
	if err != nil {
		return Throttled{Unknown: []string{"the throttled clients are unknown: " + display.Clean(err.Error())}}
	}
	t := Throttled{all: r.Throttled}
	for _, p := range r.BlindSpots {
		if p.Cause == drop.Silent {
			t.Unknown = append(t.Unknown, fmt.Sprintf("broker %d has not reported which clients it throttles", p.Broker))
		}
	}
	return t
}

// entityText formats an entity as in drop.Throttling.SetFor. It returns "" if a type is unknown.
func entityText(e kadm.ClientQuotaEntity) string {
	var entity quota.Entity
	for _, c := range e {
		switch part := entity.Part(c.Type); {
		case part == nil:
			return ""
		case c.Name == nil:
			*part = quota.Everybody()
		default:
			*part = quota.Only(*c.Name)
		}
	}
	return entity.String()
}

// By returns the clients that the quotas of one entity have throttled, the longest throttled first.
func (t Throttled) By(q kadm.DescribedClientQuota) (list []drop.Throttling) {
	setFor := entityText(q.Entity)
	for _, x := range t.all {
		if x.SetFor == setFor {
			list = append(list, x)
		}
	}
	return list
}

// ThrottledLine is one throttled client, formatted for display. User, ClientID and Delay are empty for an address that
// opens connections too fast.
type ThrottledLine struct{ User, ClientID, Address, Quota, Limit, Delay, Last string }

// Lines returns one line for each client and each quota that has throttled it, even if the quota is deleted by now.
// Unless `filter` is empty, it has only the quotas whose entity includes the filter's parts.
func (t Throttled) Lines(filter kadm.ClientQuotaEntity) (lines []ThrottledLine) {
	part := entityText(filter)
	for _, x := range t.all {
		matches := x.SetFor == part || strings.HasPrefix(x.SetFor, part+" with ") || strings.HasSuffix(x.SetFor, " with "+part)
		if len(filter) > 0 && !matches {
			continue
		}
		line := ThrottledLine{User: display.Clean(strings.TrimPrefix(string(x.User), "User:")), ClientID: display.Clean(x.ClientID),
			Address: display.Clean(x.Host), Quota: display.Clean(x.Quota), Limit: AmountText(x.Quota, x.Limit),
			Last: x.Last.UTC().Format(time.RFC3339)}
		if x.Seconds > 0 {
			line.Delay = dropadvice.ThrottleTime(x)
		}
		lines = append(lines, line)
	}
	return lines
}
