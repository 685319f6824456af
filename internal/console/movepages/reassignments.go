package movepages

import (
	"slices"
	"time"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/console"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

const (
	reassignmentsEvery = 2 * time.Second
	// stuckShown limits how many partitions that cannot be reassigned are listed. Most are stuck for the same
	// reason.
	stuckShown = 20
)

type reassignmentsPage struct {
	response[reassignment.Status]
	Moves []reassignmentRow
	Pager console.Pager
	Stuck []reassignment.StuckStatus
	// MoreMoves and MoreStuck count the reassignments and stuck partitions that the lists omit.
	MoreMoves, MoreStuck int
	// IsMoving is true if any reassignment is running or planned.
	IsMoving bool
}

type reassignmentRow struct {
	reassignment.MoveStatus
	IsRunning bool
}

// Leaves reports whether the reassignment removes the given broker from the replica set. Joins, below, reports
// whether it adds the broker.
func (m reassignmentRow) Leaves(id kafka.BrokerID) bool { return !slices.Contains(m.To, id) }
func (m reassignmentRow) Joins(id kafka.BrokerID) bool  { return !slices.Contains(m.From, id) }

func showReassignments(r *console.Request) error {
	got, err := reportOf(r, report.MovesRoute, reassignmentsEvery)
	if err != nil {
		return err
	}
	page := reassignmentsPage{response: got}
	if s := got.Value; s != nil {
		var all []reassignmentRow
		for i, m := range slices.Concat(s.Running, s.Planned) {
			if r.Matches(m.Topic) {
				all = append(all, reassignmentRow{m, i < len(s.Running)})
			}
		}
		page.Moves, page.Pager = console.Paginate(r, all)
		page.MoreMoves = s.RunningCount + s.PlannedCount - len(s.Running) - len(s.Planned)
		page.Stuck = s.Stuck[:min(len(s.Stuck), stuckShown)]
		page.MoreStuck, page.IsMoving = s.StuckCount-len(page.Stuck), s.RunningCount+s.PlannedCount > 0
	}
	return r.Render(console.Page{Title: "Reassignments", Template: "moves", Data: page, Live: reassignmentsEvery,
		Lead: "Replicas that are being copied to other brokers. The old replica is deleted once the new replica is in sync."})
}
