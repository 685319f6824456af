package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Expect counts on a broker that takes part in the founding, from the cluster's first entry
// on: topics that are made before it comes get their copy on it, and need it for their min
// ISR. Until it registers it is away, like any other that is fenced.
func Expect(id kafka.BrokerID, directory kafka.DirectoryID) *meta.Broker {
	return &meta.Broker{ID: id, Epoch: meta.EpochOfEntry, Directories: []kafka.DirectoryID{directory}, Fenced: true}
}

// PlacesPartitions reports whether the command may choose brokers for new partitions.
func PlacesPartitions(command Command) bool {
	switch command.(type) {
	case CreateTopics, CreatePartitions, CreateMirrors, BeginRestore:
		return true
	}
	return false
}

// giveUp forgets a founder that never came. Its replicas never held a record: partitions go
// on without them.
func (d *decision) giveUp(id kafka.BrokerID) *Error {
	var refusal *Error
	d.hosted(id, func(t *meta.Topic, p meta.Partition) {
		if refusal != nil {
			return
		}
		rest := without(p.Replicas, id)
		if p.IsReassigning() || len(rest) == 0 {
			refusal = refuse(kafka.ErrPolicyViolation, "%s-%d is being reassigned: wait until that is done, or cancel it", t.Name, p.Index)
			return
		}
		settings, err := d.topicSettings(t)
		if err == nil && t.Deleted == nil { // a deleted topic takes no writes, and its settings cannot be changed
			err = settings.CheckReplication(len(rest))
		}
		if err != nil {
			refusal = refuse(kafka.ErrPolicyViolation, "topic %s would have %s without broker %d: %v",
				t.Name, units.Plural(len(rest), "replica"), id, err)
			return
		}
		x := d.transition(t, p)
		x.retain(rest)
		x.next.TargetReplicas = len(rest)
		x.applySettings(settings)
		x.settle()
	})
	if refusal != nil {
		d.records = nil
		return refusal
	}
	d.emit(&meta.RemoveBroker{ID: id})
	return nil
}
