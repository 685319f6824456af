package movepages

import (
	"slices"
	"time"

	"holdfast/internal/cluster/planner"
	"holdfast/internal/console"
	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/admin"
)

const deletedEvery = 5 * time.Second

type deletedPage struct {
	report[planner.Deletions]
	Topics []deleted
	Pager  console.Pager
}

type deleted struct {
	planner.DeletedTopic
	Command string
}

func showDeleted(r *console.Request) error {
	got, err := reportOf[planner.Deletions](r, admin.DeletedRoute, deletedEvery)
	if err != nil {
		return err
	}
	page := deletedPage{report: got}
	if got.Value != nil {
		var all []planner.DeletedTopic
		for _, t := range slices.Backward(got.Value.Topics) {
			if r.Matches(t.Topic) {
				all = append(all, t)
			}
		}
		all, page.Pager = console.Paginate(r, all)
		for _, t := range all {
			page.Topics = append(page.Topics, deleted{t, undeleteCommand(t).String()})
		}
	}
	return r.Render(console.Page{Title: "Deleted topics", Lead: "They can come back with their records, settings and committed offsets.",
		Section: "/topics", Template: "deleted", Data: page, Live: deletedEvery})
}

// undeleteCommand brings this very topic back, also after another of its name was deleted. One whose name was used since
// needs another.
func undeleteCommand(t planner.DeletedTopic) shell.Command {
	const nameMax, suffix = 249, "-restored"
	line := shell.Holdfast("topic undelete", t.Topic).With("--id=" + t.ID) // an id may begin with a dash
	if t.Reused {
		line = line.With("--as=" + t.Topic[:min(len(t.Topic), nameMax-len(suffix))] + suffix)
	}
	return line
}
