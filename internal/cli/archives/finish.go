package archives

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/restore"
)

const finishLong = `End a restore that cannot complete, because an object is missing or corrupt, and open its topics for
writes as they are. Each partition keeps the records that were restored so far. The point's later
records are missing, and new records get offsets after them. "loss list" keeps a note of them.

"archive status" shows the number of the restore, and why it does not go on.`

func finishCommand(a *connect.App) *cobra.Command {
	o := &run{App: a}
	cmd := &cobra.Command{Use: "finish NUMBER", Short: "Open the topics of a stuck restore, without what is missing", Long: finishLong,
		Args: command.ArgRange(1, 1), Example: "  holdfast archive finish 3 --dry-run"}
	o.planFlags(cmd)
	return o.setHandler(cmd, func(cmd *cobra.Command, args []string) error {
		number, err := parseNumber(args[0])
		if err != nil {
			return err
		}
		return o.withCluster(cmd, func(ctx context.Context, c restore.Cluster) error { return o.finish(ctx, c, number) })
	})
}

// finishResult is the JSON or YAML output of `archive finish`.
type finishResult struct {
	Number  int64                        `json:"number"`
	Lacking []archivecall.PartitionError `json:"lacking"`
	// Total sums up the missing data of all partitions, including those that do not fit into the list Lacking.
	Total archivecall.Shortfall `json:"total"`
}

func newFinishResult(number int64, a archivecall.Reply) finishResult {
	return finishResult{number, append([]archivecall.PartitionError{}, a.Lacking...), a.Shortfall}
}

func (f finishResult) write(p *page, _ bool) {
	writeNotes(p, "missing", f.Lacking, true)
	if more := f.Total.Partitions - len(f.Lacking); more > 0 {
		p.Line("missing: records of %s more", count(more, "partition"))
	}
	switch {
	case f.Total.ReadError != "":
		p.Line("The point cannot be read, so its ends are not known, and no group gets its offsets: %s", f.Total.ReadError)
	case f.Total.Partitions > 0:
		p.Line("In all, %s in %s. Every other partition is copied.", count(f.Total.Offsets, "offset"),
			count(f.Total.Partitions, "partition"))
	case len(f.Lacking) == 0:
		p.Line("Every partition is copied.")
	}
}

func (r *run) finish(ctx context.Context, c restore.Cluster, number int64) error {
	plan, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Finish, Number: number, DryRun: true})
	if err != nil {
		return err
	}
	shown := newFinishResult(number, plan)
	agreed, err := r.confirmPlan(shown, shown.write,
		fmt.Sprintf("This opens the topics of restore %d on %s as they are, and cannot be taken back.", number, r.Target))
	if !agreed {
		return err
	}
	a, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Finish, Number: number})
	if err != nil {
		return err
	}
	return r.Show(newFinishResult(number, a), func(p *page, _ bool) {
		p.Line("Restore %d has ended, and its topics are open for writes. `holdfast loss list` names what they lack.", number)
	})
}
