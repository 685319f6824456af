package archives

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

const statusLong = `If the whole cluster is lost, the records written since the newest complete point are lost too.

Exit status: 10 if there is a problem for which "cluster health" fails.`

func statusCommand(a *connect.App) *cobra.Command {
	o, watch := &run{App: a}, false
	cmd := &cobra.Command{Use: "status", Short: "Show the age of the backup, what is wrong with it, and restores", Long: statusLong,
		Args: command.ArgRange(0, 0), Example: "  holdfast archive status\n  holdfast archive status --watch"}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	connect.SecretIfDenied.For(cmd)
	return o.setHandler(cmd, func(cmd *cobra.Command, _ []string) error {
		if watch {
			return a.Watch(cmd, o.status)
		}
		return a.Ask(cmd, o.status)
	})
}

func (r *run) status(ctx context.Context, _ *kadm.Client) error {
	s, err := ops.Archive(ctx, r.Conn)
	if err != nil {
		return err
	}
	findings := append([]finding.Finding{}, archivestatus.Findings(s)...)
	err = r.Show(struct {
		archivecall.Status
		Troubles []finding.Finding `json:"troubles"`
	}{s, findings}, func(p *page, wide bool) {
		r.writeBackup(p, s, wide)
		writeTier(p, s, wide)
		r.writeRestores(p, s.Restores, wide)
		for _, t := range findings {
			writeProblem(p, t)
		}
	})
	if finding.AnyUnhealthy(findings) {
		return display.CmpOr(err, command.Exit(command.ExitBad))
	}
	return err
}

func writeProblem(p *page, t finding.Finding) {
	label := t.Severity.String()
	if t.Severity == finding.Passing {
		label = "note"
	}
	if p.Line("%s: %s.", label, t.Text); t.Fix != "" {
		p.Line("  %s", t.Fix)
	}
}

func (r *run) writeBackup(p *page, s archivecall.Status, wide bool) {
	switch {
	case s.Archive == "" && s.URL == "":
		p.Line("%s makes no backups. Set %s on every broker, then run `holdfast archive init`.", r.Target, config.ArchiveURLKey)
		return
	case s.Archive == "":
		p.Line("%s has no archive in %s yet.", r.Target, s.URL)
		return
	case s.Ownership != meta.Owner.String():
		p.Line("Archive %s in %s: this cluster only reads it (%s).", s.Archive, display.Dash(s.URL), s.Ownership)
		return
	}
	p.Line("Archive %s in %s: a point every %s, kept for %s.", s.Archive, display.Dash(s.URL), units.Duration(s.Interval),
		units.Duration(s.History))
	if s.Points > 0 {
		p.Line("%s; the oldest began %s, and the newest %s.", units.Plural(s.Points, "restore point"), ageText(s.OldestAge), ageText(s.Age))
	}
	p.Line("Newest complete point: %s.", ageText(s.CompleteAge))
	writeScrubStatus(p, s.Reading, wide)
	if s.Adopted {
		p.Line("The points from before the claim are kept, too, and not counted here: `holdfast archive list` shows all.")
	}
	if w := s.Watch; w != nil {
		writeNotes(p, "incomplete", w.Incomplete, wide)
		if w.BuildingFor > 0 {
			p.Line("The next point began %s, and waits for %s.", ageText(w.BuildingFor), units.Plural(w.Waiting, "partition"))
			writeNotes(p, "waiting", w.WaitsFor, wide)
		}
	}
	writeUploads(p, s.Brokers)
}

func writeScrubStatus(p *page, r *archivecall.ReadBackStatus, wide bool) {
	switch {
	case r == nil:
		return
	case r.Verified == "":
		p.Line("Newest sound point: none.")
	default:
		p.Line("Newest sound point: %s, %s; it was read back %s.", r.Verified, ageText(r.VerifiedAge), ageText(r.ReadAge))
	}
	if r.Unread > 0 {
		p.Line("To be read back: %s; %d%% of %s are read.", units.Plural(r.Unread, "point"), r.NextPercent, r.Next)
		if r.NextPercent == 0 && r.Settle > 0 {
			p.Line("With tiered topics, a point is read back only when it is %s old (archive.settle.ms).", units.Duration(r.Settle))
		}
	}
	if r.ScrubAge != archivecall.Never {
		p.Line("Scrub: every %s; the oldest reading of an object was %s at most.", units.Duration(r.ScrubInterval), ageText(r.ScrubAge))
	}
	if r.ScrubTook > 0 {
		p.Line("The last scrub took %s.", units.Duration(max(r.ScrubTook.Round(time.Second), time.Second)))
	}
	if r.ScrubPoint != "" {
		p.Line("A scrub runs from the newest point to the oldest, and is at %s.", r.ScrubPoint)
	}
	// Only -O wide lists the damaged objects here. A warning further down names the first one.
	for i := 0; wide && i < len(r.Damage); i++ {
		p.Line("damaged: %s", archivestatus.DamageText(r.Damage[i:], 1))
	}
}

