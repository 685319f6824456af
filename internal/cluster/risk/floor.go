package risk

import (
	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// protectionOf returns the protection of the topic's weakest partitions. A value that is not known does not count
// as weak, because the report lists it as unknown.
func protectionOf(t *Topic) config.Protection {
	least := config.FullProtection()
	least.Fsync = t.Durability != config.DurabilityPageCache.String()
	if t.AcksPolicy != "" {
		least.Acks = config.AcksLevelOf(t.AcksPolicy)
	}
	for _, p := range t.Partitions {
		if len(p.Replicas) > 0 && p.MinISR > 0 {
			least.Replicas, least.MinISR = min(least.Replicas, len(p.Replicas)), min(least.MinISR, p.MinISR)
		}
	}
	return least
}

// floorFindings returns a finding if the topic is below the cluster's floor for topics.
func (a *assessment) floorFindings(t *Topic) []finding.Finding {
	if a.floor.IsOff() {
		return nil
	}
	has := protectionOf(t)
	f := finding.BelowFloor.With(finding.Finding{Text: "the topic is below the cluster's floor", Why: a.floor.Shortfall(has)})
	if f.Why == "" {
		return nil
	}
	replicas := a.floor.Replicas
	if has.MinISR < a.floor.MinISR {
		replicas = max(replicas, a.floor.MinISR+1) // Without a spare replica, every restart of a broker would stop writes.
	}
	if has.Replicas < replicas {
		f.Commands = []string{shell.Holdfast("topic alter", t.Name).With("-r", replicas).String(), awaitHealth}
		if lacking := replicas - len(a.members.where(holdsPartitions)); lacking > 0 {
			f.Fix = "start " + units.Plural(lacking, "more broker")
		}
	}
	if has.MinISR < a.floor.MinISR {
		f.Commands = append(f.Commands, alterCommand(t.Name, config.MinISRKey, a.floor.MinISR))
	}
	if a.floor.Fsync && !has.Fsync {
		f.Commands = append(f.Commands, alterCommand(t.Name, config.DurabilityKey, config.DurabilityFsync))
	}
	if has.Acks < a.floor.Acks {
		f.Commands = append(f.Commands, alterCommand(t.Name, config.AcksPolicyKey, a.floor.Acks))
	}
	return []finding.Finding{f}
}
