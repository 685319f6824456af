package archives

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const nothingChanged = "nothing was changed"

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	c := command.Parent("archive",
		"Back up to a directory, S3 or Azure, and restore topics or the whole cluster (also: backup)",
		[]string{"backup"}, initCommand(with), checkCommand(with), claimCommand(with), pointCommand(with), statusCommand(with),
		listCommand(with), verifyCommand(with), catCommand(with), restoreCommand(with), throttleCommand(with), finishCommand(with))
	return []*cobra.Command{connect.SecretFirst.For(c)}
}

type page = connect.Page

// run is one run of an archive subcommand. It holds the flags that several subcommands share.
type run struct {
	*connect.App
	yes, dryRun bool
}

// setHandler makes f the handler of cmd, and adds the output and client flags.
func (r *run) setHandler(cmd *cobra.Command, f func(cmd *cobra.Command, args []string) error) *cobra.Command {
	cmd.RunE = command.Run(func(cmd *cobra.Command, args []string) error { return r.RetargetFix(f(cmd, args)) })
	cmd.ValidArgsFunction = cobra.NoFileCompletions
	r.OutputFlag(cmd)
	r.ClientFlags(cmd)
	return cmd
}

// setClusterHandler makes cmd connect to the cluster and then call f. It suits commands that have no arguments to
// validate before connecting.
func (r *run) setClusterHandler(cmd *cobra.Command, f func(context.Context, restore.Cluster) error) *cobra.Command {
	return r.setHandler(cmd, func(cmd *cobra.Command, _ []string) error { return r.withCluster(cmd, f) })
}

func (r *run) withCluster(cmd *cobra.Command, f func(context.Context, restore.Cluster) error) error {
	return r.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error {
		// Stop the "no answer yet" warning: a delay here is usually caused by the object store, not by the brokers.
		r.NoAnswerTimer.Stop()
		return f(ctx, restore.Cluster{Conn: r.Conn, OnRetry: func(text string) { r.Say("%s", text) }})
	})
}

func (r *run) planFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "show the plan, but change nothing")
	cmd.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not ask")
}

// confirmPlan shows the plan, asks for confirmation and reports whether the command should proceed. In a dry run it
// shows the plan and returns false.
func (r *run) confirmPlan(plan any, write func(p *page, wide bool), question string) (bool, error) {
	if r.dryRun {
		defer r.Talk(nothingChanged)
		return false, r.Show(plan, write)
	}
	if err := r.Preview(r.yes, write); err != nil {
		return false, err
	}
	err := r.Confirm(r.yes, question)
	return err == nil, err
}

func (r *run) ago(at kafka.Timestamp) string {
	return units.Duration(r.Streams.Clock.Now().Sub(time.UnixMilli(int64(at))).Truncate(time.Second))
}

// pointText describes a restore point, for example "1-7-0123456789ab of 2026-01-31T12:00:00Z (5m ago)".
func (r *run) pointText(h archive.Head) string {
	return fmt.Sprintf("%s of %s (%s ago)", h.Point, timeText(h.Began), r.ago(h.Began))
}

func timeText(at kafka.Timestamp) string { return time.UnixMilli(int64(at)).UTC().Format(time.RFC3339) }

// writeNotes writes one labelled line for each note. Unless `all` is set, it stops after display.SomeShown notes
// and says how many are left.
func writeNotes(p *page, label string, notes []archivecall.PartitionError, all bool) {
	for i, n := range notes {
		if !all && i == display.SomeShown {
			p.Line("%s: %d more; -O wide lists them", label, len(notes)-i)
			return
		}
		p.Line("%s: %s", label, restore.PartitionErrorText(n))
	}
}

// writeStaleOffsets writes a warning if the restore point could not fetch the committed offsets of some
// __consumer_offsets partitions.
func writeStaleOffsets(p *page, h archive.Head) {
	if h.Silent > 0 {
		p.Line("incomplete: the groups of %s of __consumer_offsets have the offsets of an earlier point, or none",
			units.Plural(h.Silent, "partition"))
	}
}

// writeUnreadable writes a warning for each newer restore point that was skipped because it cannot be read.
func writeUnreadable(p *page, points []archivecall.PointInfo) {
	for _, x := range points {
		p.Line("warning: %s", unreadableText(x))
	}
}

func unreadableText(x archivecall.PointInfo) string {
	return fmt.Sprintf("the newer point %s cannot be read, and was passed over: %s", x.Point, x.Error)
}

func parseNumber(text string) (int64, error) {
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil || number < 1 {
		return 0, failure.Usagef("%q is not the number of a restore; `holdfast archive status` shows those", text)
	}
	return number, nil
}
