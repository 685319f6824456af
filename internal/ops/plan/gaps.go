package plan

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/position"
	"holdfast/internal/protocol/listing"
)

// lookupTimeout limits a request whose answer only informs a plan.
const lookupTimeout = 3 * time.Second

// Gaps lists what a plan could not find out.
type Gaps struct {
	// Unknown says why the plan's counts may be too low. The console does not apply such a plan.
	Unknown error
	// Unchecked names the further checks that could not be made, mostly for lack of a permission.
	Unchecked []string
}

func (g *Gaps) addUnknown(err error) {
	switch {
	case g.Unknown == nil:
		g.Unknown = err
	case err != nil:
		g.Unknown = fmt.Errorf("%w; %w", g.Unknown, err)
	}
}

// addUnlistedGroups records that the user may not see all groups.
func (g *Gaps) addUnlistedGroups(may clusterPermissions) {
	if may.unknown != nil {
		g.addUnknown(fmt.Errorf("ask whether all groups can be seen: %w", may.unknown))
	} else if may.lacks(kadm.OpDescribe) {
		g.Unchecked = append(g.Unchecked, "any groups that you may not describe")
	}
}

// listGroups lists the groups for a plan. It has a timeout of its own, so that a broker that hangs does not
// hide the offsets of the other groups. `unknown` says why groups are missing.
func listGroups(ctx context.Context, cl *kgo.Client) (_ listing.GroupList, unknown error) {
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	listed, err := listing.Groups(ctx, cl)
	if err = cmp.Or(err, listed.Missing); err != nil {
		return listed, fmt.Errorf("the list of groups: %w", err)
	}
	return listed, nil
}

// readSettings fetches the settings of the existing topics as far as the user may read them, and lists the others as
// unchecked. Their entries have Err set.
func (g *Gaps) readSettings(ctx context.Context, conn *ops.Conn, topics ...kadm.TopicDetail) map[string]Settings {
	var readable, unread []string
	for _, t := range topics {
		if t.Err == nil && !lacksOnTopic(t, kadm.OpDescribeConfigs) {
			readable = append(readable, t.Topic)
		}
	}
	fetched, err := SettingsOf(ctx, kadm.NewClient(conn.Client), readable...)
	all := map[string]Settings{}
	for _, t := range topics {
		s, isFetched := fetched[t.Topic]
		if !isFetched {
			s.Err = cmp.Or[error](t.Err, err, kerr.TopicAuthorizationFailed)
		}
		if all[t.Topic] = s; s.Err != nil && t.Err == nil {
			unread = append(unread, t.Topic)
		}
	}
	if len(unread) > 0 {
		g.Unchecked = append(g.Unchecked, "the settings of "+display.SomeNames(unread)+", which could not be read")
	}
	return all
}
