package topicpages

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// listEvery is the refresh interval of the topic list. It is long because a refresh after any metadata change
// reloads the metadata of all topics.
const listEvery = 10 * time.Second

// These are the values of the query parameter "show". Without the parameter, the list shows all non-internal
// topics.
const (
	showUnhealthy = "trouble"
	showInternal  = "internal"
)

type listPage struct {
	Segments  []segment
	Rows      []listRow
	Pager     console.Pager
	Filtered  bool
	Sizes     bool // Sizes is true if the user may see topic sizes.
	MayCreate bool
	Order     listOrder
}

type listRow struct {
	Name                 string
	Internal             bool
	Partitions, Replicas int
	Records, Bytes       sum
	Stored               sum // Stored is the part of Bytes that is in the store of a tiered topic.
	State                statusLabel
	Retention            retention
	Traffic              *loadmeter.Rates // Traffic is nil if it is unknown.
}

// topicSummary is the little that the topic list keeps for every topic, including topics on other pages of the
// list.
type topicSummary struct {
	name                string
	id                  kafka.TopicID
	internal, unhealthy bool
}

func showList(r *console.Request) error {
	members, err := membersOf(r)
	if err != nil {
		return err
	}
	now := livenessOf(members)
	all, err := foldTopics(r, "", now, func(all *[]topicSummary, t topic) {
		*all = append(*all, topicSummary{t.name, t.id, t.internal, slices.ContainsFunc(t.partitions, t.isUnhealthy)})
	})
	if err != nil {
		return err
	}
	kinds, order := map[string][]string{}, listOrderOf(r)
	for _, t := range order.sorted(all, members) {
		if !r.Matches(t.name) {
			continue
		}
		kind := ""
		if t.internal {
			kind = showInternal
		}
		kinds[kind] = append(kinds[kind], t.name)
		if t.unhealthy {
			kinds[showUnhealthy] = append(kinds[showUnhealthy], t.name)
		}
	}
	names, pager := console.Paginate(r, kinds[r.FormValue("show")])
	shown, live, err := someTopics(r, names)
	if err != nil {
		return err
	}
	page := listPage{Pager: pager, Filtered: r.FormValue("q") != "" || r.FormValue("show") != "", Sizes: r.SeesCluster(), Order: order,
		MayCreate: mayCreateTopics(r),
		Segments: []segment{
			newSegment(r, "Topics", "", len(kinds[""])),
			newSegment(r, "Not in sync", showUnhealthy, len(kinds[showUnhealthy])),
			newSegment(r, "Internal", showInternal, len(kinds[showInternal])),
		}}
	var retentions map[string]retention
	var queries fanout.Group
	queries.Go(func() { retentions = retentionsOf(r, names) })
	page.Rows = listRows(r, shown, live, reassignmentsFor(r), now)
	queries.Wait()
	for i := range page.Rows {
		row, id := &page.Rows[i], kafka.TopicID(shown[i].TopicID)
		row.Traffic, row.Stored = order.load.OfTopic(id), order.stored[id.String()]
		row.Retention = retentions[row.Name]
		row.Bytes.Value += row.Stored.Value
		row.Bytes.Missing += row.Stored.Missing
	}
	actions := []console.Link{{Title: "Deleted topics", URL: "/deleted", If: console.AllowedOnCluster(access.Describe)},
		{Title: "Create topic", URL: "/change/create-topic", Class: "primary", If: mayCreateTopics}}
	return r.Render(console.Page{Title: "Topics", Template: "list", Data: page, Live: listEvery, Actions: actions})
}

func mayCreateTopics(r *console.Request) bool {
	return r.Allows(access.Create, access.Cluster, console.AnyName) || r.Allows(access.Create, access.Topic, console.AnyName)
}

// listRows builds the rows of the topic list. It queries record counts and sizes only for the topics on the current
// page.
func listRows(r *console.Request, shown []*kmsg.MetadataResponseTopic, live []kmsg.MetadataResponseBroker,
	reassignments func() ops.Reassignments, now brokerLiveness) []listRow {
	topics := make([]topic, len(shown))
	for i, t := range shown {
		topics[i] = topic{name: *t.Topic, partitions: t.Partitions, reassignments: reassignments, liveness: now}
	}
	var sizes brokerResults[map[topicPartition]logDirEntry]
	var queries fanout.Group
	if len(topics) > 0 && r.SeesCluster() {
		var brokers []int32
		for _, b := range live {
			brokers = append(brokers, b.NodeID)
		}
		queries.Go(func() { sizes = describeLogDirs(r.Context(), r, brokers, logDirsRequest(topics...)) })
	}
	spans := offsetRangesOf(r.Context(), r, topics)
	queries.Wait()
	rows := make([]listRow, len(topics))
	for i, t := range topics {
		row := listRow{Name: t.name, Internal: shown[i].IsInternal, Partitions: len(t.partitions), Replicas: t.replicationFactor(),
			State: t.state()}
		for _, p := range t.partitions {
			at := topicPartition{t.name, p.Partition}
			s, known := spans[at]
			row.Records.add(s.end-s.start, known)
			for _, id := range p.Replicas {
				replica, known := sizes.byBroker[id][at]
				row.Bytes.add(replica.Size, known)
			}
		}
		rows[i] = row
	}
	return rows
}

func (t topic) isUnhealthy(p kmsg.MetadataResponseTopicPartition) bool {
	return p.Leader < 0 || healthcheck.IsUnderReplicated(p.Replicas, t.liveness.inSync(p), t.addingReplicas(p))
}

// addingReplicas returns the replicas that a reassignment is adding to replace others. They may not be in sync yet.
func (t topic) addingReplicas(p kmsg.MetadataResponseTopicPartition) []int32 {
	if len(p.ISR) == len(p.Replicas) || t.reassignments == nil {
		return nil
	}
	return t.reassignments().Adding(t.name, p.Partition, p.Replicas)
}

// reassignmentsFor returns a function that fetches the ongoing reassignments on its first call. That function
// returns nil if the user may not describe the cluster.
func reassignmentsFor(r *console.Request) func() ops.Reassignments {
	return sync.OnceValue(func() ops.Reassignments {
		if !r.SeesCluster() {
			return nil
		}
		return ops.TryReassignments(r.Context(), localBroker(r))
	})
}

// replicationFactor returns the smallest number of replicas of any partition, counting a partition under
// reassignment by its target replicas.
func (t topic) replicationFactor() (least int) {
	for i, p := range t.partitions {
		target := p.Replicas
		if len(p.ISR) < len(p.Replicas) && t.reassignments != nil {
			target = t.reassignments().Target(t.name, p.Partition, p.Replicas)
		}
		if i == 0 || len(target) < least {
			least = len(target)
		}
	}
	return least
}

// state summarises the health of all of the topic's partitions as a status label.
func (t topic) state() statusLabel {
	leaderless, underReplicated := 0, 0
	for _, p := range t.partitions {
		switch {
		case p.Leader < 0:
			leaderless++
		case t.isUnhealthy(p):
			underReplicated++
		}
	}
	switch all := len(t.partitions); {
	case leaderless > 0:
		return statusLabel{bad, "no leader", fmt.Sprintf("in %d of %s", leaderless, units.Plural(all, "partition"))}
	case underReplicated > 0:
		return statusLabel{warning, "not in sync", fmt.Sprintf("in %d of %s", underReplicated, units.Plural(all, "partition"))}
	case slices.ContainsFunc(t.partitions, t.liveness.isUnconfirmed):
		return statusLabel{busy, "unknown", "a broker has not answered in time"}
	}
	return statusLabel{Tone: good, Word: "in sync"}
}
