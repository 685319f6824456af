package node

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// fillGroups adds the members and offsets of the groups that have series. v.Partitions must be filled in.
func (n *Node) fillGroups(v *admin.View, series groupsvc.Series) {
	if len(n.bound) > 0 {
		v.Address = n.bound[0].Advertised.String()
	}
	highWatermark := n.highWatermarks(v.Partitions)
	v.GroupsHidden = series.Consumers.Hidden.Offsets
	var offsets []group.Position
	for _, g := range series.Consumers.Shown {
		shown, hasPartitions := admin.Group{Name: g.Name, Members: g.Members}, series.Consumers.HasPartitions(g.Name)
		offsets = n.coord.AppendOffsets(offsets[:0], g.Name)
		if hasPartitions {
			slices.SortFunc(offsets, func(a, b group.Position) int {
				return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
			})
		}
		for _, p := range offsets {
			mark := highWatermark(p.TopicPartition)
			shown.Add(admin.Position{Topic: p.Topic, Index: p.Partition, Committed: p.Offset, HighWatermark: mark}, hasPartitions)
		}
		v.Groups = append(v.Groups, shown)
	}
	for _, g := range series.Shares.Shown {
		v.Groups = append(v.Groups, admin.Group{Name: g.Name, Members: g.Members})
	}
}

// highWatermarks returns a function that gives the high watermark of any partition, or NoOffset if it is not known yet.
func (n *Node) highWatermarks(hosted []admin.Partition) func(kafka.TopicPartition) kafka.Offset {
	image, marks := n.quorum.Image(), make(map[kafka.TopicPartition]kafka.Offset, len(hosted))
	for i := range hosted {
		marks[kafka.TopicPartition{Topic: hosted[i].Topic, Partition: hosted[i].Index}] = hosted[i].HighWatermark
	}
	return func(p kafka.TopicPartition) kafka.Offset {
		mark, known := marks[p]
		if known {
			return mark
		}
		mark = kafka.NoOffset
		if t := image.TopicByName(p.Topic); t != nil {
			mark = n.life.HighWatermark(kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Partition})
		}
		marks[p] = mark
		return mark
	}
}

// seriesCheckMaxAge is how old the choice of series may be in a health check, so that frequent probes stay cheap.
const seriesCheckMaxAge = 5 * time.Second

// hiddenGroupsCheck warns of groups in use that have no series.
func (n *Node) hiddenGroupsCheck() finding.Finding {
	series := n.coord.ChooseSeries(seriesCheckMaxAge)
	var names []string
	for _, g := range slices.Concat(series.Consumers.LeftOut, series.Shares.LeftOut) {
		names = append(names, strconv.QuoteToGraphic(g.Name))
	}
	return finding.GroupsWithoutMetrics.If(len(names) > 0, "the limit of series leaves out "+units.Plural(len(names), "group")+
		" in use, so no lag alert can fire for "+healthcheck.ListNames(names)+". `holdfast group describe` still shows the lag")
}
