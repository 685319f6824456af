package topicpages

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/ops/partitionstate"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// rowsPerSecond sets the refresh interval of a topic's page: the interval is one second, plus a second for every
// rowsPerSecond partitions shown.
const rowsPerSecond = 16

type topicPage struct {
	Name                 string
	Partitions, Replicas int
	Segments             []segment
	Rows                 []partition
	Pager                console.Pager
	// Records and Bytes are totals over Rows only. Whole is true if Rows covers the entire topic.
	Records, Bytes sum
	Whole          bool
	// Ends is true if the user may see the end offset of each replica.
	Ends     bool
	Promise  durabilityInfo
	Findings *findings // Findings is nil if the user may not describe the cluster.
	Link     string    // Link is the name of the mirror link, if the topic is a mirror.
	Tier     []tierRow
}

// openTopic serves the address of a topic. It leads to the records, or to the partitions if the user may not read
// the topic, or if the address has the filter or the page number of the list of partitions.
func openTopic(r *console.Request) error {
	t, err := topicOf(r)
	if err != nil {
		return err
	}
	if query := r.URL.Query(); query.Has("show") || query.Has("page") {
		return r.Forward(console.TopicURL(t.name) + "/partitions?" + query.Encode())
	}
	if t.may(kmsg.ACLOperationRead) && r.HasTopicTab("/records") {
		return r.Forward(console.TopicURL(t.name) + "/records")
	}
	return r.Forward(console.TopicURL(t.name) + "/partitions")
}

func showTopic(r *console.Request) error {
	t, err := topicOf(r)
	if err != nil {
		return err
	}
	members, err := membersOf(r)
	if err != nil {
		return err
	}
	t.liveness = livenessOf(members)
	chosen := slices.DeleteFunc(slices.Clone(t.partitions), func(p kmsg.MetadataResponseTopicPartition) bool { return !t.isUnhealthy(p) })
	page := topicPage{Name: t.name, Partitions: len(t.partitions), Replicas: t.replicationFactor(), Ends: r.SeesCluster(),
		Segments: []segment{newSegment(r, "All", "", len(t.partitions)), newSegment(r, "Not in sync", showUnhealthy, len(chosen))}}
	if r.FormValue("show") != showUnhealthy {
		chosen = t.partitions
	}
	chosen, page.Pager = console.Paginate(r, chosen)
	page.Whole = len(chosen) == len(t.partitions)
	var queries fanout.Group // The queries run concurrently, so that an unresponsive broker delays the page only once.
	queries.Go(func() { page.Rows = partitionsOf(r.Context(), r, t.withPartitions(chosen)) })
	if page.Ends {
		queries.Go(func() { page.Findings = findingsOf(r, t) })
		queries.Go(func() { page.Link = console.LinkOf(r, t.name) })
	}
	page.Promise = durabilityOf(r, t)
	queries.Wait()
	for i, p := range page.Rows {
		page.Rows[i].isMirror = page.Link != ""
		page.Records.add(p.HighWatermark-p.Start, p.HighWatermark != unknown)
		for _, x := range p.Rows {
			page.Bytes.add(x.Bytes, x.Bytes != unknown)
		}
	}
	page.Tier = tierRows(page.Rows...)
	every := time.Duration(1+len(chosen)/rowsPerSecond) * time.Second
	actions := t.growAction()
	if !t.may(kmsg.ACLOperationDescribeConfigs) { // This user has no Settings tab, where these buttons belong.
		actions = append(actions, t.deleteActions()...)
	}
	return r.Render(console.Page{Topic: t.name, Template: "topic", Data: page, Live: every, Actions: actions})
}

// query returns the URL query string that passes the topic's name to other pages.
func (t topic) query() string { return "?topic=" + url.QueryEscape(t.name) }

// partitionsOf queries the brokers for the state of the topic's partitions, which must be sorted. A user who may
// not describe the cluster gets only the metadata and offsets that any client can request.
func partitionsOf(ctx context.Context, r *console.Request, t topic) []partition {
	if len(t.partitions) == 0 {
		return nil
	}
	var reports partitionstate.Reports
	var spans map[topicPartition]offsetRange
	if r.SeesCluster() {
		first, last := t.partitions[0].Partition, t.partitions[len(t.partitions)-1].Partition
		s := report.Selection{Topic: t.name, From: kafka.PartitionIndex(first), Count: int(last-first) + 1}
		results := queryRoute(ctx, r, replicaBrokers(t.partitions), report.PartitionsRoute.With(s.Query()))
		reports = partitionstate.NewReports(results.byBroker, results.failed)
	} else {
		spans = offsetRangesOf(ctx, r, []topic{t})
	}
	list := make([]partition, len(t.partitions))
	for i, m := range t.partitions {
		list[i] = newPartition(t.name, m, reports)
		if s, ok := spans[topicPartition{t.name, m.Partition}]; ok {
			list[i].Start, list[i].HighWatermark = s.start, s.end
		}
	}
	return list
}

type partitionPage struct {
	Topic     string
	Partition *partition
	Ends      bool
	Losses    []string
	Tier      []tierRow
}

func showPartition(r *console.Request) error {
	t, err := topicOf(r)
	if err != nil {
		return err
	}
	n, err := strconv.Atoi(r.PathValue("n"))
	if err != nil || n < 0 || n >= len(t.partitions) {
		return console.NotFound("topic %q has no partition %q: it has 0 to %d", t.name, r.PathValue("n"), len(t.partitions)-1)
	}
	p := &partitionsOf(r.Context(), r, t.withPartitions(t.partitions[n:n+1]))[0]
	p.isMirror = console.LinkOf(r, t.name) != ""
	page := partitionPage{Topic: t.name, Partition: p, Ends: r.SeesCluster(), Losses: p.losses(), Tier: tierRows(*p)}
	var actions []console.Link
	if t.may(kmsg.ACLOperationRead) {
		actions = []console.Link{{Title: "Its records", URL: fmt.Sprint(console.TopicURL(t.name), "/records?partition=", n)}}
	}
	return r.Render(console.Page{Topic: t.name, Title: fmt.Sprint("Partition ", n), Template: "partition", Data: page, Actions: actions,
		Live: time.Second})
}

// losses describes each time that an operator accepted data loss in this partition: a forced recovery, or offsets
// recorded as lost.
func (p *partition) losses() (list []string) {
	if f := p.Forced; f != nil {
		list = append(list, fmt.Sprintf("a forced recovery began epoch %d, and discarded the records from offset %d on%s",
			f.LeaderEpoch, f.Cut, circumstances(f.At, f.Reason)))
	}
	for _, g := range p.GivenUp {
		list = append(list, fmt.Sprintf("offsets %d to %d were discarded%s", g.From, g.To-1, circumstances(g.At, g.Reason)))
	}
	return list
}

func circumstances(at kafka.Timestamp, reason string) (text string) {
	if at > 0 {
		text = " on " + time.UnixMilli(int64(at)).UTC().Format("2006-01-02 15:04 UTC")
	}
	if reason != "" {
		text += " (" + reason + ")"
	}
	return text
}
