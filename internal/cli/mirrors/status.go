package mirrors

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const statusLong = `The status has the lag in offsets, the bytes and the time left, and what is wrong. After a promotion
it names the offsets that were still written at the source, and what will end or has ended the time
for a failback. -O wide has a row for each partition.

Exit status: 0, or 10 if a link has a problem for which "cluster health" fails.`

// statusResult is the JSON or YAML output of `mirror status`.
type statusResult struct {
	Links  []mirrorstatus.Link `json:"links"`
	Unused []string            `json:"unused,omitzero"` // Unused lists the links that are configured but copy nothing.
	// Failback says, by link, how long the promoted topics can fail back.
	Failback map[string]cutover.FailbackWindow `json:"failback,omitempty"`
	// NoSubjects lists, by link, the topics of a standby that validate schema ids and lack their subjects.
	NoSubjects map[string][]cutover.Obstacle `json:"no_subjects,omitempty"`
	// Unseen lists, by link, the source's topics that have records, and that a standby had not seen before its failover.
	Unseen map[string]cutover.Sample `json:"unseen,omitempty"`
}

func statusCommand(a *connect.App) *cobra.Command {
	o, watch := &run{App: a}, false
	cmd := &cobra.Command{Use: "status [LINK]", Short: "Show the progress of links, and the replication lag (RPO) of standbys",
		Long:    statusLong,
		Aliases: []string{"list"}, Args: command.ArgRange(0, 1),
		Example: "  holdfast mirror status\n  holdfast mirror status old --watch",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if _, err := o.takeLink(cmd, args); err != nil {
				return err
			}
			look := func(ctx context.Context, _ *kadm.Client) error { return a.RetargetFix(showStatus(ctx, a, o.name)) }
			if watch {
				return a.Watch(cmd, look)
			}
			return a.Ask(cmd, look)
		})}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	o.linkFlag(cmd)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return connect.SecretIfDenied.For(cmd)
}

func fetchStatus(ctx context.Context, a *connect.App, name string) (mirrorcall.Links, error) {
	if name == "" {
		return ops.Mirrors(ctx, a.Conn, "")
	}
	one, err := cutover.Link{Conn: a.Conn, Name: name}.Status(ctx)
	return mirrorcall.Links{Links: []mirrorcall.Status{one}}, err
}

func showStatus(ctx context.Context, a *connect.App, name string) error {
	asked := a.Clock.Now()
	told, err := fetchStatus(ctx, a, name)
	if err != nil {
		return err
	}
	all, verdict := statusResult{Links: []mirrorstatus.Link{}, Unused: told.Unused}, error(nil)
	all.Failback = map[string]cutover.FailbackWindow{}
	all.NoSubjects, all.Unseen = map[string][]cutover.Obstacle{}, map[string]cutover.Sample{}
	for _, s := range told.Links {
		l := mirrorstatus.Summarize(s)
		if finding.AnyUnhealthy(l.Problems) {
			verdict = command.Exit(command.ExitBad)
		}
		all.Links = append(all.Links, l)
		if w := (cutover.Link{Conn: a.Conn, Name: s.Name}).FailbackWindow(ctx, s); len(w.EndsWhen)+len(w.Ended)+len(w.Unknown) > 0 {
			all.Failback[s.Name] = w
		}
		if missing := (cutover.Link{Conn: a.Conn, Name: s.Name}).StandbyWithoutSubjects(ctx, s); len(missing) > 0 {
			all.NoSubjects[s.Name] = missing
		}
		if unseen := cutover.Unseen(s, cutover.TopicSelector{}); unseen.Count > 0 {
			all.Unseen[s.Name] = unseen
		}
	}
	return display.CmpOr(a.Show(all, func(p *page, wide bool) {
		for i, l := range all.Links {
			if i > 0 {
				p.Line("")
			}
			writeLink(p, l, asked)
			writeOmitted(p, l, wide)
			writeFailbackWindow(p, all.Failback[l.Name], wide)
			writeStandbyWithoutSubjects(p, all.NoSubjects[l.Name])
			if unseen := all.Unseen[l.Name]; unseen.Count > 0 {
				p.Line("warning: %s.", cutover.UnseenText(unseen))
				p.Line("  %s", cutover.UnseenFix(l.Name, unseen))
			}
			if s := told.Links[i]; s.SourcePaused && !s.Paused && s.Pattern != "" {
				p.Line("The source has paused deletion. %s", pauseOutlook(s))
			}
			for _, n := range told.Links[i].SettingsDiffer {
				p.Line("warning: group %s: %s", n.Group, n.Text)
			}
			if wide {
				writeSchemaProblems(p, l.Schemas)
				writePartitions(p, told.Links[i])
			}
		}
		for _, name := range all.Unused {
			p.Line("Link %s copies nothing; `%s` is the first step.", name, shell.Holdfast("mirror check", name))
		}
		if len(all.Links)+len(all.Unused) == 0 {
			p.Line("%s has no link. Mirror commands go to the cluster that receives the copy.", a.Target)
			p.Line("To name a link, set %sNAME.%s on every broker.", config.LinkPrefix, config.LinkServers)
		}
	}), verdict)
}

func pauseOutlook(s mirrorcall.Status) string {
	if s.OtherTopics {
		return "A promotion does not keep that, because it would cover the other topics here too."
	}
	return "A promotion keeps that."
}

