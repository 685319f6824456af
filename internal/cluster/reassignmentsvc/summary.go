package reassignmentsvc

import (
	"fmt"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rackspread"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Summary is the result of the last reassignment planning pass, for health checks and metrics.
type Summary struct {
	Running, Planned, Stuck int
	BytesLeft               int64
	DeletedTopics           int
	// Continuous is true if continuous balancing is on. BudgetLeft is what is left of its daily budget, in bytes.
	Continuous bool
	BudgetLeft int64
	// Warnings describe problems that need an operator, and what to do about each.
	Warnings []string
}

// summaryOf builds the Summary of a planning pass. `plan` is nil if there is nothing to reassign.
func summaryOf(in reassignment.Input, plan *reassignment.Plan) *Summary {
	o := &Summary{DeletedTopics: in.Image.DeletedTotals().Topics, Continuous: in.Continuous.Enabled, BudgetLeft: in.Continuous.BytesLeft}
	if plan != nil {
		s := plan.Status()
		o.Running, o.Planned, o.Stuck, o.BytesLeft = s.RunningCount, s.PlannedCount, s.StuckCount, s.BytesLeft
		if s.StuckCount > 0 {
			o.Warnings = append(o.Warnings, fmt.Sprintf("%s cannot be reassigned, such as %s: %s. `holdfast cluster "+
				"moves` lists them", units.Plural(s.StuckCount, "partition"), s.Stuck[0].Place, s.Stuck[0].Reason))
		}
		if s.Waits != "" {
			o.Warnings = append(o.Warnings, "the balance waits: "+s.Waits)
		}
	}
	hosts := in.Image.Hosts()
	for _, b := range hosts {
		if text := adviceOn(in, b, len(hosts)); text != "" {
			o.Warnings = append(o.Warnings, text)
		}
	}
	return o
}

// adviceOnEmptied returns the operator's next step for a decommissioned broker that is still running and has no
// replicas.
func adviceOnEmptied(id kafka.BrokerID, disk *reassignment.Disk) string {
	switch {
	case disk == nil:
		return fmt.Sprintf("broker %d is decommissioned, but has not said whether its disk is empty", id)
	case len(disk.OldCopies) > 0:
		return fmt.Sprintf("broker %d is decommissioned, but keeps %s: let it run, and remove by hand those that its line "+
			"`old copies` asks for", id, units.Plural(len(disk.OldCopies), "old copy"))
	case disk.RetainedCount() > 0:
		return fmt.Sprintf("broker %d is decommissioned, but keeps the files of %s: let it run",
			id, units.Plural(disk.RetainedCount(), "removed replica"))
	case disk.Strays > 0:
		return fmt.Sprintf("broker %d is decommissioned: stop it, but keep its disk until you have looked at its %s",
			id, units.Plural(disk.Strays, "stray directory"))
	}
	return fmt.Sprintf("broker %d is decommissioned and empty: stop it, or keep it with `%s --cancel`", id,
		clusterCommand("decommission", id))
}

// adviceOn returns a warning for a broker that needs an operator's attention, such as a drained or long-dead
// broker. It returns "" for all other brokers.
func adviceOn(in reassignment.Input, b *meta.Broker, hosts int) string {
	stage, empty := in.Image.DepartureOf(b.ID).Stage, in.Image.LoadOf(b.ID).Replicas == 0
	overdue := b.Fenced && in.Settings.ReplaceAfter >= 0 && in.Down[b.ID] >= max(in.Settings.ReplaceAfter, time.Second)
	switch {
	case stage == meta.Leaving && empty && !b.Fenced:
		return adviceOnEmptied(b.ID, in.Disks[b.ID])
	case b.Fenced && in.Image.DepartureOf(b.ID).Retains:
		return fmt.Sprintf("broker %d is decommissioned and down, but keeps the files of removed replicas, which may be the only good "+
			"copies: start it, or give them up with `%s`", b.ID, clusterCommand("unregister", b.ID))
	case stage == meta.Draining && empty:
		return fmt.Sprintf("broker %d is drained, and gets no replicas: remove it with `%s`, or use it again with `%s --cancel`",
			b.ID, clusterCommand("decommission", b.ID), clusterCommand("drain", b.ID))
	case stage != meta.Staying:
		return ""
	case overdue && empty:
		return fmt.Sprintf("broker %d is down, and holds no replicas: if it is gone for good, run `%s`", b.ID,
			clusterCommand("decommission", b.ID))
	case overdue && reassignment.MayBeCutOff(in.Image, b):
		return fmt.Sprintf("the replicas of broker %d are not replaced while several brokers are down: if it is gone for good, run `%s`",
			b.ID, clusterCommand("decommission", b.ID))
	case b.Rack == "" && empty && rackspread.OfAll(in.Image).Count() > 1: // A balance may give it nothing, and health says why.
		return ""
	case b.IsLive() && empty && !in.Image.IsBalancing() && !in.Continuous.Enabled &&
		in.Image.ReplicaCount()-in.Image.DeletedTotals().Replicas >= minReplicasForWarning*hosts:
		return fmt.Sprintf("broker %d holds no replicas: `holdfast cluster balance` gives it its share", b.ID)
	}
	return ""
}

// minReplicasForWarning is the average number of replicas per broker from which a broker without replicas causes a
// warning.
const minReplicasForWarning = 4

func clusterCommand(command string, id kafka.BrokerID) string {
	return shell.Holdfast("cluster "+command, fmt.Sprint(id)).String()
}
