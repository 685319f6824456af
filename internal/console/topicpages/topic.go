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
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// rowsPerSecond is how many partitions a page draws in a second: one with more is refreshed less often.
const rowsPerSecond = 16

type topicPage struct {
	Name                 string
	Partitions, Replicas int
	Segments             []segment
	Rows                 []partition
	Pager                console.Pager
	// Records and Bytes are of the Rows, which may not be the Whole topic.
	Records, Bytes sum
	Whole          bool
	// Ends: the user may see how far each replica is.
	Ends     bool
	Promise  promise
	Findings *findings // nil for a user who may not describe the cluster
	Link     string    // of a mirror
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
	t.presence = presenceOf(members)
	chosen := slices.DeleteFunc(slices.Clone(t.partitions), func(p kmsg.MetadataResponseTopicPartition) bool { return !t.isTroubled(p) })
	page := topicPage{Name: t.name, Partitions: len(t.partitions), Replicas: t.factor(), Ends: r.SeesCluster(),
		Segments: []segment{newSegment(r, "All", "", len(t.partitions)), newSegment(r, "Not in sync", showTrouble, len(chosen))}}
	if r.FormValue("show") != showTrouble {
		chosen = t.partitions
	}
	chosen, page.Pager = console.Paginate(r, chosen)
	page.Whole = len(chosen) == len(t.partitions)
	var asking fanout.Group // a silent broker is waited for once
	asking.Go(func() { page.Rows = partitionsOf(r.Context(), r, t.only(chosen)) })
	if page.Ends {
		asking.Go(func() { page.Findings = findingsOf(r, t) })
		asking.Go(func() { page.Link = console.LinkOf(r, t.name) })
	}
	page.Promise = promiseOf(r, t)
	asking.Wait()
	for i, p := range page.Rows {
		page.Rows[i].isMirror = page.Link != ""
		page.Records.add(p.HighWatermark-p.Start, p.HighWatermark != unknown)
		for _, x := range p.Replicas {
			page.Bytes.add(x.Bytes, x.Bytes != unknown)
		}
	}
	every := time.Duration(1+len(chosen)/rowsPerSecond) * time.Second
	return r.Render(console.Page{Topic: t.name, Template: "topic", Data: page, Live: every,
		Actions: []console.Link{{Title: "Groups that read it", URL: "/groups" + t.query()}}})
}

// query names the topic to other families of pages.
func (t topic) query() string { return "?topic=" + url.QueryEscape(t.name) }

// partitionsOf asks the brokers about the partitions, which are in order. A user who may not describe the cluster
// gets what every client can ask for.
func partitionsOf(ctx context.Context, r *console.Request, t topic) []partition {
	if len(t.partitions) == 0 {
		return nil
	}
	var told reports
	var spans map[place]span
	if r.SeesCluster() {
		first, last := t.partitions[0].Partition, t.partitions[len(t.partitions)-1].Partition
		s := admin.Selection{Topic: t.name, From: kafka.PartitionIndex(first), Count: int(last-first) + 1}
		told = askRoute[admin.PartitionStatuses](ctx, r, holders(t.partitions), admin.PartitionsRoute+s.Query())
	} else {
		spans = spansOf(ctx, r, []topic{t})
	}
	set, _ := termsOf(r, t) // only for brokers of an older version, whose reports do not name the mode
	list := make([]partition, len(t.partitions))
	for i, m := range t.partitions {
		list[i] = newPartition(m, told)
		list[i].PageCache = list[i].PageCache || set.Durability == "page-cache"
		if s, ok := spans[place{t.name, m.Partition}]; ok {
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
	p := &partitionsOf(r.Context(), r, t.only(t.partitions[n:n+1]))[0]
	p.isMirror = console.LinkOf(r, t.name) != ""
	page := partitionPage{Topic: t.name, Partition: p, Ends: r.SeesCluster(), Losses: p.losses()}
	var actions []console.Link
	if t.may(kmsg.ACLOperationRead) {
		actions = []console.Link{{Title: "Its records", URL: fmt.Sprint(console.TopicURL(t.name), "/records?partition=", n)}}
	}
	return r.Render(console.Page{Topic: t.name, Title: fmt.Sprint("Partition ", n), Template: "partition", Data: page, Actions: actions,
		Live: time.Second})
}

// losses are the decisions of operators to go on without records.
func (p *partition) losses() (list []string) {
	if f := p.Forced; f != nil {
		list = append(list, fmt.Sprintf("a forced recovery began epoch %d, and gave up what stood from offset %d on%s",
			f.LeaderEpoch, f.Cut, circumstances(f.At, f.Reason)))
	}
	for _, g := range p.GivenUp {
		list = append(list, fmt.Sprintf("offsets %d to %d were given up%s", g.From, g.To-1, circumstances(g.At, g.Reason)))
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