func writeLink(p *page, l mirrorstatus.Link, asked time.Time) {
	p.Line("Link %s, from cluster %s: %s", l.Name, display.Dash(l.Source), progressText(l))
	if l.Throttle > 0 {
		p.Line("Throttle: %s", command.RateText(l.Throttle))
	}
	if l.Pattern != "" {
		p.Line("Standby of %s. Replication lag (RPO): %s", cutover.Quoted(l.Pattern), windowText(l.Window))
	}
	if l.Pattern != "" && l.Window != mirrorcall.Never {
		p.Line("It has everything up to %s that the source has kept, unless a line below says otherwise.",
			asked.Add(-l.Window).UTC().Format(time.RFC3339))
	}
	if l.PartialWindow > 0 && len(l.Omitted) > 0 {
		p.Line("For what has a complete copy, it is %s.", windowText(l.PartialWindow))
	}
	if len(l.Outside) > 0 {
		p.Line("The pattern does not match these mirrors, so their replication lag (RPO) is not measured: %s", display.SomeNames(l.Outside))
	}
	writeSchemas(p, l.Schemas)
	var rows, late [][]any
	for _, t := range l.Topics {
		row := []any{t.Name, string(t.State), fmt.Sprint(t.Partitions), lagText(t.Totals), sizeText(t.Bytes), sizeText(t.BytesLeft)}
		if t.IsStopped() && t.Lag == 0 {
			row[len(row)-1] = sizeText(mirrorstatus.NotKnown)
		}
		if t.State == mirrorstatus.Promoted {
			row = []any{t.Name, t.Phase, fmt.Sprint(t.Partitions), "-", "-", "-"}
		}
		if t.Failback == mirrorcall.FailingBack || t.Failback == mirrorcall.FailedBack {
			row[1] = string(t.Failback)
		}
		rows = append(rows, row)
	}
	p.Grid([]any{"TOPIC", "STATE", "PARTITIONS", "LAG", "COPIED", "LEFT"}, rows)
	if l.Skipped > 0 {
		p.Line("The source deleted %s before they were copied.", units.Plural(l.Skipped, "offset"))
	}
	for _, x := range l.Late {
		late = append(late, []any{x.Topic, fmt.Sprint(x.Partition), fmt.Sprintf("%d to %d", x.From, x.To-1)})
	}
	if len(late) > 0 {
		p.Line("Written at the source after the promotion, and missing here:")
		p.Grid([]any{"TOPIC", "PARTITION", "OFFSETS"}, late)
	}
	for _, t := range l.Problems {
		if t.Severity == finding.Passing { // A transient problem is shown without its fix, which applies only if it persists.
			p.Line("note: %s. This may pass by itself.", t.Text)
			continue
		}
		p.Line("%s: %s.", t.Severity, t.Text)
		p.Line("  %s.", t.Fix)
	}
}

// omittedShown is the number of incompletely copied items that the status lists without -O wide, so that it fits on
// a screen.
const omittedShown = 20

func writeOmitted(p *page, l mirrorstatus.Link, wide bool) {
	// Before a standby's first round of copying, every topic and group would be listed.
	if len(l.Omitted) == 0 || l.Pattern != "" && l.PartialWindow == 0 && !wide {
		return
	}
	var rows [][]any
	for _, o := range l.Omitted {
		place := o.Resource()
		if o.Partition >= 0 { // Add a prefix, because only rows of the mirror table may begin with a topic's name.
			place = "partition " + place
		} else if o.Group == "" {
			place = "topic " + place
		}
		if wide || len(rows) < omittedShown {
			rows = append(rows, []any{display.Clean(place), string(o.Cause), windowText(o.For) + " ago"})
		}
	}
	if l.Pattern == "" {
		p.Line("These had no complete copy at the fail-over:")
	}
	p.Grid([]any{"NO COMPLETE COPY OF", "CAUSE", "SINCE"}, rows)
	if len(rows) < len(l.Omitted) {
		p.Line("and %d more; -O wide lists them", len(l.Omitted)-len(rows))
	}
}

func progressText(l mirrorstatus.Link) string {
	switch {
	case len(l.Topics) == 0:
		return "no topics"
	case l.State == mirrorstatus.Promoted, l.State == mirrorstatus.CaughtUp:
		return string(l.State)
	}
	text := fmt.Sprintf("%s, %s %s behind", l.State, lagText(l.Totals), units.Noun(l.Lag, "offset"))
	if !l.KnowsLag() && l.Lag == 0 {
		text = fmt.Sprintf("%s, and it is not known how far behind", l.State)
	}
	if !l.IsStopped() {
		text += fmt.Sprintf(", at %s/s", units.Size(l.Rate))
	}
	if l.TimeLeft > 0 {
		text += fmt.Sprintf(", %s and about %s left", sizeText(l.BytesLeft), units.Duration(l.TimeLeft.Round(time.Second)))
	}
	return text
}

func lagText(t mirrorstatus.Totals) string {
	switch {
	case t.KnowsLag():
		return fmt.Sprint(t.Lag)
	case t.Lag == 0:
		return "?"
	}
	return fmt.Sprintf("at least %d", t.Lag)
}

func windowText(window time.Duration) string {
	if window == mirrorcall.Never {
		return "not known"
	}
	return units.DurationRoundedUp(window)
}

func writePartitions(p *page, s mirrorcall.Status) {
	var rows [][]any
	for _, t := range s.Topics {
		for _, x := range t.Partitions {
			cause := "-"
			if x.Problem != nil {
				cause = string(x.Problem.Cause)
			}
			rows = append(rows, []any{t.Name, fmt.Sprint(x.Partition), command.Offset(int64(x.Leader)), string(x.State),
				command.Offset(int64(x.Start)), command.Offset(int64(x.End)), command.Offset(int64(x.SourceEnd)), cause})
		}
	}
	p.Grid([]any{"TOPIC", "PARTITION", "LEADER", "STATE", "START", "END", "SOURCE END", "CAUSE"}, rows)
}
