package topicpages

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/fanout"
)

// listEvery is rare, because a refresh after a change reads the metadata of all topics.
const listEvery = 10 * time.Second

// The values of the parameter show. Without one, a list has all but the internal topics.
const (
	showTrouble  = "trouble"
	showInternal = "internal"
)

type listPage struct {
	Segments []segment
	Rows     []listRow
	Pager    console.Pager
	Filtered bool
	Sizes    bool // the user may see them
}

type listRow struct {
	Name                 string
	Internal             bool
	Partitions, Replicas int
	Records, Bytes       sum
	State                remark
}

// entry is what the list knows of every topic, also of those on other pages.
type entry struct {
	name               string
	internal, troubled bool
}

func showList(r *console.Request) error {
	members, err := membersOf(r)
	if err != nil {
		return err
	}
	now := presenceOf(members)
	all, err := foldTopics(r, "", now, func(all *[]entry, t topic) {
		*all = append(*all, entry{t.name, t.internal, slices.ContainsFunc(t.partitions, t.isTroubled)})
	})
	if err != nil {
		return err
	}
	kinds := map[string][]string{}
	for _, t := range all {
		if !r.Matches(t.name) {
			continue
		}
		kind := ""
		if t.internal {
			kind = showInternal
		}
		kinds[kind] = append(kinds[kind], t.name)
		if t.troubled {
			kinds[showTrouble] = append(kinds[showTrouble], t.name)
		}
	}
	names, pager := console.Paginate(r, kinds[r.FormValue("show")])
	shown, live, err := someTopics(r, names)
	if err != nil {
		return err
	}
	page := listPage{Pager: pager, Filtered: r.FormValue("q") != "" || r.FormValue("show") != "", Sizes: r.SeesCluster(),
		Segments: []segment{
			newSegment(r, "Topics", "", len(kinds[""])),
			newSegment(r, "Not in sync", showTrouble, len(kinds[showTrouble])),
			newSegment(r, "Internal", showInternal, len(kinds[showInternal])),
		}}
	page.Rows = listRows(r, shown, live, arrivalsFor(r), now)
	actions := []console.Link{{Title: "Deleted topics", URL: "/deleted"},
		{Title: "Create topic", URL: "/change/create-topic", Class: "primary"}}
	if !r.SeesCluster() {
		actions = actions[1:]
	}
	return r.Render(console.Page{Title: "Topics", Template: "list", Data: page, Live: listEvery, Actions: actions})
}

// listRows asks the brokers for records and bytes, of the topics on the page only.
func listRows(r *console.Request, shown []*kmsg.MetadataResponseTopic, live []kmsg.MetadataResponseBroker,
	arrivals func() ops.Arrivals, now presence) []listRow {
	topics := make([]topic, len(shown))
	for i, t := range shown {
		topics[i] = topic{name: *t.Topic, partitions: t.Partitions, arrivals: arrivals, presence: now}
	}
	var sizes answers[map[place]stored]
	var asking fanout.Group
	if len(topics) > 0 && r.SeesCluster() {
		var brokers []int32
		for _, b := range live {
			brokers = append(brokers, b.NodeID)
		}
		asking.Go(func() { sizes = askLogDirs(r.Context(), r, brokers, logDirsOf(topics...)) })
	}
	spans := spansOf(r.Context(), r, topics)
	asking.Wait()
	rows := make([]listRow, len(topics))
	for i, t := range topics {
		row := listRow{Name: t.name, Internal: shown[i].IsInternal, Partitions: len(t.partitions), Replicas: t.factor(), State: t.state()}
		for _, p := range t.partitions {
			at := place{t.name, p.Partition}
			s, known := spans[at]
			row.Records.add(s.end-s.start, known)
			for _, id := range p.Replicas {
				replica, known := sizes.of[id][at]
				row.Bytes.add(replica.Size, known)
			}
		}
		rows[i] = row
	}
	return rows
}

func (t topic) isTroubled(p kmsg.MetadataResponseTopicPartition) bool {
	return p.Leader < 0 || verdict.IsUnderReplicated(p.Replicas, t.presence.inSync(p), t.arriving(p))
}

// arriving are the replicas that a move adds in the place of others, and that may not be in sync yet.
func (t topic) arriving(p kmsg.MetadataResponseTopicPartition) []int32 {
	if len(p.ISR) == len(p.Replicas) || t.arrivals == nil {
		return nil
	}
	return t.arrivals().Of(t.name, p.Partition, p.Replicas)
}

// arrivalsFor asks once, when it is first called, and only for a user who may know.
func arrivalsFor(r *console.Request) func() ops.Arrivals {
	return sync.OnceValue(func() ops.Arrivals {
		if !r.SeesCluster() {
			return nil
		}
		return ops.AskArrivals(r.Context(), here(r))
	})
}

// factor is the number of replicas of the partition that has the fewest, once moves are done.
func (t topic) factor() (least int) {
	for i, p := range t.partitions {
		target := p.Replicas
		if len(p.ISR) < len(p.Replicas) && t.arrivals != nil {
			target = t.arrivals().Target(t.name, p.Partition, p.Replicas)
		}
		if i == 0 || len(target) < least {
			least = len(target)
		}
	}
	return least
}

// state is what is known of all partitions.
func (t topic) state() remark {
	leaderless, behind := 0, 0
	for _, p := range t.partitions {
		switch {
		case p.Leader < 0:
			leaderless++
		case t.isTroubled(p):
			behind++
		}
	}
	switch all := len(t.partitions); {
	case leaderless > 0:
		return remark{bad, "no leader", fmt.Sprintf("in %d of %d partitions", leaderless, all)}
	case behind > 0:
		return remark{warning, "not in sync", fmt.Sprintf("in %d of %d partitions", behind, all)}
	case slices.ContainsFunc(t.partitions, t.presence.isUnconfirmed):
		return remark{busy, "unknown", "a broker has not answered in time"}
	}
	return remark{Tone: good, Word: "in sync"}
}
