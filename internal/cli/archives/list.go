package archives

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const listLong = `The oldest point comes first, and the store's other archives are named too. --point or --time lists
the topics of that point instead.

` + withoutCluster

func listCommand(a *connect.App) *cobra.Command {
	o := &readOnlyRun{run: run{App: a}}
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List restore points, or the topics of one", Long: listLong,
		Args: command.ArgRange(0, 0),
		Example: "  holdfast archive list\n  holdfast archive list --point latest\n  holdfast archive list --time -2h\n" +
			"  holdfast archive list --url /mnt/backups"}
	all := cmd.Flags().Bool("all", false, fmt.Sprintf("list every point, and not only the newest %d", archivestore.ListedMax))
	return o.setSourceHandler(cmd, func(ctx context.Context, from restore.Source) error {
		if cmd.Flags().Changed("point") || cmd.Flags().Changed("time") {
			return o.listTopics(ctx, from)
		}
		return o.listPoints(ctx, from, *all)
	})
}

func (r *readOnlyRun) listPoints(ctx context.Context, from restore.Source, all bool) error {
	a, err := restore.List(ctx, from, r.choice, all)
	if err != nil {
		return err
	}
	others := restore.DescribeOthers(ctx, from, r.choice.Store, a)
	return r.Show(struct {
		Archive  string                  `json:"archive,omitzero"`
		Conflict bool                    `json:"conflict,omitzero"`
		Points   []archivecall.PointInfo `json:"points"`
		Archives []archive.Marker        `json:"archives"`
		Earlier  int                     `json:"earlier,omitzero"`
		Others   []restore.OtherArchive  `json:"other_archives,omitzero"`
	}{a.Archive, a.Conflict, append([]archivecall.PointInfo{}, a.Points...),
		append([]archive.Marker{}, a.Archives...), a.Earlier, others}, func(p *page, wide bool) {
		if a.Archive != "" {
			p.Line("Archive %s has %s.", a.Archive, units.Plural(len(a.Points)+a.Earlier, "restore point"))
		}
		if a.Earlier > 0 {
			p.Line("These are the newest; --all lists the %s, too.", units.Plural(a.Earlier, "earlier one"))
		}
		r.writePoints(p, a.Points, wide || a.Conflict)
		if a.Conflict {
			p.Line("Two clusters have written to it, so a restore must name its point. `holdfast archive claim` ends that.")
		}
		r.writeArchives(p, a, others)
	})
}

func (r *run) writePoints(p *page, points []archivecall.PointInfo, withCluster bool) {
	header := []any{"POINT", "BEGAN", "FINISHED", "AGE", "TOPICS", "SIZE", "STATE", "READ BACK", "CLUSTER"}
	if !withCluster {
		header = header[:len(header)-1]
	}
	var rows [][]any
	for _, x := range points {
		// Round up to a full second, so that the printed time selects this point when passed to --time.
		finished := timeText(x.Finished + 999)
		row := []any{x.Point, timeText(x.Began), finished, r.ago(x.Began), fmt.Sprint(x.Topics), units.Size(x.Bytes),
			archivestatus.StateText(x.Head, x.Health), archivestatus.ReadText(x.Health, r.ago), x.Cluster}
		if x.Error != nil {
			row = []any{x.Point, "?", "?", "?", "?", "?", string(x.Error.Cause), "?", "?"}
		}
		rows = append(rows, row[:len(header)])
	}
	p.Grid(header, rows)
	if i := slices.IndexFunc(points, func(x archivecall.PointInfo) bool { return x.Error != nil }); i >= 0 {
		p.Line("warning: %s. %s", points[i].Error, archivestatus.Fix(points[i].Error.Cause))
	}
	isDamaged := func(x archivecall.PointInfo) bool {
		return x.Error == nil && x.Health != nil && len(x.Health.Damage) > 0
	}
	if i := slices.IndexFunc(points, isDamaged); i >= 0 {
		p.Line("warning: %s. `holdfast archive list --point POINT` names the damage of each point.",
			archivestatus.DamageText(points[i].Health.Damage, points[i].Health.DamageCount))
	}
}

