package archives

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/restore"
)

const finishLong = `End a restore that cannot complete, because an object is missing or corrupt, and open its topics for
writes as they are. Each partition ends where its copy has stopped: what the point has beyond that is
missing, and new records take those offsets. "loss list" keeps a note of them.

"archive status" shows the number of the restore, and why it does not go on.`

func finishCommand(a *connect.App) *cobra.Command {
	o := &run{App: a}
	cmd := &cobra.Command{Use: "finish NUMBER", Short: "Open the topics of a stuck restore, without what is missing", Long: finishLong,
		Args: command.Words(1, 1), Example: "  holdfast archive finish 3 --dry-run"}
	o.planFlags(cmd)
	return o.does(cmd, func(cmd *cobra.Command, args []string) error {
		number, err := strconv.ParseInt(args[0], 10, 64)
		if err != nil || number < 1 {
			return failure.Usagef("%q is not the number of a restore; `holdfast archive status` shows those", args[0])
		}
		return o.ask(cmd, func(ctx context.Context, c restore.Cluster) error { return o.finish(ctx, c, number) })
	})
}

// finished is what the command prints as data.
type finished struct {
	Number  int64              `json:"number"`
	Lacking []archivecall.Note `json:"lacking"`
}

func (r *run) finish(ctx context.Context, c restore.Cluster, number int64) error {
	plan, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Finish, Number: number, DryRun: true})
	if err != nil {
		return err
	}
	agreed, err := r.agree(finished{number, append([]archivecall.Note{}, plan.Lacking...)}, func(p *page, _ bool) {
		writeNotes(p, "missing", plan.Lacking, true)
		if len(plan.Lacking) == 0 {
			p.Line("Every partition is copied.")
		}
	}, fmt.Sprintf("This opens the topics of restore %d on %s as they are, and cannot be taken back.", number, r.Target))
	if !agreed {
		return err
	}
	a, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Finish, Number: number})
	if err != nil {
		return err
	}
	return r.Show(finished{number, append([]archivecall.Note{}, a.Lacking...)}, func(p *page, _ bool) {
		p.Line("Restore %d has ended, and its topics are open for writes. `holdfast loss list` names what they lack.", number)
	})
}
