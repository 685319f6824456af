package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/listing"
)

// StreamsUse says that the topology of a streams group has a topic. A topology does not name the application's output topics.
type StreamsUse struct {
	Group string
	Role  streamstopology.Role
	// Misfit says why the group cannot run with the planned partitions. It is empty if it can, or if the topic gets none.
	Misfit string
}

// String describes the use in a sentence about the topic.
func (u StreamsUse) String() string {
	text := fmt.Sprintf("the streams group %s uses it as a %s", display.Clean(u.Group), u.Role)
	if u.Misfit != "" {
		text += ", and cannot run with the new partitions: " + display.Clean(u.Misfit)
	}
	return text
}

// streamsUses lists the streams groups that use each topic, and what could not be checked. That never blocks a change.
type streamsUses struct {
	byTopic   map[string][]StreamsUse
	unchecked []string
}

const (
	streamsType      = "streams"
	topologiesAtOnce = 8
)

// findStreamsGroups returns the streams groups that use the topics, including empty groups. `grown` has the planned partition
// counts of the topics that get more. It finds only groups that the user may describe.
func findStreamsGroups(ctx context.Context, conn *ops.Conn, topics []string, grown map[string]int32) streamsUses {
	found := streamsUses{byTopic: map[string][]StreamsUse{}}
	if len(topics) == 0 {
		return found
	}
	groups, err := listStreamsGroups(ctx, conn)
	if err != nil {
		found.unchecked = append(found.unchecked, fmt.Sprintf("any streams groups that could not be listed (%v)", err))
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	uses, errs := make([]map[string]StreamsUse, len(groups)), make([]error, len(groups))
	fanout.Each(len(groups), topologiesAtOnce, func(i int) { uses[i], errs[i] = usesOf(ctx, conn, groups[i], topics, grown) })
	var unknown []string
	for i, g := range groups {
		for topic, use := range uses[i] {
			found.byTopic[topic] = append(found.byTopic[topic], use)
		}
		if errs[i] != nil {
			unknown = append(unknown, display.Clean(g.Group))
		}
	}
	if len(unknown) > 0 {
		found.unchecked = append(found.unchecked,
			fmt.Sprintf("the streams groups whose topics are unknown: %s (%v)", display.SomeNames(unknown), cmp.Or(errs...)))
	}
	return found
}

// listStreamsGroups returns the streams groups in the order of their names. With an error, some may be missing.
func listStreamsGroups(ctx context.Context, conn *ops.Conn) (groups []listing.Group, _ error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	q := kmsg.NewPtrListGroupsRequest()
	q.TypesFilter = []string{streamsType}
	listed, err := listing.GroupsBy(ctx, conn.Client, q)
	for _, name := range listed.Names() {
		if g := listed.ByName[name]; strings.EqualFold(g.GroupType, streamsType) { // An old broker gets no filter.
			groups = append(groups, g)
		}
	}
	return groups, cmp.Or(err, listed.Missing)
}

// usesOf returns the uses of one group by topic. It may return them with an error, if only their Misfit is unknown.
func usesOf(ctx context.Context, conn *ops.Conn, g listing.Group, topics []string, grown map[string]int32) (map[string]StreamsUse, error) {
	coordinator := ops.Retrying(conn.Client.Broker(int(g.Coordinator)))
	stored, err := ops.Do(ctx, coordinator, lookupTimeout, streamstopology.Operation, streamstopology.Query{Group: g.Group})
	if errors.Is(err, ops.ErrNoSuchReport) {
		return nil, fmt.Errorf("broker %d is not Holdfast, or an older version", g.Coordinator)
	}
	if err != nil || len(stored.Topology) == 0 {
		return nil, err
	}
	topology, err := streamstopology.Decode(stored.Topology)
	if err != nil {
		return nil, err
	}
	misfit := ""
	if slices.ContainsFunc(topology.Topics(), func(topic string) bool { return grown[topic] > 0 }) {
		misfit, err = misfitOf(ctx, conn, topology, grown)
	}
	uses := map[string]StreamsUse{}
	for _, topic := range topics {
		if role := topology.RoleOf(topic); role != "" {
			uses[topic] = StreamsUse{Group: g.Group, Role: role, Misfit: misfit}
		}
	}
	return uses, err
}

// misfitOf returns why the topology cannot run with the partition counts in `grown`, or "" if it can.
func misfitOf(ctx context.Context, conn *ops.Conn, topology *streamstopology.Topology, grown map[string]int32) (string, error) {
	details, err := describeTopics(ctx, conn, topology.Topics()...)
	if err != nil {
		return "", err
	}
	for _, t := range details.Sorted() {
		if t.Err != nil && !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			return "", fmt.Errorf("topic %s: %w", t.Topic, t.Err)
		}
	}
	r := streamstopology.Resolve(topology, func(topic string) (int32, bool) {
		count := cmp.Or(grown[topic], int32(len(details[topic].Partitions)))
		return count, count > 0
	})
	if r.Status == streamstopology.MissingInternalTopics { // After a reset, the group creates them with the new counts.
		return "", nil
	}
	return r.Detail, nil
}