func (r *run) writeArchives(p *page, a archivecall.Reply, others []restore.OtherArchive) {
	var rows [][]any
	for _, x := range others {
		row := []any{x.ID, "?", "?", "?", "?", "?"}
		if x.Created != 0 {
			row[1], row[2] = timeText(x.Created), x.Cluster
		}
		if x.Newest != nil {
			names := strings.Join(x.Topics, ", ")
			if x.MoreTopics > 0 {
				names += fmt.Sprintf(" and %d more", x.MoreTopics)
			}
			row[3], row[4], row[5] = r.ago(x.Newest.Began)+" ago", units.Size(x.Newest.Bytes), display.Dash(names)
		}
		rows = append(rows, row)
	}
	switch {
	case len(rows) == 0 && a.Archive == "":
		p.Line("The store has no archive. If it should, check its address, and that it is mounted.")
	case a.Archive == "":
		p.Line("The store has these archives; --archive chooses one:")
	case len(rows) > 0:
		p.Line("The store also has these archives; --archive chooses one:")
	}
	p.Grid([]any{"ARCHIVE", "BEGUN", "BY CLUSTER", "NEWEST POINT", "SIZE", "LARGEST TOPICS"}, rows)
	if slices.ContainsFunc(others, func(x restore.OtherArchive) bool { return x.Newest == nil }) {
		p.Line("An archive with ? has no point yet, or was not read; `holdfast archive list --archive ID` lists its points.")
	}
	for _, m := range a.Archives {
		if m.ReadError != "" {
			p.Line("warning: %s", m.ReadError)
		}
	}
}

func (r *readOnlyRun) listTopics(ctx context.Context, from restore.Source) error {
	c, err := restore.Show(ctx, from, r.choice, nil)
	if err != nil {
		return err
	}
	return r.Show(c, func(p *page, wide bool) {
		p.Line("Point %s in archive %s, with the offsets of %s.", r.pointText(c.Point), c.Archive, units.Plural(c.Point.Groups, "group"))
		writeUnreadable(p, c.Unreadable)
		writeTopics(p, c, wide)
		if wide {
			writePartitions(p, c.Topics)
		}
		writeNotes(p, "incomplete", c.Incomplete(), wide)
		writeStaleOffsets(p, c.Point)
		r.writeReadBack(p, c.Health)
	})
}

func (r *run) writeReadBack(p *page, proof *archivecall.PointHealth) {
	if p.Line("Read back: %s.", archivestatus.ReadText(proof, r.ago)); proof == nil {
		return
	}
	for i := range proof.Damage {
		p.Line("damaged: %s", archivestatus.DamageText(proof.Damage[i:], 1))
	}
	if more := proof.DamageCount - len(proof.Damage); more > 0 {
		p.Line("damaged: %d more; `holdfast archive verify` names all", more)
	}
}

// writeTopics writes the table of a restore point's topics. It includes topic ids if withIDs is set or if two
// topics have the same name.
func writeTopics(p *page, c restore.Contents, withIDs bool) {
	header, isNamed := []any{"TOPIC", "PARTITIONS", "OFFSETS", "SIZE", "STATE", "ID"}, map[string]bool{}
	for _, t := range c.Topics {
		withIDs, isNamed[t.Name] = withIDs || isNamed[t.Name], true
	}
	if !withIDs {
		header = header[:len(header)-1]
	}
	var rows [][]any
	for _, t := range c.Topics {
		rows = append(rows, append(topicRow(t, c.Health), kafka.TopicID(t.ID).String())[:len(header)])
	}
	p.Grid(header, rows)
}

func topicRow(t archive.Topic, proof *archivecall.PointHealth) []any {
	if t.IsCancelled() {
		return []any{t.Name, fmt.Sprint(len(t.Partitions)), "-", "-", "not backed up: a copy that was deleted before it was complete"}
	}
	if t.Excluded {
		return []any{t.Name, fmt.Sprint(len(t.Partitions)), "-", "-", "not backed up: archive.enable=false"}
	}
	offsets, bytes, state := int64(0), int64(0), "complete"
	for _, x := range t.Partitions {
		if offsets, bytes = offsets+int64(x.To-x.From), bytes+x.Bytes; x.Lacks != "" {
			state = "incomplete"
		}
	}
	switch {
	case proof == nil:
	case proof.Verdict == archivecall.VerdictExpired:
		state = "expired"
	case slices.ContainsFunc(proof.Damage, func(n archivecall.PartitionError) bool { return n.Topic == t.Name }):
		state = "damaged"
	case proof.Verdict == archivecall.VerdictSuspect || proof.DamageCount > len(proof.Damage):
		state = "may be damaged"
	}
	if t.IsPartial() && !t.IsBeingRestored() {
		state += ", began as a partial copy"
	}
	if t.IsMirror() {
		state += " as far as it was mirrored"
	}
	if t.IsRegistry {
		state += ", the schema registry"
	}
	if t.Deleted {
		state += ", deleted"
	}
	return []any{t.Name, fmt.Sprint(len(t.Partitions)), fmt.Sprint(offsets), units.Size(bytes), state}
}

func writePartitions(p *page, topics []archive.Topic) {
	var rows [][]any
	for _, t := range topics {
		for i, x := range t.Partitions {
			if !t.Excluded {
				rows = append(rows, []any{t.Name, fmt.Sprint(i), fmt.Sprint(x.From), fmt.Sprint(x.To), units.Size(x.Bytes)})
			}
		}
	}
	p.Grid([]any{"TOPIC", "PARTITION", "START", "END", "SIZE"}, rows)
}
