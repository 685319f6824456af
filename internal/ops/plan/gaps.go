package plan

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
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

// Uncoordinated is like lag.Uncoordinated, but returns 0 for a user who may not describe the cluster. That user's
// request would usually be logged as a denial.
func Uncoordinated(ctx context.Context, conn *ops.Conn) (partitions int, err error) {
	if permissionsOf(ctx, conn).lacks(kadm.OpDescribe) {
		return 0, nil
	}
	return lag.Uncoordinated(ctx, kadm.NewClient(conn.Client))
}

// addUnlistedGroups records why ListGroups may have left out groups without an error.
func (g *Gaps) addUnlistedGroups(ctx context.Context, conn *ops.Conn, may clusterPermissions) {
	if may.unknown != nil {
		g.addUnknown(fmt.Errorf("ask whether all groups can be seen: %w", may.unknown))
		return
	}
	if may.lacks(kadm.OpDescribe) {
		g.Unchecked = append(g.Unchecked, "any groups that you may not describe")
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	n, err := lag.Uncoordinated(ctx, kadm.NewClient(conn.Client))
	if err != nil {
		g.addUnknown(position.InPartition(kafka.OffsetsTopic, -1, err))
	} else if n > 0 {
		g.addUnknown(fmt.Errorf("some groups cannot be asked what they have read: there is no leader for %s of %s",
			units.Plural(n, "partition"), kafka.OffsetsTopic))
	}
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