func ageText(age time.Duration) string {
	if age == archivecall.Never {
		return "none yet"
	}
	return units.Duration(age.Truncate(time.Second)) + " ago"
}

func writeUploads(p *page, brokers []archivecall.BrokerStatus) {
	var rows [][]any
	for _, w := range brokers {
		row := []any{fmt.Sprint(w.Broker), "ok", units.Size(w.Backlog), units.Size(w.Uploaded)}
		switch {
		case w.Silent:
			row = []any{row[0], "no answer", "?", "?"}
		case w.StoreError != nil:
			row[1] = fmt.Sprintf("%s for %s", w.StoreError.Cause, units.Duration(w.FailingFor))
		}
		rows = append(rows, row)
	}
	p.Grid([]any{"BROKER", "STORE", "TO UPLOAD", "UPLOADED"}, rows)
}

func (r *run) writeRestores(p *page, all []archivecall.RestoreStatus, wide bool) {
	var rows [][]any
	for _, x := range all {
		topics, progress := units.Plural(x.Topics, "topic"), fmt.Sprintf("ended %s ago", r.ago(x.Ended))
		if x.Running {
			progress = copiedText(x)
		}
		if len(x.Names) == x.Topics && x.Topics > 0 {
			topics = strings.Join(x.Names, ",")
		}
		rows = append(rows, []any{fmt.Sprint(x.Number), x.Phase, x.Point, topics, progress})
	}
	p.Grid([]any{"RESTORE", "STATE", "POINT", "TOPICS", "PROGRESS"}, rows)
	for i, x := range all {
		if wide || i == len(all)-1 {
			writeRestoreNotes(p, x)
		}
	}
}

func copiedText(x archivecall.RestoreStatus) string {
	text := fmt.Sprintf("%d of %s, %s at %s/s", x.Copied, units.Plural(x.Partitions, "partition"), units.Size(x.Bytes),
		units.Size(x.Rate))
	if x.Throttle > 0 {
		text += ", throttled to " + command.RateText(x.Throttle)
	}
	return text
}

func writeRestoreNotes(p *page, x archivecall.RestoreStatus) {
	for _, text := range x.Notes {
		p.Line("note on restore %d: %s", x.Number, text)
	}
	if more := x.NoteCount - len(x.Notes); more > 0 {
		p.Line("note on restore %d: and %d more", x.Number, more)
	}
}

// writeTier sums up the tiered topics. With `wide`, it also lists the largest of them.
func writeTier(p *page, s archivecall.Status, wide bool) {
	if s.Tier == nil {
		return
	}
	var waiting int64
	atLeast := ""
	for _, b := range s.Brokers {
		if b.Tier != nil {
			waiting += b.Tier.WaitingBytes
		} else if b.Silent {
			atLeast = "at least "
		}
	}
	p.Line("Tiered: %s with %s in this archive; %s%s on the leaders' disks wait for eviction.", units.Plural(s.Tier.TopicCount, "topic"),
		units.Size(s.Tier.StoredBytes), atLeast, units.Size(waiting))
	if s.Reading != nil && s.Tier.ScrubTime > 0 {
		p.Line("Each scrub downloads these topics in full, which takes at least %s. To scrub less often, raise %s.",
			units.Duration(s.Tier.ScrubTime), config.ArchiveScrubKey)
	}
	var rows [][]any
	for _, t := range s.Tier.Topics {
		name := display.Clean(t.Topic)
		if t.IsDeleted {
			name += " (deleted)"
		}
		if wide {
			rows = append(rows, []any{name, ops.StoredText(t), t.Attached})
		}
	}
	p.Grid([]any{"TIERED TOPIC", "STORED SIZE", "ATTACHED PARTITIONS"}, rows)
}
